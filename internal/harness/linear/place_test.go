package linear_test

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"quoll/internal/harness/linear"
)

// Whatever else a file holds, the places in a proof and in a linearization are those of the operations.
func TestPlaces(t *testing.T) {
	const (
		asEDN      = "{:process %d :type :%s :f :%s :value %d}"
		asJSON     = `{"process": %d, "type": "%s", "f": "%s", "value": %d}`
		inLog      = "INFO [2020-01-01 10:00:00,123] jepsen worker 0 - jepsen.util %d\t:%s\t:%s\t%d"
		nemesisLog = "INFO [2020-01-01 10:00:00,123] jepsen nemesis - jepsen.util :nemesis\t:info\t:start\t[:cut {\n\tat Foo.java"
	)
	for _, f := range []struct{ open, entry, nemesis, separator, close, unit string }{
		{"", "%d\t:%s\t:%s\t%d", ":nemesis\t:info\t:start\tnil", "\n", "", "line"},
		{"starting\n", inLog, nemesisLog, "\r\n", "", "line"},
		{"; a comment\n", asEDN, "{:process :nemesis\n :type :info}", "\n\n", "", "line"},
		{"[\n", strings.ReplaceAll(asJSON, "}", "\n}"), `{"process": "nemesis"}`, ",\n", "]", "line"},
		{"[", asJSON, `{"process": "nemesis"}`, ",", "]", "entry"},
		{"[", asEDN, "{:process :nemesis}", " ", "]", "entry"},
	} {
		entries := func(read int) []string {
			return []string{
				f.nemesis, fmt.Sprintf(f.entry, 0, "invoke", "write", 11), f.nemesis, fmt.Sprintf(f.entry, 0, "ok", "write", 11),
				f.nemesis, f.nemesis, fmt.Sprintf(f.entry, 1, "invoke", "read", 0), fmt.Sprintf(f.entry, 1, "ok", "read", read),
			}
		}
		file := func(read int) string { return f.open + strings.Join(entries(read), f.separator) + f.close }
		places := entries(77)
		if f.unit == "line" {
			places = strings.Split(file(77), "\n")
		}
		r := check(t, "register", file(77))
		require.Equal(t, f.unit, r.Unit)
		v := r.Violations[0]
		culprit := v.History[len(v.History)-1]
		require.Contains(t, v.Text, fmt.Sprintf("At %s %.0f,", f.unit, culprit.End))
		require.Regexp(t, "invoke.*read", places[int(culprit.Start)-1])
		require.Regexp(t, "ok.*read.*77", places[int(culprit.End)-1])

		h, err := linear.Read("h", strings.NewReader(file(11)), "register")
		require.NoError(t, err)
		_, err = h.Check(t.Context(), "")
		require.NoError(t, err)
		var order strings.Builder
		require.NoError(t, h.WriteLinearization(&order))
		var first struct{ Entry, Line int }
		require.NoError(t, json.NewDecoder(strings.NewReader(order.String())).Decode(&first))
		require.Equal(t, 2, first.Entry)
		require.Regexp(t, "invoke.*write", strings.Split(file(11), "\n")[first.Line-1])
	}
}
