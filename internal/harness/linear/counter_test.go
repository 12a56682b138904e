package linear_test

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"quoll/internal/harness/linear"
	"quoll/jepsen/verdict"
)

func TestCounterVerdicts(t *testing.T) {
	const timeout = "1 :invoke :add 2\n1 :info :add 2\n"
	for text, want := range map[string]verdict.Verdict{
		sequential("read nil nil", "add 2 2", "add -3 -3", "read nil -1"):          verdict.Valid,
		sequential("add 2147483647 nil", "add -2147483648 nil", "read nil -1"):     verdict.Valid,
		sequential("add [1,5] [1,5]", "read [2,nil] [2,0]", "read [1,nil] [1,5]"):  verdict.Valid,
		sequential("read nil 0", "add 1 1"):                                        verdict.Inconclusive,
		timeout + sequential("add 1 1", "read nil 1", "read nil 3"):                verdict.Valid,
		timeout + sequential("add 1 1", "read nil 3", "read nil 1"):                verdict.Invalid,
		timeout + sequential("add 1 1", "read nil 2"):                              verdict.Invalid,
		"1 :invoke :add 2\n1 :fail :add 2\n" + sequential("add 1 1", "read nil 3"): verdict.Invalid,
	} {
		require.Equal(t, want, check(t, "counter", text).Verdict, text)
	}

	v := check(t, "counter", timeout+strings.Repeat(sequential("add 1 1"), 100)+sequential("read nil 99")).Violations[0]
	require.Regexp(t, "read → 99, but .* at least 100; .* total 92 and the indeterminate ones 0 to 2", v.Text)
	require.Len(t, v.History, 9)
}

// An add that is invoked with nil may return its amount or, like Redis's INCR, the new value.
func TestAmountsInCompletions(t *testing.T) {
	for _, text := range []string{
		sequential("add nil 1", "add nil 2", "read nil 2"),
		sequential("add [7,nil] [7,1]", "add [7,nil] [7,2]", "read [7,nil] [7,2]"),
		`{"f": "add", "output": 1, "start": 1, "end": 2}
		 {"f": "add", "output": 2, "start": 3, "end": 4}
		 {"f": "read", "output": 2, "start": 5, "end": 6}`,
	} {
		h, err := linear.Read("h", strings.NewReader(text), "counter")
		require.NoError(t, err, text)
		_, err = h.Check(t.Context(), "")
		require.ErrorContains(t, err, "its amount or the counter's value", text)
	}

	for text, want := range map[string]verdict.Verdict{
		sequential("add nil 1", "add nil 2", "read nil 3"):                           verdict.Valid,
		"1 :invoke :add nil\n1 :fail :add 2\n" + sequential("add 1 1", "read nil 3"): verdict.Invalid,
		sequential("add [7,nil] [7,1]", "add [8,1] [8,1]", "read [8,nil] [8,2]"):     verdict.Invalid,
	} {
		require.Equal(t, want, check(t, "counter", text).Verdict, text)
	}

	both := sequential("add [7,nil] [7,1]", "add [7,nil] [7,2]", "read [7,nil] [7,2]", "add [8,1] [8,1]", "read [8,nil] [8,0]")
	require.Equal(t, verdict.Invalid, check(t, "counter", both).Verdict, "one key's ambiguity hides another's violation")
}

func TestMalformedCounters(t *testing.T) {
	for line, want := range map[string]string{
		"add 2147483648 nil":  "32-bit integer",
		"add -2147483649 nil": "32-bit integer",
		"add 1.5 1.5":         "32-bit integer",
		"add nil nil":         "32-bit integer",
		"add 1 7":             "the meaning of the result 7 is unknown",
		"read nil [1]":        "64-bit integer",
	} {
		_, err := linear.Read("h", strings.NewReader(sequential(line)), "counter")
		require.ErrorContains(t, err, want, line)
	}
}

func TestTransactionsAreLeftToElle(t *testing.T) {
	for _, text := range []string{
		"{:process 0 :type :invoke :f :txn :value [[:append 1 2] [:r 1 nil]]}",
		"{:process 0 :type :invoke :value [[:w :x 2]]}",
		"0 :invoke :read [[:r 1 nil] [:r 2 nil]]",
		`{"f": "txn", "value": [["r", 1, 2]], "start": 1, "end": 2}`,
	} {
		for _, model := range linear.Models() {
			_, err := linear.Read("h", strings.NewReader(text), model)
			require.ErrorContains(t, err, "Elle", "%s: %s", model, text)
		}
	}
	stored := sequential("write [[:r,1,2]] nil", "read nil [[:r,1,2]]")
	require.Equal(t, verdict.Valid, check(t, "register", stored).Verdict)
}
