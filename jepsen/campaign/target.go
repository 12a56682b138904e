package campaign

import (
	"cmp"
	"context"
	_ "embed" // for the built-in targets
	"fmt"
	"net"
	"path/filepath"
	"strings"
	"time"

	"quoll/transport/client"
	"quoll/transport/fourletter"
)

// Target is the system under test: either servers that the run starts, or an external ensemble that
// is already running. Quoll, ZooKeeper, ReadTarget and Running return one.
type Target struct {
	Name    string
	Command func(zooCfg string) []string // if not nil, replaces the target's start command
	Extra   []string                     // additional zoo.cfg lines

	Addresses   []string       // of an external ensemble, which the run does not manage
	Root        string         // parent of the run's znodes in an external ensemble; "" means /
	Access      client.Options // client TLS, authentication and identities
	Break, Heal string         // commands that inject and heal a fault in an external ensemble

	// Connect, if not nil, returns a client for the server at a client address (host:port). It
	// replaces ZooKeeper's protocol and Options.Workload. Its context limits only the call.
	Connect func(ctx context.Context, address string) (Client, error)

	def *definition
}

var (
	//go:embed targets/quoll.yaml
	quollFile []byte
	//go:embed targets/zookeeper.yaml
	zooKeeperFile []byte
)

// Quoll returns the target for a quoll binary.
func Quoll(binary string) Target { return builtIn(quollFile, binary) }

// ZooKeeper returns the target for Apache ZooKeeper, whose jars are in lib.
func ZooKeeper(lib string) Target { return builtIn(zooKeeperFile, lib) }

func builtIn(file []byte, binary string) Target {
	d, err := parseDefinition(file)
	if err != nil {
		panic(err)
	}
	d.binary = binary
	command := func(zooCfg string) []string { // so that callers can wrap it
		v := variables{Dir: filepath.Dir(zooCfg), Binary: binary}
		script, _ := v.script(d.start) // parseDefinition has tried the template
		return []string{"sh", "-c", script}
	}
	return Target{Name: d.name, Command: command, def: d}
}

// definition returns how to run the target and what it claims. A target that was not made from a
// file runs like ZooKeeper and has the default claims, unless it is named quoll.
func (t *Target) definition() *definition {
	switch {
	case t.def != nil:
		return t.def
	case t.Name == "quoll":
		return Quoll("").def
	}
	d := ZooKeeper("").def
	d.checks, d.survivesDiskLoss = defaultChecks(), nil
	return d
}

// Servers returns the target's usual ensemble size.
func (t *Target) Servers() int { return cmp.Or(t.definition().servers, 3) }

// SupportsLinkTLS reports whether Options.LinkTLS can be used with the target.
func (t *Target) SupportsLinkTLS() bool { return t.Addresses == nil && t.definition().linkTLS }

// Running returns the target for an ensemble that is already running.
func Running(addresses []string) Target {
	return Target{Name: strings.Join(addresses, ","), Addresses: addresses}
}

// session opens one that only prepares a run or clears up.
func (t *Target) session(ctx context.Context, servers ...string) (*client.Client, error) {
	o := t.Access
	o.Servers, o.SessionTimeout = servers, 10*time.Second
	return client.Dial(ctx, o)
}

// serves is the default readiness probe: a client can open a session, or read a key.
func (t *Target) serves(ctx context.Context, address string) error {
	if t.Connect != nil {
		return t.try(ctx, address, func(ctx context.Context, c Client) error {
			_, err := c.Read(ctx, t.probeKey())
			return err
		})
	}
	ctx, cancel := context.WithTimeout(ctx, time.Second)
	defer cancel()
	s, err := t.session(ctx, address)
	if err != nil {
		return fmt.Errorf("%w; a server that does not speak ZooKeeper's protocol needs a client command", err)
	}
	_ = s.Close(ctx) // otherwise the session expires
	return nil
}

type kvOp func(context.Context, Client) error

// try performs one unrecorded operation with a new Client.
func (t *Target) try(ctx context.Context, address string, op kvOp) error {
	ctx, cancel := context.WithTimeout(ctx, kvProbeTimeout)
	defer cancel()
	c, err := t.Connect(ctx, address)
	if err != nil {
		return err
	}
	defer func() { _ = c.Close() }() // the outcome is known by then
	return op(ctx, c)
}

func (t *Target) probeKey() string {
	if t.speaksJSON() {
		return "0"
	}
	return "quoll-probe"
}

// dial connects a recorded client.
func (t *Target) dial(ctx context.Context, _, address string) (net.Conn, error) {
	return t.Access.Connect(ctx, address)
}

const unknownVersion = "unknown"

// version asks a server for its version, if it is known to support the request.
func (t *Target) version(ctx context.Context, address string) string {
	if p := t.definition().ready; t.Connect != nil || p == nil || p.send == nil || p.send.Root.String() != "srvr" {
		return unknownVersion
	}
	ctx, cancel := context.WithTimeout(ctx, 2*time.Second)
	defer cancel()
	text, err := t.Access.FourLetterWord(ctx, address, "srvr")
	status := fourletter.ReadSrvr(text)
	switch {
	case err != nil || status.Version == "":
		return unknownVersion
	case status.Built == "":
		return status.Version
	}
	return status.Version + ", " + status.Built
}
