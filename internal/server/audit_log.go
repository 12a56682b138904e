package server

import (
	"os"
	"os/user"
	"strings"
	"sync"
	"time"

	"quoll/audit"
	"quoll/config"
	"quoll/replica"
	"quoll/session"
	"quoll/transport/admin"
	"quoll/transport/jute"
	"quoll/transport/wire"
	"quoll/tree"
	"quoll/zab"
)

// unansweredTime is how long the audit log waits for the results of requests whose client is gone.
const unansweredTime = time.Minute

// auditor writes the audit log: it keeps what clients ask to change until the result is known. All methods of a nil auditor do nothing.
type auditor struct {
	log   *audit.Log
	user  string   // who runs this server
	known zab.Zxid // txns up to here were in the log at the start: their lines were written before it
	runs  bool

	mu   sync.Mutex
	open map[session.ConnID][]auditedRequest
	gone []goneClient // in the order in which they left
}

// auditedRequest is a write without an answer.
type auditedRequest struct {
	seq     uint64
	op      wire.Op
	changes []audit.Event // for a multi one for each operation; those that change nothing have no Operation
}

type goneClient struct {
	id   session.ConnID
	left time.Time
}

// openAudit begins the audit log, if there is to be one.
func (s *Server) openAudit() error {
	if !s.cfg.Audit {
		return nil
	}
	log, err := audit.Open(s.cfg.AuditFile, time.Now, func(err error, lines int) {
		s.logger.Error("lines of the audit log are lost", "lines", lines, "file", s.cfg.AuditFile, "err", err)
	})
	if err != nil {
		return &config.Error{Key: "auditlog.file", Text: err.Error()}
	}
	s.audit = &auditor{log: log, user: processUser(), open: map[session.ConnID][]auditedRequest{}}
	return nil
}

// processUser returns the name of who runs this process.
func processUser() string {
	if u, err := user.Current(); err == nil {
		return u.Username
	}
	return os.Getenv("USER")
}

// began tells of the server's start, with the last txn of its log.
func (a *auditor) began(last zab.Zxid) {
	if a != nil {
		a.known, a.runs = last, true
		a.log.Add(&audit.Event{User: a.user, Operation: audit.OpStart, Result: audit.Success})
	}
}

// asked keeps a write of c. The caller holds c.mu.
func (a *auditor) asked(c *clientConn, h *replica.Handled) {
	if a == nil || h.Step != replica.StepSubmit {
		return
	}
	who := audit.Event{Session: uint64(h.Request.Session), User: userNames(h.Request.Auth), IP: c.remote.Addr().String()}
	changes := requestedChanges(who, wire.Op(h.Request.Op), h.Request.Body)
	if changes == nil {
		return
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	a.open[c.ID] = append(a.open[c.ID], auditedRequest{h.Seq, wire.Op(h.Request.Op), changes})
}

// answered writes the lines of a request. r is nil for one that was refused without a txn.
func (a *auditor) answered(t replica.Ticket, r *tree.Result) {
	if a == nil {
		return
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	all := a.open[t.Conn]
	if len(all) == 0 {
		return
	}
	for ; len(all) > 0 && all[0].seq < t.Seq; all = all[1:] { // they get no answer any more
		a.writeAs(&all[0], audit.Invoked)
	}
	if len(all) > 0 && all[0].seq == t.Seq { // or t changes nothing
		a.write(&all[0], r)
		all = all[1:]
	}
	if a.open[t.Conn] = all; len(all) == 0 {
		delete(a.open, t.Conn)
	}
}

func (a *auditor) write(q *auditedRequest, r *tree.Result) {
	if r == nil || r.Code != wire.OK || failedMulti(r) {
		a.writeAs(q, audit.Failure)
		return
	}
	for i := range q.changes {
		e := &q.changes[i]
		path := r.Path
		if q.op == wire.OpMulti && i < len(r.Ops) {
			path = r.Ops[i].Path
		}
		if len(path) > 0 { // a sequential znode has got its number
			e.Path = string(path)
		}
		if e.Result = audit.Success; e.Operation != "" {
			a.log.Add(e)
		}
	}
}

// writeAs writes one line for the whole request.
func (a *auditor) writeAs(q *auditedRequest, result string) {
	e := q.changes[0]
	if e.Result = result; q.op == wire.OpMulti {
		e = audit.Event{Session: e.Session, User: e.User, IP: e.IP, Operation: audit.OpMulti, Result: result}
	}
	a.log.Add(&e)
}

func failedMulti(r *tree.Result) bool {
	return len(r.Ops) > 0 && r.Ops[len(r.Ops)-1].Op == wire.OpError // one that fails takes all others with it
}

// left is told of a client that is gone. What it has asked for may still be done; where nothing was heard of that for a while, the log
// says that it was asked for.
func (a *auditor) left(id session.ConnID) {
	if a == nil {
		return
	}
	now := time.Now()
	a.mu.Lock()
	defer a.mu.Unlock()
	if len(a.open[id]) > 0 {
		a.gone = append(a.gone, goneClient{id, now})
	}
	for len(a.gone) > 0 && now.Sub(a.gone[0].left) > unansweredTime {
		a.giveUp(a.gone[0].id)
		a.gone = a.gone[1:]
	}
}

func (a *auditor) giveUp(id session.ConnID) {
	for i := range a.open[id] {
		a.writeAs(&a.open[id][i], audit.Invoked)
	}
	delete(a.open, id)
}

// closed tells of the ephemeral znodes that went with a session.
func (a *auditor) closed(id zab.SessionID, r *tree.Result) {
	if a == nil || r.Zxid <= a.known {
		return
	}
	for i := range r.Changes {
		if c := &r.Changes[i]; c.Type == tree.Deleted {
			a.log.Add(&audit.Event{Session: uint64(id), User: a.user, Operation: audit.OpDeleteEphemeral, Path: string(c.Path), Result: audit.Success})
		}
	}
}

// restored tells of a restore that an operator has asked for. Its writes have lines of their own.
func (a *auditor) restored(who *admin.Client, ids []zab.AuthID, result string) {
	if a == nil {
		return
	}
	a.log.Add(&audit.Event{User: userNames(ids), IP: who.Address.Addr().String(), Operation: audit.OpRestore, Path: "/", Result: result})
}

// close ends the log.
func (a *auditor) close() {
	if a == nil {
		return
	}
	a.mu.Lock()
	for id := range a.open {
		a.giveUp(id)
	}
	a.mu.Unlock()
	e := audit.Event{User: a.user, Operation: audit.OpStop, Result: audit.Invoked}
	if !a.runs {
		e.Operation, e.Result = audit.OpStart, audit.Failure
	}
	a.log.Add(&e)
	a.log.Close()
}

// userNames returns the names of a client's identities, with commas between them: never what proves them.
func userNames(ids []zab.AuthID) string {
	names := make([]string, 0, len(ids))
	for _, id := range ids {
		name := id.ID
		if id.Scheme == zab.SchemeDigest {
			name, _, _ = strings.Cut(name, ":")
		}
		if strings.TrimSpace(name) != "" {
			names = append(names, name)
		}
	}
	return strings.Join(names, ",")
}

// requestedChanges returns what a request asks to change; nil: nothing that the audit log is about.
func requestedChanges(who audit.Event, op wire.Op, body []byte) []audit.Event {
	d := jute.NewDecoder(body)
	if op == wire.OpMulti {
		all := []audit.Event{}
		operations := wire.NewMultiReader(&d, op)
		for o := (wire.MultiOp{}); operations.Next(&o); {
			e := who
			e.Operation, e.Path = operationName(o.Op), string(o.Path)
			if e.Operation == audit.OpCreate {
				e.Type = znodeType(o.Op, o.Flags)
			}
			all = append(all, e)
		}
		if len(all) == 0 {
			return nil
		}
		return all
	}
	e := who
	switch e.Operation = operationName(op); e.Operation {
	case "":
		return nil
	case audit.OpCreate:
		var r wire.CreateRequest
		r.Decode(&d)
		e.Path, e.Type = string(r.Path), znodeType(op, r.Flags)
	case audit.OpSetACL:
		var r wire.SetACLRequest
		r.Decode(&d)
		e.Path, e.ACL = string(r.Path), aclText(r.ACL)
	case audit.OpReconfig:
	default:
		e.Path = string(d.Buffer())
	}
	return []audit.Event{e}
}

func operationName(op wire.Op) string {
	switch op {
	case wire.OpCreate, wire.OpCreate2, wire.OpCreateContainer, wire.OpCreateTTL:
		return audit.OpCreate
	case wire.OpDelete:
		return audit.OpDelete
	case wire.OpSetData:
		return audit.OpSetData
	case wire.OpSetACL:
		return audit.OpSetACL
	case wire.OpReconfig:
		return audit.OpReconfig
	default:
		return ""
	}
}

// znodeTypes are the names of ZooKeeper's modes.
var znodeTypes = [...]string{
	"persistent", "ephemeral", "persistent_sequential", "ephemeral_sequential", "container", "persistent_with_ttl", "persistent_sequential_with_ttl",
}

func znodeType(op wire.Op, mode wire.CreateMode) string {
	if op == wire.OpCreateContainer {
		mode = wire.Container
	}
	if !mode.Valid() {
		return ""
	}
	return znodeTypes[mode]
}

// aclText writes a list without hashes.
func aclText(acl []wire.ACL) string {
	parts := make([]string, 0, len(acl))
	for _, entry := range acl {
		parts = append(parts, entry.Redacted().Text())
	}
	return strings.Join(parts, ",")
}
