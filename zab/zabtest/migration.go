package zabtest

import (
	"fmt"

	"github.com/cockroachdb/datadriven"

	"quoll/zab"
	"quoll/zab/lineage"
)

// system is what a host runs during a migration. ZooKeeper is modeled as Zab with a fixed membership.
type system uint8

const (
	native system = iota
	zooKeeper
	converted
)

// migrate adapts the configuration and state of a starting process to its system.
func (h *host) migrate(cfg *zab.Config, st *zab.State) {
	switch {
	case h.disk.system == zooKeeper:
		cfg.Memberships = nil
	case h.disk.system == converted && st.Membership == nil:
		const token = 1 << 32
		text := lineage.Origin{Token: token, Position: uint64(st.Snapshot)}.Text()
		h.setup.memberships[string(text)] = zab.Membership{HistoryID: token, Origin: st.Snapshot, Text: text}
		st.Membership, cfg.Intact = text, true
	}
}

func (s *Script) zooKeeper(*datadriven.TestData, []*Server) error {
	for _, server := range s.env.servers {
		if server.Life != 0 || !s.env.setup.dynamic() {
			return fmt.Errorf("zookeeper must directly follow an ensemble command with list=%s",
				s.env.setup.allVoters())
		}
		server.host.disk = store{system: zooKeeper}
	}
	return nil
}

// convert does what quoll migrate in does, for servers without uncommitted transactions.
func (s *Script) convert(_ *datadriven.TestData, on []*Server) error {
	for _, server := range on {
		if z := server.Peer.Delivered(); server.host.disk.system != zooKeeper || z == 0 ||
			z != server.Peer.LastLogged() {
			return fmt.Errorf("%s must run ZooKeeper, and have applied all its transactions", Name(server.ID))
		}
		s.env.Snapshot(server, true)
		s.env.Crash(server, len(server.records))
		server.host.disk.system = converted
	}
	return nil
}
