package top

import (
	"cmp"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"
	"unicode"

	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"

	_ "quoll/internal/dev/proptest"
)

// use is what a client does in a second, and how many watches it has.
type use struct{ requests, answers, watches int }

// model is a server whose clients do the same in each second.
type model struct {
	uptime        int
	clients       map[string]use // by address
	reads, writes map[string]int // by subtree
	bytes         int            // of a read or write
	readMs        int
}

func drawModel(t *rapid.T) *model {
	m := &model{
		uptime: rapid.IntRange(0, 1000).Draw(t, "uptime"), clients: map[string]use{}, reads: map[string]int{}, writes: map[string]int{},
		bytes: rapid.IntRange(1, 1000).Draw(t, "bytes"), readMs: rapid.IntRange(1, 9).Draw(t, "readMs"),
	}
	for i := range rapid.IntRange(0, 9).Draw(t, "clients") {
		n := rapid.IntRange(0, 500)
		m.clients[fmt.Sprintf("10.0.0.%d:%d", i%3, 4000+i)] = use{n.Draw(t, "requests"), n.Draw(t, "answers"), i}
	}
	for _, name := range []string{"a", "b c", "zookeeper", "x_read_per_namespace"} {
		m.reads[name], m.writes[name] = rapid.IntRange(0, 50).Draw(t, "reads"), rapid.IntRange(0, 50).Draw(t, "writes")
	}
	return m
}

// session is the number of the session of an address.
func session(address string) string {
	return "0x1" + strings.TrimPrefix(address[strings.IndexByte(address, ':'):], ":")
}

// reading is what the server says after some seconds, in the words of ZooKeeper.
func (m *model) reading(name string, seconds int) Reading {
	r := Reading{Server: name, At: float64(seconds)}
	seconds += m.uptime
	var cons, wchc, mntr strings.Builder
	received := 0
	for address, u := range m.clients {
		received += u.requests * seconds
		fmt.Fprintf(&cons, " /%s[1](queued=3,recved=%d,sent=%d,sid=%s,lop=GETD,est=1,to=1000,lcxid=0x1,lzxid=0x2,lresp=3,llat=4,minlat=5,avglat=6,maxlat=7)\n",
			address, u.requests*seconds, u.answers*seconds, session(address))
		if u.watches > 0 {
			fmt.Fprintf(&wchc, "%s\n%s", session(address), strings.Repeat("\t/some/path\n", u.watches))
		}
	}
	cons.WriteString(" /10.0.0.9:5000[0](queued=0,recved=1,sent=0)\n\n")
	fmt.Fprint(&mntr, "zk_version\t3.9.5\nzk_watch_count\t12\n")
	total := 0
	for _, of := range []struct {
		name string
		all  map[string]int
	}{{"read", m.reads}, {"write", m.writes}} {
		for subtree, n := range of.all {
			label := strings.ReplaceAll(subtree, " ", `\x20`)
			fmt.Fprintf(&mntr, "zk_cnt_%s_%s_per_namespace\t%d\nzk_sum_%s_%s_per_namespace\t%d\n",
				label, of.name, n*seconds, label, of.name, n*seconds*m.bytes)
			if of.name == "read" {
				total += n * seconds
			}
		}
	}
	fmt.Fprintf(&mntr, "zk_cnt_readlatency\t%d\nzk_sum_readlatency\t%d\n", total, total*m.readMs)
	r.Srvr(fmt.Sprintf("Zookeeper version: 3.9.5\nReceived: %d\nSent: 7\nConnections: %d\nOutstanding: 3\nMode: leader\n", received, len(m.clients)+1))
	r.Cons(cons.String())
	r.Mntr(mntr.String())
	r.Wchc(wchc.String())
	return r
}

// What the table says is what the clients have done, whenever the readings were taken and however the servers were used before.
func TestCompareFindsWhatWasDone(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		models := []*model{drawModel(t), drawModel(t)}
		first, span := rapid.IntRange(0, 100).Draw(t, "first"), rapid.IntRange(1, 20).Draw(t, "span")
		var before, now []Reading
		for i, m := range models {
			before = append(before, m.reading(fmt.Sprint("s", i), first))
			now = append(now, m.reading(fmt.Sprint("s", i), first+span))
		}
		u := Compare(before, now)
		close := func(want int, got float64, what ...any) { require.InDelta(t, want, got, 1e-6, what...) }
		seen := 0
		for i, m := range models {
			requests, reads := 0, 0
			for _, c := range u.Clients {
				if want, ok := m.clients[c.Address]; ok && c.Server == u.Servers[i].Name {
					seen++
					requests += want.requests
					close(want.requests, c.Requests, c)
					close(want.answers, c.Answers, c)
					close(want.watches, *c.Watches, c)
					require.Equal(t, []any{session(c.Address), "GETD", 3.0, 6.0, 7.0}, []any{c.Session, c.Last, c.Waiting, c.Average, c.Longest})
				}
			}
			for _, n := range m.reads {
				reads += n
			}
			s := u.Servers[i]
			close(requests, s.Requests, s)
			require.Equal(t, []any{"leader", 3.0, 12.0}, []any{s.Mode, s.Waiting, *s.Watches})
			if reads == 0 {
				require.Nil(t, s.Read)
			} else {
				close(m.readMs, *s.Read)
			}
		}
		require.Equal(t, len(models[0].clients)+len(models[1].clients), seen)
		require.Len(t, u.Clients, seen, "a connection without a session is no client")
		for name := range models[0].reads {
			reads, writes := models[0].reads[name]+models[1].reads[name], max(models[0].writes[name], models[1].writes[name])
			i := slices.IndexFunc(u.Subtrees, func(s Subtree) bool { return s.Name == "/"+name })
			if reads+writes == 0 {
				require.Negative(t, i)
				continue
			}
			require.GreaterOrEqual(t, i, 0, name)
			close(reads, u.Subtrees[i].Reads, name)
			close(writes, u.Subtrees[i].Writes, "each server makes all writes: %s", name)
		}
		requireSorted(t, u)
	})
}

func requireSorted(t require.TestingT, u Usage) {
	require.True(t, slices.IsSortedFunc(u.Clients, func(a, b Client) int { return cmp.Compare(b.Requests+b.Answers, a.Requests+a.Answers) }))
	require.True(t, slices.IsSortedFunc(u.Subtrees, func(a, b Subtree) int { return cmp.Compare(b.Reads+b.Writes, a.Reads+a.Writes) }))
	require.True(t, slices.IsSortedFunc(u.Operations, func(a, b Operation) int { return cmp.Compare(b.Rate, a.Rate) }))
}

// numbers calls f with every number in what came from JSON.
func numbers(v any, f func(float64)) {
	switch v := v.(type) {
	case float64:
		f(v)
	case []any:
		for _, x := range v {
			numbers(x, f)
		}
	case map[string]any:
		for _, x := range v {
			numbers(x, f)
		}
	}
}

// Whatever something says that is asked like a server, every rate is a number from 0 on, and the table has lines and words only.
func TestCompareTakesAnything(t *testing.T) {
	piece := rapid.SampledFrom([]string{
		"Mode: ", "leader", "Received: ", "\n", "\t", "=", ",", "](", ")", "[", " /", "recved", "sent", "sid", "lop", "avglat", "queued", "-", "NaN", "Inf", "1e308",
		"-1e308", "7", "zk_cnt_", "zk_sum_", "_read_per_namespace", "_write_per_namespace", "readlatency", "op_count_", "\x1b[2J", "\\x1b", "\\", "\"", "é", "\xff", "\u202e",
	})
	answer := rapid.Custom(func(t *rapid.T) string { return strings.Join(rapid.SliceOfN(piece, 0, 40).Draw(t, "pieces"), "") })
	rapid.Check(t, func(t *rapid.T) {
		reading := func() Reading {
			r := Reading{Server: "s", At: rapid.Float64().Draw(t, "at")}
			r.Srvr("Mode: leader\n" + answer.Draw(t, "srvr"))
			for _, take := range []func(string){r.Cons, r.Mntr, r.Wchc} {
				if rapid.Bool().Draw(t, "told") {
					take(answer.Draw(t, "answer"))
				}
			}
			return r
		}
		u := Compare([]Reading{reading()}, []Reading{reading()})
		text, err := json.Marshal(u)
		require.NoError(t, err, "JSON has numbers only")
		var all any
		require.NoError(t, json.Unmarshal(text, &all))
		numbers(all, func(n float64) { require.GreaterOrEqual(t, n, 0.0) })
		requireSorted(t, u)
		table := u.Table(3)
		require.Negative(t, strings.IndexFunc(table, func(r rune) bool { return r != '\n' && !unicode.IsPrint(r) }), "%q", table)
	})
}

// A counter that was set to zero, by its server's start or by somebody, counts from there. A port that another client has got is
// another client, and a server that has just begun to serve has done nothing yet.
func TestCompareAfterAReset(t *testing.T) {
	reading := func(at float64, received int, session string, count int) Reading {
		r := Reading{Server: "s", At: at}
		r.Srvr(fmt.Sprintf("Received: %d\nMode: leader\n", received))
		r.Cons(fmt.Sprintf(" /1.2.3.4:5[1](queued=0,recved=%d,sent=0,sid=%s)\n", count, session))
		return r
	}
	u := Compare([]Reading{reading(0, 1000, "0x1", 500)}, []Reading{reading(2, 20, "0x1", 10)})
	require.Equal(t, []float64{10, 5}, []float64{u.Servers[0].Requests, u.Clients[0].Requests})
	u = Compare([]Reading{reading(0, 1000, "0x1", 5)}, []Reading{reading(2, 1020, "0x2", 10)})
	require.Equal(t, []float64{10, 5}, []float64{u.Servers[0].Requests, u.Clients[0].Requests})
	u = Compare([]Reading{{Server: "s"}}, []Reading{reading(2, 1020, "0x2", 10)})
	require.Equal(t, []float64{0, 0}, []float64{u.Servers[0].Requests, u.Clients[0].Requests})
}

// Long lists are cut, and say so.
func TestTable(t *testing.T) {
	m := model{clients: map[string]use{}, reads: map[string]int{"app": 1}, bytes: 1500, readMs: 2}
	for i := range 5 {
		m.clients[fmt.Sprintf("10.0.0.7:%d", 4000+i)] = use{requests: 10 * (i + 1), answers: 10}
	}
	u := Compare([]Reading{m.reading("zoo1:2181", 10)}, []Reading{m.reading("zoo1:2181", 12)})
	u.Clients[0].Last = "G\x1b[2J"
	require.Equal(t, strings.TrimPrefix(`
SERVER     MODE    REQUESTS/s  ANSWERS/s  READ ms  WRITE ms  WAITING  CLIENTS  WATCHES
zoo1:2181  leader  150         0          2        -         3        6        12

CLIENT         SESSION  SERVER     REQUESTS/s  ANSWERS/s  WAITING  LATENCY avg / max ms  LAST        WATCHES
10.0.0.7:4004  0x14004  zoo1:2181  50          10         3        6 / 7                 "G\x1b[2J"  0
10.0.0.7:4003  0x14003  zoo1:2181  40          10         3        6 / 7                 GETD        0
and 3 more

SUBTREE  READS/s  BYTES READ/s  WRITES/s  BYTES WRITTEN/s
/app     1        1.5 KiB       0         0 B

OPERATION  REQUESTS/s
read       1
`, "\n"), u.Table(2))
}

func TestCounterBeyondACutHasNoRate(t *testing.T) {
	before, now := Reading{Server: "a", Mode: "leader", Partial: true}, Reading{Server: "a", Mode: "leader", At: 1}
	before.Mntr("zk_cnt_x_read_per_namespace\t10\n")
	before.Cons("")
	now.Mntr("zk_cnt_x_read_per_namespace\t15\nzk_cnt_y_read_per_namespace\t1000\n")
	now.Cons(" /10.0.0.1:4000[1](recved=1000,sid=0x1)\n")
	u := Compare([]Reading{before}, []Reading{now})
	require.Equal(t, Subtree{Name: "/x", Reads: 5}, u.Subtrees[0])
	require.Zero(t, u.Clients[0].Requests)
}
