package compare

import (
	"context"
	"errors"
	"fmt"
	"time"

	"quoll/cmd/internal/bench/idle"
	"quoll/cmd/internal/bench/table"
	"quoll/transport/client"
	"quoll/transport/wire"
)

const (
	reconnectTimeout = 30 * time.Second // of the sessions
	// reconnectHold is the time after the kill by which an unrenewed session has expired: the timeout
	// and two ticks.
	reconnectHold = reconnectTimeout + 4*time.Second
	// spareFiles are the descriptors that a server needs for other things than sessions.
	spareFiles = 1000
)

// reconnect measures how many sessions survive the loss of a follower, and how soon they are back.
func (c *comparison) reconnect() error {
	if !c.wants("reconnect") && !c.wants("reconnect-expired") {
		return nil
	}
	note := func(format string, args ...any) {
		c.result.Note("reconnect", format, args...)
		c.result.Note("reconnect-expired", format, args...)
	}
	wanted, limit := max(c.Large/tenth, c.Servers), fileLimit()
	n, err := reconnectSessions(wanted, c.Servers, limit)
	if err != nil && len(c.Only) > 0 {
		return fmt.Errorf("row reconnect: %w", err)
	}
	if err != nil {
		note("skipped: %v", err)
		return nil
	}
	note("%d sessions, each with an ephemeral and a watch", n)
	if n < wanted {
		note("%d do not fit into %d file descriptors per server (ulimit -Hn)", wanted, limit)
		c.progress("reconnect: only %d of %d sessions fit; raise ulimit -Hn for the full size", n, wanted)
	}
	expired := map[table.System]int{}
	runs := 0
	err = c.alternateTimes("reconnect", c.reconnectRounds, func(e *ensemble) (float64, error) {
		runs++
		took, lost, failed := c.reconnectOnce(e, fmt.Sprint("/quoll-reconnect-", runs), n)
		if failed != nil {
			return 0, failed
		}
		expired[e.system] += lost
		c.result.Set("reconnect-expired", e.system, float64(expired[e.system]))
		c.progress("reconnect, %s: %v, %d of %d sessions expired", e.system, took.Round(time.Millisecond), lost, n)
		if lost > 0 {
			c.result.Note("reconnect", "%s: %d sessions expired in one round", e.system, lost)
		}
		return took.Seconds() * 1e3, nil
	})
	if lost := expired[table.Quoll]; lost > 0 {
		err = errors.Join(err, fmt.Errorf("row reconnect: %d of Quoll's sessions expired", lost))
	}
	return err
}

// reconnectSessions returns how many of the wanted sessions fit on the servers that survive, if each
// may open limit files.
func reconnectSessions(wanted, servers, limit int) (int, error) {
	if servers < 3 {
		return 0, errors.New("it needs three servers, so that a quorum survives")
	}
	n := min(wanted, (limit-spareFiles)*(servers-1))
	if n < servers {
		return 0, fmt.Errorf("it needs more than %d file descriptors; raise ulimit -Hn from %d", spareFiles, limit)
	}
	return n, nil
}

// reconnectOnce opens n sessions that watch root and have an ephemeral under it, and kills a
// follower. It returns the time until that server's sessions are back, and how many of all expired.
func (c *comparison) reconnectOnce(e *ensemble, root string, n int) (took time.Duration, expired int, err error) {
	victim, err := e.follower(c.ctx)
	if err != nil {
		return 0, 0, err
	}
	servers := e.Servers()
	err = createRoot(c.ctx, servers, root)
	if err != nil {
		return 0, 0, err
	}
	c.awaitQuiet() // the sessions' pings will keep the machine busy
	sessions, err := idle.Start(c.Program, servers, n,
		"--watch="+root, "--ephemerals="+root, "--failover="+servers[victim], "--timeout="+reconnectTimeout.String())
	defer sessions.Kill()
	if err != nil {
		return 0, 0, err
	}
	ctx, cancel := context.WithTimeout(c.ctx, 5*reconnectTimeout)
	defer cancel()
	context.AfterFunc(ctx, sessions.Kill) // ends the wait for an event that was lost
	err = pause(ctx, settleTime)
	if err != nil {
		return 0, 0, err
	}
	killed := time.Now()
	e.Kill(victim)
	err = sessions.Await("resume its sessions")
	if err != nil {
		return 0, 0, err
	}
	took = time.Since(killed)
	if !c.Quick {
		err = pause(ctx, reconnectHold-took)
		if err != nil {
			return 0, 0, err
		}
	}
	s, err := client.Dial(ctx, client.Options{Servers: servers, SessionTimeout: largeTimeout})
	if err != nil {
		return 0, 0, err
	}
	defer s.Abandon()
	stat, err := s.SetData(ctx, root, nil, wire.AnyVersion)
	if err != nil {
		return 0, 0, err
	}
	if err := errors.Join(sessions.Await("receive the watch event"), s.Close(ctx), sessions.Close()); err != nil {
		return 0, 0, err
	}
	if err := e.Restart(victim); err != nil {
		return 0, 0, err
	}
	return took, n - int(stat.NumChildren), e.awaitServing(c.ctx)
}
