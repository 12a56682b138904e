package znodecmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"strconv"
	"strings"
	"text/tabwriter"

	"github.com/alecthomas/kong"

	"quoll/cmd/internal/cli"
	"quoll/transport/admin"
	"quoll/transport/wire"
)

// shellCmd runs verbs in one session, with Quoll's syntax and output.
type shellCmd struct{ cli.Target }

// Run performs the command. A script stops at its first error.
func (cmd *shellCmd) Run(c *cli.Console) error {
	s := newSession(c, cmd.Target)
	if err := s.connect(c.Ctx); err != nil {
		return err
	}
	prompt := func() string {
		if s.conn == nil || s.ended() {
			return "quoll (closed)> "
		}
		return "quoll " + s.conn.Server() + "> "
	}
	typed := isTerminal(c.In)
	err := s.readLines(prompt, func(ctx context.Context, number int, line string) error {
		err := s.runLine(ctx, line)
		switch {
		case err == nil:
		case typed:
			s.Report("", err)
		default:
			c.JSONErrors = s.JSONErrors
			return atLine(number, err)
		}
		return nil
	})
	s.warn(s.close())
	return err
}

// atLine adds the number of a line of input to an error.
func atLine(number int, err error) error {
	return cli.ExplainAs(fmt.Sprintf("line %d: %s", number, cli.Plain(err)), err)
}

// shellState is the part of a session that only the shells use.
type shellState struct {
	history  []string // the nonempty lines so far, including the running one
	muted    bool     // printwatches off
	lost     bool     // the connection is broken
	closed   bool     // by the close verb
	quitting bool
	exitCode int  // of zkcli's latest verb
	failed   bool // a verb of zkcli has failed, other than by a routine error
}

// readLines passes each nonempty line of input to run, until the input ends, run fails or a verb
// quits. It prints events while it waits. A terminal gets a prompt and line editing.
func (s *session) readLines(prompt func() string, run func(ctx context.Context, number int, line string) error) error {
	var in lineSource = &script{in: s.In}
	if isTerminal(s.In) && isTerminal(s.Out) {
		e, err := openEditor(s)
		if err != nil {
			return err
		}
		defer e.close()
		in = e
	}
	for number := 1; !s.quitting; number++ {
		line, err := s.await(in, prompt())
		if errors.Is(err, io.EOF) {
			return nil
		} else if err != nil {
			return err
		}
		if strings.TrimSpace(line) == "" {
			continue
		}
		s.history = append(s.history, line)
		ctx, done := in.interruptible(s.Ctx)
		err = run(ctx, number, line)
		done()
		err = errors.Join(err, s.deliver())
		if err != nil {
			return err
		}
	}
	return nil
}

// await returns the next line.
func (s *session) await(in lineSource, prompt string) (string, error) {
	var line string
	read := make(chan error, 1)
	go func() { // a blocked read cannot be canceled, so this may last until the process exits
		var err error
		line, err = in.readLine(prompt)
		read <- err
	}()
	for {
		select {
		case err := <-read:
			return line, err
		case <-s.Ctx.Done():
			return "", s.Ctx.Err()
		case <-s.events.some:
			if err := s.deliver(); err != nil {
				return "", err
			}
		}
	}
}

// runLine runs a line in the session's syntax. In Quoll's, it returns an explained error.
func (s *session) runLine(ctx context.Context, line string) error {
	s.JSONErrors = s.target.WantsJSON()
	if s.zk {
		return s.runZK(ctx, zkWords(line))
	}
	words, raw, _, open := shellWords(line)
	if len(words) == 0 || strings.HasPrefix(strings.TrimSpace(line), "#") {
		return nil
	}
	if open != 0 {
		return cli.WithCode("Usage", fmt.Errorf("missing the closing %c", open))
	}
	if err := restoreJSON(words, raw); err != nil {
		return cli.WithCode("Usage", err)
	}

	e, ok := findVerb(words[0])
	if !ok {
		return cli.WithCode("Usage", unknownVerb(words[0]))
	}
	if len(words) == 2 && (words[1] == "--help" || words[1] == "-h") {
		return (&helpCmd{Verb: e.Name}).run(ctx, s)
	}
	var output cli.OutputFlags
	v, parser := e.parser(&output)
	if _, err := parser.Parse(words[1:]); err != nil {
		return cli.WithCode("Usage", fmt.Errorf("%w; see help %s", err, e.Name))
	}

	s.Command, s.json = e.Name, output.WantsJSON() || s.target.WantsJSON()
	s.JSONErrors = s.json
	err := s.execute(ctx, v)
	if errors.Is(err, context.Canceled) {
		return cli.ExplainAs("interrupted; a write may still take effect", err)
	}
	return s.Explain(&s.target, err)
}

// unknownVerb returns the error for a name that findVerb does not know.
func unknownVerb(name string) error {
	return cmp.Or(cli.Misnamed(name), fmt.Errorf("unknown command %q; help lists the commands", name))
}

// addAuthCmd adds credentials.
type addAuthCmd struct {
	Scheme string `arg:"" help:"Authentication scheme, such as digest."`
	Auth   string `arg:"" optional:"" help:"Credentials, such as user:password."`
}

func (cmd *addAuthCmd) run(ctx context.Context, s *session) error {
	err := s.conn.Auth(ctx, cmd.Scheme, []byte(cmd.Auth))
	if !errors.Is(err, wire.AuthFailed) {
		return err
	}
	err = fmt.Errorf("addauth %s: the server rejected these credentials", cmd.Scheme)
	if s.zk { // Java's client reports an event, and gives up the session
		s.zkEvent("AuthFailed", "None", "null", -1)
		s.conn.Abandon()
		s.conn = nil
		s.events = newEventQueue()
		s.closed = true
		return &zkError{error: err, text: err.Error()}
	}
	return err
}

// connectCmd replaces the session.
type connectCmd struct {
	offline
	Servers string `arg:"" optional:"" help:"HOST:PORT,...[/CHROOT]. Default: the same servers."`
}

func (cmd *connectCmd) run(ctx context.Context, s *session) error {
	target := s.target
	if cmd.Servers != "" {
		target.Server = []string{cmd.Servers}
	}
	if err := target.Validate(); err != nil {
		return zkFatal(err)
	}
	_ = (&closeCmd{}).run(ctx, s) // a session that cannot be closed expires
	s.target, s.closed = target, false
	err := s.connect(ctx)
	if err != nil && s.zk { // zkCli.sh connects in the background, and later verbs fail
		return &zkError{error: err, text: cli.Plain(err)}
	}
	return err
}

// closeCmd ends the session.
type closeCmd struct{ offline }

func (*closeCmd) run(_ context.Context, s *session) error {
	if s.conn != nil {
		s.zkEvent("Closed", "None", "null", -1)
	}
	s.closed = true
	return s.close()
}

// quitCmd ends the session and the shell.
type quitCmd struct{ offline }

func (*quitCmd) run(ctx context.Context, s *session) error { //nolint:unparam // it implements verb
	s.quitting = true
	s.warn((&closeCmd{}).run(ctx, s))
	return nil
}

// historyCmd lists the last eleven lines, as zkCli.sh does.
type historyCmd struct{ offline }

func (*historyCmd) run(_ context.Context, s *session) error {
	type entry struct {
		Number int    `json:"number"`
		Line   string `json:"line"`
	}
	entries, text := []entry{}, ""
	for i := max(len(s.history)-11, 0); i < len(s.history); i++ {
		entries = append(entries, entry{i, s.history[i]})
		text += fmt.Sprintf("%d - %s\n", i, s.history[i])
	}
	return s.show(entries, text, text)
}

// redoCmd repeats a line, which takes its place in the history.
type redoCmd struct {
	offline
	Number string `arg:"" help:"Number of the command, as history shows it."`
}

func (*redoCmd) walks() bool { return true }

func (cmd *redoCmd) run(ctx context.Context, s *session) error {
	i, err := strconv.ParseInt(cmd.Number, 0, 32)
	last := len(s.history) - 1
	switch {
	case err != nil:
		return zkFatal(fmt.Errorf("redo %s: expected a number from history", cmd.Number))
	case i < 0 || int(i) >= last:
		return zkRefusal("Command index out of range")
	}
	if words := s.words(s.history[i]); len(words) > 0 && words[0] == "redo" {
		return zkRefusal("No redoing redos")
	}
	s.history[last] = s.history[i]
	return s.runLine(ctx, s.history[i])
}

// versionCmd prints the version. For zkCli.sh's users, that is the ZooKeeper release it matches.
type versionCmd struct{ offline }

func (*versionCmd) run(_ context.Context, s *session) error {
	return s.show(map[string]string{"version": cli.Release(), "zookeeper": admin.ProtocolVersion},
		"quoll "+cli.Release()+"\n", "ZooKeeper CLI version: "+admin.CurrentVersion().String()+"\n")
}

// helpCmd lists the verbs or describes one.
type helpCmd struct {
	offline
	Verb string `arg:"" optional:"" name:"command" help:"Command to describe."`
}

func (cmd *helpCmd) run(_ context.Context, s *session) error {
	if cmd.Verb == "" {
		w := tabwriter.NewWriter(s.Out, 0, 0, 2, ' ', 0)
		for _, e := range verbs() {
			fmt.Fprintf(w, "%s\t%s\n", e.Name, e.Help)
		}
		return w.Flush()
	}
	e, ok := findVerb(cmd.Verb)
	if !ok {
		return unknownVerb(cmd.Verb)
	}
	_, parser := e.parser(&cli.OutputFlags{}, kong.Writers(s.Out, s.Err))
	traced, err := kong.Trace(parser, nil)
	if err != nil {
		return err
	}
	return traced.PrintUsage(false)
}
