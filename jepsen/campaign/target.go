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

// Target is the system under test: either servers that the run starts from a zoo.cfg, or an
// external ensemble that is already running.
type Target struct {
	Name    string
	Command func(zooCfg string) []string
	Extra   []string // additional zoo.cfg lines

	Addresses   []string       // of an external ensemble, which the run does not manage
	Root        string         // parent of the run's znodes in an external ensemble; "" means /
	Access      client.Options // client TLS, authentication and identities
	Break, Heal string         // commands that inject and heal a fault in an external ensemble
}

// Quoll returns the target for a quoll binary.
func Quoll(binary string) Target {
	return Target{Name: "quoll", Command: cluster.Quoll(binary)}
}

// ZooKeeper returns the target for Apache ZooKeeper, whose jars are in lib.
func ZooKeeper(lib string) Target {
	return Target{Name: "zookeeper", Command: cluster.ZooKeeper(lib)}
}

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
