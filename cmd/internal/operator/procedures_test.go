package operator

import (
	"crypto/sha1"
	"encoding/base64"
	"maps"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

const three = "zoo1 to zoo3"

// procedure is the situation before the commands under one heading, and the result after them.
type procedure struct {
	before func(*site)
	live   bool   // see site.live
	voters string // afterwards
	after  func(*site, *view)
}

func threeRunning(s *site) { s.running(three, "") }

// threeUnguarded lets a quorum of empty disks serve.
func threeUnguarded(s *site) { s.running(three, "", "db.autocreate=true") }

func reconfigurable(s *site) {
	hash := sha1.Sum([]byte("super:PASSWORD"))
	s.running(three, "", "reconfigEnabled=true", "DigestAuthenticationProvider.superDigest=super:"+base64.StdEncoding.EncodeToString(hash[:]))
}

func threeWithout(lost string) func(*site) {
	return func(s *site) {
		threeRunning(s)
		s.destroy(lost)
	}
}

func publishes(text string) func(*site, *view) {
	return func(s *site, v *view) { require.Contains(s.t, v.config, text) }
}

var procedures = map[string]procedure{
	"Start an ensemble":            {before: func(*site) {}, voters: three},
	"Move the log to its own disk": {before: threeRunning, live: true, voters: three, after: logHasMoved},
	"A server does not start":      {before: threeRunning, live: true, voters: three},
	"A disk is full":               {before: threeRunning, live: true, voters: three},
	"Add servers":                  {before: threeRunning, live: true, voters: "zoo1 to zoo5"},
	"Turn a standalone server into an ensemble": {voters: three, before: func(s *site) {
		s.named("zoo1")[0].start()
		s.write()
	}},
	"Remove servers":                     {before: func(s *site) { s.running("zoo1 to zoo5", "") }, live: true, voters: three},
	"Remove half of the servers or more": {before: threeRunning, live: true, voters: "zoo1"},
	"Replace a machine":                  {before: threeWithout("zoo3"), live: true, voters: "zoo1, zoo2, zoo4"},
	"Replace all machines":               {before: threeRunning, live: true, voters: "zoo4 to zoo6"},
	"Change addresses":                   {before: threeRunning, voters: three, after: publishes("server.3=zoo3:2889:3889")},
	"Move a server with its data": {
		before: threeRunning, live: true, voters: "zoo1, zoo2, zoo4", after: onlyTheNewHostRuns,
	},
	"Add observers":               {before: threeRunning, live: true, voters: three, after: publishes("server.4=zoo4:2888:3888:observer")},
	"Move a server to a new host": {before: reconfigurable, live: true, voters: "zoo1, zoo2, zoo4"},
	"Dynamic reconfiguration":     {before: reconfigurable, live: true, voters: "zoo1, zoo3"},
	"Replace a disk":              {before: threeWithout("zoo3"), live: true, voters: three},
	"Seed a server from a copy": {live: true, voters: three, before: func(s *site) {
		threeWithout("zoo3")(s)
		s.copyDir(s.named("zoo3")[0].path("/mnt/zoo1-snapshot"), s.named("zoo1")[0].path(dataDir))
	}},
	"Recover from a lost quorum":          {before: quorumLost, voters: "zoo1"},
	"Recover from the loss of most disks": {before: threeWithout("zoo2, zoo3"), voters: three},
	"Fail over to a second site": {voters: "zoo4 to zoo6", before: func(s *site) {
		s.running(three, "zoo4 to zoo6")
		s.destroy(three)
	}},
	"Guard against empty disks": {voters: three, before: func(s *site) {
		s.list(three, three)
		for _, h := range s.named(three) {
			h.writeID()
		}
	}},
	"Choose between two histories": {before: displace, voters: three},
	"Clone an ensemble":            {before: disksCloned, voters: "stage1 to stage3", after: productionIsUnaffected},
	"Quotas":                       {before: threeRunning, voters: three},
}

func logHasMoved(s *site, _ *view) {
	for _, h := range s.hosts {
		require.NotContains(s.t, h.process.said(), "synced it", "%v did not resume from its own log", h)
		require.FileExists(s.t, h.path(logDir+"/log.0000000001"))
	}
}

func onlyTheNewHostRuns(s *site, v *view) {
	require.Contains(s.t, v.config, "server.3=zoo4:2888:3888")
	require.NotRegexp(s.t, `zoo4\| .*"data loaded" zxid=0x0 `, s.text(), "the new host has started without the data")
	said, _ := s.named("zoo1")[0].quoll("doctor", "zoo1:2181,zoo2:2181,zoo4:2181")
	require.NotContains(s.t, said, "address")

	old := s.named("zoo3")[0]
	old.start()
	require.False(s.t, old.running(), "the old host can still start")
}

func quorumLost(s *site) {
	threeWithout("zoo2, zoo3")(s)
	time.Sleep(procedureTimeout)
	survivor := s.named("zoo1")[0]
	require.Contains(s.t, survivor.process.said(), "quoll recover")
	said, _ := survivor.quoll("doctor")
	require.Contains(s.t, said, "ask the other servers first")
	require.NotContains(s.t, said, "quoll recover")
	said, _ = survivor.quoll("doctor", allAddresses)
	require.Contains(s.t, said, "quoll recover")
}

func disksCloned(s *site) {
	threeRunning(s)
	for i, clone := range s.named("stage1 to stage3") {
		s.copyDir(clone.path(dataDir), s.hosts[i].path(dataDir))
	}
}

func productionIsUnaffected(s *site, _ *view) {
	require.NoError(s.t, s.named("stage1")[0].create("staging"))
	s.destroy("stage1 to stage3")
	require.False(s.t, s.expect(three).has("staging"))
}

// Every command block of the operations manual does what its heading says.
func TestProcedures(t *testing.T) {
	var pages []byte
	for _, name := range []string{"OPERATE.md", "MEMBERSHIP.md", "TROUBLESHOOTING.md", "RECOVERY.md"} {
		page, err := os.ReadFile("../../../docs/operate/" + name)
		require.NoError(t, err)
		pages = append(pages, page...)
	}
	blocks := commandBlocks(t, string(pages))
	require.Equal(t, slices.Sorted(maps.Keys(procedures)), slices.Sorted(maps.Keys(blocks)), "each section with commands needs a procedure")
	for heading, p := range procedures {
		t.Run(heading, func(t *testing.T) {
			t.Parallel()
			inLab(t, func(l *lab) {
				s := &site{lab: l}
				p.before(s)
				s.notef("== %s", heading)
				s.live = p.live
				s.follow(blocks[heading])
				if v := s.expect(p.voters); p.after != nil {
					p.after(s, v)
				}
			})
		})
	}
}

// The membership overrides a wrong line from an edit of the voters. The procedure's last step notes it.
func TestDoctorFindsAWrongLineAfterAnEdit(t *testing.T) {
	page, err := os.ReadFile("../../../docs/operate/MEMBERSHIP.md")
	require.NoError(t, err)
	lines := commandBlocks(t, string(page))["Add servers"]
	edit, commands, doctor := lines[:6], lines[6:len(lines)-1], strings.Fields(lines[len(lines)-1])
	require.Equal(t, []string{"quoll", "doctor"}, doctor[:2])

	inLab(t, func(l *lab) {
		s := &site{lab: l}
		threeRunning(s)
		s.follow(edit)
		careless := s.named("zoo2")[0]
		careless.write(zooCfg, strings.Replace(careless.read(zooCfg), "=zoo4:", "=zoo44:", 1))
		s.follow(commands)

		said, healthy := s.named("zoo1")[0].quoll(doctor[1:]...)
		require.True(t, healthy, said)
		require.Contains(t, said, "zoo2:2181: zoo.cfg has other addresses than /zookeeper/config")
	})
}

// The table that ends a successful change must not show the election that the change has caused.
func TestMemberShowsTheSettledEnsemble(t *testing.T) {
	page, err := os.ReadFile("../../../docs/operate/MEMBERSHIP.md")
	require.NoError(t, err)
	lines := commandBlocks(t, string(page))["Move a server to a new host"]
	add := slices.IndexFunc(lines, func(line string) bool { return strings.HasPrefix(line, "quoll member add") })

	for _, leader := range []string{"1", "2", "3"} {
		inLab(t, func(l *lab) {
			s := &site{lab: l}
			reconfigurable(s)
			s.follow([]string{"# On zoo1", "quoll member lead " + leader + " --auth digest:super:PASSWORD"})
			s.follow(lines[:add-1])
			time.Sleep(time.Second)

			said, ok := s.named("zoo1")[0].quoll(strings.Fields(lines[add])[1:]...)
			require.True(t, ok, said)
			require.NotRegexp(t, "does not serve|is waiting", said, "with leader %s", leader)
		})
	}
}

// One server's list becomes the membership, so its typo outlives the correction of its file.
func TestRemedyForAWrongLineInTheMembership(t *testing.T) {
	page, err := os.ReadFile("../../../docs/operate/MEMBERSHIP.md")
	require.NoError(t, err)
	lines := commandBlocks(t, string(page))["Add servers"]
	edit, commands := lines[:6], lines[6:len(lines)-1]
	commands[slices.Index(commands, "systemctl restart quoll")] += " --no-block" // the typo can keep a server out
	// The list of the earliest learner wins, so zoo5, which cannot have the typo, must not race zoo4.
	both := slices.Index(commands, "# On zoo4 and zoo5")
	commands = slices.Concat(commands[:both], []string{"# On zoo4", commands[both+1], "sleep 10", "# On zoo5"},
		commands[both+1:])
	restartAll := []string{"# On zoo1 to zoo5", "systemctl restart quoll", "# On zoo1", "sleep 10"}

	published := 0
	for _, name := range []string{"zoo1", "zoo2", "zoo3", "zoo4"} {
		inLab(t, func(l *lab) {
			s := &site{lab: l}
			threeRunning(s)
			// Any server may win the first election. If it restarted early, its learners would reconnect in
			// any order, so these restarts leave zoo3 in the lead, which restarts last.
			s.follow([]string{"# On zoo1", "systemctl restart quoll", "sleep 10"})
			s.follow([]string{"# On zoo2", "systemctl restart quoll", "sleep 10"})
			s.follow(edit)
			careless := s.named(name)[0]
			careless.write(zooCfg, strings.Replace(careless.read(zooCfg), "=zoo5:", "=zoo55:", 1))
			s.follow(commands)
			s.follow(slices.Concat(edit, restartAll))
			hasTypo := func() bool {
				v, failure := careless.view()
				require.NoError(t, failure)
				return strings.Contains(v.config, "zoo55")
			}
			if !hasTypo() {
				return
			}
			published++
			said, _ := careless.quoll("doctor", "zoo1:2181,zoo2:2181,zoo3:2181,zoo4:2181,zoo5:2181")
			require.Contains(t, said, "Correct a line in the membership")

			s.follow(slices.Concat(edit, []string{"server.9=zoo1:2889:3889:observer"}, restartAll))
			s.follow(slices.Concat(edit, restartAll))
			require.False(t, hasTypo())
			s.follow([]string{"# On zoo1", "quoll doctor zoo1:2181"})
		})
	}
	require.NotZero(t, published)
}
