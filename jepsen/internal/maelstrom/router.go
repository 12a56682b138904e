package maelstrom

import (
	"context"
	"errors"
	"fmt"
	"os"
	"strconv"
	"sync"
	"time"

	"quoll/jepsen/network"
)

// Router carries the messages of nodes, which are numbered from 0. Faults apply between the sending
// process and the receiver, whatever src says, because nodes forward requests under the client's
// name. Clients and services are always reachable.
type Router struct {
	network *network.Messages
	fail    func(error)
	names   []string
	index   map[string]int // by name

	mu       sync.Mutex
	nodes    []*program
	clients  map[string]*Client // nil once closed
	services map[string]service
	routed   int64
	journal  *journal
	silent   map[int]time.Time // by node: when it got the first request since its last message
}

// NewRouter returns a Router that calls fail if a node breaks the protocol.
func NewRouter(names []string, faults *network.Messages, seed uint64, fail func(error)) *Router {
	r := &Router{
		network: faults, fail: fail, names: names, index: map[string]int{}, clients: map[string]*Client{},
		services: newServices(seed), silent: map[int]time.Time{},
	}
	for i, name := range names {
		r.nodes, r.index[name] = append(r.nodes, newProgram()), i
	}
	return r
}

// Pipes returns the standard input and output for the next process of a node, which receives init
// first. The caller closes them.
func (r *Router) Pipes(node int) (stdin, stdout *os.File, err error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if p := r.nodes[node]; p.stdin != nil { // only the first process gets what was sent before its start
		p.close()
		r.nodes[node] = newProgram()
	}
	return r.nodes[node].open(initMessage(node, r.names),
		func(m *message) error { return r.route(node, m) },
		func(err error) { r.fail(fmt.Errorf("node %s %w", r.names[node], err)) })
}

func (r *Router) route(from int, m *message) error {
	r.mu.Lock()
	defer r.mu.Unlock()
	delete(r.silent, from)
	if to := r.index[m.Dest]; from == network.Clients && r.silent[to].IsZero() {
		r.silent[to] = time.Now()
	}
	var e Entry
	if from != network.Clients {
		e.Via = r.names[from]
	}
	if s := r.services[m.Dest]; s != nil {
		r.journal.add(e, m)
		from = network.Clients
		m = s.respond(m)
		e = Entry{}
	}
	r.routed++
	m.ID = r.routed
	if to, ok := r.index[m.Dest]; ok {
		r.deliver(from, to, m, e)
		return nil
	}
	c, ok := r.clients[m.Dest]
	if !ok {
		return r.unknown(m.Dest)
	}
	if c == nil {
		e.Dropped = "the client has given up"
	}
	r.journal.add(e, m)
	body, err := parseReply(m)
	if err != nil || c == nil {
		return err
	}
	return c.receive(body)
}

// deliver passes a message to a node, unless a fault intervenes.
func (r *Router) deliver(from, to int, m *message, e Entry) {
	p := r.nodes[to]
	lost, delay := r.network.Carry(from, to, len(m.Body))
	e.Dropped, e.DelayMs = p.obstacle(), delay.Milliseconds()
	switch {
	case lost:
		e.Dropped = "a network fault"
	case delay > 0:
		time.AfterFunc(delay, func() { p.send(m) })
	default:
		p.send(m)
	}
	r.journal.add(e, m)
}

// unknown returns the error for a destination that does not exist.
func (r *Router) unknown(dest string) error {
	text := fmt.Sprintf("%.40q is not a node (%s to %s), a client, lin-kv, seq-kv, lww-kv or lin-tso",
		dest, r.names[0], r.names[len(r.names)-1])
	if dest == "n0" {
		text += fmt.Sprintf("; use --node-count %d to name the nodes from n0, as Maelstrom does", len(r.names))
	}
	return errors.New(text)
}

// Connect returns a new client of a node, once that has replied to init.
func (r *Router) Connect(ctx context.Context, node int) (*Client, error) {
	r.mu.Lock()
	p := r.nodes[node]
	r.mu.Unlock()
	if err := p.await(ctx); err != nil {
		return nil, fmt.Errorf("%w; %s", err, p.output())
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	c := &Client{id: "c" + strconv.Itoa(len(r.clients)+1), node: r.names[node], output: p.output}
	c.send = func(m *message) { _ = r.route(network.Clients, m) } // the node exists
	c.release = func() {
		r.mu.Lock()
		defer r.mu.Unlock()
		r.clients[c.id] = nil
	}
	r.clients[c.id] = c
	return c, nil
}

// OnHang calls hung if, from now until ctx is done, a node sends nothing for timeout after a request.
// A node that is slow, or waits for an election, still sends messages.
func (r *Router) OnHang(ctx context.Context, timeout time.Duration, hung func(error)) {
	r.mu.Lock()
	defer r.mu.Unlock()
	clear(r.silent)
	go func() {
		for ; ctx.Err() == nil; time.Sleep(timeout / 50) {
			r.mu.Lock()
			for node, since := range r.silent {
				if time.Since(since) > timeout {
					hung(fmt.Errorf("node %s hangs: it sent nothing for %v after a request", r.names[node], timeout))
				}
			}
			r.mu.Unlock()
		}
	}()
}

// Close closes the pipes and the journal.
func (r *Router) Close() {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, p := range r.nodes {
		p.close()
	}
	_ = r.closeJournal() // it only adds to a report
}
