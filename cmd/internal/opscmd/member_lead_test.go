package opscmd

import (
	"encoding/json"
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"quoll/cmd/internal/clitest"
	"quoll/log/vfs"
)

// delayedFS delays every sync, so its server is the last to join a new epoch.
type delayedFS struct{ vfs.FS }

func (d delayedFS) Create(name string) (vfs.File, error) { return delay(d.FS.Create(name)) }

func (d delayedFS) OpenReadWrite(name string) (vfs.File, error) {
	return delay(d.FS.OpenReadWrite(name))
}

func delay(f vfs.File, err error) (vfs.File, error) {
	if err != nil {
		return nil, err
	}
	return delayedFile{f}, nil
}

type delayedFile struct{ vfs.File }

func (delayedFile) Sync() error {
	time.Sleep(100 * time.Millisecond)
	return nil
}

// The table that ends a transfer shows its outcome, not servers that are still joining.
func TestMemberLeadWaitsForAllMembers(t *testing.T) {
	configs := ensembleOnLoopback(t, 4, 4)
	configs[3].Servers[3].Observer = true // the servers share this list
	configs[3].FS, configs[3].NoSync = delayedFS{vfs.OS()}, false
	clitest.RunServers(t, configs)
	s := &clitest.Shell{T: t, Server: configs[0].ClientAddress}
	for next := range 2 { // at least one of them is not the leader yet
		var all []member
		out := s.Must(fmt.Sprintf("member lead %d -o json --auth=digest:super:test", next+1))
		require.NoError(t, json.Unmarshal([]byte(out), &all))
		want := []string{"follower", "follower", "follower", "observer"}
		want[next] = "leader"
		require.Equal(t, want, []string{all[0].State, all[1].State, all[2].State, all[3].State})
	}
}

func TestFailedTransferNamesSilentVoters(t *testing.T) {
	list := []member{{Number: "1", Role: voter}, {Number: "2", Role: voter}, {Number: "3", Role: observer}}
	silent := serverStatus{err: errors.New("timeout")}
	require.Contains(t, likelyObstacle(list, []serverStatus{{}, silent, silent}), "Not serving clients: server 2. ")
	require.Contains(t, likelyObstacle(list, []serverStatus{{}, {}, silent}), "A voter may be slow")
}
