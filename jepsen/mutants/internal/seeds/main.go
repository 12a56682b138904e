// Command seeds is the part of `quoll sim --stop --json` that the mutant runner uses. Each mutant
// must be compiled, and this program has half of the code of quoll.
package main

import (
	"context"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"os"
	"runtime/debug"
	"strings"

	"quoll/jepsen/sim"
)

func main() {
	if err := run(os.Args[1:]); err != nil {
		fmt.Fprintln(os.Stderr, "seeds:", err)
		os.Exit(2)
	}
}

func run(args []string) error {
	if len(args) == 0 || args[0] != "sim" {
		return errors.New("the first argument must be sim")
	}
	b := sim.Batch{Limits: sim.Limits{Observers: 2}}
	flags := flag.NewFlagSet("sim", flag.ContinueOnError)
	flags.Func("seeds", "run seeds `A-B`", func(span string) error {
		_, err := fmt.Sscanf(span, "%d-%d", &b.From, &b.To)
		return err
	})
	flags.Func("faults", "inject exactly these `kinds` of fault", func(list string) error {
		b.Limits.Faults = strings.Split(list, ",")
		return nil
	})
	flags.DurationVar(&b.For, "for", 0, "start no run after this `time`")
	flags.BoolVar(&b.StopAtFirst, "stop", false, "stop at the first failing seed")
	flags.Bool("json", true, "ignored; the output is always JSON")
	if err := flags.Parse(args[1:]); err != nil {
		return err
	}
	debug.SetGCPercent(800)
	sum := sim.RunBatch(context.Background(), b)
	line := map[string]any{"seeds": sum.Seeds}
	if len(sum.Failures) > 0 {
		f := sum.Failures[0]
		line["seed"] = f.Plan.Seed
		line["check"] = f.Violation.Check
		line["text"] = f.Violation.Text
	}
	return json.NewEncoder(os.Stdout).Encode(line)
}
