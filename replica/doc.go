// Package replica is the deterministic core of a server. It combines leader election, Zab,
// sessions, the data tree and response ordering in one state machine that uses no goroutines,
// locks, clocks, randomness, files, sockets or logging. The same inputs always produce exactly the
// same outputs. quoll.Server hosts one replica in production; the simulator (jepsen/sim) hosts
// several and can replay any run from its seed.
//
// The host reports events to the Replica and then calls Turn, which calls back with the work to do:
//
//	r := replica.New(config, state, tree, watches, views) // the state recovered from disk
//	r.Start(&actions)
//	r.Turn(host, &actions)
//	for {
//		r.Clock(wallMs())
//		select {
//		case <-ticks:
//			r.Tick(&actions)
//		case m := <-messages: // from other servers
//			r.Receive(m.link, m.message, &actions)
//		case w := <-writes: // client requests returned by Handle
//			r.Submit(w.Ticket, w.Request, &actions)
//		case n := <-synced: // the first n records are durable
//			r.Durable(n, &actions)
//		}
//		r.Turn(host, &actions) // Send, Persist, Respond, Apply, Close
//	}
//
// The host must run this loop on a single goroutine, write records to disk in order, and hold back
// messages that depend on a record until it is durable. A host that cannot do so must exit. Client
// reads (Handle) may run concurrently with the loop, but not with Apply.
package replica
