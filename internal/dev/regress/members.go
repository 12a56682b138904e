//go:build linux

package main

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"
)

// member is a running program of the fleet.
type member struct {
	name         string
	input        io.Closer
	ready, done  chan struct{}
	observations []observation // complete when done is closed
	err          error
	kill         context.CancelFunc
	succeeded    sync.Map // the time of each measured session's latest write, by its name
}

// fleet is the client programs of a trial.
type fleet []*member

func startFleet(ctx context.Context, e *ensemble) (f fleet, err error) {
	s := e.Scenario
	args := []string{
		strings.Join(e.addresses(clientPort), ","), s.get("sessions"), fmt.Sprint(s.duration("timeout").Milliseconds()),
		s.get("watches"), s.get("watch-kind"), s.get("value"), s.get("churn"),
	}
	log, err := os.Create(filepath.Join(e.Dir, "fleet.log"))
	if err != nil {
		return nil, err
	}
	for _, command := range e.Build.Fleet {
		m := &member{name: command[len(command)-1], ready: make(chan struct{}), done: make(chan struct{})}
		err = m.start(ctx, e.network.within(fleetMachine, slices.Concat(command, args)...), log)
		if err != nil {
			return nil, err
		}
		f = append(f, m)
	}
	return f, nil
}

func (m *member) start(ctx context.Context, command []string, log *os.File) (err error) {
	ctx, m.kill = context.WithCancel(ctx)
	cmd := exec.CommandContext(ctx, command[0], command[1:]...)
	cmd.Stderr = log
	m.input, err = cmd.StdinPipe()
	if err != nil {
		return err
	}
	output, err := cmd.StdoutPipe()
	if err != nil {
		return err
	}
	err = cmd.Start()
	if err != nil {
		return err
	}
	go func() {
		defer close(m.done)
		for lines := bufio.NewScanner(output); lines.Scan(); {
			o := parseObservation(lines.Text())
			m.observations = append(m.observations, o)
			if o.word == "ready" {
				close(m.ready)
			}
			if writers[o.word] != nil {
				m.succeeded.Store(o.subject, o.at)
			}
			if counted[o.word] != "" {
				fmt.Fprintln(log, filepath.Base(m.name), o.line)
			}
		}
		m.err = cmd.Wait()
	}()
	return nil
}

// awaitReady reports whether all members are ready in time. It fails if one has crashed.
func (f fleet) awaitReady(limit time.Duration) (bool, error) {
	timeout := time.After(limit)
	for _, m := range f {
		select {
		case <-m.ready:
		case <-m.done:
			return false, fmt.Errorf("%s has exited; see fleet.log: %w", m.name, m.err)
		case <-timeout:
			return false, nil
		}
	}
	return true, nil
}

// awaitWrites waits until every measured session has written after since, or for limit. A gap ends
// with its run, so without the wait a write that never succeeds would look no slower than a short run.
func (f fleet) awaitWrites(since time.Time, limit time.Duration) {
	deadline := time.Now().Add(limit)
	for _, sessions := range writers {
		for _, session := range sessions {
			for !f.wrote(session, since) && time.Now().Before(deadline) {
				time.Sleep(100 * time.Millisecond)
			}
		}
	}
}

func (f fleet) wrote(session string, since time.Time) bool {
	return slices.ContainsFunc(f, func(m *member) bool {
		at, ok := m.succeeded.Load(session)
		return ok && at.(time.Time).After(since)
	})
}

// stop ends the members, and returns what they have observed.
func (f fleet) stop() (all []observation, err error) {
	for _, m := range f {
		m.input.Close()
		time.AfterFunc(time.Minute, m.kill)
	}
	for _, m := range f {
		<-m.done
		all = append(all, m.observations...)
		if m.err != nil {
			err = errors.Join(err, fmt.Errorf("%s has failed; see fleet.log: %w", m.name, m.err))
		}
	}
	return all, err
}
