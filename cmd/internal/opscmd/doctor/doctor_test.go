package doctor

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"

	_ "quoll/internal/dev/proptest"
	"quoll/transport/fourletter"
)

const now = 1.7e9 // seconds since 1970

// ensemble returns healthy servers that have some work: a leader and its followers.
func ensemble(n int) (all []Server) {
	for i := range n {
		s := Server{
			Name: fmt.Sprintf("s%d", i+1), Mode: "follower", Version: "3.9.5-quoll-1234", Zxid: 7<<40 + 1000, Outstanding: 40, Latency: 2,
			Asked: now, Uncertainty: 0.01,
			Numbers: fourletter.Numbers{
				"quorum_size": float64(n), "p50_fsynctime": 2, "cnt_fsynctime": 1000, "approximate_data_size": 1 << 20, "dataDir_disk_free_bytes": 50 << 30,
				"dataLogDir_disk_free_bytes": 50 << 30, "open_file_descriptor_count": 100, "max_file_descriptor_count": 20000, "elections_last_hour": 1,
				"start_elections_total": 1, "settings_hash": 99, "clock_seconds": now + 0.2, "p99_updatelatency": 12, "p99_queue_write_stage_us": 3000,
				"tls_client_certificate_days": 300, "watch_count": 5000, "num_alive_connections": 10, "txns_after_snapshot": 10000,
			},
			Settings: map[string]string{"tickTime": "2000", "syncLimit": "5", membership: "server.1=a\n", "dataDir": fmt.Sprint("/data/", i)},
		}
		if n == 1 {
			s.Mode = "standalone"
		}
		if i == 0 && n > 1 {
			s.Mode, s.Numbers["synced_followers"] = "leader", float64(n-1)
		}
		all = append(all, s)
	}
	return all
}

// later returns the servers with a second more of work.
func later(all []Server) []Server {
	all = slices.Clone(all)
	for i := range all {
		all[i].Numbers, all[i].Settings = maps.Clone(all[i].Numbers), maps.Clone(all[i].Settings)
		if all[i].State == Serving {
			all[i].Zxid += 5000 + uint64(i)
		}
	}
	return all
}

// found returns the problems by server.
func found(all []Finding) (short []string) {
	for _, f := range all {
		short = append(short, f.Server+": "+f.Fact)
	}
	return short
}

// lost makes a server one that does not answer.
func lost(s *Server, state State, why string) { *s = Server{Name: s.Name, State: state, Why: why} }

// set changes numbers of a server.
func set(s *Server, pairs ...any) {
	for i := 0; i < len(pairs); i += 2 {
		s.Numbers[pairs[i].(string)] = float64(pairs[i+1].(int))
	}
}

// problems each inject one problem into an ensemble of three; want is the complete diagnosis.
var problems = []struct {
	name    string
	problem Problem
	make    func(s []Server)
	want    []string
}{
	{"one server is down", ServerUnreachable, func(s []Server) { lost(&s[2], Unreachable, "connection refused"); set(&s[0], "synced_followers", 1) }, []string{
		"s3: cannot be reached: connection refused",
	}},
	{"one server is stopped", Unresponsive, func(s []Server) { lost(&s[1], Silent, "no response within 5s"); set(&s[0], "synced_followers", 1) }, []string{
		"s2: accepts connections but does not respond: no response within 5s",
	}},
	{"two servers are down", NoQuorum, func(s []Server) {
		lost(&s[0], Unreachable, "x")
		lost(&s[1], Silent, "y")
		lost(&s[2], Idle, "")
	}, []string{"s3: no quorum: 1 of 3 servers respond, and 2 are needed", "s1: cannot be reached: x", "s2: accepts connections but does not respond: y"}},
	{"servers do not reach each other", NoQuorum, func(s []Server) {
		for i := range s {
			lost(&s[i], Idle, "")
		}
	}, []string{"s1, s2, s3: no leader, although 3 of 3 servers respond"}},
	{"a tree differs", Diverged, func(s []Server) { s[0].Numbers["3_diverged"] = 1 }, []string{
		"s1: the tree of server 3 differs from the others'",
	}},
	{"a membership change lacks a quorum", ReconfigPending, func(s []Server) { s[0].PendingChange = "restart servers [2 3]" }, []string{
		"s1: a membership change is waiting: restart servers [2 3]",
	}},
	{"one server stays out", HistoryConflict, func(s []Server) {
		lost(&s[1], Idle, "")
		s[1].Diagnosis = &fourletter.Diagnosis{Condition: fourletter.LostWrites, Why: "proof"}
	}, []string{"s2: has a history conflict and serves no clients: proof"}},
	{"a voter runs on two hosts, which breaks its connections", DuplicateID, func(s []Server) {
		copy(s, connected(3, 0))
		cut(s, "closed", 2, 3)
		view(s, 1, 3).Copies, view(s, 2, 3).Copies = &[2]string{"a", "b"}, &[2]string{"a", "b"}
	}, []string{"s1: server 3 runs on two hosts: it connects to this server both from a and from b"}},
	{"the same without conf, and one copy does not serve", DuplicateID, func(s []Server) {
		copy(s, connected(3, 0))
		view(s, 2, 3).Copies = new([2]string)
		s[2].State = Idle // it may be the old host, which must not be helped to join
	}, []string{`s2: server 3 runs on two hosts: search this server's log for "two hosts" to see which`}},
	{"the followers are cut off from each other", ElectionWouldFail, func(s []Server) {
		copy(s, connected(3, 0))
		cut(s, "timeout", 2, 3)
	}, []string{"s2: the next election would fail: server 2 cannot connect to the election port of server 3: timeout"}},
	{"a peer port drops packets", PeerUnreachable, func(s []Server) {
		copy(s, connected(3, 0))
		blockPeerPort(s, 3, 1)
	}, []string{"s1: server 1 cannot connect to the peer port of server 3: timeout"}},
	{"one server is cut off", NotServing, func(s []Server) { lost(&s[1], Idle, ""); set(&s[0], "synced_followers", 1) }, []string{
		"s2: is running but not serving clients: it cannot find the leader",
	}},
	{"one server has a slow disk", NotServing, func(s []Server) { lost(&s[1], Idle, ""); s[1].DiskBehind = true }, []string{
		"s2: is not serving clients: its disk is behind the quorum's",
	}},
	{"one server is stuck", NotServing, func(s []Server) {
		lost(&s[1], Idle, "")
		s[1].LoopStuck = true
		set(&s[0], "synced_followers", 1)
	}, []string{"s2: is not serving clients: its event loop is stuck"}},
	{"one server only serves readers", NotServing, func(s []Server) { s[1].Mode = "read-only"; set(&s[0], "synced_followers", 1) }, []string{
		"s2: is running but not serving clients: it cannot find the leader",
	}},
	{"one server gets a snapshot", NotServing, func(s []Server) {
		lost(&s[1], Idle, "")
		set(&s[0], "synced_followers", 1, "learners", 2)
	}, []string{"s2: is not serving clients: the leader is syncing 1 server"}},
	{"one server has a full disk", NotServing, func(s []Server) {
		lost(&s[1], Idle, "")
		s[1].Diagnosis = &fourletter.Diagnosis{Condition: fourletter.DiskFull}
		set(&s[0], "synced_followers", 1, "learners", 2)
	}, []string{"s2: is not serving clients: its disk is full"}},
	{"an old host runs again", NotServing, func(s []Server) {
		lost(&s[1], Idle, "")
		s[1].Diagnosis = &fourletter.Diagnosis{Condition: fourletter.Outdated}
	}, []string{"s2: is not serving clients: its disk is outdated, so it was rolled back or is a second copy"}},
	{"a server stands alone", SplitEnsemble, func(s []Server) {
		s[2].Mode, s[2].Zxid, s[2].Settings = "standalone", 1, map[string]string{}
		delete(s[2].Numbers, "quorum_size")
	}, []string{"s3: 1 of 3 servers are standalone"}},
	{"two ensembles", SplitEnsemble, func(s []Server) { s[2].Mode = "leader" }, []string{"s1, s3: two leaders"}},
	{"a follower that is not asked", FollowerMissing, func(s []Server) { set(&s[0], "quorum_size", 5, "synced_followers", 3) }, []string{
		"s1: the leader has 3 of 4 followers",
	}},
	{"slow disk", SlowDisk, func(s []Server) { set(&s[1], "p50_fsynctime", 80, "p99_updatelatency", 2000) }, []string{"s2: slow disk: a write to the log takes 80 ms"}},
	{"slow disk of an Apache ZooKeeper", SlowDisk, func(s []Server) {
		delete(s[1].Numbers, "p50_fsynctime")
		set(&s[1], "avg_fsynctime", 51)
	}, []string{"s2: slow disk: a write to the log takes 51 ms"}},
	{"a disk that hangs", SlowDisk, func(s []Server) { set(&s[1], "slow_fsyncs_last_hour", 2, "elections_last_hour", 9) }, []string{
		"s2: slow disk: 2 writes to the log took longer than fsync.warningthresholdms in the last hour",
	}},
	{"a write that has not finished", SlowDisk, func(s []Server) { s[0].Numbers["log_stall_seconds"] = 0.2; s[1].Numbers["log_stall_seconds"] = 3.2 }, []string{
		"s2: stalled disk: a write to the log has not finished after 3 s",
	}},
	{"little room", DiskSpace, func(s []Server) { set(&s[0], "dataLogDir_disk_free_bytes", 200<<20) }, []string{
		"s1: the disk is nearly full: 200 MiB free for dataLogDir",
	}},
	{"a full disk without mntr", DiskSpace, func(s []Server) {
		s[0].Diagnosis = &fourletter.Diagnosis{Condition: fourletter.DiskFull}
		delete(s[0].Numbers, "dataLogDir_disk_free_bytes")
	}, []string{"s1: its disk is full"}},
	{"little room for much data", DiskSpace, func(s []Server) {
		set(&s[0], "dataLogDir_disk_free_bytes", 5<<30, "dataDir_disk_free_bytes", 5<<30, "approximate_data_size", 2<<30)
	}, []string{"s1: the disk is nearly full: 5 GiB free for dataDir and dataLogDir"}},
	{"elections", ManyElections, func(s []Server) {
		set(&s[0], "elections_last_hour", 4)
		set(&s[2], "elections_last_hour", 1200, "leader_silent_elections_total", 2)
	}, []string{"s3: 1,200 elections in the last hour"}},
	{"waiting writes", SlowWrites, func(s []Server) {
		s[1].Outstanding = 2000
		set(&s[1], "p99_updatelatency", 300, "p99_quorum_write_stage_us", 280000)
	}, []string{"s2: requests are queuing: p99 write latency is 300 ms; outstanding now: 2,000"}},
	{"stalls", SlowWrites, func(s []Server) { s[1].Outstanding = 1; set(&s[1], "p99_updatelatency", 1300) }, []string{
		"s2: requests are queuing: p99 write latency is 1300 ms; outstanding now: 1",
	}},
	{"waiting requests, with srvr alone", SlowWrites, func(s []Server) {
		for i := range s {
			s[i].Numbers, s[i].Settings = nil, nil
		}
		s[0].Latency = 150
	}, []string{"s1: requests are queuing: average latency is 150 ms; outstanding now: 40"}},
	{"few files", FileDescriptors, func(s []Server) { set(&s[2], "open_file_descriptor_count", 16500) }, []string{"s3: 16,500 of 20,000 file descriptors are in use"}},
	{"a corrupt file", CorruptFiles, func(s []Server) { set(&s[2], "corrupt_files", 1, "bad_checksums_last_hour", 1) }, []string{
		"s3: it has 1 corrupt file awaiting repair",
	}},
	{"a replaced tree", Diverged, func(s []Server) { set(&s[2], "quarantined_trees", 1) }, []string{
		"s3: has replaced a tree that differed from the quorum's",
	}},
	{"a slow audit log", AuditStalled, func(s []Server) {
		s[2].Diagnosis = &fourletter.Diagnosis{AuditStall: &fourletter.AuditStall{Output: "standard output", DelayMs: 12_300}}
	}, []string{"s3: writes are waiting for the audit log on standard output: it is 12 s behind"}},
	{"a failing audit log", AuditStalled, func(s []Server) {
		s[2].Diagnosis = &fourletter.Diagnosis{AuditStall: &fourletter.AuditStall{Output: "/audit", Error: "no space left"}}
	}, []string{"s3: writes are waiting for the audit log on /audit: no space left"}},
	{"a failing disk", FailingDisk, func(s []Server) { set(&s[2], "bad_checksums_last_hour", 2, "scrub_errors_last_hour", 1) }, []string{
		"s3: it found and replaced 2 corrupt files and it had 1 I/O error while rereading its files in the last hour",
	}},
	{"snapshots fail", SnapshotsFail, func(s []Server) { set(&s[2], "snapshot_errors_last_hour", 1) }, []string{"s3: 1 snapshot could not be written in the last hour"}},
	{"old snapshot", OldSnapshot, func(s []Server) { set(&s[2], "txns_after_snapshot", 12345678) }, []string{
		"s3: the latest snapshot is old: 12,345,678 transactions since then",
	}},
	{"refused clients", ClientsRefused, func(s []Server) { set(&s[0], "connections_rejected_last_hour", 3) }, []string{
		"s1: 3 connections refused in the last hour because of connection limits",
	}},
	{"large requests", LargeRequests, func(s []Server) { set(&s[0], "large_requests_last_hour", 1) }, []string{"s1: 1 request above jute.maxbuffer in the last hour"}},
	{"wrong passwords", LoginsFail, func(s []Server) { set(&s[0], "failed_logins_last_hour", 100) }, []string{"s1: 100 authentication attempts failed in the last hour"}},
	{"strange certificates", HandshakesFail, func(s []Server) { set(&s[0], "failed_handshakes_last_hour", 100) }, []string{
		"s1: 100 TLS handshakes failed in the last hour",
	}},
	{"certificate ends", CertificateExpiring, func(s []Server) { set(&s[0], "tls_client_certificate_days", 1) }, []string{"s1: the certificate for clients expires in 1 day"}},
	{"certificate has ended", CertificateExpired, func(s []Server) { set(&s[0], "tls_quorum_certificate_days", -1) }, []string{
		"s1: the certificate for the other servers has expired",
	}},
	{"certificate is broken", CertificateBroken, func(s []Server) { set(&s[0], "tls_client_certificate_broken", 1) }, []string{
		"s1: the new certificate for clients cannot be used",
	}},
	{"wrong clock", ClockSkew, func(s []Server) { s[1].Numbers["clock_seconds"] -= 7 }, []string{"s2: its clock is 6.8 seconds behind"}},
	{"zxids run out", ZxidsRunOut, func(s []Server) {
		for i := range s {
			s[i].Version, s[i].Zxid = "3.9.4-abc", 8<<40+0xf0000000
		}
	}, []string{"s1: 94 % of the zxids of this epoch are used"}},
	{"sequence numbers run out", SequencesRunOut, func(s []Server) { set(&s[2], "/lock_sequence_numbers_left", 1) }, []string{
		`s1, s2, s3: the znode "/lock" has 1 sequence number left`,
	}},
	{"a large family", ManyChildren, func(s []Server) {
		for i := range s {
			set(&s[i], `/a\x20b/c_most_children`, 1_000_000+i)
		}
	}, []string{`s1, s2, s3: the znode "/a b/c" has 1,000,002 children`}},
	{"a client that watches", ManyWatches, func(s []Server) { set(&s[1], "10.0.0.1:4711_most_watches", 250_000) }, []string{
		`s2: the client "10.0.0.1:4711" has 250,000 watches`,
	}},
	{"a client of an Apache ZooKeeper that watches", ManyWatches, func(s []Server) { set(&s[1], "watch_count", 2_000_000) }, []string{
		"s2: a client has 200,000 watches on average",
	}},
	{"data near its budget", BudgetFull, func(s []Server) {
		for i := range s {
			set(&s[i], "data_bytes", 90<<20)
			set(&s[i], "data_budget_bytes", 100<<20)
		}
		set(&s[0], "writes_over_budget_last_hour", 2)
	}, []string{"s1, s2, s3: the data takes 90 MiB, 90 % of its budget of 100 MiB; 2 writes failed in the last hour"}},
	{"no room for a failover", FailoverCapacity, func(s []Server) {
		for i := range s {
			set(&s[i], "client_room_bytes", 10<<20, "client_room_connections", 1000)
		}
		set(&s[1], "client_state_bytes", 30<<20)
	}, []string{"s2: its clients and their watches take 30 MiB, but the other servers have only 20 MiB free for them"}},
	{"a small observer", SmallMemory, func(s []Server) {
		set(&s[1], "memory_too_small", 1)
		set(&s[1], "memory_limit_bytes", 100<<20)
	}, []string{"s2: its memory limit is 100 MiB, but the ensemble has no data budget"}},
	{"an ignored voter", SmallMemory, func(s []Server) { set(&s[0], "2_data_budget_voter", 0, "3_data_budget_voter", 1) }, []string{
		"s1: the data budget ignores the memory limit of server.2; server.3 sets the budget",
	}},
	{"rejected watches", ManyWatches, func(s []Server) { set(&s[1], "watches_rejected_last_hour", 3) }, []string{
		"s2: 3 requests to set a watch failed in the last hour",
	}},
	{"an unfinished migration", GuessablePasswords, func(s []Server) { set(&s[1], "derived_passwords", 1) }, []string{
		"s2: the migration from ZooKeeper is not finished",
	}},
	{"versions", VersionsDiffer, func(s []Server) { s[1].Version = "3.9.4-quoll-0" }, []string{"s2: has version 3.9.4-quoll-0, others have 3.9.5-quoll-1234"}},
	{"settings", SettingsDiffer, func(s []Server) {
		s[1].Settings["syncLimit"], s[1].Settings[membership] = "7", "server.1=b\n"
		set(&s[1], "settings_hash", 5)
	}, []string{"s2: has different settings: syncLimit=7, others have 5; different server.N lines"}},
	{"settings that conf does not show", SettingsDiffer, func(s []Server) { set(&s[1], "settings_hash", 5) }, []string{
		"s2: has different settings: its zoo.cfg differs in a setting that all servers should share",
	}},
}

// Each problem gets its diagnosis and no other.
func TestProblems(t *testing.T) {
	seen := map[Problem]bool{Lag: true} // which takes two moments: TestLag
	for _, row := range problems {
		ill := ensemble(3)
		row.make(ill)
		all := Examine(ill, later(ill))
		require.Equal(t, row.want, found(all), row.name)
		require.Equal(t, row.problem, all[0].Problem, row.name)
		for _, f := range all {
			require.NotEmpty(t, f.Meaning, row.name)
			require.NotEmpty(t, f.Remedy, row.name)
			require.True(t, strings.HasSuffix(f.Meaning, ".") && strings.HasSuffix(f.Remedy, "."), "%s: %s %s", row.name, f.Meaning, f.Remedy)
		}
		require.Empty(t, found(Examine(ensemble(3), later(ensemble(3)))), "the next test begins with healthy servers")
		if row.problem > NotServing { // whatever goes by within a second is none
			require.Empty(t, found(Examine(ensemble(3), later(ill))), row.name)
		}
		seen[row.problem] = true
	}
	for i := range SettingsDiffer + 1 {
		require.True(t, seen[i], "problem %d has no test", i)
	}
}

// A server is late if it lacks what the others had a second ago, however many changes that are.
func TestLag(t *testing.T) {
	before := ensemble(3)
	after := later(before)
	after[2].Zxid = before[0].Zxid - 1
	require.Equal(t, []string{"s3: is more than a second behind the others: 1 transaction"}, found(Examine(before, after)))
	after[2].Zxid = 1<<40 + 5
	require.Equal(t, []string{"s3: is more than a second behind the others"}, found(Examine(before, after)))
	set(&before[2], "p50_fsynctime", 200)
	set(&after[2], "p50_fsynctime", 200)
	require.Equal(t, []string{"s3: slow disk: a write to the log takes 200 ms"}, found(Examine(before, after)), "that is why")
	lost(&before[2], Idle, "")
	require.Empty(t, found(Examine(before, after)), "it has just come back")
}

// Healthy servers have no finding, whatever they are and however little they tell.
func TestHealthy(t *testing.T) {
	for n := range 5 {
		all := ensemble(n + 1)
		require.Empty(t, found(Examine(all, all)), "%d idle servers", n+1)
		require.Empty(t, found(Examine(all, later(all))), "%d servers", n+1)
		for i := range all {
			all[i].Settings = nil
		}
		require.Empty(t, found(Examine(all, later(all))))
		for i := range all {
			all[i].Numbers = nil
		}
		require.Empty(t, found(Examine(all, later(all))))
		require.Empty(t, found(Examine(all[n:], later(all[n:]))), "one of several")
	}
	calm := ensemble(3)
	calm[0].Outstanding = 0
	set(&calm[0], "p99_updatelatency", 3000)
	require.Empty(t, found(Examine(calm, later(calm))), "writes have waited for an election that is over")
	apache := ensemble(3)
	apache[0].Zxid, apache[1].Zxid, apache[2].Zxid = 2<<32, 1<<32+5, 1<<32+5
	require.Empty(t, found(Examine(apache, apache)), "a new leader without a change of its own")
	started := ensemble(3)
	for i := range started {
		started[i].Numbers = fourletter.Numbers{"cnt_fsynctime": 3, "p50_fsynctime": 70, "avg_fsynctime": 70, "quorum_size": 3, "elections_last_hour": 1, "max_file_descriptor_count": -1}
	}
	require.Empty(t, found(Examine(started, later(started))))
}

// A server that is about to serve is looked at again.
func TestSettled(t *testing.T) {
	all := ensemble(3)
	require.True(t, Settled(all, all))
	starting := ensemble(3)
	lost(&starting[1], Idle, "")
	require.False(t, Settled(starting, starting))
	require.False(t, Settled(starting, all))
	lost(&starting[1], Unreachable, "")
	require.True(t, Settled(starting, starting))
	require.Empty(t, found(Examine(starting, later(all))))
	require.Empty(t, found(Examine(all, starting)), "it ends just now")
}

// When all machines agree, the clock of who asks is wrong.
func TestClocks(t *testing.T) {
	all := ensemble(3)
	for i := range all {
		all[i].Asked += 50
	}
	require.Empty(t, found(Examine(all, all)))
	all = ensemble(1)
	all[0].Asked -= 3
	require.Equal(t, []string{"s1: its clock is 3.2 seconds ahead"}, found(Examine(all, all)))
	require.Contains(t, Examine(all, all)[0].Remedy, "on both", "either clock may be the wrong one")
	all[0].Uncertainty = 4
	require.Empty(t, found(Examine(all, all)), "the answer took too long to say")
}

// The answer to conf is read, whatever else is in them.
func TestParse(t *testing.T) {
	require.Equal(t, map[string]string{"tickTime": "2000", "dataDir": "/a=b", membership: "server.1=a:1:2;3\n", "version": "1"},
		ParseSettings("tickTime=2000\ndataDir=/a=b\nmembership: \nserver.1=a:1:2;3\nversion=1"))
}

// No answer of a server stops the doctor.
func TestAnyAnswer(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		all := ensemble(rapid.IntRange(1, 4).Draw(t, "servers"))
		for i := range all {
			s := &all[i]
			s.State = State(rapid.IntRange(0, 3).Draw(t, "state"))
			s.Mode = rapid.SampledFrom([]string{"leader", "follower", "observer", "standalone", "read-only", "?"}).Draw(t, "mode")
			s.Zxid = rapid.Uint64().Draw(t, "zxid")
			for name := range s.Numbers {
				if rapid.Bool().Draw(t, "strange") {
					s.Numbers[name] = rapid.Float64().Draw(t, name)
				}
			}
			name := rapid.SampledFrom([]string{"_most_children", "_most_watches", "_disk_free_bytes", "_elections_total"}).Draw(t, "name")
			s.Numbers[rapid.String().Draw(t, "label")+name] = rapid.Float64().Draw(t, "number")
		}
		for _, f := range Examine(all, all) {
			require.NotEmpty(t, f.Server)
			require.NotEmpty(t, f.Fact)
		}
	})
}

// Recovery is suggested only when no server has a leader, always with its condition and its
// price, and no advice involves a marker file.
func TestRecoveryIsTheLastResort(t *testing.T) {
	cases := [][]Server{{{Name: "s1", State: Idle}}, {{Name: "s1", Mode: "read-only"}}}
	for _, c := range problems {
		servers := ensemble(3)
		c.make(servers)
		cases = append(cases, servers)
	}
	suggested := 0
	for _, servers := range cases {
		for _, f := range Examine(servers, servers) {
			require.NotRegexp(t, `newensemble|initialize|silent|lastservers`, f.Meaning+f.Remedy)
			if f.Problem != NoQuorum || len(servers) == 1 {
				require.NotContains(t, f.Remedy, "recover")
				continue
			}
			suggested++
			require.Regexp(t, `Only if .* gone for good .* quoll recover zoo\.cfg .* can lose acknowledged writes`, f.Remedy)
		}
	}
	require.GreaterOrEqual(t, suggested, 2)
}

func TestMemoryUse(t *testing.T) {
	s := &ensemble(1)[0]
	require.Empty(t, MemoryUse(s))
	set(s, "memory_limit_bytes", 256<<20, "tree_memory_used_bytes", 30<<20, "events_memory_used_bytes", 12<<20)
	require.Equal(t, "uses 42 MiB of 256 MiB: tree 30 MiB, events 12 MiB", MemoryUse(s))
}

func TestRemedyForAMistypedLimitKeepsTheBudget(t *testing.T) {
	found := memoryLimit(&Server{Numbers: map[string]float64{
		"memory_too_small": 1, "memory_limit_bytes": 2 << 20, "3_data_budget_voter": 0,
		"data_bytes": 1 << 20, "data_budget_bytes": 128 << 20 / 3,
	}})
	require.Len(t, found, 2)
	for _, f := range found {
		require.Contains(t, f.Remedy, "at least 128MiB.")
		require.NotContains(t, f.Remedy, "dataBudget")
	}
}
