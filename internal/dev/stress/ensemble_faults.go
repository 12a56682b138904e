//go:build linux

package main

import (
	"context"
	"math/rand/v2"
	"syscall"
	"time"
)

// The faults of an ensemble's processes, in its tally.
const (
	memberPauses = "member pauses"
	memberDrains = "member drains"
	memberKills  = "member kills"
	memberWipes  = "observer wipes"
)

// faults returns a step for each kind of fault.
func (r *ensemble) faults() []step {
	steps := []step{
		{memberPauses, r.pauseMember},
		r.restartStep(memberDrains), r.restartStep(memberKills), r.restartStep(memberWipes),
	}
	for _, fault := range linkFaults {
		steps = append(steps, step{string(fault), func(ctx context.Context, random *rand.Rand) error {
			r.disturbLinks(ctx, random, fault, random.IntN(len(r.servers)))
			return nil
		}})
	}
	return steps
}

// faultLength is mostly within the servers' timeout for each other, and sometimes beyond it.
func faultLength(random *rand.Rand) time.Duration {
	return between(random, 300*time.Millisecond, oneOf(random, time.Second, 2*time.Second, 5*time.Second))
}

// disturbLinks applies a fault to one or all channels of a server, in one or both directions.
func (r *ensemble) disturbLinks(ctx context.Context, random *rand.Rand, fault linkFault, server int) {
	d := disturbance{fault: fault, server: server, channels: map[channel]bool{}}
	main := leaderChannel
	if server >= voters {
		main = relayChannel
	}
	for _, c := range oneOf(random, channels, channels, []channel{main}, []channel{electionChannel}) {
		d.channels[c] = true
	}
	d.inbound = random.IntN(3) > 0
	d.outbound = !d.inbound || random.IntN(2) == 0

	ctx, cancel := context.WithTimeout(ctx, faultLength(random))
	defer cancel()
	r.links.disturb(ctx, d)
	<-ctx.Done()
}

func (r *ensemble) pauseMember(ctx context.Context, random *rand.Rand) error {
	r.servers[random.IntN(len(r.servers))].pause(ctx, faultLength(random))
	r.tally.add(memberPauses, 1)
	return nil
}

// restartStep returns a step that restarts a server, and disturbs it while it catches up.
func (r *ensemble) restartStep(how string) step {
	return step{how, func(ctx context.Context, random *rand.Rand) error {
		i := random.IntN(len(r.servers))
		if how == memberWipes { // the whole tree then passes through a relay
			i = voters + random.IntN(observers)
		}
		if err := r.endMember(i, how); err != nil {
			return blame(i, err)
		}
		sleep(ctx, between(random, 0, time.Second))
		if err := r.servers[i].start(random.Uint64()); err != nil {
			return err
		}
		r.tally.add(how, 1)
		r.disturbLinks(ctx, random, oneOf(random, linkFaults...), i)
		return nil
	}}
}

func (r *ensemble) endMember(i int, how string) error {
	s := &r.servers[i]
	if err := s.crashed(); err != nil { // or the restart would hide it
		return err
	}
	if how == memberDrains {
		s.signal(syscall.SIGTERM)
		return s.awaitStop()
	}
	s.kill()
	if how == memberWipes {
		return r.wipe(i)
	}
	return nil
}
