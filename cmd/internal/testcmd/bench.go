package testcmd

import (
	"bytes"
	"fmt"
	"os"
	"strings"
	"time"

	"quoll/cmd/internal/bench/load"
	"quoll/cmd/internal/bench/measure"
	"quoll/cmd/internal/cli"
)

// benchCmd puts load on any servers that speak ZooKeeper's protocol.
type benchCmd struct {
	Servers  []string      `aliases:"server" default:"127.0.0.1:2181" placeholder:"HOST:PORT" help:"Servers to spread the connections over."`
	Mix      string        `default:"set=100" placeholder:"OP=WEIGHT,..." help:"Operation mix. Operations: get, set, exists, ls, create, create+delete, sync, syncget."`
	Conns    int           `default:"16" help:"Number of connections, each with its own session."`
	Inflight int           `default:"32" help:"Requests in flight per connection."`
	Size     int           `default:"100" help:"Data size of a znode, in bytes."`
	Keys     int           `default:"1000" help:"Number of znodes to read and write."`
	Duration time.Duration `default:"10s" help:"How long to measure."`
	Warmup   time.Duration `default:"2s" help:"How long to run before measuring."`
	Rate     float64       `placeholder:"OPS" help:"Run an open loop: start this many operations per second regardless of replies, and measure latency from when each was due."`
	Timeout  time.Duration `default:"10s" help:"Session timeout."`
	JSON     string        `name:"json" placeholder:"FILE" help:"Also write the report as JSON to this file; - prints only the JSON to standard output."`
	Fill     int           `placeholder:"N" help:"Create N znodes as fast as possible, keep them, and report the rate."`
	Gap      bool          `help:"Measure failover: send one write at a time, continue when servers fail, and report how long no write was acknowledged."`
	Keep     bool          `help:"Keep the benchmark's znodes."`
	Seed     uint64        `default:"1" help:"Random seed for choosing operations and znodes."`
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

// AfterApply is called by the command line's parser.
func (b *benchCmd) AfterApply() error { return b.FromEnvironment() }

// Run performs the command.
func (b *benchCmd) Run(c *cli.Console) error {
	access, err := b.Access()
	if err != nil {
		return err
	}
	options := b.options()
	options.Access = access
	options.Access.Dial = c.Dialer()
	report, leftover, err := load.Run(c.Ctx, options)
	if leftover != nil {
		fmt.Fprintln(c.Err, "quoll:", leftover)
	}
	if err != nil {
		return c.Unreached("--servers", b.Servers, b.Timeout, b.Refused(err))
	}
	report.Command = strings.Join(cli.WithoutSecrets(os.Args), " ")
	if err := b.print(c, report); err != nil {
		return err
	}
	return b.shortfall(report)
}

// shortfall returns an error if the run did less than it was asked to.
func (b *benchCmd) shortfall(r *measure.Report) error {
	switch {
	case len(r.Unreached) > 0 && !b.Gap:
		return fmt.Errorf("the load went to fewer servers than listed, because %s accepted no connection: correct --servers, or check with quoll status",
			strings.Join(r.Unreached, ", "))
	case r.Total.Acked < int64(b.Fill):
		return fmt.Errorf("only %d of %d creates were acknowledged: the report lists the errors", r.Total.Acked, b.Fill)
	}
	return nil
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
