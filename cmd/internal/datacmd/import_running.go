package datacmd

import (
	"errors"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"

	"quoll/internal/data/layout"
	"quoll/internal/data/source"
	"quoll/internal/data/zkdata"
	"quoll/log/vfs"
)

// runningOn returns evidence that ZooKeeper is running on the files, or "" if there is none.
// ZooKeeper takes no lock, and an idle one has no file open. cfg may be nil.
func runningOn(files *zkdata.Files, cfg *source.Config) (string, error) {
	if files.SnapDir == "" { // a single file
		return "", nil
	}
	if changed, err := files.Changed(); changed != "" {
		return changed + " changed while it was being read", nil
	} else if err != nil {
		return "", err
	}
	processes, _ := filepath.Glob("/proc/[0-9]*") // there are none on other systems than Linux
	for _, process := range processes {
		if dir := dataDirOf(process); dir != "" && layout.Same(vfs.OS(), filepath.Join(dir, "version-2"), files.SnapDir) {
			return "it is the dataDir of process " + filepath.Base(process), nil
		}
		if n := len(files.Logs); n > 0 && hasOpen(process, files.Logs[n-1].Path) {
			return files.Logs[n-1].Path + " is open in process " + filepath.Base(process), nil
		}
	}
	if address := busyAddress(cfg); address != "" {
		return "its address " + address + " is in use", nil
	}
	return "", nil
}

// dataDirOf returns the dataDir of a process if its command line is that of a ZooKeeper server.
func dataDirOf(process string) string {
	text, _ := os.ReadFile(filepath.Join(process, "cmdline")) // the process may have ended
	args := strings.Split(strings.TrimRight(string(text), "\x00"), "\x00")
	i := slices.IndexFunc(args, func(arg string) bool {
		return strings.HasSuffix(arg, ".QuorumPeerMain") || strings.HasSuffix(arg, ".ZooKeeperServerMain")
	})
	// resolve returns a path as the process sees it, which may be in a container.
	resolve := func(name string) string {
		base := filepath.Join(process, "cwd")
		if filepath.IsAbs(name) {
			base = filepath.Join(process, "root")
		}
		if _, err := os.Stat(base); err != nil { // another user's process
			return name
		}
		return base + "/" + name
	}
	args = args[i+1:]
	switch {
	case i < 0 || len(args) == 0:
		return ""
	case len(args) > 1: // port and dataDir
		return resolve(args[1])
	}
	keys, _ := source.ReadProperties(resolve(args[0]))
	if keys["dataDir"] == "" {
		return ""
	}
	return resolve(keys["dataDir"])
}

// hasOpen reports whether a process has a log open. Other users' processes cannot be seen.
func hasOpen(process, log string) bool {
	open, _ := filepath.Glob(filepath.Join(process, "fd", "*"))
	return slices.ContainsFunc(open, func(fd string) bool {
		target, err := os.Readlink(fd)
		return err == nil && filepath.Base(target) == filepath.Base(log) && layout.Same(vfs.OS(), fd, log)
	})
}

// busyAddress returns a client address of cfg that cannot be bound. That also finds a ZooKeeper that
// is embedded in another program, or whose process is hidden.
func busyAddress(cfg *source.Config) string {
	if cfg == nil {
		return ""
	}
	for _, address := range clientAddresses(cfg) {
		l, err := net.Listen("tcp", address)
		if errors.Is(err, syscall.EADDRINUSE) {
			return address
		} else if err == nil {
			l.Close()
		}
	}
	return ""
}

// clientAddresses returns the addresses that clientPort and secureClientPort set.
func clientAddresses(cfg *source.Config) (all []string) {
	for _, key := range []string{"clientPort", "secureClientPort"} {
		if cfg.Keys[key] != "" {
			all = append(all, net.JoinHostPort(strings.Trim(cfg.Keys[key+"Address"], "[]"), cfg.Keys[key]))
		}
	}
	return all
}
