//go:build linux

package main

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"hash/crc32"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

// trialName is the name under which this program runs one trial.
const trialName = "regress-trial"

// trialLimit is far more than the sum of a trial's own timeouts.
const trialLimit = 15 * time.Minute

// order is what a trial is to run.
type order struct {
	Build    build
	Scenario scenario
	Soak     soakOrder // zero for a single run of the scenario
	Dir      string    // set by runTrial
}

// limit is the time after which a trial hangs. Each pass of a soak adds a round and a measurement.
func (o order) limit() time.Duration {
	if o.Soak.For > 0 {
		return o.Soak.For + 2*trialLimit
	}
	return trialLimit
}

// isTrial reports whether runTrial has started this process.
func isTrial() bool { return os.Args[0] == trialName && os.Getpid() == 1 }

// runTrial runs a scenario on a build in new namespaces. The kernel cleans up after it: when their
// first process exits, all other processes, the mounts and the devices go with it.
func runTrial(ctx context.Context, out string, o order) (r result, err error) {
	logs := filepath.Join(out, "logs")
	err = os.MkdirAll(logs, 0o755)
	if err != nil {
		return r, err
	}
	prefix := fmt.Sprintf("%08x-%s-", crc32.ChecksumIEEE([]byte(o.Scenario.String())), o.Build.digest)
	o.Dir, err = os.MkdirTemp(logs, prefix)
	if err != nil {
		return r, err
	}
	input, err := json.Marshal(o)
	if err != nil {
		return r, err
	}
	ctx, cancel := context.WithTimeoutCause(ctx, o.limit(), fmt.Errorf("it took longer than %v", o.limit()))
	defer cancel()
	var stderr bytes.Buffer
	cmd := exec.CommandContext(ctx, "/proc/self/exe")
	cmd.Args = []string{trialName}
	cmd.Stdin = bytes.NewReader(input)
	cmd.Stderr = &stderr
	cmd.SysProcAttr = &syscall.SysProcAttr{Cloneflags: unix.CLONE_NEWPID | unix.CLONE_NEWNS | unix.CLONE_NEWNET}
	stalls := make(chan []stall, 1)
	go func() { stalls <- watchMachine(ctx) }()
	output, err := cmd.Output()
	if err != nil && ctx.Err() != nil {
		err = context.Cause(ctx)
	}
	cancel()
	if err != nil {
		return r, fmt.Errorf("run %s in %s: %w: %s", o.Build.Name, o.Dir, err, bytes.TrimSpace(stderr.Bytes()))
	}
	err = json.Unmarshal(output, &r)
	if err != nil {
		return r, err
	}
	for _, s := range <-stalls {
		if s.to.After(r.Began) && s.from.Before(r.Ended) {
			r.Stall = max(r.Stall, s.to.Sub(s.from))
		}
	}
	r.Notes = append(r.Notes, "logs: "+o.Dir)
	return r, nil
}

// stall is a time in which a process had to wait for a CPU.
type stall struct{ from, to time.Time }

// watchMachine sleeps and computes in turn, like a server, and notes how late that ends. Once a second
// it computes for several time slices, because a busy machine still wakes up sleepers on time.
func watchMachine(ctx context.Context) (stalls []stall) {
	const (
		sleep  = 50 * time.Millisecond
		work   = 15 * time.Millisecond
		period = 20
	)
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	for i := 0; ctx.Err() == nil; i++ {
		due := time.Now().Add(sleep)
		time.Sleep(sleep)
		if i%period == 0 {
			due = due.Add(work)
			for end := threadTime() + work; threadTime() < end; {
				continue
			}
		}
		stalls = append(stalls, stall{due, time.Now()})
	}
	return stalls
}

func threadTime() time.Duration {
	var t unix.Timespec
	_ = unix.ClockGettime(unix.CLOCK_THREAD_CPUTIME_ID, &t) // every Linux has this clock
	return time.Duration(t.Nano())
}

// serveTrial is the other side of runTrial.
func serveTrial() error {
	var o order
	if err := json.NewDecoder(os.Stdin).Decode(&o); err != nil {
		return err
	}
	time.AfterFunc(o.limit(), func() { os.Exit(1) }) // in case the campaign was killed
	if err := unix.Mount("", "/", "", unix.MS_REC|unix.MS_PRIVATE, ""); err != nil {
		return fmt.Errorf("make the mounts private: %w", err)
	}
	resolvConf := filepath.Join(o.Dir, "resolv.conf")
	err := errors.Join(
		os.WriteFile(resolvConf, []byte("nameserver "+address(controller)+"\nsearch "+domain+" test\n"), 0o644),
		unix.Mount(resolvConf, "/etc/resolv.conf", "", unix.MS_BIND, ""),
		unix.Mount("proc", "/proc", "proc", 0, ""),
		os.WriteFile(filepath.Join(o.Dir, "scenario"), fmt.Appendln(nil, o.Build.Name, o.Scenario), 0o644))
	if err != nil {
		return fmt.Errorf("mount resolv.conf and /proc: %w", err)
	}
	play := playOnce
	if o.Soak.For > 0 {
		play = soak
	}
	r, err := play(context.Background(), o)
	if err != nil {
		return err
	}
	return json.NewEncoder(os.Stdout).Encode(r)
}
