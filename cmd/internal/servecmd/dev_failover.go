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

// timeFailover is called just before the server with index i stops. If that causes a failover, the
// channel receives a sentence with the time until another leader serves clients. Otherwise it is
// closed.
func timeFailover(ctx context.Context, servers []*quoll.Server, i int) <-chan string {
	report := make(chan string, 1)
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
				took := time.Since(began).Milliseconds()
				report <- fmt.Sprintf("The failover from server %d to server %d took %d ms.", i+1, next+1, took)
				return
			}
			time.Sleep(time.Millisecond)
		}
	}()
	return report
}

// leaderIndex returns the index of the server that leads and serves clients, or -1.
func leaderIndex(servers []*quoll.Server) int {
	return slices.IndexFunc(servers, func(s *quoll.Server) bool { return s != nil && leads(s.Status().Mode) })
}

func leads(m admin.Mode) bool { return m == admin.ModeLeader || m == admin.ModeStandalone }
