package doctor

import (
	"cmp"
	"fmt"
	"strconv"

	"quoll/internal/human"
	"quoll/transport/fourletter"
)

const (
	longWait = 100 // ms
	manyWait = 10  // requests
	// stall is the p99 write latency, in ms, that is reported however few requests wait. If none
	// waits, an election may have caused it.
	stall = 1000
	// farAway is the round trip, in ms, from which two servers are taken to be in different sites.
	farAway = 5
)

// writeLatency returns the best figure for the latency of writes through s, in ms and in words.
func writeLatency(s *Server) (ms float64, fact string) {
	if p99, recent := s.Numbers["p99_updatelatency"]; recent {
		return p99, fmt.Sprintf("p99 write latency is %.0f ms", p99)
	}
	return s.Latency, fmt.Sprintf("average latency is %.0f ms", s.Latency) // without mntr, or from an old ZooKeeper
}

// slowWrites finds a server whose clients wait for longer than its distance explains.
func slowWrites(s *Server, d distance) []Finding {
	latency, fact := writeLatency(s)
	excess := latency - d.total()
	waits := (excess >= longWait && s.Outstanding >= manyWait) || (excess >= stall && s.Outstanding > 0)
	if !waits || d.explains(latency) {
		return nil
	}
	f := Finding{
		Problem: SlowWrites,
		Fact:    fmt.Sprintf("requests are queuing: %s; outstanding now: %s", fact, human.Number(s.Outstanding)),
		Meaning: "Clients are slow, and will lose their sessions if it gets worse.",
		Remedy:  "reduce the load, or batch writes with multi. quoll status shows which server has the most clients and requests.",
	}
	longest, slowest := 0.0, ""
	for _, stage := range stages {
		if ms := s.Numbers["p99_"+stage.name+"_write_stage_us"]/1000 - d.within(stage.name, s); ms > longest {
			longest = ms
			slowest = stage.name
			f.Meaning = stage.meaning
			f.Remedy = stage.remedy
		}
	}
	if slowest == "queue" && d.toLeader >= farAway {
		f.Meaning = "Most of the time is spent between this server and the leader, beyond the round trip. "
		f.Remedy = "check that link for packet loss and saturation; quoll status --network shows its round trip and lag."
		if d.backlog >= longest/2 {
			f.Meaning += "The link from the leader has a backlog."
		} else {
			f.Meaning += "The link loses packets or is saturated, or the leader is slow."
			f.Remedy += " If the leader's own clients wait too, reduce the load."
		}
	}
	if d.total() >= farAway {
		f.Meaning += fmt.Sprintf(" Distance explains %.0f ms: %s.", d.total(), d)
	}
	return []Finding{f}
}

// stages are the parts of a write by their names in mntr, and what it means when one takes the longest.
var stages = []struct{ name, meaning, remedy string }{
	{
		"queue", "Most of the time is spent in the queue: the leader or this server is overloaded.",
		"reduce the load, batch writes with multi, or give the servers faster CPUs.",
	},
	{"fsync", "Most of the time is spent waiting for this server's disk.", ownDisk},
	{
		"quorum", "Most of the time is spent waiting for a quorum: the other servers' disks or the network are slow.",
		"compare the disks with quoll 4lw mntr (zk_p50_fsynctime), and check the network between the servers.",
	},
	{
		"apply", "Most of the time is spent applying writes: they are very large, or trigger many watches at once.",
		"make smaller writes, and have fewer clients watch the same znodes.",
	},
}

// Hourly counts of failures that are reported.
const (
	manyLogins     = 60
	manyHandshakes = 60
)

// clients finds clients that are refused.
func clients(s *Server) (all []Finding) {
	last := func(name string) float64 { return s.Numbers[name+"_last_hour"] }
	const inTheLog = " Search the server's log for \"client sent away\" to identify it."
	if n := last("connections_rejected"); n > 0 {
		all = append(all, Finding{
			Problem: ClientsRefused, Fact: plural(n, "connection") + " refused in the last hour because of connection limits",
			Meaning: "A client cannot connect." + inTheLog,
			Remedy: "raise maxClientCnxns (per address) or maxCnxns (total) in zoo.cfg. Clients behind a proxy share its " +
				"address; otherwise find out why the client opens so many connections.",
		})
	}
	if n := last("large_requests"); n > 0 {
		all = append(all, Finding{
			Problem: LargeRequests, Fact: plural(n, "request") + " above jute.maxbuffer in the last hour",
			Meaning: "The server closes the client's connection, and the client then retries the same request." + inTheLog,
			Remedy: "store less data per znode, or raise jute.maxbuffer in zoo.cfg on all servers and in the clients. " +
				"If the log names ClickHouse's multiRead, lower max_block_size in ClickHouse instead.",
		})
	}
	if n := last("failed_logins"); n >= manyLogins {
		all = append(all, Finding{
			Problem: LoginsFail, Fact: plural(n, "authentication attempt") + " failed in the last hour", Meaning: "A client has the wrong password, or someone is guessing passwords." + inTheLog,
			Remedy: "correct the client's credentials.",
		})
	}
	if n := last("failed_handshakes"); n >= manyHandshakes {
		all = append(all, Finding{
			Problem: HandshakesFail, Fact: plural(n, "TLS handshake") + " failed in the last hour",
			Meaning: "A client has no certificate that this server trusts, or does not trust the server's." + inTheLog,
			Remedy:  "give the client a certificate from a trusted CA; see ssl.trustStore.location in zoo.cfg.",
		})
	}
	return all
}

// Watches per client and children per znode that are reported.
const (
	tooManyWatches  = 100_000
	tooManyChildren = 100_000
)

// watches finds a client with too many watches.
func watches(s *Server) (all []Finding) {
	f := Finding{
		Problem: ManyWatches,
		Meaning: "Watches use memory, and the client resends all of them on every reconnection.",
		Remedy:  "use one persistent recursive watch (addWatch) on the parent instead of one watch per znode.",
	}
	for client, n := range s.Numbers.Labelled("most_watches") {
		if n >= tooManyWatches {
			f.Fact = "the client " + strconv.Quote(client) + " has " + human.Number(n) + " watches"
			all = append(all, f)
		}
	}
	connections := s.Numbers["num_alive_connections"]
	if average := s.Numbers["watch_count"] / max(connections, 1); len(all) == 0 && average >= tooManyWatches { // Apache ZooKeeper names no client
		f.Fact = "a client has " + human.Number(average) + " watches on average"
		all = append(all, f)
	}
	return all
}

// children finds a znode with very many children. All servers have the same znodes, so one finding is enough.
func children(members []Server) []Finding {
	most := 0.0
	named, path := 0.0, fourletter.Protected // often only the local server shows the path
	for i := range members {
		for p, n := range members[i].Numbers.Labelled("most_children") {
			most = max(most, n)
			if p != fourletter.Protected && n >= tooManyChildren && n > named {
				named, path = n, p
			}
		}
	}
	most = cmp.Or(named, most)
	if most < tooManyChildren {
		return nil
	}
	return []Finding{{
		ManyChildren, names(members),
		znodeName(path) + " has " + human.Number(most) + " children",
		"Listing them returns all names in one reply, and Java clients reject replies above 1 MB (jute.maxbuffer).",
		"delete the children that are no longer needed, or spread them over several parents.",
	}}
}
