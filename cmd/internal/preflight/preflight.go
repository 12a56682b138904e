// Package preflight checks whether a server would start with a configuration. It writes no file,
// takes no lock and binds none of the server's ports, so it is safe while the server is running. It
// reads no log or snapshot; quoll fsck does that.
package preflight

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"net"
	"os"
	"path/filepath"

	"quoll/config"
	"quoll/internal/data/startup"
	"quoll/internal/dns"
	"quoll/internal/platform"
	"quoll/internal/remedy"
	"quoll/internal/server/auth"
	"quoll/internal/server/members"
	"quoll/log"
	"quoll/log/datafiles"
	"quoll/log/vfs"
	"quoll/transport"
	"quoll/transport/metrics"
)

// Settings checks cfg, and the certificates, JAAS file and keytabs that it names. Warnings go to
// logger.
func Settings(cfg config.Config, logger *slog.Logger) error {
	if err := cfg.Validate(); err != nil {
		return err
	}
	cfg.SetDefaults()
	if _, err := cfg.Ensemble(); err != nil {
		return err
	}
	_, err := auth.Open(&cfg, new(metrics.Set), logger)
	return err
}

// Address checks that this host has the address of the server.N line that myid selects, and warns
// if the other members cannot reach it. A nil network is TCP.
func Address(ctx context.Context, cfg config.Config, network transport.Network, logger *slog.Logger) error {
	self, ok := cfg.Self()
	if !ok || cfg.ListenOnAllIPs {
		return nil
	}
	if network == nil {
		network = transport.TCP{}
	}
	listener, err := network.Listen(net.JoinHostPort(self.Host, "0"))
	if err != nil {
		return &config.Error{Key: fmt.Sprintf("server.%v", self.ID), Text: fmt.Sprintf(
			"this host cannot listen on %s (%v): check myid and the host name; behind NAT, set quorumListenOnAllIPs=true",
			self.Host, err)}
	}
	// A server starts although a peer's name does not resolve.
	_, _ = members.WarnOfLoopback(ctx, &cfg, listener.Addr(), dns.System, logger)
	return listener.Close()
}

// Directories checks that the current user could write the data and the audit log of cfg.
func Directories(cfg config.Config, logger *slog.Logger) error {
	cfg.SetDefaults()
	errs := []error{startup.CheckDirectories(&cfg), usableDir("dataDir", cfg.DataDir)}
	if cfg.DataLogDir != cfg.DataDir {
		errs = append(errs, usableDir("dataLogDir", cfg.DataLogDir))
	}
	if cfg.Audit && cfg.AuditFile != "" {
		errs = append(errs, writableAuditFile(cfg.AuditFile, logger))
	}
	return errors.Join(errs...)
}

// Data checks the marker files and the names of the data files, as a start does. It expects that
// Settings and Directories have passed.
func Data(cfg config.Config, logger *slog.Logger) error {
	cfg.SetDefaults()
	o, err := startup.OptionsOf(&cfg)
	if err != nil {
		return err
	}
	o.Logger = logger
	return startup.Precheck(o)
}

// usableDir checks dir and the server's files in it. It reports only the first such file, since
// one command repairs them all.
func usableDir(key, dir string) error {
	if err := writableDir(key, dir); err != nil {
		return err
	}
	segments, err := log.Segments(vfs.OS(), dir)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		err = remedy.Add(errors.Unwrap(err), "give the directory to the server's user")
		return &config.Error{Key: key, Text: err.Error()}
	}
	snapshots, _ := log.SnapshotFiles(vfs.OS(), dir) // it lists the same directory

	// A starting server opens these files. It replaces or does without the others.
	for _, opened := range []struct {
		files []string
		check func(string) error
	}{
		{[]string{filepath.Join(dir, datafiles.Lock)}, platform.CheckWritable},
		{[]string{filepath.Join(dir, datafiles.Directories)}, checkReadable},
		{segments, platform.CheckWritable},
		{snapshots, checkReadable},
	} {
		for _, file := range opened.files {
			if errors.Is(opened.check(file), fs.ErrPermission) { // it may be absent, or have been purged
				text := fmt.Sprintf("cannot open %s (permission denied): give the files to the server's user with chown -R", file)
				return &config.Error{Key: key, Text: text}
			}
		}
	}
	return nil
}

func checkReadable(file string) error {
	f, err := os.Open(file)
	if err != nil {
		return err
	}
	return f.Close()
}

// writableDir checks dir or, if the server would have to create it, the nearest existing parent.
func writableDir(key, dir string) error {
	info, err := os.Stat(dir)
	switch {
	case errors.Is(err, fs.ErrNotExist) && filepath.Dir(dir) != dir:
		return writableDir(key, filepath.Dir(dir))
	case err == nil && !info.IsDir():
		return &config.Error{Key: key, Text: dir + " is not a directory: correct the path"}
	}
	return writable(key, dir)
}

func writableAuditFile(file string, logger *slog.Logger) error {
	const key = "auditlog.file"
	if _, err := os.Stat(file); err == nil {
		return writable(key, file)
	}
	dir := filepath.Dir(file)
	err := writableDir(key, dir)
	if _, missing := os.Stat(dir); err != nil && errors.Is(missing, fs.ErrNotExist) {
		// systemd creates the unit's LogsDirectory at the first start.
		logger.Warn("the directory of the audit log must be created before the server starts", "directory", dir)
		return nil
	}
	return err
}

func writable(key, name string) error {
	if err := platform.CheckWritable(name); err != nil {
		err = fmt.Errorf("cannot write to %s (%w)", name, err)
		err = remedy.Add(err, "correct the path, or give it to the server's user")
		return &config.Error{Key: key, Text: err.Error()}
	}
	return nil
}
