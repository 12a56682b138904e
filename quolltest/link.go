package quolltest

import (
	"context"
	"net"
	"slices"
	"strconv"
	"strings"
	"sync"

	"quoll/internal/freeport"
	"quoll/transport"
)

// Link is a proxy between one client and the servers, on which a test can inject network faults.
// Other clients are not affected. It works with any client that connects only to the link's
// addresses.
type Link struct {
	ensemble *Ensemble
	addrs    []string
	ctx      context.Context // ends with the test
	running  sync.WaitGroup

	mu     sync.Mutex
	cut    bool
	losing int                 // losses in progress, during which the client cannot connect
	next   *loss               // the loss that awaits its request
	relays map[*relay]struct{} // the open connections
}

// Link returns a new link to all servers. It is closed when the test ends.
func (e *Ensemble) Link() *Link {
	e.t.Helper()
	ports, release, err := freeport.Take(len(e.configs))
	if err != nil {
		e.t.Fatalf("quolltest: link: %v", err)
	}
	ctx, cancel := context.WithCancel(context.Background())
	l := &Link{ensemble: e, ctx: ctx, relays: map[*relay]struct{}{}}
	e.t.Cleanup(func() {
		cancel()
		l.Cut()
		l.running.Wait()
		release()
	})
	for i, server := range e.Addrs() {
		serverHost, _, _ := net.SplitHostPort(server) // the server listens on it
		addr := net.JoinHostPort(serverHost, strconv.Itoa(ports[i]))
		network := e.configs[i].Network
		listener, err := network.Listen(addr)
		if err != nil {
			e.t.Fatalf("quolltest: link to server %d: %v", i, err)
		}
		context.AfterFunc(ctx, func() { listener.Close() })
		l.running.Go(func() { l.accept(listener, network, server) })
		l.addrs = append(l.addrs, addr)
	}
	return l
}

// Addrs returns the address through which the client reaches each server.
func (l *Link) Addrs() []string { return slices.Clone(l.addrs) }

// ConnectString returns Addrs joined by commas.
func (l *Link) ConnectString() string { return strings.Join(l.addrs, ",") }

// Cut breaks the client's connections, and closes new ones until Reconnect. The client's session
// expires if that takes longer than its timeout.
func (l *Link) Cut() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.cut = true
	for r := range l.relays {
		r.close()
	}
}

// Reconnect lets the client connect again after Cut. It does not wait for the client to do so.
func (l *Link) Reconnect() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.cut = false
}

// LoseRequest breaks the connection instead of delivering the client's next request, which
// therefore has no effect. The client can reconnect at once. Pings, authentication and the requests
// that restore watches do not count. A link has one pending loss, which the next call replaces, and
// must not use TLS.
func (l *Link) LoseRequest(opts ...LossOption) {
	l.ensemble.t.Helper()
	l.arm(&loss{}, opts)
}

// LoseResponse is like LoseRequest, but breaks the connection only when the server responds. The
// request has then been executed, and the client cannot know that.
func (l *Link) LoseResponse(opts ...LossOption) {
	l.ensemble.t.Helper()
	l.arm(&loss{response: true}, opts)
}

// LossOption configures LoseRequest and LoseResponse.
type LossOption func(*loss)

// Skip lets n requests pass first. A loop over n tries every point at which an operation can fail.
func Skip(n int) LossOption { return func(l *loss) { l.skip = n } }

// Meanwhile calls f at the moment of the loss, before the client learns of it, so that other
// clients can act in between. f runs in another goroutine, and must not wait for the link's client.
func Meanwhile(f func()) LossOption { return func(l *loss) { l.meanwhile = f } }

type loss struct {
	response  bool
	skip      int
	meanwhile func()
}

func (l *Link) arm(next *loss, opts []LossOption) {
	e := l.ensemble
	e.t.Helper()
	for i := range e.configs {
		if e.configs[i].ClientAddress == "" {
			e.t.Fatalf("quolltest: cannot lose a message to server %d: it accepts only TLS", i)
		}
	}
	for _, opt := range opts {
		opt(next)
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.next = next
}

// due counts a request, and returns the loss that applies to it, or nil.
func (l *Link) due() *loss {
	l.mu.Lock()
	defer l.mu.Unlock()
	next := l.next
	if next != nil && next.skip > 0 {
		next.skip--
		return nil
	}
	l.next = nil
	return next
}

// inject keeps the client away until the loss's function has returned.
func (l *Link) inject(due *loss) {
	if due.meanwhile == nil {
		return
	}
	l.mu.Lock()
	l.losing++
	l.mu.Unlock()
	defer func() {
		l.mu.Lock()
		defer l.mu.Unlock()
		l.losing--
	}()
	due.meanwhile()
}

func (l *Link) accept(listener net.Listener, network transport.Network, addr string) {
	for {
		client, err := listener.Accept()
		if err != nil {
			return
		}
		l.running.Go(func() {
			server, err := network.Dial(l.ctx, addr)
			if err != nil { // the server is stopped
				client.Close()
				return
			}
			l.serve(&relay{link: l, client: client, server: server})
		})
	}
}

func (l *Link) serve(r *relay) {
	defer r.close()
	l.mu.Lock()
	if l.cut || l.losing > 0 {
		l.mu.Unlock()
		return
	}
	l.relays[r] = struct{}{}
	l.mu.Unlock()
	r.run()
	l.mu.Lock()
	defer l.mu.Unlock()
	delete(l.relays, r)
}
