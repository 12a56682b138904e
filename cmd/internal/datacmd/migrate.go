package datacmd

import (
	"errors"
	"fmt"
	"log/slog"
	"path"
	"reflect"
	"strings"
	"sync"

	"quoll/cmd/internal/cli"
	"quoll/internal/data/migrate"
	"quoll/internal/data/source"
	"quoll/internal/data/startup"
	"quoll/internal/data/zkexport"
	"quoll/internal/human"
	"quoll/log/vfs"
)

// migrateCmd moves one host between ZooKeeper and Quoll. Package migrate has the rules.
type migrateCmd struct {
	Action string `arg:"" enum:"check,in,out,finish" help:"check ZOOKEEPER [QUOLL] tests a move and changes nothing; in ZOOKEEPER QUOLL moves to Quoll; out QUOLL ZOOKEEPER moves back; finish QUOLL restores random session passwords."`
	From   string `arg:"" type:"path" help:"The side to move from. ZOOKEEPER is ZooKeeper's zoo.cfg; QUOLL is Quoll's zoo.cfg or data directory."`
	To     string `arg:"" optional:"" type:"path" help:"The side to move to. Both may be the same zoo.cfg."`

	Define      []string     `short:"D" sep:"none" placeholder:"NAME=VALUE" help:"With check: a system property that Quoll will be started with."`
	User        string       `placeholder:"NAME" help:"With check: the user that Quoll will run as, by default the one who runs this command."`
	MemoryLimit *memoryLimit `placeholder:"SIZE" help:"With check: the memory limit that Quoll will have (GOMEMLIMIT, or 90% of its container's), or off. By default, that of this command."`
	WithoutData bool         `help:"With in or out: if this host's data is missing or corrupt, move without it and sync from the leader. With out, use it only once ZooKeeper serves."`
	DryRun      bool         `help:"With out: report what it would do or refuse, and change nothing. Quoll may be running."`
	zkexport.Target

	JVM cli.JVMFlags `hidden:"" name:"jvm-flags" env:"QUOLL_JVM_FLAGS"` // for check
}

// Help is shown by the command-line parser.
func (*migrateCmd) Help() string {
	return "Run it on each host, in any order, while neither system runs there; only check, finish and out --dry-run work on a running host. " +
		"An interrupted move is completed by repeating it, and reverted by the opposite one. The flags that describe ZooKeeper apply to out."
}

// Examples implements cli.Command.
func (*migrateCmd) Examples() string {
	return `# While ZooKeeper runs:
quoll migrate check /etc/zookeeper/zoo.cfg /etc/quoll/zoo.cfg --user quoll
# After stopping it on this host:
quoll migrate in /etc/zookeeper/zoo.cfg /etc/quoll/zoo.cfg
# The way back, after stopping Quoll on this host:
quoll migrate out /etc/quoll/zoo.cfg /etc/zookeeper/zoo.cfg --zookeeper-version 3.9
# Once you no longer need the way back:
quoll migrate finish /etc/quoll/zoo.cfg`
}

// Validate is called by the command-line parser.
func (m *migrateCmd) Validate() error {
	switch moves := m.Action == "in" || m.Action == "out"; {
	case m.Action == "in" && m.To == "":
		return errors.New("expected ZooKeeper's zoo.cfg, then Quoll's zoo.cfg or data directory")
	case m.Action == "out" && m.To == "":
		return errors.New("expected Quoll's zoo.cfg or data directory, then ZooKeeper's zoo.cfg")
	case m.Action == "finish" && m.To != "":
		return errors.New("finish takes only Quoll's zoo.cfg or data directory")
	case m.Action != "check" && len(m.Define) > 0:
		return errors.New("-D requires check")
	case m.Action != "check" && m.User != "":
		return errors.New("--user requires check")
	case m.Action != "check" && m.MemoryLimit != nil:
		return errors.New("--memory-limit requires check")
	case m.Action != "out" && m.DryRun:
		return errors.New("--dry-run requires out; check tests a move in")
	case !moves && m.WithoutData:
		return errors.New("--without-data requires in or out")
	case m.Action != "out" && !reflect.ValueOf(m.Target).IsZero():
		return errors.New("the flags that describe ZooKeeper require out")
	}
	return nil
}

// Run performs the command.
func (m *migrateCmd) Run(c *cli.Console) (err error) {
	cli.ManageMemory(slog.New(slog.DiscardHandler))
	keepAsPrivateAs(m.From, "")
	switch m.Action {
	case "check":
		return m.check(c)
	case "in":
		err = m.in(c)
	case "out":
		err = m.out(c)
	default:
		return m.finish(c)
	}
	if errors.Is(err, migrate.ErrNoVote) && !m.WithoutData {
		err = fmt.Errorf("%w\nNothing was changed. If the data cannot be recovered, move a quorum of the other hosts first, "+
			"wait until they serve, and then move this one with --without-data", err)
	}
	return err
}

// report prints lines of a heading and a text.
type report struct{ strings.Builder }

func (r *report) line(heading, format string, args ...any) {
	fmt.Fprintf(r, "%-11s %s\n", heading, fmt.Sprintf(format, args...))
}

func (m *migrateCmd) in(c *cli.Console) error {
	h, err := openHost(m.From, m.To, false)
	if err != nil {
		return err
	}
	h.WithoutData = m.WithoutData
	record, err := h.Record()
	if err != nil {
		return err
	}
	peersAgree := func() error { return nil }
	if record == nil || !record.Serves { // otherwise Quoll may be using the ports
		release, failed := h.excludeZooKeeper(c.Ctx)
		if failed != nil {
			return failed
		}
		defer release()
		peersAgree = h.askPeers(c.Ctx, shortQueryTimeout).disagreement
	}
	plan, err := h.PlanIn(c.Ctx)
	if err != nil {
		return err
	}
	var r report
	if plan.Outcome != migrate.Unchanged {
		err = errors.Join(h.checkVoters(plan.From), peersAgree())
		if err != nil {
			return err
		}
	}
	var describing sync.WaitGroup // on another core, because writes may be paused
	var used int64
	if plan.From != nil {
		found := beginReport(plan.From)
		describing.Go(func() {
			found.describe(plan.From.State, &plan.Origin)
			r.WriteString(found.findings())
			used = found.MemoryBytes
		})
	}
	err = plan.Apply(c.Ctx)
	describing.Wait()
	if err != nil {
		return err
	}
	warnOfBudget(c, h.quoll, used)
	switch plan.Outcome {
	case migrate.Unchanged, migrate.NeverMoved:
		return c.Printf("This host has already moved to Quoll in %s.\n", h.DataDir)
	case migrate.Converted:
		r.line("written", "%s", h.DataDir)
	case migrate.Undone:
		r.line("restored", "%s: ZooKeeper has not followed a leader since this host left Quoll", h.DataDir)
	case migrate.Emptied:
		r.line("problem", "%v", plan.Loss)
		r.line("written", "%s, without data: this server votes once a leader has synced it", h.DataDir)
	}
	r.line("sealed", "ZooKeeper cannot start on this host; its files are in %s", path.Join(h.ZooKeeper[0], plan.Kept))
	r.line("note", "session passwords are as guessable as ZooKeeper's until quoll migrate finish")
	r.line("note", "a job that archives version-2 can still succeed, but saves no data: replace it with quoll backup")
	r.line("note", "deleting version-2 no longer resets this server, and would let ZooKeeper start with an empty tree")
	r.line("note", "Quoll has no JMX: switch monitors that use it to Prometheus or mntr")
	return c.Printf("%sStart Quoll now.\n", r.String())
}

// beginReport starts the report on a conversion. Nothing changes the tree afterwards.
func beginReport(from *source.ZooKeeper) *importReport {
	r := newImportReport(from.Files, from.Report, from.State.Last)
	r.closeSessions(from.State, false)
	return r
}

func (m *migrateCmd) out(c *cli.Console) error {
	h, err := openHost(m.To, m.From, true)
	if err != nil {
		return err
	}
	_, err = source.Locate(m.From, "")
	if err != nil && !h.NeverMoved() {
		return err
	}
	h.WithoutData, h.DryRun = m.WithoutData, m.DryRun
	d, err := h.Out(m.Target)
	if err != nil {
		return err
	}
	var r report
	live := path.Join(h.ZooKeeper[0], "version-2")
	switch d.Outcome {
	case migrate.NeverMoved:
		return c.Printf("This host has never moved: ZooKeeper can start from %s.\n", live)
	case migrate.Unchanged:
		return c.Printf("This host has already moved to ZooKeeper in %s.\n", h.ZooKeeper[0])
	case migrate.Converted:
		r.line("written", "%s: %s and %s at zxid %v", live, human.Count(d.Export.Znodes, "znode"), human.Count(d.Export.Sessions, "session"), d.Zxid)
		for _, id := range d.Export.Expiring {
			r.line("expires", "session %s, whose random password ZooKeeper cannot verify", cli.Hex(uint64(id)))
		}
		for _, note := range d.Export.Notes {
			r.line("note", "%s", note)
		}
	case migrate.Undone:
		r.line("restored", "%s: Quoll has not followed a leader since this host left ZooKeeper", live)
		if d.Promised {
			r.line("note", "this host has promised a later epoch: if it cannot join ZooKeeper's leader, restart that leader")
		}
	case migrate.Emptied:
		r.line("problem", "%v", d.Loss)
		r.line("written", "%s, without data: it could help to elect a leader that lacks acknowledged writes", live)
	}
	r.line("sealed", "Quoll cannot start from %s; its files are kept", h.DataDir)
	if m.DryRun {
		return c.Printf("Dry run: nothing was changed. The move would report:\n%s", r.String())
	}
	if d.Outcome == migrate.Emptied {
		return c.Printf("%sStart this ZooKeeper only while the others serve.\n", r.String())
	}
	return c.Printf("%sStart ZooKeeper now.\n", r.String())
}

func (m *migrateCmd) finish(c *cli.Console) error {
	l, err := source.Locate(m.From, "")
	if err != nil {
		return err
	}
	if err := migrate.Finish(vfs.OS(), l.Dir, l.LogDir); err != nil {
		return err
	}
	return c.Printf("New sessions on this server get random passwords, and would expire in a move back to ZooKeeper.\n" +
		"Existing sessions keep theirs until they end.\n")
}

// checkVoters compares the voters in ZooKeeper's configuration with those in its data, if from is not
// nil, and in Quoll's configuration.
func (h *movingHost) checkVoters(from *source.ZooKeeper) error {
	if from != nil && h.zooKeeper.Keys["dynamicConfigFile"] != "" {
		if voters := startup.VotersIn(source.Reconfigured(from.State)); voters != "" {
			if err := h.CheckVoters("its last reconfig transaction", voters); err != nil {
				return err
			}
		}
	}
	if h.quoll == nil {
		return nil
	}
	keys, err := h.quoll.Members(startup.VotersOf)
	if err != nil {
		return err
	}
	return h.CheckVoters(h.quoll.Path, startup.VotersOf(keys))
}
