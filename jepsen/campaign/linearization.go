package campaign

import (
	"bufio"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"slices"
	"time"

	"quoll/jepsen/check"
)

// WriteLinearization writes the evidence that C-LINW holds as JSON Lines: for each znode or key, the
// verified order in which its operations took effect. search is the time limit.
func (r *Record) WriteLinearization(w io.Writer, search time.Duration) error {
	if r.Workload == kvWorkload {
		ctx, cancel := context.WithTimeout(context.Background(), search)
		defer cancel()
		parsed, report, err := linearizeKV(ctx, kvEntries(r.History))
		if err != nil {
			return err
		}
		if outcome := report.Checks[0].Outcome; outcome == Violated || outcome == Undecided {
			return fmt.Errorf("found no linearization: %s is %s", linearName, outcome)
		}
		return parsed.WriteLinearization(w)
	}
	orders, err := check.Linearization(r.CheckedHistory(), check.Limits{Search: search, Strict: r.Strict})
	if err != nil {
		return err
	}
	out := bufio.NewWriter(w) // keeps the first error for Flush
	lines := json.NewEncoder(out)
	for _, path := range slices.Sorted(maps.Keys(orders)) {
		for _, i := range orders[path] {
			_ = lines.Encode(map[string]any{"key": path, "op": i, "text": check.Describe(r.History, i)})
		}
	}
	return out.Flush()
}
