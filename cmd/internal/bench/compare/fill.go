package compare

import (
	"context"
	"errors"
	"fmt"
	"os/exec"
	"path/filepath"
	"runtime"
	"strconv"
	"strings"
	"time"

	"quoll"
	"quoll/cmd/internal/bench/load"
	"quoll/cmd/internal/bench/table"
)

// fillOptions returns a closed loop that creates Options.Fill znodes.
func (c *comparison) fillOptions() load.Options {
	return load.Options{Fill: c.Fill, Conns: 16, Inflight: 64, Size: 100, Duration: time.Second, Mix: "create=100", Keys: 1}
}

// fill fills all ensembles, which the other rows of the stage need, and measures the rate and the memory of that.
func (c *comparison) fill() error {
	if err := c.warmUp(); err != nil {
		return err
	}
	for _, e := range c.ensembles {
		if err := c.fillEnsemble(e); err != nil {
			return fmt.Errorf("row fill: %w", err)
		}
	}
	c.result.Note("fill", "%d znodes of 100 bytes", c.Fill)
	c.result.Note("rss", "RSS growth of the average server, after warm-up, while creating %d znodes, per znode", c.Fill)
	return nil
}

func (c *comparison) fillEnsemble(e *ensemble) error {
	java := e.system == table.ZooKeeper && c.wants("heap")
	liveBefore := 0.0
	if java {
		liveBefore = c.javaHeap(e)
	}
	before, err := e.resident()
	if err != nil {
		return err
	}
	report, err := c.load(e, c.fillOptions())
	if err != nil {
		return err
	}
	c.addRun("fill", e.system, report)
	after, err := e.resident()
	if err != nil {
		return err
	}
	c.result.Set("fill", e.system, report.Total.Rate)
	c.result.Set("rss", e.system, (after-before)/float64(c.Fill))
	if e.system == table.Quoll {
		c.treeBytes = after - before
	}
	if java && liveBefore > 0 {
		if live := c.javaHeap(e); live > liveBefore {
			c.result.Set("heap", e.system, (live-liveBefore)/float64(c.Fill))
		}
	}
	return nil
}

// javaHeap returns the live bytes in the first server's JVM, by a class histogram, for which the JVM collects its garbage
// first. It returns 0 without jcmd, which comes with a JDK only.
func (c *comparison) javaHeap(e *ensemble) float64 {
	out, err := exec.CommandContext(c.ctx, "jcmd", strconv.Itoa(e.Pid(0)), "GC.class_histogram").Output()
	if err != nil {
		c.result.Note("heap", "no result for %s: jcmd: %v", e.system, err)
		return 0
	}
	bytes, ok := histogramTotal(string(out))
	if !ok {
		c.result.Note("heap", "no result for %s: jcmd's output has no total", e.system)
	}
	return bytes
}

// histogramTotal returns the bytes in the last line of a class histogram: Total, instances, bytes.
func histogramTotal(text string) (bytes float64, ok bool) {
	for line := range strings.Lines(text) {
		if fields := strings.Fields(line); len(fields) == 3 && fields[0] == "Total" {
			n, err := strconv.ParseFloat(fields[2], 64)
			return n, err == nil
		}
	}
	return 0, false
}

// shutdownTimeout bounds the graceful end of the server that heap starts.
const shutdownTimeout = 5 * time.Second

// heap measures the live bytes on the heap of a Quoll server. Another process cannot be asked for them, so it fills a
// server within this process. The disk does not matter here, so that server does not sync.
func (c *comparison) heap() error {
	if !c.wants("heap") {
		return nil
	}
	server, err := quoll.Start(c.ctx, quoll.Config{
		DataDir: filepath.Join(c.dir, "heap"), ClientAddress: "127.0.0.1:0", NoSync: true, MaxClientCnxns: -1,
	})
	if err != nil {
		return fmt.Errorf("row heap: %w", err)
	}
	err = c.fillServer(server)
	ctx, cancel := context.WithTimeout(context.WithoutCancel(c.ctx), shutdownTimeout)
	defer cancel()
	err = errors.Join(err, server.Shutdown(ctx))
	if err != nil {
		return fmt.Errorf("row heap: %w", err)
	}
	c.result.Note("heap", "Quoll is measured on an in-process server (growth of runtime.MemStats.HeapAlloc after a collection, "+
		"over %d znodes), ZooKeeper with a jcmd class histogram", c.Fill)
	return nil
}

// fillServer fills a server of this process and notes by how much the heap grew.
func (c *comparison) fillServer(server *quoll.Server) error {
	if err := server.AwaitServing(c.ctx); err != nil {
		return err
	}
	before := liveHeap()
	o := c.fillOptions()
	o.Servers = []string{server.ClientAddr()}
	o.Timeout = servingTimeout
	o.Seed = 1
	if _, _, err := load.Run(c.ctx, o); err != nil {
		return err
	}
	c.result.Set("heap", table.Quoll, (liveHeap()-before)/float64(c.Fill))
	return nil
}

// liveHeap returns the live bytes of this process. The second collection frees what the finalizers of the first released.
func liveHeap() float64 {
	runtime.GC()
	runtime.GC()
	var m runtime.MemStats
	runtime.ReadMemStats(&m)
	return float64(m.HeapAlloc)
}

// restarts measures the time from the start of a follower that has all znodes until it serves.
func (c *comparison) restarts() error {
	if !c.wants("restart") {
		return nil
	}
	for _, e := range c.ensembles {
		var took []float64
		for range c.Repeat {
			victim, err := e.follower(c.ctx)
			if err != nil {
				return fmt.Errorf("row restart: %s: %w", e.system, err)
			}
			seconds, err := e.timeRestart(c.ctx, victim)
			if err != nil {
				return fmt.Errorf("row restart: %w", err)
			}
			took = append(took, seconds)
		}
		c.result.Set("restart", e.system, median(took))
	}
	return nil
}
