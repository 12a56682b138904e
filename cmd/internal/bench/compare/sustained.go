package compare

import (
	"context"
	"errors"
	"fmt"
	"os/exec"

	"quoll/cmd/internal/bench/load"
	"quoll/cmd/internal/bench/table"
	"quoll/jepsen/cluster"
	"quoll/transport/fourletter"
)

// slowestSecond measures the slowest second of writes relative to the mean. The run is long enough
// to include snapshots of the filled tree.
func (c *comparison) slowestSecond() error {
	if !c.wants("lowest") {
		return nil
	}
	for _, e := range c.ensembles {
		if err := c.slowestSecondOn(e); err != nil {
			return fmt.Errorf("row lowest: %w", err)
		}
	}
	return nil
}

func (c *comparison) slowestSecondOn(e *ensemble) error {
	c.awaitQuiet()
	_, before, err := e.leadership(c.ctx)
	if err != nil {
		return err
	}
	stop, err := spin(c.Busy)
	defer stop()
	if err != nil {
		return err
	}
	counter := countSnapshots(e.DataDir(0), e.system == table.ZooKeeper)
	report, err := c.loadNow(e, load.Options{Mix: "set=100", Conns: 16, Inflight: 32, Size: 100, Keys: 1000, Duration: c.Long, Warmup: c.Warmup})
	begun, failed := counter.stop()
	err = errors.Join(err, failed)
	if err != nil {
		return err
	}
	c.addRun("lowest", e.system, report)
	if low := report.Total.LowestSecond; low != nil && report.Total.Rate > 0 {
		c.result.Set("lowest", e.system, 100*float64(*low)/report.Total.Rate)
	}
	_, after, err := e.leadership(c.ctx)
	if err != nil {
		return err
	}
	c.result.Note("lowest", "%s had %d elections and %d snapshots on server 1 in %v, with %d spinning processes",
		e.system, after-before, begun, c.Long, c.Busy)
	return nil
}

// leadership waits until the ensemble has recovered, and returns its leader and epoch. Every
// completed election increments the epoch.
func (e *ensemble) leadership(ctx context.Context) (leader int, epoch uint64, err error) {
	ctx, cancel := context.WithTimeout(ctx, servingTimeout)
	defer cancel()
	err = cluster.Await(ctx, string(e.system)+" to recover", func() bool {
		leaders := 0
		for i := range e.Size() {
			switch e.Mode(ctx, i) {
			case "":
				return false
			case "leader", "standalone":
				leader = i
				leaders++
			}
		}
		if e.system == table.Etcd {
			epoch = etcdTerm(ctx, e.ClientView(leader))
			return leaders == 1 && epoch > 0
		}
		text, _ := e.Ask(ctx, leader, "srvr")
		status := fourletter.ReadSrvr(text)
		epoch = epochOf(e.system, status.Zxid)
		return leaders == 1 && status.Mode != ""
	})
	return leader, epoch, err
}

// quollCounterBits is the size of the counter in Quoll's zxids. In ZooKeeper's it has 32 bits.
const quollCounterBits = 40

// epochOf returns the epoch of a zxid.
func epochOf(system table.System, zxid uint64) uint64 {
	if system == table.Quoll || system == table.Baseline {
		return zxid >> quollCounterBits
	}
	return zxid >> 32
}

// spin starts n processes that keep a CPU busy until stop is called or this process exits.
func spin(n int) (stop func(), err error) {
	var all []*exec.Cmd
	stop = func() {
		for _, cmd := range all {
			_ = cmd.Process.Kill() // it may have exited
			_ = cmd.Wait()         // its error says that it was killed
		}
	}
	for range n {
		cmd := exec.Command("sh", "-c", "while kill -0 $PPID; do :; done")
		if err := cmd.Start(); err != nil {
			return stop, fmt.Errorf("start a spinning process: %w", err)
		}
		all = append(all, cmd)
	}
	return stop, nil
}
