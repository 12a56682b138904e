package opscmd

import (
	"context"
	"fmt"
	"time"

	"quoll/cmd/internal/cli"
	"quoll/transport/client"
	"quoll/transport/wire"
)

// transferWait is how long lead waits for the new leader. The old one gives up after two seconds.
const transferWait = 10 * time.Second

// lead transfers leadership to a voter, and waits until that server reports that it leads.
func (cmd *memberCmd) lead(ctx context.Context, c *cli.Console, s *client.Client, all *members) error {
	m, err := all.number(cmd.Servers[0])
	switch {
	case err != nil:
		return err
	case m.Role != voter:
		return fmt.Errorf("server %s is an observer and cannot lead; run quoll member promote %[1]s first", m.Number)
	case m.at == "":
		return fmt.Errorf("%s, so the transfer could not be verified and was not started; %s", m.unlocated(), listAll)
	}
	if err = cmd.status(c, m).err; err != nil {
		return fmt.Errorf("server %s is not serving clients, so the transfer was not started: %w", m.Number, err)
	}
	const upgrade = "the leader or another server runs a release without leadership transfer"
	if _, _, err = s.Reconfig(ctx, wire.ReconfigRequest{NewMembers: []byte("leader=" + m.Number), ConfigID: -1}); err != nil {
		return explainRefusal(err, map[wire.Code]string{
			wire.NoAuth:             needsSuperuser,
			wire.NewConfigNoQuorum:  "server " + m.Number + " is not in sync with the leader. Start it and wait until it serves clients",
			wire.ReconfigInProgress: "another transfer is in progress. Try again when it has finished",
			wire.ReconfigDisabled:   upgrade + ". Upgrade all servers first",
			wire.BadArguments:       "server " + m.Number + " has weight 0, or " + upgrade + "; see the leader's log",
		})
	}
	ctx, cancel := context.WithTimeout(ctx, transferWait)
	defer cancel()
	for cmd.status(c, m).Mode != "leader" {
		select {
		case <-ctx.Done():
			return fmt.Errorf("server %s did not become the leader. A voter may be slow or run an earlier release; see the leader's log", m.Number)
		case <-time.After(50 * time.Millisecond): // polling interval
		}
	}
	return nil
}
