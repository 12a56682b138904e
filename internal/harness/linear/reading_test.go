package linear_test

import (
	"cmp"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

const valid, invalid = "verdict: valid", "verdict: invalid"

const byProcess = "choose with --process-order"

// span is an operation on a register, with the times of a clock.
type span struct {
	process    int
	f          string
	value      any
	start, end int64
}

// asEvents merges the processes' logs by time. Entries with the same time stay in the order of spans.
func asEvents(spans []span) string {
	type event struct {
		time int64
		text string
	}
	var all []event
	for _, s := range spans {
		const format = `{"process":%d,"type":%q,"f":%q,"value":%v,"time":%d}` + "\n"
		all = append(all, event{s.start, fmt.Sprintf(format, s.process, "invoke", s.f, s.value, s.start)},
			event{s.end, fmt.Sprintf(format, s.process, "ok", s.f, s.value, s.end)})
	}
	slices.SortStableFunc(all, func(a, b event) int { return cmp.Compare(a.time, b.time) })
	var b strings.Builder
	for _, e := range all {
		b.WriteString(e.text)
	}
	return b.String()
}

func asRecords(spans []span) (text string) {
	for _, s := range spans {
		text += fmt.Sprintf(`{"process":%d,"f":%q,"value":%v,"start":%d,"end":%d}`+"\n", s.process, s.f, s.value, s.start, s.end)
	}
	return text
}

func TestTimesThatTouch(t *testing.T) {
	const ambiguous, now = "whether operations of different processes are concurrent", 1_800_000_000_000_000_000
	for _, c := range []struct {
		spans           []span
		events, records string
	}{
		{[]span{{0, "write", 1, 1, 2}, {1, "read", "null", 2, 3}}, "h:3:1: the verdict depends on " + ambiguous, valid},
		{[]span{{0, "write", 1, 1, 2}, {1, "read", 1, 2, 3}}, valid, valid},
		{[]span{{0, "write", 1, 1, 2}, {1, "read", "null", 3, 4}}, invalid, invalid},
		{[]span{{0, "write", 1, now, now + 1}, {1, "read", "null", now + 2, now + 3}}, invalid, invalid},
		{[]span{{0, "write", 1, 1, 2}, {0, "read", "null", 2, 3}}, invalid, byProcess}, // one process
		{[]span{{0, "read", 1, 1, 2}, {0, "read", 1, 2, 3}, {1, "write", 1, 1, 2}, {1, "read", "null", 2, 3}}, invalid, byProcess},
		{[]span{{0, "write", 1, 1, 2}, {0, "read", "null", 3, 4}}, invalid, invalid},
		{ // the proof does not depend on the order within a process either
			[]span{{0, "write", 1, 1, 2}, {0, "read", "null", 2, 3}, {2, "read", 7, 8, 9}},
			"At line 4, process 0 completed read → nil", "At line 3, process 2 completed read → 7",
		},
		{ // the proof is the real violation, not the first apparent one
			[]span{{0, "write", 1, 1, 2}, {1, "read", "null", 2, 3}, {2, "read", 7, 8, 9}},
			"At line 6, process 2 completed read → 7", "At line 3, process 2 completed read → 7",
		},
	} {
		require.Contains(t, outcomeOf(t, "register", asEvents(c.spans)), c.events, c.spans)
		require.Contains(t, outcomeOf(t, "register", asRecords(c.spans)), c.records, c.spans)
	}
}

// No clock is so coarse that it makes a correct register invalid.
func TestCoarseClocks(t *testing.T) {
	refused := 0
	for seed := range uint64(100) {
		rnd, tick := rand.New(rand.NewPCG(seed, 3)), int64(1+seed*30)
		spans, effects := []span{}, map[int64]int{}
		for n, now := 0, int64(0); n < 90; n++ {
			if n%30 == 0 {
				now = 0
			}
			start := now + 10 + rnd.Int64N(1000)
			now = start + 200 + rnd.Int64N(3000)
			effects[(start+rnd.Int64N(now-start))*100+int64(n)] = n
			spans = append(spans, span{n / 30, []string{"read", "write"}[rnd.IntN(2)], n, start / tick, now / tick})
		}
		var state any = "null"
		for _, at := range slices.Sorted(maps.Keys(effects)) {
			if s := &spans[effects[at]]; s.f == "write" {
				state = s.value
			} else {
				s.value = state
			}
		}
		require.Contains(t, outcomeOf(t, "register", asRecords(spans)), valid, seed)
		if got := outcomeOf(t, "register", asEvents(spans)); !strings.Contains(got, valid) {
			require.Contains(t, got, "use a finer clock", seed)
			refused++
		}
		rnd.Shuffle(len(spans), func(i, j int) { spans[i], spans[j] = spans[j], spans[i] })
		if tick < 200 { // or the order of a process's operations could be lost
			require.Contains(t, outcomeOf(t, "register", asRecords(spans)), valid, seed)
		}
	}
	require.Positive(t, refused)
}

// Records may come in any order, and without distinct clients.
func TestShuffledRecords(t *testing.T) {
	seen := map[string]int{}
	for seed := range uint64(1500) {
		rnd := rand.New(rand.NewPCG(seed, 4))
		var spans []span
		var state any = "null"
		for n, now := 0, int64(1); n < 5; n++ {
			now += rnd.Int64N(2)
			s := span{rnd.IntN(2), "read", state, now - rnd.Int64N(2), now + rnd.Int64N(2)}
			if rnd.IntN(2) == 0 {
				s.f, s.value, state = "write", n, n
			}
			spans = append(spans, s)
		}
		correct := seed%3 > 0
		if !correct {
			spans[rnd.IntN(len(spans))].value = rnd.IntN(len(spans))
		}
		wasInvalid := strings.Contains(outcomeOf(t, "register", asRecords(spans)), invalid)
		require.False(t, correct && wasInvalid, spans)
		for range 4 {
			rnd.Shuffle(len(spans), func(i, j int) { spans[i], spans[j] = spans[j], spans[i] })
			got := outcomeOf(t, "register", asRecords(spans))
			require.Equal(t, wasInvalid, strings.Contains(got, invalid), spans)
			for _, outcome := range []string{valid, invalid, byProcess} {
				if strings.Contains(got, outcome) {
					seen[outcome]++
				}
			}
		}
	}
	require.Len(t, seen, 3)
}

func TestRecords(t *testing.T) {
	const put = `{"ClientId":0,"Input":{"Op":"Put","Key":"k","Value":"a"},"Call":1,"Output":{"Value":""},"Return":4}` + "\n"
	const get = `{"ClientId":0,"Input":{"Op":"Get","Key":"k","Value":""},"Call":%d,"Output":%s,"Return":9}`
	const write, read = "{:f :write :value 1 :start 1 %s}\n", "{:f :read :value %s :start 5 :end 6}"
	for text, want := range map[string]string{
		put + fmt.Sprintf(get, 5, `{"Value":"a"}`):                                                valid,
		put + fmt.Sprintf(get, 5, `"a"`):                                                          valid,
		put + fmt.Sprintf(get, 5, `{"Value":""}`):                                                 `put "a", line 1 (step 1 to step 2)`,
		put + fmt.Sprintf(get, 2, `{"Value":""}`):                                                 valid,
		put + fmt.Sprintf(get, 5, `{"Value":"","Version":2}`):                                     "h:2:1: this output has fields other than",
		put + fmt.Sprintf(get, 10, `"a"`):                                                         "h:2:1: this operation ends before it starts",
		put + `{"process":0,"type":"invoke","f":"get"}`:                                           "h:2:1: this entry has no start",
		fmt.Sprintf(read+write, "1", ":end 2"):                                                    valid,
		fmt.Sprintf(write+read, ":end 2", "nil"):                                                  invalid,
		fmt.Sprintf(write+read, ":end 2 :type :fail", "1"):                                        "write 1 → failed",
		fmt.Sprintf(write+read, ":end 2 :type :info", "nil"):                                      "inconclusive",
		fmt.Sprintf(write+read, ":end 2 :ok false", "nil"):                                        "h:1:1: this operation seems not to have succeeded",
		fmt.Sprintf(write+read, ":end 2 :ok true :error nil", "1"):                                valid,
		fmt.Sprintf(write+read, ":end nil", "1"):                                                  "inconclusive",
		fmt.Sprintf(write+read, ":end :later", "1"):                                               "h:1:1: the end must be",
		fmt.Sprintf(write+read, ":type :ok", "1"):                                                 "h:1:1: this operation has a result but no end",
		fmt.Sprintf(write+read, ":stop 2", "nil"):                                                 "h:1:1: this entry has no end",
		fmt.Sprintf(write, ":end 2") + "{:f :read :start 5 :end 6}":                               "h:2:1: read: this entry has no value",
		fmt.Sprintf(write, ":end 2") + "{:op :cas :input [1 2] :output false :start 3 :end 4}":    invalid,
		"{:process 0 :type :invoke :f :write :value 1 :start 9} {:process 0 :type :ok :f :write}": "1 operations",
	} {
		require.Contains(t, outcomeOf(t, "kv", text), want, text)
	}
}

func TestValuesOfCompletions(t *testing.T) {
	const depends, unknown = "this completion has another value", "the meaning of the result"
	for _, c := range [][3]string{
		{"cas-register", "0 write 1 ok 1; 0 cas [2,3] ok false; 0 read nil ok 1", valid},
		{"cas-register", "0 write 1 ok 1; 0 cas [1,3] ok false; 0 read nil ok 3", invalid},
		{"cas-register", "0 write 1 ok 1; 0 cas [1,3] ok false; 0 read nil ok 1", invalid},
		{"cas-register", "0 write 1 ok 1; 0 cas [1,3] ok true; 0 read nil ok 3", valid},
		{"cas-register", "0 write [7,1] ok true; 0 cas [7,[2,3]] ok [7,false]; 0 cas [7,[2,3]] ok false; 0 read [7,nil] ok [7,1]", valid},
		{"cas-register", "0 write 1 ok 1; 0 cas [1,3] ok 0", unknown},
		{"cas-register", `0 write 1 ok 1; 0 cas [1,3] ok "false"`, unknown},
		{"cas-register", "0 write 1 ok 1; 0 cas [1,3] fail true", "its value says that it succeeded"},
		{"register", `0 write 1 ok "2"; 0 read nil ok "2"`, depends},
		{"register", "0 write 1 ok {:error,5}; 0 read nil ok 1", depends},
		{"register", "0 write 1 ok 1; 0 write 2 ok false; 0 read nil ok 1", depends},
		{"register", "0 write 1 ok 1; 0 write 2 ok false; 0 read nil ok 9", invalid},
		{"register", "0 write 1 ok 1; 0 write 2 info 3; 0 read nil ok 3", depends},
		{"register", `0 write 1 ok 1; 0 write "a" info "timeout"; 0 read nil ok "a"`, valid},
		{"register", "0 write false ok false; 0 read nil ok false", valid},
		{"register", "0 write 1 ok :ok; 0 write nil ok :ok; 0 read nil ok nil", depends},
		{"mutex", "0 lock nil ok true; 1 lock nil ok false; 0 unlock nil ok true; 1 lock nil ok true", valid},
		{"mutex", "0 lock nil ok true; 0 unlock nil ok false; 1 lock nil ok true", invalid},
		{"queue", "0 enqueue 1 ok true; 0 enqueue 2 ok false; 0 drain nil ok [1]", depends},
		{"set", "0 add 1 ok 1; 0 remove 1 ok false; 0 read nil ok [1]", depends},
		{"kv", `0 put "a" ok "a"; 0 delete nil ok "b"`, unknown},
		{"kv", `0 put "a" ok "a"; 0 delete nil ok 1; 0 delete nil ok 0; 0 get nil ok nil`, valid},
		{"kv", `0 put "a" ok "a"; 0 delete nil ok 1; 0 get nil ok "a"`, invalid},
		{"kv", `0 put "a" ok "a"; 0 delete nil ok 0; 0 get nil ok "a"`, depends},
		{"kv", `0 append "a" ok "a"; 1 append "i" info nil; 0 append "b" ok "aib"; 0 get nil ok "aib"`, valid},
		{"kv", `0 append "a" ok "a"; 0 append "b" ok "ab"; 0 get nil ok "a"`, invalid},
		{"kv", `0 append "a" ok "a"; 0 append "b" ok "zb"; 0 get nil ok "ab"`, depends},
		{"register", `0 write 1 ok 1; 0 read nil ok "1"`, `The value 1 was written, but its type differs from that of "1".`},
		{"kv", `0 put "a" ok "a"; 0 delete 0 ok 0; 0 get nil ok nil`, valid},
		{"kv", `0 append "a" ok 1`, unknown},
		{"kv", `0 append "a" ok "b"; 0 get nil ok "a"`, depends},
	} {
		require.Contains(t, outcomeOf(t, c[0], logOf(c[1])), c[2], c[1])
	}
}

func TestOutcomesInOtherFields(t *testing.T) {
	const events = `{:process 0 :type :invoke :f :write :value 1} {:process 0 :type :ok :f :write}
{:process 0 :type :invoke :f :cas :value [%d 3]} {:process 0 :type :ok :f :cas %s}
{:process 0 :type :invoke :f :read} {:process 0 :type :ok :f :read :value 1}`
	const records = "{:f :write :value 1 :start 1 :end 2} {%s :start 3 :end 4} {:f :read :value 1 :start 5 :end 6}"
	const troubled = "seems not to have succeeded"
	for text, want := range map[string]string{
		fmt.Sprintf(events, 2, ":result false"):                                 valid,
		fmt.Sprintf(events, 1, ":result false"):                                 invalid,
		fmt.Sprintf(events, 2, ":value [2 3] :swapped? false"):                  valid,
		fmt.Sprintf(events, 2, ":result true"):                                  invalid,
		fmt.Sprintf(events, 2, ":retried false"):                                invalid,
		fmt.Sprintf(records, ":f :cas :value [2 3] :swapped false"):             valid,
		fmt.Sprintf(records, ":f :cas :value [2 3] :type :ok :success false"):   valid,
		fmt.Sprintf(records, ":f :cas :value [2 3] :succeeded false"):           troubled,
		fmt.Sprintf(records, ":f :write :value 2 :timed_out true"):              troubled,
		fmt.Sprintf(records, ":f :write :value 2 :timed_out false"):             invalid,
		fmt.Sprintf(records, `:f :write :value 2 :output "timed out"`):          troubled,
		fmt.Sprintf(records, `:f :write :value 2 :output :timeout :type :info`): valid,
		fmt.Sprintf(records, `:f :write :value "error" :output "error"`):        invalid,
		fmt.Sprintf(records, `:f :read :output "error"`):                        invalid,
		fmt.Sprintf(records, ":op 1 :value 2"):                                  "the operation is the number 1",
	} {
		require.Contains(t, outcomeOf(t, "cas-register", text), want, text)
	}
}

func TestJoinedFilesWithByteOrderMarks(t *testing.T) {
	spans := []span{{0, "write", 1, 1, 2}, {1, "read", 1, 3, 4}}
	for _, text := range []string{asEvents(spans), asRecords(spans), logOf("0 write 1 ok 1; 1 read nil ok 1")} {
		require.Contains(t, outcomeOf(t, "register", "\ufeff"+strings.ReplaceAll(text, "\n", "\r\n\ufeff")), valid, text)
	}
}

func TestProofsOfAppends(t *testing.T) {
	var appends, before string
	for i := range 300 {
		appends += fmt.Sprintf(`0 append "%d." ok nil; 1 append "x%[1]d." info nil;`, i)
		before += fmt.Sprint(i, ".")
	}
	appends += `0 append "a." ok nil; 0 append "b." ok nil; 0 append "c." ok nil; 0 append "f." fail nil;`
	require.Contains(t, outcomeOf(t, "kv", logOf(appends+`2 get nil ok "`+before+`a.x7.b.c."`)), valid)
	for _, wrong := range []string{"a.b.", "a.c.", "a.c.b.", "a.b.b.c.", "a.b.c.f.", "a.b.c.z."} {
		r := check(t, "kv", logOf(appends+`2 get nil ok "`+before+wrong+`"`))
		require.Len(t, r.Violations, 1, wrong)
		require.Contains(t, r.Violations[0].Text, "process 2 completed get", wrong)
		require.LessOrEqual(t, len(r.Violations[0].History), 5, wrong)
	}
	// "ab" may be one append or two, which only the search can tell.
	const ambiguous = `0 append "a" ok nil; 0 append "b" ok nil; 0 get nil ok "ab"; 0 append "ab" ok nil; 0 get nil ok "abab"`
	require.Contains(t, outcomeOf(t, "kv", logOf(ambiguous)), valid)
}
