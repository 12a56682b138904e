package shell

import (
	"maps"
	"slices"
	"strings"
	"testing/synctest"
	"time"

	"quoll/transport/admin"
)

// lasting are the fields that may differ between a server that was at work and one that has just started on the same
// data: the beginnings of their names, by the reason. All others must be as they are in a new server.
var lasting = map[string]string{
	"counts what has happened, or is a time": `
		zab.Peer.now zab.Peer.appended zab.Peer.durable zab.Peer.incarnation zab.Peer.entered replica.Replica.now replica.Replica.wallMs
		replica.Replica.retired replica.requestQueue.lastN replica.standing replica.leading.reformAt replica.leading.reapAt server.stats
		server.latency server.sizes server.Server.since server.Server.durable server.disk.last server.disk.durable server.clientTable.reportIn
		server.outbox.turns server.snapshotter.txns server.snapshotter.bytes server.snapshotter.second log.Log.tempCount transport.Links.last transport.link.id transport.meshPeer.dialNow
		election.Election zab.confirmation zab.learner zab.leaderState session.server.reported session.server.leaseEnd session.Expiry.firstBucket
		session.Expiry.longest`,
	"is drawn": "server.Server.boot log.Options.NewID log.Log.id session.Watches.seed server.snapshotDistance server.keptList.read server.keptList.config",
	"is remembered for each process that was here during a leadership": "replica.leading.taken replica.leading.granted session.Expiry.servers",
	"is kept for observers that come later":                            "transport.recentTxns transport.relay.resting transport.relay.fed transport.link.relayed",
	"limits the lines of the log":                                      "transport.limitedLog transport.occurrence server.refusals server.refusalCount",
	"describes the files of the log": `log.position log.record log.segment log.pending log.Log.chain log.Log.segments log.Log.markWritten
		log.Log.filled log.Log.snaps log.Log.toRemove log.Log.oldSnaps log.recordPlace log.directories zab.Peer.branchedAt zab.Peer.members`,
	"is memory to be used again": `server.Server.spare slab.Table slab.Arena.chunks slab.Arena.meta slab.chunkMeta.taken slab.chunkMeta.stamp
		slab.chunkMeta.class slab.entry slab.buckets slab.bucket slab.Index.moving slab.Index.mask slab.Index.spare session.Watches.free session.Watches.matches
		session.watch session.deadline session.Expiry.slots session.Expiry.free session.Expiry.spare session.Expiry.ids replica.requestQueue.queue
		replica.requestQueue.head replica.requestQueue.sent replica.Replica.block replica.Replica.result replica.Replica.reqs replica.Replica.ids replica.firing zab.Request tree.Result tree.Change tree.preparation tree.Pending.nodes
		tree.Pending.free tree.Pending.acl tree.Pending.path tree.Pending.undo tree.undo tree.pendingSession tree.pendingNode tree.nodeState tree.Header transport.cursor
		transport.frameReader transport.encoder transport.sink transport.decoder wire.ACL`,
}

func lasts(field string) bool {
	for _, names := range lasting {
		if slices.ContainsFunc(strings.Fields(names), func(name string) bool { return strings.HasPrefix(field, name) }) {
			return true
		}
	}
	return false
}

// state is what a server holds when there is nothing to do.
type state struct {
	mode admin.Mode
	amounts
}

// measure returns the states of all servers.
func (w *world) measure() []state {
	states := make([]state, len(w.machines))
	if raceDetector {
		return states
	}
	for range 4 {
		time.Sleep(77 * time.Millisecond)
		for i, m := range w.machines {
			mode := m.server.Status().Mode
			synctest.Wait() // nothing runs now
			if a := amountsOf(m.server); states[i].amounts == nil {
				states[i] = state{mode, a}
			} else {
				states[i].least(a)
			}
		}
	}
	return states
}

// rest starts all servers again, and demands that before this each was as it is now.
func (w *world) rest() {
	time.Sleep(2*time.Duration(w.plan.SessionMs)*time.Millisecond + 5*time.Second) // the sessions of all clients end
	if w.plan.Local {
		time.Sleep(longestSession + 5*time.Second) // and those that bar the ids of local sessions
	}
	used := w.measure()
	for _, m := range w.machines {
		m.shutDown()
	}
	r := w.random()
	for _, m := range w.machines {
		m.checkReserve()
		m.keepOne(r)
		m.start()
	}
	if !w.awaitServing("when all are started again") || !w.converge() {
		return
	}
	time.Sleep(time.Second)
	fresh := w.measure()
	for i, u := range used {
		w.compare(i, u, slices.DeleteFunc(slices.Clone(fresh), func(f state) bool { return f.mode != u.mode }))
	}
}

// compare demands that a server holds as much as one of those that are new and have its role.
func (w *world) compare(server int, used state, fresh []state) {
	if len(fresh) == 0 {
		return
	}
	fields := maps.Clone(used.amounts)
	for _, f := range fresh {
		maps.Copy(fields, f.amounts)
	}
	for _, field := range slices.Sorted(maps.Keys(fields)) {
		same := func(f state) bool { return f.amounts[field] == used.amounts[field] }
		if !lasts(field) && !slices.ContainsFunc(fresh, same) {
			w.fail("REST", "server %d (%s) holds %d in %s, and a new one %d", server+1, used.mode, used.amounts[field], field, fresh[0].amounts[field])
		}
	}
}
