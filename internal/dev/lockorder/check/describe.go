package check

import (
	"fmt"
	"strings"
)

const exceptionsFile = "internal/dev/lockorder/check/exceptions.go"

// describe shows an edge with its example.
func (g graph) describe(e edge) string {
	ex := g[e.held][e.wanted]
	var text strings.Builder
	fmt.Fprintf(&text, "  %s -> %s\n", e.held, e.wanted)
	if ex.held.inPackageSync() { // the site of a socket's lock is inside the standard library
		fmt.Fprintf(&text, "    holds the first since\n      %s\n", ex.held.caller())
	}
	text.WriteString("    wants the second in")
	for _, f := range ex.record.Stack {
		fmt.Fprintf(&text, "\n      %s", f)
	}
	return text.String()
}

func (g graph) describeCycle(cycle []edge) string {
	classes := []string{cycle[0].held}
	var steps []string
	for _, e := range cycle {
		classes = append(classes, e.wanted)
		steps = append(steps, g.describe(e))
	}
	return fmt.Sprintf("cycle: %s\n%s\n  Take these locks in one order. If their holders never meet, say why in %s.",
		strings.Join(classes, " -> "), strings.Join(steps, "\n"), exceptionsFile)
}

func (g graph) describeRecursion(e edge) string {
	return fmt.Sprintf("recursive lock: %s\n%s\n  Take it once: even a second read lock waits for a queued writer.",
		e.held, g.describe(e))
}
