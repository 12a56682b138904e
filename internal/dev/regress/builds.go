//go:build linux

package main

import (
	"bytes"
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"

	"quoll/internal/dev/releases"
)

const (
	workingTree  = "this"
	zooKeeper    = "zookeeper"
	fleetSources = "internal/dev/regress/fleet"
)

// build is a server and the fleet that goes with it.
type build struct {
	Name   string
	Server string     // the program, or "" for ZooKeeper
	Jars   string     // the directory of ZooKeeper's
	Fleet  [][]string // the command of each member
	digest string     // of the Go programs
}

// workshop makes builds from the repository at root, in dir.
type workshop struct {
	root, dir, jars string
	python          string     // an interpreter that has kazoo
	foreign         [][]string // the members of the fleet that are the same for all builds
}

// openWorkshop returns a workshop for the repository in the working directory.
func openWorkshop(ctx context.Context, out string) (*workshop, error) {
	root, err := os.Getwd()
	if err != nil {
		return nil, err
	}
	w := &workshop{root: root, dir: filepath.Join(out, "builds"), jars: filepath.Join(root, "build/zookeeper")}
	err = w.check(ctx)
	if err != nil {
		return nil, err
	}
	return w, w.prepare(ctx)
}

func execute(ctx context.Context, dir string, command ...string) (string, error) {
	var stderr bytes.Buffer
	cmd := exec.CommandContext(ctx, command[0], command[1:]...)
	cmd.Dir, cmd.Stderr = dir, &stderr
	out, err := cmd.Output()
	if err != nil {
		err = fmt.Errorf("%s: %w: %s", strings.Join(command, " "), err, bytes.TrimSpace(stderr.Bytes()))
	}
	return strings.TrimSpace(string(out)), err
}

// check reports what the machine lacks for a campaign.
func (w *workshop) check(ctx context.Context) error {
	if os.Geteuid() != 0 {
		return errors.New("the campaign needs root, for namespaces and loop devices")
	}
	for _, name := range []string{"ip", "nsenter", "mkfs.ext4", "java", "javac"} {
		if _, err := exec.LookPath(name); err != nil {
			return fmt.Errorf("the campaign needs %s: %w", name, err)
		}
	}
	for _, name := range []string{"/dev/net/tun", "/dev/loop-control", w.jars} {
		if _, err := os.Stat(name); err != nil {
			return fmt.Errorf("the campaign needs TUN, loop devices and the jars of make build/zookeeper: %w", err)
		}
	}
	if _, err := execute(ctx, w.root, "unshare", "--mount", "--net", "--pid", "true"); err != nil {
		return fmt.Errorf("the campaign needs namespaces: %w", err)
	}
	const findKazoo = "import kazoo, sys; print(sys.executable)"
	python, err := execute(ctx, w.root, "python3", "-c", findKazoo)
	if err != nil {
		python, err = execute(ctx, w.root, "/usr/bin/python3", "-c", findKazoo)
	}
	if err != nil {
		return fmt.Errorf("the campaign needs kazoo: %w", err)
	}
	w.python = python
	return nil
}

// prepare compiles the Java member of the fleet. It must follow check.
func (w *workshop) prepare(ctx context.Context) error {
	sources, jars := filepath.Join(w.root, fleetSources), filepath.Join(w.jars, "*")
	w.foreign = [][]string{
		{w.python, filepath.Join(sources, "fleet.py")},
		{
			"java", "-Xmx512m", "-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1", "-XX:-UsePerfData",
			"-Dorg.slf4j.simpleLogger.defaultLogLevel=off", "-Dzookeeper.sasl.client=false",
			"-cp", w.dir + ":" + jars, "Fleet",
		},
	}
	if err := os.MkdirAll(w.dir, 0o755); err != nil {
		return err
	}
	_, err := execute(ctx, sources, "javac", "-J-XX:TieredStopAtLevel=1", "-nowarn", "-proc:none", "-cp", jars,
		"-d", w.dir, "Fleet.java")
	return err
}

// make builds the working tree, a release or a commit. ZooKeeper gets the working tree's Go client.
func (w *workshop) make(ctx context.Context, name string) (b build, err error) {
	source, dir := w.root, filepath.Join(w.dir, name)
	if name != workingTree && name != zooKeeper {
		dir, source, err = w.checkOut(ctx, name)
		if err != nil {
			return b, fmt.Errorf("%q is not %s, %s, a release in packaging/releases, or a commit: %w",
				name, workingTree, zooKeeper, err)
		}
	}
	b = build{Name: name, Jars: w.jars, Fleet: append([][]string{{filepath.Join(dir, "fleet")}}, w.foreign...)}
	packages := []string{"./" + fleetSources}
	if name != zooKeeper {
		b.Server = filepath.Join(dir, "quoll")
		packages = append(packages, "./cmd/quoll")
	}
	command := append([]string{"go", "build", "-pgo=off", "-buildvcs=false", "-o", dir + "/"}, packages...)
	_, err = execute(ctx, source, command...)
	if err != nil {
		return b, err
	}
	hash := sha256.New()
	for _, p := range packages {
		var program []byte
		program, err = os.ReadFile(filepath.Join(dir, filepath.Base(p)))
		if err != nil {
			return b, err
		}
		hash.Write(program)
	}
	b.digest = fmt.Sprintf("%.4x", hash.Sum(nil))
	return b, nil
}

// checkOut extracts a commit, and adds today's fleet to it.
func (w *workshop) checkOut(ctx context.Context, name string) (dir, source string, err error) {
	released, err := releases.Read(w.root)
	if err != nil {
		return "", "", err
	}
	name = cmp.Or(released.Commits[name], name)
	commit, err := execute(ctx, w.root, "git", "rev-parse", "--verify", "--end-of-options", name+"^{commit}")
	if err != nil {
		return "", "", err
	}
	dir = filepath.Join(w.dir, commit)
	source = filepath.Join(dir, "source")
	const script = `mkdir -p "$1/$2" && git archive -o "$1.tar" "$0" && tar -xf "$1.tar" -C "$1" && rm "$1.tar" &&
		cp "$2/main.go" "$1/$2"`
	_, err = execute(ctx, w.root, "sh", "-c", script, commit, source, fleetSources)
	return dir, source, err
}
