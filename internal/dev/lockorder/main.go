// Lockorder finds possible deadlocks in ordinary runs, like Linux's lockdep. Run it from the module
// root:
//
//	lockorder overlay DIR            writes the overlay, and prints the file for go build -overlay
//	lockorder check [-v] EDGES...    checks the recorded edges; -v also lists them
package main

import (
	"errors"
	"flag"
	"fmt"
	"io"
	"os"

	"quoll/internal/dev/lockorder/check"
	"quoll/internal/dev/lockorder/overlay"
)

var errUsage = errors.New("usage: lockorder overlay DIR | lockorder check [-v] EDGES [EDGES...]")

func main() {
	if err := run(".", os.Args[1:], os.Stdout); err != nil {
		fmt.Fprintln(os.Stderr, "lockorder:", err)
		os.Exit(1)
	}
}

func run(root string, args []string, out io.Writer) error {
	switch {
	case len(args) == 2 && args[0] == "overlay":
		return writeOverlay(root, args[1], out)
	case len(args) >= 2 && args[0] == "check":
		return checkEdges(root, args[1:], out)
	default:
		return errUsage
	}
}

func writeOverlay(root, dir string, out io.Writer) error {
	file, err := overlay.Write(root, dir)
	if err != nil {
		return err
	}
	fmt.Fprintln(out, file)
	return nil
}

func checkEdges(root string, args []string, out io.Writer) error {
	flags := flag.NewFlagSet("check", flag.ContinueOnError)
	flags.SetOutput(io.Discard)
	verbose := flags.Bool("v", false, "")
	if flags.Parse(args) != nil || flags.NArg() == 0 {
		return errUsage
	}
	report, err := check.Files(root, flags.Args()...)
	if err != nil {
		return err
	}
	if *verbose {
		for _, edge := range report.Edges {
			fmt.Fprintln(out, edge)
		}
	}
	for _, note := range report.Notes {
		fmt.Fprintln(out, "note:", note)
	}
	for _, problem := range report.Problems {
		fmt.Fprintf(out, "%s\n\n", problem)
	}
	if len(report.Problems) > 0 {
		return fmt.Errorf("the check of %d edges failed; see the problems above", len(report.Edges))
	}
	fmt.Fprintf(out, "lockorder: %d edges, no cycle\n", len(report.Edges))
	return nil
}
