package sim

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"
)

// age takes an ensemble through snapshots, purges, a quarantine, a restart and transfers.
func (o *outage) age() {
	for range 4 {
		o.play("c1 set /a old\nsnapshot all")
	}
	o.play("crash C\nrot C log\nquarantine C\nawait C broadcast\nrun 50ms\ncrash all\nstart all\nleader A\nrun 100ms\nc1 to A\nclient c2 at A")
	for _, to := range []int{2, 1} {
		o.transfer(1, to)
		o.play("run 100ms")
		require.EqualValues(o.t, to, o.w.leader().id, o.w.leader().peer.RefusedChange().Why)
	}
}

// progress summarizes the servers' states. Each change is a new phase of an operation.
func (o *outage) progress() (state string) {
	for _, s := range o.w.servers {
		z := s.peer.Zab()
		state += fmt.Sprintln(z.Role(), z.Phase(), z.Epoch(), z.LastLogged(), z.Committed())
	}
	return state
}

// Each multi-step operation between the leader A and B is interrupted by each fault in each of its
// phases, on a new and on an aged ensemble. All invariants hold, and service resumes.
func TestInterruptedOperations(t *testing.T) {
	script := func(text string) func(*outage) { return func(o *outage) { o.play("%s", text) } }
	operations := map[string]func(*outage){
		"transfer":   func(o *outage) { o.transfer(1, 2) },
		"election":   script("crash A\nstart A"),
		"diff":       script("crash B\nc1 set /a missed\nstart B"),
		"empty disk": script("crash B\nwipe B\nstart B"),
		"reconfig":   script("reconfig A voters=AC observers=B"),
	}
	faults := []string{"crash A power", "crash B power", "hang B", "isolate A", "break A B"}
	for name, begin := range operations {
		t.Run(name, func(t *testing.T) {
			for phase := 0; ; phase++ {
				for i := range 2 * len(faults) {
					if testing.Short() && i != phase%(2*len(faults)) {
						continue
					}
					o := &outage{scenario: newScenario(nil), t: t}
					o.play("ensemble segment=1024 window=1\nstart all\nleader A\nclient c1 at A\nc1 create /a")
					if i%2 == 0 {
						o.age()
					}
					begin(o)
					for range phase {
						before := o.progress()
						if o.within(300_000, func() bool { return o.progress() != before }); o.progress() == before {
							require.Greater(t, phase, 3, "the operation did not run")
							o.play("converge")
							return
						}
					}
					o.play("%s\nrun 600ms\nconverge", faults[i/2])
				}
			}
		})
	}
}

// Whenever the successor stalls during a transfer, a leader that gives up resumes writing.
func TestWritesResumeAfterAnInterruptedTransfer(t *testing.T) {
	for _, fault := range []string{"hang B", "hold B A"} {
		for ms := 1; ; ms++ {
			require.Less(t, ms, 50, "the transfer never completes")
			o := newOutage(t, "", "latency all all 1ms\nfsync all 1ms")
			o.play("load A rate=1000\nrun 20ms")
			o.transfer(1, 2)
			o.play("run %dms\n%s", ms, fault)
			a := o.w.servers[0].peer
			o.reaches(2100, "the transfer ends", func() bool { return !a.Leads() || a.RefusedChange().N > 0 })
			if !a.Leads() {
				require.Greater(t, ms, 1, "no transfer was given up")
				break
			}
			last := a.Zab().LastLogged()
			o.reaches(100, "a new write commits", func() bool { return a.Zab().Committed() > last })
		}
	}
}
