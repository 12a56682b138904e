package campaign

import (
	"context"
	"net"
	"strings"
	"time"

	"quoll/jepsen/cluster"
	"quoll/transport/client"
	"quoll/transport/fourletter"
)

// Target is what is tested: servers that are started here, from their zoo.cfg, or an ensemble that runs
// already.
type Target struct {
	Name    string
	Command func(zooCfg string) []string
	Extra   []string // lines for zoo.cfg

	Addresses   []string       // of one that runs already; then the rest is its own business
	Root        string         // the znode there below which runs make theirs; "": the root
	Access      client.Options // how clients get in: TLS, logins and identities
	Break, Heal string         // commands that break something of it and make it whole
}

// Quoll is the target of a binary.
func Quoll(binary string) Target {
	return Target{Name: "quoll", Command: cluster.Quoll(binary)}
}

// ZooKeeper is the target of Apache ZooKeeper, whose jars are in lib.
func ZooKeeper(lib string) Target {
	return Target{Name: "zookeeper", Command: cluster.ZooKeeper(lib)}
}

// Running is the target of servers that run already.
func Running(addresses []string) Target {
	return Target{Name: strings.Join(addresses, ","), Addresses: addresses}
}

// session opens one that only prepares a run or clears up.
func (t *Target) session(ctx context.Context, servers ...string) (*client.Client, error) {
	o := t.Access
	o.Servers, o.SessionTimeout = servers, 10*time.Second
	return client.Dial(ctx, o)
}

// dial connects a recorded client.
func (t *Target) dial(ctx context.Context, _, address string) (net.Conn, error) {
	return t.Access.Connect(ctx, address)
}

// version asks a server for its version.
func (t *Target) version(ctx context.Context, address string) string {
	ctx, cancel := context.WithTimeout(ctx, 2*time.Second)
	defer cancel()
	text, err := t.Access.FourLetterWord(ctx, address, "srvr")
	status := fourletter.ReadSrvr(text)
	switch {
	case err != nil || status.Version == "":
		return "unknown"
	case status.Built == "":
		return status.Version
	}
	return status.Version + ", " + status.Built
}
