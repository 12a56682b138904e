package testcmd

import (
	"bytes"
	"fmt"
	"os"
	"strings"
	"time"

	"quoll/cmd/internal/cli"
	"quoll/cmd/internal/load"
	"quoll/cmd/internal/measure"
)

// benchCmd puts load on any servers that speak ZooKeeper's protocol.
type benchCmd struct {
	Servers  []string      `aliases:"server" default:"127.0.0.1:2181" placeholder:"HOST:PORT" help:"Servers; the connections are spread over them."`
	Mix      string        `default:"set=100" placeholder:"OP=WEIGHT,..." help:"What to do: get set exists ls create create+delete sync syncget."`
	Conns    int           `default:"16" help:"Connections, a session each."`
	Inflight int           `default:"32" help:"Requests in flight on each."`
	Size     int           `default:"100" help:"Bytes of data in a znode."`
	Keys     int           `default:"1000" help:"Znodes to read and write."`
	Duration time.Duration `default:"10s" help:"How long to measure."`
	Warmup   time.Duration `default:"2s" help:"How long to run before that."`
	Rate     float64       `placeholder:"OPS" help:"Open loop: start so many operations a second, whatever the answers do, and count latency from when each was due."`
	Timeout  time.Duration `default:"10s" help:"Time-out of the sessions."`
	JSON     string        `name:"json" placeholder:"FILE" help:"Write the report as JSON too; - is standard output, without the text."`
	Fill     int           `placeholder:"N" help:"Create N znodes as fast as it goes, leave them there, and report that."`
	Gap      bool          `help:"One writer, one write at a time, that goes on when servers die: how long is nothing acknowledged?"`
	Keep     bool          `help:"Leave the znodes of the run."`
	Seed     uint64        `default:"1" help:"Of the choice of operations and znodes."`
	cli.AccessFlags
}

func (b *benchCmd) options() load.Options {
	return load.Options{
		Servers: b.Servers, Mix: b.Mix, Conns: b.Conns, Inflight: b.Inflight, Size: b.Size, Keys: b.Keys,
		Duration: b.Duration, Warmup: b.Warmup, Rate: b.Rate, Timeout: b.Timeout,
		Fill: b.Fill, Gap: b.Gap, Keep: b.Keep, Seed: b.Seed,
	}
}

// Validate is called by the command line's parser.
func (b *benchCmd) Validate() error {
	if _, err := b.Identities(); err != nil {
		return err
	}
	o := b.options()
	return o.Validate()
}

// Run performs the command.
func (b *benchCmd) Run(c *cli.Console) error {
	access, err := b.Access()
	if err != nil {
		return err
	}
	options := b.options()
	options.Access = access
	report, leftover, err := load.Run(c.Ctx, options)
	if leftover != nil {
		fmt.Fprintln(c.Err, "quoll:", leftover)
	}
	if err != nil {
		return c.Unreached("--servers", b.Servers, b.Timeout, b.Refused(err))
	}
	report.Command = strings.Join(cli.WithoutSecrets(os.Args), " ")
	return b.print(c, report)
}

func (b *benchCmd) print(c *cli.Console, r *measure.Report) error {
	if b.JSON == "-" {
		return c.JSON(r)
	}
	if b.JSON != "" {
		var text bytes.Buffer
		if err := (&cli.Console{Out: &text}).JSON(r); err != nil {
			return err
		}
		if err := os.WriteFile(b.JSON, text.Bytes(), 0o644); err != nil {
			return fmt.Errorf("write the report: %w", err)
		}
	}
	return c.Printf("%s", r.Text())
}
