package znodecmd

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"quoll/cmd/internal/cli"
	"quoll/transport/client"
	"quoll/transport/wire"
)

// zkcliCmd stands in for zkCli.sh.
type zkcliCmd struct {
	Server   string       `env:"QUOLL_SERVER" default:"localhost:2181" placeholder:"HOST:PORT,..." help:"Servers, optionally followed by a chroot."`
	Timeout  milliseconds `default:"30000" placeholder:"MS" help:"Timeout for each command, and session timeout."`
	ReadOnly bool         `short:"r" help:"Accept a read-only server, which has no quorum."`
	Wait     bool         `name:"waitforconnection" help:"Keep trying to connect until the timeout."`
	cli.OutputFlags
	cli.AccessFlags
	Command []string `arg:"" optional:"" allowempty:"" passthrough:"partial" help:"A command and its arguments. Without one, commands are read from standard input."`
}

// AfterApply is called by the command line's parser.
func (cmd *zkcliCmd) AfterApply() error {
	if err := cmd.FromEnvironment(); err != nil {
		return err
	}
	target := cmd.target()
	return target.Validate()
}

func (cmd *zkcliCmd) target() cli.Target {
	return cli.Target{
		Server: []string{cmd.Server}, Timeout: time.Duration(cmd.Timeout), OutputFlags: cmd.OutputFlags, AccessFlags: cmd.AccessFlags,
	}
}

// Run performs the command. Its exit code is that of the last verb, unless an earlier one of a
// script has failed.
func (cmd *zkcliCmd) Run(c *cli.Console) error {
	if slices.Contains(cmd.Command, "--json") {
		cmd.Output, c.JSONErrors = "json", true
	}
	s := newSession(c, cmd.target())
	s.zk, s.readOnly = true, cmd.ReadOnly
	err := cmd.session(s)
	if s.conn != nil && s.ephemeral { // zkCli.sh leaves its ephemeral znodes until the session expires
		s.conn.Abandon()
	} else {
		_ = s.close() // the session has no ephemeral znodes to keep
	}
	switch {
	case err != nil:
		return err
	case s.exitCode != 0:
		return cli.ExitCode(s.exitCode)
	case s.failed && !isTerminal(s.In):
		return errors.New("zkcli: an earlier command of the script failed")
	}
	return nil
}

func (cmd *zkcliCmd) session(s *session) error {
	banner := "Connecting to " + cmd.Server + "\n"
	if len(cmd.Command) == 0 && isTerminal(s.In) && isTerminal(s.Out) {
		banner += "Welcome to ZooKeeper!\nJLine support is enabled\n"
	} else if len(cmd.Command) == 0 {
		banner += "Welcome to ZooKeeper!\nJLine support is disabled\n"
	}
	if err := s.show(nil, "", banner); err != nil {
		return err
	}
	if cmd.Wait {
		if err := s.awaitServer(); err != nil {
			return err
		}
	}
	if len(cmd.Command) > 0 {
		return errors.Join(s.runZK(s.Ctx, cmd.Command), s.deliver())
	}
	if err := s.connect(s.Ctx); err != nil { // each verb tries again
		s.Report("", err)
	}
	typed := isTerminal(s.In)
	return s.readLines(s.zkPrompt, func(ctx context.Context, _ int, line string) error {
		err := s.runLine(ctx, line)
		if err != nil && typed {
			s.Report("", err)
			return nil
		}
		return err
	})
}

// awaitServer connects, and tries again until the timeout.
func (s *session) awaitServer() error {
	ctx, cancel := context.WithTimeout(s.Ctx, s.target.Timeout)
	defer cancel()
	for {
		err := s.connect(ctx)
		if err == nil {
			return nil
		}
		select {
		case <-ctx.Done():
			return err
		case <-time.After(200 * time.Millisecond): // polling interval
		}
	}
}

func (s *session) zkPrompt() string {
	state := "CONNECTED"
	if s.ended() {
		state = "CLOSED"
	} else if s.conn == nil || s.lost {
		state = "CONNECTING"
	}
	return fmt.Sprintf("[zk: %s(%s) %d] ", strings.Join(s.target.Server, ","), state, len(s.history))
}

// runZK runs a verb, reports its failure and sets the exit code. It returns only the errors that
// end zkCli.sh.
func (s *session) runZK(ctx context.Context, words []string) error {
	v, path, err := s.parseZK(words)
	if err == nil {
		err = s.execute(ctx, v)
	}
	_, redone := v.(*redoCmd) // the repeated verb has set the exit code
	switch {
	case err != nil:
	case redone || s.quitting:
		return nil
	case s.ended() && zkSyntax[s.Command].builtin:
		err = &zkError{error: errNotConnected, out: errNotConnected.out, benign: true}
	default:
		s.exitCode = 0
		return nil
	}
	failure, ok := errors.AsType[*zkError](err)
	if !ok {
		failure = &zkError{text: s.zkText(err, path)}
	}
	s.exitCode = failure.exitCode()
	s.failed = s.failed || (s.exitCode != 0 && !routine(s.Command, err))
	switch {
	case failure.fatal || s.Ctx.Err() != nil:
		s.exitCode = 1
		return err
	case s.JSONErrors:
		s.Report("", cli.ExplainAs(failure.text+failure.out, err))
	case failure.out != "":
		return s.Printf("%s\n", failure.out)
	case failure.text != "":
		fmt.Fprintln(s.Err, failure.text)
	}
	return nil
}

// routine reports whether a script may go on to succeed after this error of a verb. Scripts for
// zkCli.sh have no conditions, so they create what may exist, and read or delete what may not. They
// also have comments, which are unknown commands.
func routine(verb string, err error) bool {
	needsZnode := writes(verb) && verb != "delete" && verb != "deleteall"
	comment := strings.HasPrefix(verb, "#")
	return comment || errors.Is(err, wire.NodeExists) || (errors.Is(err, wire.NoNode) && !needsZnode)
}

// zkError is an error, and how zkCli.sh reports it. Without text and out, that has already
// happened.
type zkError struct {
	error
	text    string // for standard error
	out     string // for standard output, instead of text
	unknown bool   // there is no such verb
	benign  bool   // nothing was left undone, and zkCli.sh exits with 0
	fatal   bool   // zkCli.sh ends with an uncaught exception; zkcli ends with the error itself
}

// exitCode is that of zkCli.sh, except that no failure has 0.
func (e *zkError) exitCode() int {
	const commandNotFound = 127
	switch {
	case e.benign:
		return 0
	case e.unknown:
		return commandNotFound
	}
	return cli.ExitFailure
}

// Unwrap returns the error that Quoll's own syntax reports.
func (e *zkError) Unwrap() error { return e.error }

func zkRefusal(text string) error { return &zkError{error: errors.New(text), text: text} }

func zkFatal(err error) error { return &zkError{error: err, fatal: true} }

// zkText returns the message of zkCli.sh for an error of a verb that was run on path.
func (s *session) zkText(err error, path string) string {
	refusal, refused := errors.AsType[*client.Error](err)
	_, known := zkSyntax[s.Command]
	switch {
	case known && refused:
		path = refusal.Path
		if refusal.Op == wire.OpReconfig {
			path = ""
		}
		if prefix, ok := zkPrefixes[refusal.Code]; ok {
			return prefix + path
		}
		return keeperText(refusal.Code, path)
	case known && (s.conn == nil || errors.Is(err, client.ErrConnectionLoss) || errors.Is(err, client.ErrNotSent)) && path != "":
		return cli.Plain(s.Explain(&s.target, err)) + "\nKeeperErrorCode = ConnectionLoss for " + path // after its log
	default:
		return cli.Plain(s.Explain(&s.target, err))
	}
}

// zkPrefixes are followed by the path.
var zkPrefixes = map[wire.Code]string{
	wire.NoNode:                  "Node does not exist: ",
	wire.NoChildrenForEphemerals: "Ephemerals cannot have children: ",
	wire.NodeExists:              "Node already exists: ",
	wire.NotEmpty:                "Node not empty: ",
	wire.NotReadOnly:             "Not a read-only call: ",
	wire.InvalidACL:              "Acl is not valid : ",
	wire.NoAuth:                  "Insufficient permission : ",
	wire.BadArguments:            "Arguments are not valid : ",
	wire.BadVersion:              "version No is not valid : ",
	wire.QuotaExceeded:           "Quota has exceeded : ",
}

// keeperText returns the message of a KeeperException, or what zkCli.sh prints in its place.
func keeperText(code wire.Code, path string) string {
	name := code.Name()
	switch code {
	case wire.ReconfigInProgress:
		return "Another reconfiguration is in progress -- concurrent reconfigs not supported (yet)"
	case wire.NewConfigNoQuorum:
		return "No quorum of new config is connected and up-to-date with the leader of last commmitted config - " + // sic
			"try invoking reconfiguration after new servers are connected and synced"
	case wire.SessionExpired:
		name = "Session expired"
	case wire.SessionMoved:
		name = "Session moved"
	case wire.NotReadOnly:
		name = "Not a read-only call"
	case wire.EphemeralOnLocalSession:
		name = "Ephemeral node on local session"
	case wire.NoWatcher:
		name = "No such watcher"
	case wire.ReconfigDisabled:
		name = "Reconfig is disabled"
	case wire.SessionClosedNoAuth:
		name = "Session closed because client failed to authenticate"
	case wire.ThrottledOp:
		name = "Op throttled due to high load"
	default:
	}
	if path != "" {
		name += " for " + path
	}
	return "KeeperErrorCode = " + name
}
