package datacmd

import (
	"bufio"
	"cmp"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"path"
	"strings"

	"quoll/cmd/internal/cli"
	"quoll/config"
	"quoll/internal/data/datadir"
	"quoll/internal/data/layout"
	"quoll/internal/data/startup"
	"quoll/log"
	"quoll/log/datafiles"
	"quoll/log/vfs"
)

// recoverCmd starts a new history from the data of a stopped server, with the voters of its zoo.cfg.
type recoverCmd struct {
	Yes    bool   `help:"Do not ask for confirmation."`
	DryRun bool   `help:"Print the plan and change nothing. The server may be running."`
	JSON   bool   `name:"json" help:"Print the plan as JSON."`
	From   string `type:"path" placeholder:"DIR" help:"Recover from this directory in the quarantine. The plan lists the choices."`
	Config string `arg:"" type:"path" name:"zoo.cfg" help:"The server's configuration, which already lists the servers of the new ensemble."`
	cli.Properties
}

// Examples implements cli.Command.
func (*recoverCmd) Examples() string {
	return `# Use it when a quorum is lost for good, to promote observers, or to make clones an ensemble.
# Write the new server list into each zoo.cfg, and see what would be kept and lost:
quoll recover --dry-run /etc/quoll/zoo.cfg
# Stop every server of the new list, run this on each, then start them all:
quoll recover /etc/quoll/zoo.cfg`
}

// recoveryPlan is what recover reports.
type recoveryPlan struct {
	Zxid       string   `json:"zxid,omitempty"` // of the last readable transaction; empty if there is no data
	Znodes     int      `json:"znodes"`
	Sessions   int      `json:"sessions"`
	Ephemerals int      `json:"ephemerals"`
	OldServers []string `json:"old_servers,omitempty"`
	NewServers []string `json:"new_servers,omitempty"`
	Problem    string   `json:"problem,omitempty"`
	From       string   `json:"from,omitempty"`   // the quarantine event that is used
	Unused     []string `json:"unused,omitempty"` // the other events
	Token      string   `json:"token,omitempty"`
	FirstEpoch uint32   `json:"first_epoch,omitempty"`
	Risks      []string `json:"risks"`
	Steps      []string `json:"steps"`
	Done       bool     `json:"done"`
	Moved      []string `json:"moved,omitempty"`

	seed startup.Seed
	remains
}

// Run performs the command.
func (r *recoverCmd) Run(c *cli.Console) error {
	cli.ManageMemory(slog.New(slog.DiscardHandler))
	cfg, err := readConfig(c, r.Config, r.Define, config.NeedNewEnsemble)
	if err != nil {
		return err
	}
	o, err := startup.OptionsOf(&cfg)
	if err != nil {
		return err
	}
	o.Log.FS = vfs.OS()
	reportDirectories(c, r.Config, o.Log.SnapDir, cmp.Or(o.Log.Dir, o.Log.SnapDir))
	unlock := func() {}
	if !r.DryRun { // held while the operator reads the plan, so that it stays true
		unlock, err = startup.Lock(o.Log)
		if errors.Is(err, vfs.ErrLocked) {
			return fmt.Errorf("a server is running in %s: stop it first", cfg.DataDir)
		} else if err != nil {
			return err
		}
	}
	keepAsPrivateAsFiles(o.Log.SnapDir, o.Log.Dir)
	plan, err := planRecovery(&cfg, o, r.From)
	if err == nil {
		err = r.confirm(c, plan)
	}
	unlock()
	if err == nil && !r.DryRun {
		err = plan.perform(c, o)
	}
	switch {
	case err != nil:
		return err
	case r.JSON:
		return c.JSON(plan)
	case r.DryRun:
		return c.Printf("\nDry run: nothing was changed.\n")
	}
	return c.Printf("\nDone. Run this command on every other server of the new list, then start them all.\n")
}

// confirm prints the plan and asks whether to proceed.
func (r *recoverCmd) confirm(c *cli.Console, plan *recoveryPlan) error {
	ask := !r.Yes && !r.DryRun
	switch {
	case !r.JSON:
		plan.print(c.Out)
	case ask:
		plan.print(c.Err)
	}
	if !ask {
		return nil
	}
	return askToContinue(c)
}

func askToContinue(c *cli.Console) error {
	fmt.Fprint(c.Err, "\nType yes to continue: ")
	response := make(chan string, 1)
	go func() {
		line, _ := bufio.NewReader(c.In).ReadString('\n')
		response <- strings.ToLower(strings.TrimSpace(line))
	}()
	select {
	case <-c.Ctx.Done():
		return c.Ctx.Err()
	case line := <-response:
		if line != "yes" && line != "y" {
			return errors.New("not confirmed, so nothing was changed; in a script, pass --yes")
		}
		return nil
	}
}

// planRecovery reads the data. It changes nothing.
func planRecovery(cfg *config.Config, o startup.Options, from string) (*recoveryPlan, error) {
	disk := vfs.NewOverlay(o.Log.FS)
	defer disk.Close()
	o.Log.FS = disk
	if _, err := disk.List(o.Log.SnapDir); err != nil {
		return nil, fmt.Errorf("dataDir: %w", err)
	}
	if err := errors.Join(disk.MkdirAll(o.Log.Dir), startup.CompleteInstall(o.Log)); err != nil {
		return nil, err
	}
	found, err := startup.Inspect(o)
	if err != nil {
		return nil, err
	}
	if found.Log == startup.Unusable {
		return nil, found.Problem
	}
	if _, last, _ := layout.Resolve(disk, o.Log.SnapDir); found.Problem != nil && last != "" && last != o.Log.Dir && layout.HasLog(disk, last) {
		return nil, fmt.Errorf("this server last used the log in %s, but zoo.cfg names %s: set dataLogDir=%s and try to start it again; "+
			"or move that log away, which loses the writes in it", last, o.Log.Dir, last)
	}
	p := &recoveryPlan{}
	if (found.Log == startup.Missing && !found.Initialize) || found.Log == startup.Mismatched || found.Log == startup.Corrupt {
		p.Problem = cli.Plain(found.Problem)
	}
	for _, s := range cfg.Servers {
		p.NewServers = append(p.NewServers, fmt.Sprintf("server.%v=%v", s.ID, s))
	}
	if err := p.choose(o.Log, from); err != nil {
		return nil, err
	}
	if p.tree == nil {
		p.explainJoin(o)
		return p, nil
	}
	p.seed = startup.RecoverySeed(o.Log, p.tree, p.epoch, o.Voters)
	p.explainSeed(cfg, o)
	return p, p.seed.Check()
}

func (p *recoveryPlan) explainJoin(o startup.Options) {
	p.Risks = []string{"This server contributes no data. If no server of the new list has any, the new ensemble starts with an empty tree."}
	quarantine := path.Join(o.Log.SnapDir, startup.QuarantineName)
	p.Steps = []string{
		"Move any remaining files to " + quarantine + ".",
		"Let this server take the data of the recovered ensemble. Until it has, that ensemble starts only when all its voters are running.",
	}
}

func (p *recoveryPlan) explainSeed(cfg *config.Config, o startup.Options) {
	t := p.tree
	p.Zxid = t.Applied().String()
	p.Znodes = t.NodeCount()
	p.Sessions = t.SessionCount()
	p.Ephemerals = t.EphemeralCount()
	p.Token = fmt.Sprintf("%08x", p.seed.Token>>32)
	p.OldServers, p.FirstEpoch = datadir.Members(t), uint32(p.seed.Epoch)+1
	p.Risks = []string{
		"Acknowledged writes are lost if none of the recovered servers has them. This server has none after zxid " + p.Zxid + ".",
		"Only servers that print the same token, " + p.Token + ", recover together. One with another token has another history or other voters, and the minority quarantines its data.",
		"If a quorum of the old servers still runs, it stays a separate ensemble. An old server that joins the new one quarantines its data.",
		fmt.Sprintf("All sessions expire (%d), and their ephemeral znodes are deleted (%d).", p.Sessions, p.Ephemerals),
	}
	if self, _ := cfg.Self(); self.Observer {
		p.Risks = append(p.Risks, "This server is an observer in the new list, so writes that only it has are lost. List it as a participant to keep them.")
	}
	p.Steps = []string{
		"Write the tree into one snapshot, and move the old log and snapshots to " +
			path.Join(o.Log.SnapDir, startup.QuarantineName) + ".",
		fmt.Sprintf("Start a new history, in epoch %d or later, as soon as ALL voters of the new list are running. Remove lost servers from the list first.", p.FirstEpoch),
	}
}

func (p *recoveryPlan) print(w io.Writer) {
	section := func(title string, lines ...string) {
		if len(lines) > 0 {
			fmt.Fprintf(w, "%s:\n  %s\n", title, strings.Join(lines, "\n  "))
		}
	}
	found := []string{"no readable data"}
	if p.tree != nil {
		found = []string{fmt.Sprintf("%d znodes, up to zxid %s", p.Znodes, p.Zxid)}
	}
	if p.Problem != "" {
		found = append(found, "problem: "+p.Problem)
	}
	if p.From != "" {
		found = append(found, "in "+p.From)
	}
	section("Found", found...)
	section("In quarantine and not used (see --from)", p.Unused...)
	section("Old servers", p.OldServers...)
	section("New servers", p.NewServers...)
	if len(p.NewServers) == 0 {
		section("New servers", "this server, standalone")
	}
	section("What may be lost", p.Risks...)
	section("What will be done", p.Steps...)
}

func (p *recoveryPlan) perform(c *cli.Console, o startup.Options) (err error) {
	disk, dir := o.Log.FS, o.Log.SnapDir
	if p.tree != nil {
		// No quorum of the survivors is known to have every write, so none of them may be left out.
		p.Moved, err = startup.Install(c.Ctx, o.Log, p.seed, startup.WithoutSessions(p.tree), true)
		if err == nil {
			err = startup.AwaitAllVoters(disk, dir)
		}
	} else {
		p.Moved, err = startup.Abandon(o.Log)
		if err == nil && !o.Log.Autocreate {
			err = log.Mark(disk, dir, datafiles.Initialize) // or it would not vote
		}
	}
	p.Done = err == nil
	return err
}
