package compare

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"quoll/transport/fourletter"
)

// lockClients are the implementations of a mutex, ours first.
var lockClients = []string{"quoll", "go-zookeeper", "Curator"}

// lockStages returns a stage for each number of contenders.
func (c *comparison) lockStages() (stages []stage) {
	for _, n := range []int{1, 10, 1000} {
		s := stage{name: "lock-" + strconv.Itoa(n), steps: []func() error{func() error { return c.locks(n) }}}
		if s.rows = []string{s.name, s.name + "-share"}; n == 1000 {
			s.rows = append(s.rows, "lock-wakeups")
		}
		stages = append(stages, s)
	}
	return stages
}

// locks measures each client with n contenders on each ensemble.
func (c *comparison) locks(n int) error {
	row := "lock-" + strconv.Itoa(n)
	for _, e := range c.ensembles {
		var rates []float64
		for _, name := range lockClients {
			cost, err := c.lockRun(e, name, n)
			if err != nil {
				return fmt.Errorf("row %s: %s on %s: %w", row, name, e.system, err)
			}
			rates = append(rates, cost.handoffs/cost.seconds)
			text := fmt.Sprintf("%s on %s: %.0f/s, %.1f requests and %.2f wake-ups each",
				name, e.system, cost.handoffs/cost.seconds, cost.requests/cost.handoffs, cost.wakeups/cost.handoffs)
			c.progress("%s, %s", row, text)
			c.result.Note(row+"-share", "%s", text)
			if n == 1000 && len(rates) == 1 {
				c.result.Set("lock-wakeups", e.system, cost.wakeups/cost.handoffs)
			}
		}
		c.result.Set(row, e.system, rates[0])
		c.result.Set(row+"-share", e.system, 100*rates[0]/max(rates[1], rates[2]))
	}
	return nil
}

// lockCounts are totals at a moment, or their growth during a run.
type lockCounts struct{ seconds, handoffs, requests, wakeups float64 }

// lockRun runs one load generator; cmd/lockload describes their interface.
func (c *comparison) lockRun(e *ensemble, name string, n int) (growth lockCounts, err error) {
	cmd := exec.CommandContext(c.ctx, filepath.Join(c.LockLoad, "lockload"), name)
	if name == "Curator" {
		cmd = exec.CommandContext(c.ctx, "java", "-cp", c.LockLoad+":"+filepath.Join(c.LockLoad, "*"), "LockLoad")
	}
	cmd.Args = append(cmd.Args, "/"+name, strconv.Itoa(n), strings.Join(e.Servers(), ","))
	var stderr bytes.Buffer
	cmd.Stderr = &stderr
	in, err1 := cmd.StdinPipe()
	out, err2 := cmd.StdoutPipe()
	c.awaitQuiet()
	if err = errors.Join(err1, err2, cmd.Start()); err != nil {
		return growth, err
	}
	count := func(after time.Duration) (now lockCounts) {
		if err == nil {
			err = pause(c.ctx, after)
		}
		if err == nil {
			now, err = c.countLocks(e, in, out)
		}
		return now
	}
	// The warm-up begins once the initial rush of contenders has been served.
	for giveUp := time.Now().Add(time.Minute); err == nil && time.Now().Before(giveUp); {
		if count(100*time.Millisecond).handoffs >= 100 {
			break
		}
	}
	first, last := count(c.Warmup), count(c.Duration)
	if err = errors.Join(err, in.Close(), cmd.Wait()); err != nil {
		return growth, fmt.Errorf("%w; output: %s", err, &stderr)
	}
	if last.handoffs == first.handoffs {
		return growth, errors.New("the lock never changed hands")
	}
	return lockCounts{
		last.seconds - first.seconds, last.handoffs - first.handoffs, last.requests - first.requests, last.wakeups - first.wakeups,
	}, nil
}

// countLocks asks the load generator for its handoffs, and the servers for the requests that they
// have received and the watch events that they have sent.
func (c *comparison) countLocks(e *ensemble, in io.Writer, out io.Reader) (now lockCounts, err error) {
	if _, err = in.Write([]byte{'\n'}); err != nil {
		return now, err
	}
	if _, err = fmt.Fscanln(out, &now.handoffs); err != nil {
		return now, err
	}
	now.seconds = time.Since(c.result.Started).Seconds()
	for i := range e.Size() {
		text, err := e.Ask(c.ctx, i, "mntr")
		if err != nil {
			return now, err
		}
		counters := fourletter.ReadMntr(text)
		now.requests += counters["packets_received"]
		for _, event := range []string{"created", "deleted", "changed", "children"} {
			now.wakeups += counters["sum_node_"+event+"_watch_count"]
		}
	}
	return now, nil
}
