package znodecmd

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"quoll/cmd/internal/cli"
	"quoll/transport/client"
	"quoll/transport/wire"
)

// This file tracks a shell's watches, so that they survive a reconnection, and prints their events.

// watch is a watch that the session has set.
type watch struct {
	path string
	kind watchKind
}

type watchKind int

const (
	dataWatch watchKind = iota
	existWatch
	childWatch
	persistentWatch
	recursiveWatch
)

// watchKinds gives the type that removes each kind, and the event that Java's client then reports.
var watchKinds = [...]struct {
	watcher int32
	removed string
}{
	dataWatch:       {wire.WatcherData, "DataWatchRemoved"},
	existWatch:      {wire.WatcherData, "DataWatchRemoved"},
	childWatch:      {wire.WatcherChildren, "ChildWatchRemoved"},
	persistentWatch: {wire.WatcherPersistent, "PersistentWatchRemoved"},
	recursiveWatch:  {wire.WatcherPersistentRecursive, "PersistentWatchRemoved"},
}

// watchFlag lets a read set a watch.
type watchFlag struct {
	Watch bool `short:"w" help:"Then wait for the next change and print the event."`
}

// watched records a watch that a request has just set.
func (s *session) watched(path string, kind watchKind) {
	s.watches[watch{path, kind}] = int64(s.conn.LastZxid())
}

// deliver handles the events that have arrived.
func (s *session) deliver() error {
	for _, e := range s.events.take() {
		if e.Type == wire.EventNone {
			s.stateChanged(e.State)
			continue
		}
		s.fired(e)
		if s.zk && s.target.Output != "json" {
			s.zkEvent("SyncConnected", e.Type.String(), e.Path, e.Zxid)
		} else if !s.muted {
			if err := printEvent(&s.target, s.Console, e); err != nil {
				return err
			}
		}
	}
	return nil
}

// fired forgets the one-time watches that an event has used up.
func (s *session) fired(e client.Event) {
	for _, kind := range []watchKind{dataWatch, existWatch, childWatch} {
		w := watch{e.Path, kind}
		matches := e.Type == wire.EventNodeDeleted || (kind == childWatch) == (e.Type == wire.EventNodeChildrenChanged)
		if matches && (e.Zxid < 0 || e.Zxid > s.watches[w]) { // else the watch was set again since
			delete(s.watches, w)
		}
	}
}

func (s *session) stateChanged(state int32) {
	var name, notice string
	switch state {
	case wire.StateDisconnected:
		name = "Disconnected"
		notice = "connection lost; reconnecting"
		s.lost = true
	case wire.StateExpired:
		name, notice = "Expired", "the session has expired, with its watches and ephemeral znodes; connect opens a new one"
	default:
		name = "SyncConnected"
		if state == wire.StateConnectedReadOnly {
			name = "ConnectedReadOnly"
		}
		if s.lost {
			notice = "reconnected; persistent watches do not report changes made while disconnected"
			s.restoreWatches()
		}
		s.lost = false
	}
	if s.zk {
		s.zkEvent(name, "None", "null", -1)
	} else if notice != "" {
		fmt.Fprintln(s.Err, notice)
	}
}

// restoreWatches sets the watches on a new connection. The server fires the one-time watches whose
// znodes have changed. If the connection breaks again, so that a request fails, this is repeated.
func (s *session) restoreWatches() {
	chroot := s.chroot()
	for w, zxid := range s.watches {
		lists := [len(watchKinds)][]string{{}, {}, {}, {}, {}}
		lists[w.kind] = []string{serverPath(chroot, w.path)}
		r := wire.SetWatchesRequest{
			RelativeZxid: zxid, Data: lists[dataWatch], Exist: lists[existWatch], Child: lists[childWatch],
			Persistent: lists[persistentWatch], PersistentRecursive: lists[recursiveWatch],
		}
		op, encode := wire.OpSetWatches, r.Append // which ZooKeeper 3.5 also knows
		if w.kind >= persistentWatch {
			op, encode = wire.OpSetWatches2, r.Append2
		}
		s.conn.Do(op, encode, func(client.Reply) {})
	}
}

// serverPath returns the path of a watch as the servers see it. config ignores the chroot.
func serverPath(chroot, path string) string {
	if path == cli.ConfigPath {
		return path
	}
	if chroot != "" && path == "/" {
		return chroot
	}
	return chroot + path
}

// zkEvent prints an event as zkCli.sh does.
func (s *session) zkEvent(state, kind, path string, zxid int64) {
	if s.zk && !s.muted && s.target.Output != "json" {
		fmt.Fprintf(cli.Inert(s.Out), "\nWATCHER::\n\nWatchedEvent state:%s type:%s path:%s zxid: %d\n", state, kind, path, zxid)
	}
}

// followCmd is the watch command of a shell, which does not wait.
type followCmd struct {
	Recursive bool          `short:"R" aliases:"r" help:"Also watch all descendants."`
	Path      cli.ZnodePath `arg:"" readonly:"" help:"Path of the znode, which need not exist yet."`
}

func (cmd *followCmd) run(ctx context.Context, s *session) error {
	mode, kind := wire.AddWatchPersistent, persistentWatch
	if cmd.Recursive {
		mode, kind = wire.AddWatchPersistentRecursive, recursiveWatch
	}
	err := s.conn.AddWatch(ctx, cmd.Path.String(), mode)
	if err == nil {
		s.watched(cmd.Path.String(), kind)
	}
	return err
}

// addWatchCmd is ZooKeeper's spelling of followCmd.
type addWatchCmd struct {
	Mode string        `short:"m" default:"PERSISTENT_RECURSIVE" help:"PERSISTENT or PERSISTENT_RECURSIVE."`
	Path cli.ZnodePath `arg:"" readonly:"" help:"Path of the znode, which need not exist yet."`
}

func (cmd *addWatchCmd) run(ctx context.Context, s *session) error {
	mode := strings.ToUpper(cmd.Mode)
	if mode != "PERSISTENT" && mode != "PERSISTENT_RECURSIVE" {
		return &zkError{error: errors.New("--mode: expected PERSISTENT or PERSISTENT_RECURSIVE"), text: zkUsage("addWatch")}
	}
	return (&followCmd{Recursive: mode != "PERSISTENT", Path: cmd.Path}).run(ctx, s)
}

// removeWatchesCmd removes watches.
type removeWatchesCmd struct {
	Children   bool          `short:"c" xor:"type" help:"Only the child watch."`
	Data       bool          `short:"d" xor:"type" help:"Only the data watch."`
	Persistent bool          `short:"p" xor:"type" help:"Only the persistent watch."`
	Recursive  bool          `short:"r" aliases:"R" xor:"type" help:"Only the recursive watch."`
	Any        bool          `short:"a" xor:"type" help:"All watches, which is the default."`
	Local      bool          `short:"l" help:"Succeed even if no server can be reached."`
	Path       cli.ZnodePath `arg:"" readonly:"" help:"Path of the znode."`
}

func (cmd *removeWatchesCmd) run(ctx context.Context, s *session) error {
	watcher, path := wire.WatcherAny, cmd.Path.String()
	switch {
	case cmd.Children:
		watcher = wire.WatcherChildren
	case cmd.Data:
		watcher = wire.WatcherData
	case cmd.Persistent:
		watcher = wire.WatcherPersistent
	case cmd.Recursive:
		watcher = wire.WatcherPersistentRecursive
	}
	if !cmd.Local || !s.lost {
		if err := s.conn.RemoveWatches(ctx, path, watcher); err != nil {
			return err
		}
	}
	reported := ""
	for kind, k := range watchKinds {
		w := watch{path, watchKind(kind)}
		if _, set := s.watches[w]; set && (watcher == wire.WatcherAny || watcher == k.watcher) {
			delete(s.watches, w)
			if k.removed != reported {
				s.zkEvent("SyncConnected", k.removed, path, -1)
			}
			reported = k.removed
		}
	}
	return nil
}

// printWatchesCmd mutes or unmutes events.
type printWatchesCmd struct {
	offline
	Setting string `arg:"" optional:"" enum:",on,off" default:"" help:"on or off. Without it, print the setting."`
}

func (cmd *printWatchesCmd) run(_ context.Context, s *session) error {
	if cmd.Setting != "" {
		s.muted = cmd.Setting != "on"
		return nil
	}
	text := "printwatches is on\n"
	if s.muted {
		text = "printwatches is off\n"
	}
	return s.show(!s.muted, text, text)
}
