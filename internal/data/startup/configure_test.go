package startup

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"quoll/config"
	"quoll/replica"
	"quoll/zab"
)

// configOf returns the configuration of the first of these servers, whose hosts are site1, site2...
func configOf(site string, ids ...zab.ServerID) *config.Config {
	cfg := &config.Config{MyID: ids[0]}
	for _, id := range ids {
		cfg.Servers = append(cfg.Servers, config.ServerSpec{ID: id, Host: fmt.Sprint(site, id), LinkPort: 1, ElectionPort: 2})
	}
	return cfg
}

func TestOnlyAnEditedListIsDesired(t *testing.T) {
	var state ListState
	// starts reports whether the voters and the whole list count as edited, then lets the server serve.
	starts := func(cfg *config.Config) [2]bool {
		voters, err := cfg.Ensemble()
		require.NoError(t, err)
		core := replica.Config{Servers: cfg.Membership(), Ensemble: voters}
		state.Configure(&core, Start{Written: cfg.Written, Empty: true})
		state.BootstrapList = core.Servers
		edited := [2]bool{core.HardState.VotersBase == 0, core.HardState.ListBase == 0}
		if state.VotersBase != replica.NeverDesired {
			state.VotersBase, state.ListBase = 5, 5
		}
		return edited
	}
	require.Equal(t, [2]bool{true, true}, starts(configOf("a", 1, 2, 3)))
	require.Equal(t, [2]bool{false, false}, starts(configOf("a", 1, 2, 3)), "a restart")
	require.Equal(t, [2]bool{false, true}, starts(configOf("b", 1, 2, 3)), "new addresses do not renew stale voters")
	require.Equal(t, [2]bool{true, false}, [2]bool{state.UneditedVoters, state.UneditedList}, "nor consent to them")

	written := configOf("b", 1, 2, 3, 4)
	written.Written.Version = 9
	require.Equal(t, [2]bool{false, false}, starts(written), "the server's own file")
	require.Equal(t, [2]bool{false, false}, starts(configOf("b", 1, 2, 3)), "configuration management puts the old file back")

	edited := configOf("b", 1, 2, 3)
	edited.Written = config.Written{Version: 9, Changed: true}
	require.Equal(t, [2]bool{true, true}, starts(edited), "the operator edits the server's file")
	require.False(t, state.UneditedVoters)
}
