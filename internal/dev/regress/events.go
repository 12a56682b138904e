//go:build linux

package main

import (
	"cmp"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"golang.org/x/sys/unix"
)

// ballast is the file that fills a disk.
const ballast = ".ballast"

// disturb plays the events of the scenario. The faults of files and names come first and last
// throughout. Afterwards only the faults of files and half-open connections remain.
func (e *ensemble) disturb(ctx context.Context, r *result) error {
	s := e.Scenario
	data := e.servers.DataDir(e.find(ctx, s.get("files-at")))
	if err := injectFileFault(data, s.get("files")); err != nil {
		return fmt.Errorf("inject files=%s: %w", s.get("files"), err)
	}
	e.names.mode.Store(s.get("names"))
	victim, cutOff := e.find(ctx, s.get("process-at")), e.find(ctx, s.get("network-at"))
	healed := make(chan struct{})
	go func() {
		defer close(healed)
		if kind := s.get("network"); kind != "none" {
			e.network.inject(s.networkFault(cutOff))
			time.Sleep(s.duration("network-for"))
			if kind != "half-open" {
				e.network.inject(nil)
			}
		}
	}()
	if s.get("overlap") == "no" {
		<-healed
		time.Sleep(2 * time.Second)
		victim = e.find(ctx, s.get("process-at"))
	}
	err := e.disturbProcess(ctx, victim, r)
	<-healed
	e.names.mode.Store("answer")
	return errors.Join(err, os.RemoveAll(filepath.Join(data, ballast)))
}

func (e *ensemble) disturbProcess(ctx context.Context, victim int, r *result) error {
	s, length := e.Scenario, e.Scenario.duration("process-for")
	switch s.get("process") {
	case "freeze":
		e.servers.Pause(victim)
		time.Sleep(length)
		e.servers.Resume(victim)
	case "kill", "new-disk":
		e.servers.Kill(victim)
		if s.get("process") == "new-disk" && s.number("voters") > 1 { // or nothing would be left
			if err := e.disks[victim].Close(); err != nil {
				return err
			}
			delete(e.disks, victim)
		}
		time.Sleep(length)
		return e.start(victim)
	case "rolling-restart":
		return r.restartInTurn(s.size(), func(i int) (time.Duration, error) {
			e.servers.Stop((victim + i) % s.size())
			return e.awaitServing(ctx, restartTimeout)
		})
	}
	return nil
}

// restartTimeout is how long a rolling restart waits for each server.
const restartTimeout = recoveryTimeout / 3

// restartInTurn performs a rolling restart. Like an operator, it stops at a server that does not
// return in time. That restart and the remaining ones count as abandoned.
func (r *result) restartInTurn(servers int, restart func(i int) (time.Duration, error)) error {
	for i := range servers {
		took, err := restart(i)
		if err != nil {
			return err
		}
		if took >= restartTimeout {
			for range servers - i {
				r.count(restartsLeft, fmt.Sprintf("restart %d of %d took over %v", i+1, servers, restartTimeout))
			}
			break
		}
	}
	return nil
}

// networkFault returns the filter for the scenario's network event.
func (s scenario) networkFault(victim int) func(packet) bool {
	kind, fresh := s.get("network"), map[int]bool{} // the clients' ports of later connections
	return func(p packet) bool {
		clients := p.from == fleetMachine || p.to == fleetMachine
		hit := p.from == victim || p.to == victim
		switch kind {
		case "isolate":
			return hit
		case "partition":
			return hit && !clients
		case "site":
			return !clients && (s.site(p.from) == s.site(victim)) != (s.site(p.to) == s.site(victim))
		case "outage":
			return !clients
		case "quorum-port":
			return hit && (p.fromPort == quorumPort || p.toPort == quorumPort)
		case "election-port":
			return hit && (p.fromPort == electionPort || p.toPort == electionPort)
		case "one-way":
			return p.from == victim && !clients
		case "clients-cut":
			return clients
		case "clients-reset":
			if p.to == fleetMachine {
				*p.flags = tcpRST | tcpACK // the checksum is left to the device, so it need not change
			}
		case "half-open":
			if p.from == fleetMachine && *p.flags&tcpSYN != 0 {
				fresh[p.fromPort] = true
			}
			return hit && clients && !fresh[p.fromPort] && !fresh[p.toPort]
		}
		return false
	}
}

// injectFileFault injects a value of the dimension "files". It hits the newest file of a kind, if there is one.
func injectFileFault(data, fault string) error {
	kind, how, _ := strings.Cut(fault, "-")
	if fault == "disk-full" {
		return fillDisk(filepath.Join(data, ballast))
	}
	var files []string
	for _, dir := range []string{data, filepath.Join(data, "version-2")} {
		found, _ := filepath.Glob(filepath.Join(dir, kind+".*")) // the pattern is valid
		files = append(files, found...)
	}
	if len(files) == 0 {
		return nil
	}
	// The names end in numbers, which ZooKeeper does not pad.
	file := slices.MaxFunc(files, func(a, b string) int { return cmp.Or(len(a)-len(b), strings.Compare(a, b)) })
	err := map[string]func(string) error{"corrupt": corrupt, "unreadable": denyReads, "gone": os.Remove}[how](file)
	if errors.Is(err, fs.ErrNotExist) { // the server has just purged it
		return nil
	}
	return err
}

func fillDisk(name string) error {
	f, err := os.Create(name)
	if err != nil {
		return err
	}
	var size int64
	for step := int64(diskSize); step >= 4096; {
		if unix.Fallocate(int(f.Fd()), 0, size, step) == nil {
			size += step
		} else {
			step /= 2
		}
	}
	return f.Close()
}

// corrupt overwrites a few bytes near the start, because the end of a log is preallocated.
func corrupt(name string) error {
	f, err := os.OpenFile(name, os.O_WRONLY, 0)
	if err != nil {
		return err
	}
	size, err := f.Seek(0, io.SeekEnd)
	if err == nil {
		_, err = f.WriteAt([]byte("bit rot!"), min(size/2, 5000))
	}
	return errors.Join(err, f.Close())
}

// denyReads makes every read of a file fail with EIO, like a bad sector; see fanotify(7). Kernels
// before 6.14 cannot choose the error, and return EPERM.
func denyReads(name string) error {
	fd, err := unix.FanotifyInit(unix.FAN_CLASS_PRE_CONTENT|unix.FAN_CLOEXEC, unix.O_RDONLY|unix.O_CLOEXEC)
	if err != nil {
		return os.NewSyscallError("fanotify_init", err)
	}
	events := os.NewFile(uintptr(fd), "fanotify")
	if err := unix.FanotifyMark(fd, unix.FAN_MARK_ADD, unix.FAN_ACCESS_PERM, unix.AT_FDCWD, name); err != nil {
		return errors.Join(os.NewSyscallError("fanotify_mark", err), events.Close())
	}
	go func() {
		var event unix.FanotifyEventMetadata
		for binary.Read(events, binary.NativeEndian, &event) == nil {
			for _, response := range []uint32{unix.FAN_DENY | uint32(unix.EIO)<<unix.FAN_ERRNO_SHIFT, unix.FAN_DENY} {
				if binary.Write(events, binary.NativeEndian, unix.FanotifyResponse{Fd: event.Fd, Response: response}) == nil {
					break
				}
			}
			_ = unix.Close(int(event.Fd))
		}
	}()
	return nil
}
