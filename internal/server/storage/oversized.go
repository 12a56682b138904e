package storage

import (
	"fmt"

	"quoll/log"
	"quoll/transport/wire"
	"quoll/tree"
	"quoll/zab"
)

// checkSizes fails for a transaction that the log cannot take. This release admits no request that
// leads to one, but an earlier release, or ZooKeeper, may have.
func checkSizes(records []zab.Record) error {
	for i := range records {
		data := records[i].Data
		if len(data) <= log.MaxData {
			continue
		}
		if h, err := tree.DecodeHeader(data); err == nil && h.Op == wire.OpCloseSession {
			return fmt.Errorf("session %#x has too many ephemerals to be closed: that takes a transaction of %d bytes, "+
				"and the limit is %d; stop all servers, run `quoll backup` on the most recent data, and "+
				"`quoll restore --aside` on each server, which ends all sessions",
				uint64(h.Session), len(data), log.MaxData)
		}
		return fmt.Errorf("transaction %v has %d bytes, and the limit is %d: upgrade the leader that proposed it",
			records[i].Zxid, len(data), log.MaxData)
	}
	return nil
}
