package linear_test

import (
	"fmt"
	"runtime"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"quoll/internal/dev/texttest"
	"quoll/internal/harness/linear"
	"quoll/internal/textfile"
	"quoll/jepsen/verdict"
)

// logOf builds a text log from operations of the form "process f argument type result; ...".
func logOf(ops string) (text string) {
	for op := range strings.SplitSeq(ops, ";") {
		f := strings.Fields(op)
		text += fmt.Sprintf("%s :invoke :%s %s\n%[1]s :%[4]s :%[2]s %[5]s\n", f[0], f[1], f[2], f[3], f[4])
	}
	return text
}

// outcomeOf returns the report as text, or the error.
func outcomeOf(t *testing.T, model, text string) string {
	h, err := linear.Read("h", strings.NewReader(text), model)
	if err != nil {
		return err.Error()
	}
	r, err := h.Check(t.Context(), "")
	if err != nil {
		return err.Error()
	}
	var b strings.Builder
	require.NoError(t, r.WriteText(&b))
	return b.String()
}

func TestInputThatBearsOnTheVerdict(t *testing.T) {
	const timed = `{:process 0 :type :invoke :f :write :value 1 :time %#v} {:process 0 :type :ok :f :write :time %#v}
{:process 1 :type :invoke :f :read :time %#v} {:process 1 :type :ok :f :read :time %#v :value %s}`
	const day = "2026-01-01T00:00:0"
	for _, c := range [][3]string{
		{"register", logOf("0 write 1 ok 1; 0 read nil ok 1; :final read nil ok 7"), invalid},
		{"register", logOf("n1 write 1 ok 1; 10.0.0.1 read nil ok 7"), invalid},
		{"register", logOf("0 write 1 ok 1; 0 read nil ok 1") + ":nemesis :info :start [\nlevel :info set\n", valid},
		{"register", logOf("0 write nil ok 4; 1 read nil ok 4"), valid},
		{"register", logOf("0 write [7,nil] ok [7,4]; 1 read [7,nil] ok [7,4]"), valid},
		{"register", logOf("0 write nil ok 4; 0 write nil info :timeout; 1 read nil ok 5"), "h:3:1: the verdict may depend"},
		{"register", logOf("0 write 3 ok 4; 1 read nil ok 4"), "h:2:1: this completion has another value"},
		{"register", logOf(`0 write "a" ok "OK"; 1 read nil ok "a"`), valid},
		{"register", logOf("0 write [1,4] ok [1,4]; 1 read [2,nil] ok [1,4]"), "h:4:1: read: this completion has another key"},
		{"register", fmt.Sprintf(timed, 10, 50, 20, 60, "nil"), "h:2:1: the time goes backward"},
		{"register", fmt.Sprintf(timed, 10, 50, 20, 60, "1"), valid},
		{"register", fmt.Sprintf(timed, day+"5Z", day+"6Z", day+"1Z", day+"2Z", "1"), "by its time"},
		{"mutex", logOf("0 lock a ok a; 0 lock b ok b; 0 unlock a ok a; 1 lock a ok a"), valid},
		{"mutex", logOf("0 lock a ok a; 0 lock b ok b; 0 unlock b ok b; 1 lock a ok a"), invalid},
		{"mutex", logOf("0 lock a ok a; 1 lock b ok b"), "h:3:1: the verdict depends on whether the values name"},
		{"mutex", logOf("0 lock [a,nil] ok [a,nil]; 1 lock [b,nil] ok [b,nil]; 2 lock [b,nil] ok [b,nil]"), "on key b"},
		{"mutex", logOf("0 lock nil ok 1; 0 unlock nil ok nil; 0 lock nil ok 2; 1 lock nil ok 3"), invalid},
		{"queue", logOf("0 enqueue 1 ok 1; 0 enqueue 2 ok 2; 0 drain nil ok [2,1]"), invalid},
		{"queue", logOf("0 enqueue 1 ok 1; 0 enqueue 2 ok 2; 0 enqueue 3 ok 3") +
			"1 :invoke :drain nil\n" + logOf("0 dequeue nil ok 2") + "1 :ok :drain [1 3]", valid},
		{"set", logOf("0 add 1 ok 1; 0 read nil ok [1]; 0 add 2 ok 2"), valid},
		{"set", logOf("0 add 1 ok 1; 0 read nil ok [1]; 0 add 2 ok 2; 0 add 3 ok 3"), "inconclusive: 2 of 3 added elements"},
	} {
		require.Contains(t, outcomeOf(t, c[0], c[1]), c[2], c[1])
	}
}

func TestProofsAndHints(t *testing.T) {
	for _, c := range [][3]string{
		{"register", "0 write 1 fail 1; 0 read nil ok 1", "write 1 → failed"},
		{"set", "0 add 1 ok 1; 0 add 2 fail 2; 0 read nil ok [1,2]", "add 2 → failed"},
		{"queue", "0 enqueue 1 fail 1; 0 dequeue nil ok 1", "enqueue 1 → failed"},
		{"register", "0 read nil ok 0; 0 write 1 ok 1; 0 read nil ok 1", "linearizable with --initial '0'"},
		{"register", "0 read nil ok 0; 0 write 1 ok 1; 0 read nil ok 0", "accounts for that.\n"},
		{"register", "0 write 1 ok 1; 0 read nil ok nil", "Knossos would accept"},
		{"register", "0 write 1 ok 1; 0 read nil ok nil; 0 read nil ok 2", "allows that.\n"},
		{"kv", `0 append "a" ok "a"; 0 read nil ok ""`, "allows that. What it observed lacks \"a\".\n"},
		{"kv", `0 append "a" ok "a"; 0 append "a" ok "a"; 0 put "b" ok "b"; 0 read nil ok "a"`, `put "b"`},
		{
			"kv", `0 append "a" ok "a"; 0 append "b" ok "b"; 0 append "c" ok "c"; 0 read nil ok "abc"; 0 read nil ok "a"`,
			"are omitted",
		},
	} {
		require.Contains(t, outcomeOf(t, c[0], logOf(c[1])), c[2])
	}
}

func TestManyTimeoutsNeedNoSearch(t *testing.T) {
	var set, seen, register, queue strings.Builder
	for i := range 30 {
		fmt.Fprintf(&set, "0 add %d ok nil; 0 add %d info nil;", 2*i, 2*i+1)
		fmt.Fprintf(&seen, "%d,%d,", max(2*i, 1), 2*i+1)
		fmt.Fprintf(&register, "0 write %d info nil; 0 write %[1]d ok nil; 0 read nil ok %[1]d;", i%5)
		fmt.Fprintf(&queue, "0 enqueue %d ok nil; 0 dequeue nil info nil;", i)
	}
	for model, ops := range map[string]string{
		"set":      set.String() + "0 read nil ok [" + seen.String() + "]",
		"register": register.String() + "0 read nil ok 99",
		"queue":    queue.String() + "0 dequeue nil ok 99",
	} {
		r := check(t, model, logOf(ops))
		require.Equal(t, verdict.Invalid, r.Verdict, model)
		require.LessOrEqual(t, len(r.Violations[0].History), 2, model)
	}
}

func TestMemory(t *testing.T) {
	text := strings.Repeat(logOf("0 write 1 ok 1; 0 read nil ok 1"), 20_000)
	for factor, want := range map[int]verdict.Verdict{1: verdict.Inconclusive, 4: verdict.Inconclusive, 12: verdict.Valid} {
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		h, err := linear.ReadWithin("h", strings.NewReader(text), "register", factor*len(text))
		runtime.ReadMemStats(&after)
		require.NoError(t, err)
		require.Less(t, int(after.TotalAlloc-before.TotalAlloc), 10*len(text))
		r, err := h.Check(t.Context(), "")
		require.NoError(t, err)
		require.Equal(t, want, r.Verdict, factor)
	}
}

// A verdict on a history without its appended operations would be worthless.
func TestHistoryEncodings(t *testing.T) {
	for _, text := range []string{
		"0 :invoke :read nil\n0 :ok :read nil\n",
		"{:process 0 :type :invoke :f :read}\n{:process 0 :type :ok :f :read :value nil}\n",
		`{"process":0,"type":"invoke","f":"read"} {"process":0,"type":"ok","f":"read","value":null}` + "\n",
	} {
		for _, file := range texttest.Saved(text) {
			_, err := linear.Read("h", strings.NewReader(file), "register")
			require.NoError(t, err)
		}
		for _, file := range texttest.Unmarked(text) {
			require.Contains(t, outcomeOf(t, "register", file), "UTF-16 without a byte order mark")
		}
		for _, file := range texttest.Appended(text, text) {
			require.Contains(t, outcomeOf(t, "register", file), textfile.Advice)
		}
	}
}
