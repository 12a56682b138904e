package sim

import (
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"quoll/transport/wire"
	"quoll/zab"
	"quoll/zab/zabtest"
)

// checkDescriptions says in one sentence what the failure of each check means.
var checkDescriptions = map[string]string{
	"I-EPOCH":     "A server's epochs went backwards, or it entered an epoch that it had not promised.",
	"I-PROMISE":   "A server made a promise that is not on its disk, so after a crash it could promise the same epoch to another leader.",
	"I-LEAD1":     "Two servers lead the same epoch, so they can give the same zxid to different writes.",
	"I-LEAD2":     "An epoch was led twice, so the same zxid can name two different writes.",
	"I-UNIQ":      "One zxid names two different transactions, or was assigned by a server that does not lead its epoch.",
	"I-PROPEST":   "A leader proposed a write before a quorum had accepted it as leader.",
	"I-CHAIN":     "A log has a gap or a duplicate.",
	"I-MATCH":     "Two logs share a zxid but differ before it.",
	"I-INTEGRITY": "A server holds a transaction that no leader proposed.",
	"I-PREFIX":    "A server applied transactions that are not the committed ones in their order.",
	"I-LPO":       "A server applied a leader's writes out of order, or skipped one.",
	"I-GPO":       "A server applied a write of an older epoch after one of a newer epoch.",
	"I-PI":        "A leader began to serve without a write that some server has already applied.",
	"I-LC":        "A leader lacks a write that an earlier epoch committed, so that write is lost.",
	"I-DUR":       "A committed write is on too few disks to survive the next election.",
	"I-ACKNL":     "A follower confirmed its new leader before the leader's history was on its disk.",
	"I-ACK":       "A server acknowledged a write that is not on its disk, so a power loss could erase a committed write.",
	"I-COMMITQ":   "A server treats something as committed that no quorum has on disk.",
	"I-APPLY":     "A server applied a write that is not committed, or not in its own log.",
	"I-TRUNC":     "A server discarded a committed write.",
	"I-CEHIST":    "A server claims an epoch whose history it does not have, so it could win an election without committed writes.",
	"I-PS":        "A follower counts as synchronized although its log differs from its leader's.",
	"I-SNAP":      "A snapshot is not the committed state at its zxid.",
	"I-RECOVER":   "After a restart, a server does not find what it had made durable.",
	"I-ZXIDREAL":  "A server reported a position that is not the end of its durable log, which can elect the wrong leader.",
	"I-CONN":      "A message was sent at a point of the protocol where it is not allowed.",
	"I-INC":       "A server still acted in a role that it had left.",
	"I-BUDGET":    "A queue or a message grew beyond its limit.",
	"I-TREE":      "A server's znodes differ from what the committed writes produce.",
	"I-FENCE":     "An outdated disk was synced while another copy of it could still count.",
	"I-WATERMARK": "A disk that was never copied or rolled back could be taken for outdated.",
	"I-FORK":      "After a disaster, a server served or gave up a history instead of reporting a conflict.",
	"I-WISH":      "The membership changed although no operator asked for it.",
	"I-JOINT":     "A membership change bypassed the previous voters, so two quorums might not overlap.",
	"T1":          "Two conflicting histories were both committed, so one of them loses writes.",
	"T2":          "A server's committed or applied position went backwards.",
	"T3":          "A log became shorter without a truncation or a snapshot.",
	"T4":          "A server changed its epoch outside discovery and synchronization.",
	"T5":          "A serving leader changed its log other than by appending the next zxid.",
	"T6":          "A server changed its role or phase in a way that the protocol does not allow.",
	"T7":          "A server responded to a client before it was synchronized with a leader.",
	"REFINE":      "A server took a step that the protocol in the Zab paper does not allow.",
	"R10":         "A server accepted an incomplete snapshot.",
	"R20":         "The log failed although its disk did not.",

	"C-LINW":    "No single order of the operations explains what the clients saw.",
	"C-DUR":     "A client was told one result for a write, but the committed history lacks the write or has another result.",
	"C-ONCE":    "A request took effect twice, or a write appeared that no client sent.",
	"C-ZXIDORD": "A write that finished before another began was ordered after it.",
	"C-FIFO":    "A session's requests took effect, or were answered, out of order.",
	"C-RYW":     "A client did not see its own write.",
	"C-MONO":    "A client saw an older state after a newer one.",
	"C-READ":    "A read returned data that the tree did not hold at that zxid.",
	"C-SYNC":    "A read after a sync missed a write that had completed before the sync.",
	"C-WATCH1":  "A client saw a change before the watch event for it.",
	"C-WATCH2":  "A client received a watch event for no change, or twice for one watch.",
	"C-WATCH3":  "A watched znode changed, but the client received no event.",
	"C-SESS":    "A session ended too early, or was used after its end.",
	"C-EPHLIFE": "An ephemeral znode or its session did not live for as long as promised.",
	"C-SEQ":     "The same sequential name was given out twice.",
	"C-MULTI":   "A multi took effect only in part.",
	"C-LOCK":    "Two conflicting writes both succeeded, so two clients could hold the same lock.",
	"C-HOLD":    "A session ended while its client still believed that it was connected, so two clients could hold the same lock.",

	"L-JOIN":       "After the faults ended, the servers did not settle on one leader.",
	"L-QUORUM":     "A healthy quorum did not serve, because a broken server was in its way.",
	"L-LEADER":     "The ensemble lost its leader although no fault remained.",
	"L-OPS":        "After the faults ended, a request got no response.",
	"L-CONV":       "After the faults ended, a server did not catch up.",
	"L-SESS":       "An abandoned session did not expire, or a live one did.",
	"L-NOLIVELOCK": "A server's event loop never finished a turn.",
	"L-FLOW":       "One slow voter slowed down a quorum that did not need it.",
	"L-MEM":        "Work or a view of the tree remained in a server after every request had its response.",
	panicked:       "A server stopped because one of its own assertions failed.",
	Hang:           "The simulation looped without advancing its clock.",
}

// The explanations of a panic that is not a server's.
const (
	modelPanicked = "The model of the Zab paper (jepsen/model) panicked, which says nothing about the servers. " +
		"Repair the model, or turn it off with --checks=-REFINE."
	checkPanicked = "The code of a check panicked, not that of a server. The stack trace shows where."
)

// checkFrame matches a function of the checks in a stack trace.
var checkFrame = regexp.MustCompile(`(?m)^quoll/(zab/zabtest\.\(\*Checker\)|jepsen/(model|check))\.`)

// explainPanic says whose code panicked, given the stack trace. The checks never run a server's
// turn, so a panic under one of their functions is theirs.
func explainPanic(trace string) string {
	if checkFrame.MatchString(trace) {
		return checkPanicked
	}
	return checkDescriptions[panicked]
}

// inModel reports whether the violation is a panic of the model behind REFINE.
func (v *Violation) inModel() bool { return v.Explanation == modelPanicked }

// lostWrite describes a write that a client saw succeed and that a new leader lacks, or returns "".
func (w *World) lostWrite() string {
	for _, s := range w.servers {
		if !s.up || s.peer == nil || !s.peer.Leads() || s.peer.Zab().Phase() != zab.Synchronization {
			continue
		}
		z := s.peer.Zab()
		for i := range slices.Backward(w.record.Ops) {
			o := &w.record.Ops[i]
			at := zab.Zxid(o.Zxid)
			if o.Known() && o.Op.IsWrite() && o.Result.Code == wire.OK && at > z.LastLogged() && at.Epoch() < z.Epoch() {
				return fmt.Sprintf("Lost write: %s was told that %s succeeded as %s, but %s was then elected for epoch %d with a log that ends at %s.",
					w.clients[o.Client].name(), describeTxn(w.checker.Data(at)), zabtest.Z(at), zabtest.Name(s.id), z.Epoch(), zabtest.Z(z.LastLogged()))
			}
		}
	}
	return ""
}

var numberedClient = regexp.MustCompile(`\bclient \d+\b`)

// inNotation rewrites a violation's text with the names that scenarios and the lab use.
func (w *World) inNotation(text string) string {
	return numberedClient.ReplaceAllStringFunc(zabtest.InNotation(text), func(s string) string {
		if n, err := strconv.Atoi(strings.TrimPrefix(s, "client ")); err == nil && n < len(w.clients) {
			return w.clients[n].name()
		}
		return s
	})
}
