package documented

import (
	"context"
	"fmt"
	"io"
	"testing"
	"time"

	"quoll/jepsen/campaign"
	"quoll/jepsen/report"
	"quoll/jepsen/verdict"
	"quoll/replica"
	"quoll/zab"
	"quoll/zab/zabtest"
)

// The code in this file needs a server under test or a search, so it is compiled but not run.

type store interface {
	Read(ctx context.Context, key string) (string, error)
	Write(ctx context.Context, key, value string) error
	CompareAndSwap(ctx context.Context, key, old, value string) (bool, error)
	Close() error
}

// HARNESS.md, "Other protocols".
var _ = func(t *testing.T, dial func(context.Context, string) (store, error)) {
	target, err := campaign.ReadTarget("mystore.yaml", "")
	check(t, err)
	target.Connect = func(ctx context.Context, address string) (campaign.Client, error) { return dial(ctx, address) }
	res, err := campaign.Run(t.Context(), campaign.Options{
		Target: target, Servers: 3, Clients: 9, Rate: 300, For: 30 * time.Second, Dir: t.TempDir(),
		Nemesis: []string{"kill", "halves"}, Network: campaign.NetworkAuto,
	}, nil)
	check(t, err)
	if res.Verdict != verdict.Valid {
		t.Errorf("%s: %v", res.Reason, res.Violations)
	}
	run, err := res.Report("go test")
	check(t, err)
	check(t, report.HTML(io.Discard, run))
	check(t, report.JSON(io.Discard, run))
	_ = []verdict.Verdict{verdict.Invalid, verdict.Inconclusive}
	_ = campaign.NetworkNamespaces
}

// EXPLORE.md, "Add an invariant".
var _ = func(servers []zabtest.ServerState) error {
	for _, s := range servers {
		if s.Peer == nil || !s.Peer.Serving() {
			continue
		}
		leader := servers[s.Peer.Leader()-1]
		if leader.CurrentEpoch == s.CurrentEpoch && len(s.Durable) > len(leader.Durable) {
			return fmt.Errorf("%s has more on disk than its leader %s", s.Name, leader.Name)
		}
	}
	return nil
}

// RESEARCH.md, EXPLORE.md, LEARN.md and SIMULATOR.md name these.
var _ = []any{
	(*zab.Ensemble).Quorum, (*zab.Ensemble).Elects, (*zab.Peer).Normalize, (*zab.Peer).Propose, (*zab.Peer).Barrier,
	(*replica.Replica)(nil),
}
