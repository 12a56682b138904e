package datacmd

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"strings"

	"quoll/cmd/internal/cli"
	"quoll/config"
	"quoll/internal/data/datadir"
	"quoll/internal/data/source"
	"quoll/internal/data/startup"
)

// fsckCmd checks and repairs the data directory of a stopped server.
type fsckCmd struct {
	LogDir string `type:"path" placeholder:"DIR" help:"The log directory, if it differs from the one that zoo.cfg or the data directory names."`
	Voters int    `placeholder:"N" help:"Number of voters; by default, what zoo.cfg and the data say. With 1, a repair keeps what can be read instead of syncing from a leader, which can lose acknowledged writes."`
	Repair bool   `help:"Perform the proposed repair. Replaced files are moved to the quarantine directory."`
	JSON   bool   `name:"json" help:"Print JSON."`
	Dir    string `arg:"" type:"path" name:"dir" help:"The data directory, or the zoo.cfg that names it."`
	cli.Properties
}

// Validate is called by the command line's parser.
func (f *fsckCmd) Validate() error {
	if f.Voters < 0 {
		return fmt.Errorf("--voters %d: want a number of servers", f.Voters)
	}
	return nil
}

// finding is what fsck says, in machine-readable output.
type finding struct {
	Verdict  string       `json:"verdict"`
	Zxid     string       `json:"zxid,omitempty"`
	Refusal  string       `json:"refusal,omitempty"`
	Damaged  []string     `json:"damaged,omitempty"`
	Notes    []string     `json:"notes,omitempty"`
	Remedies []remedyText `json:"remedies,omitempty"`
	Moved    []string     `json:"moved,omitempty"`

	repaired bool
}

type remedyText struct {
	Command string `json:"command"`
	Effect  string `json:"effect"`
}

// verdicts are the words for the exit codes.
var verdicts = map[datadir.Verdict]string{
	datadir.Sound: "sound", datadir.Mendable: "damaged", datadir.Refused: "refused",
}

// Run performs the command. Its exit codes are those of datadir.Verdict.
func (f *fsckCmd) Run(c *cli.Console) error {
	subject, err := f.subject(c)
	if err == nil {
		err = f.check(c, subject)
	}
	if _, done := errors.AsType[cli.ExitCode](err); err == nil || done {
		return err
	}
	fmt.Fprintln(c.Err, "quoll:", cli.Plain(err))
	return cli.ExitCode(datadir.Refused)
}

// subject collects what a server knows when it starts.
func (f *fsckCmd) subject(c *cli.Console) (datadir.Case, error) {
	at, err := source.Locate(f.Dir, f.LogDir)
	subject := datadir.Case{Place: at.Place, Voters: f.Voters, Autocreate: true}
	if err != nil || at.Config == nil {
		return subject, err
	}
	reportOrigin(c, at)
	cfg, err := readConfig(c, f.Dir, f.Define, config.NeedStartup)
	subject.Config = &cfg
	cfg.DataLogDir = at.LogDir
	return subject, cmp.Or(err, startup.CheckDirectories(&cfg))
}

// readConfig returns a configuration with its defaults, and prints the errors that need tolerates.
func readConfig(c *cli.Console, name string, defines []string, need config.Need) (config.Config, error) {
	p, err := config.ReadFor(name, defines, need)
	for _, w := range p.Warnings {
		fmt.Fprintln(c.Err, "warning:", cli.Plain((*config.Error)(&w)))
	}
	p.SetDefaults()
	return p.Config, err
}

func (f *fsckCmd) check(c *cli.Console, subject datadir.Case) error {
	keepAsPrivateAsFiles(subject.Dir, subject.LogDir)
	r, err := datadir.Check(subject)
	if err != nil {
		return err
	}
	found := f.finding(r)
	if f.Repair && r.Verdict != datadir.Sound {
		found.Moved, err = r.Repair()
		if err != nil {
			return errors.Join(f.print(c, r, &found), err)
		}
		found.repaired = true
	}
	if err := f.print(c, r, &found); err != nil {
		return err
	}
	if r.Verdict != datadir.Sound {
		return cli.ExitCode(r.Verdict)
	}
	return nil
}

func (f *fsckCmd) finding(r *datadir.Report) finding {
	found := finding{Verdict: verdicts[r.Verdict], Damaged: r.Damaged, Notes: r.Notes}
	if r.Zxid != 0 {
		found.Zxid = r.Zxid.String()
	}
	if r.Refusal != nil {
		found.Refusal = cli.Plain(r.Refusal)
	}
	for _, way := range r.Remedies {
		if way.Command == "" {
			way.Command = f.again()
		}
		if info, err := os.Stat(f.Dir); err == nil && !info.IsDir() {
			way.Command = strings.Replace(way.Command, "recover zoo.cfg", "recover "+f.operands(), 1)
		}
		found.Remedies = append(found.Remedies, remedyText(way))
	}
	return found
}

// again returns the fsck command line that performs the repair.
func (f *fsckCmd) again() string {
	command := "quoll fsck --repair"
	if f.Voters != 0 {
		command += fmt.Sprintf(" --voters %d", f.Voters)
	}
	if f.LogDir != "" {
		command += " --log-dir " + datadir.Quoted(f.LogDir)
	}
	return command + " " + f.operands()
}

// operands names the server in a suggested command.
func (f *fsckCmd) operands() string {
	var words []string
	for _, define := range f.Define {
		words = append(words, datadir.Quoted("-D"+define))
	}
	return strings.Join(append(words, datadir.Quoted(f.Dir)), " ")
}

func (f *fsckCmd) print(c *cli.Console, r *datadir.Report, found *finding) error {
	if f.JSON {
		return c.JSON(found)
	}
	out := newLines(c)
	switch {
	case r.Refusal == nil:
		out.printf("a server starts from %s, with zxid %v\n", f.Dir, r.Zxid)
	case found.repaired:
		out.printf("repaired: a server starts from %s\n", f.Dir)
	default:
		out.printf("a server does not start from %s as it is: %s\n", f.Dir, found.Refusal)
	}
	for _, text := range found.Damaged {
		text = strings.TrimPrefix(text, "log: ")
		if text != found.Refusal {
			out.printf("problem: %s\n", text)
		}
	}
	for _, text := range found.Notes {
		out.printf("note: %s\n", text)
	}
	for _, name := range found.Moved {
		out.printf("quarantined: %s\n", name)
	}
	for _, way := range found.Remedies {
		if !found.repaired {
			out.printf("\n    %s\n%s\n", way.Command, way.Effect)
		}
	}
	return out.flush()
}
