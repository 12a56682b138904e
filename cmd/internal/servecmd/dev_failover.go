package servecmd

import (
	"context"
	"fmt"
	"slices"
	"time"

	"quoll"
	"quoll/transport/admin"
)

// failoverTimeout bounds how long the controls wait for a new leader.
const failoverTimeout = 10 * devTick

// failover is a change of leader. Its zero value means that there was none.
type failover struct {
	from, to int           // server numbers
	took     time.Duration // until the new leader served clients
}

// timeFailover is called just before the server with index i stops. If that causes a failover, the
// channel receives it. Otherwise it is closed.
func timeFailover(ctx context.Context, servers []*quoll.Server, i int) <-chan failover {
	report := make(chan failover, 1)
	others := slices.Clone(servers)
	others[i] = nil
	if leaderIndex(servers) != i || len(runningServers(others)) <= len(servers)/2 {
		close(report)
		return report
	}

	began := time.Now()
	go func() { // the election can end before the shutdown does
		defer close(report)
		for ctx.Err() == nil && time.Since(began) < failoverTimeout {
			if next := leaderIndex(others); next >= 0 {
				report <- failover{from: i + 1, to: next + 1, took: time.Since(began)}
				return
			}
			time.Sleep(time.Millisecond)
		}
	}()
	return report
}

// describeSuccession says what became of the leadership after the leader stopped.
func describeSuccession(f failover, servers []*quoll.Server) string {
	running, quorum := len(runningServers(servers)), len(servers)/2+1
	switch {
	case f.to != 0:
		return fmt.Sprintf("server %d is the new leader; the failover took %d ms", f.to, f.took.Milliseconds())
	case running < quorum:
		return fmt.Sprintf("there is no new leader: %d of %d servers are running, and a quorum is %d",
			running, len(servers), quorum)
	default:
		return "there is no new leader yet"
	}
}

// leaderIndex returns the index of the server that leads and serves clients, or -1.
func leaderIndex(servers []*quoll.Server) int {
	return slices.IndexFunc(servers, func(s *quoll.Server) bool { return s != nil && leads(s.Status().Mode) })
}

func leads(m admin.Mode) bool { return m == admin.ModeLeader || m == admin.ModeStandalone }
