package metrics

import (
	"bytes"
	"encoding/json"
	"log/slog"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"
)

// line is one of a SlowLog. Durations are in nanoseconds.
type line struct {
	Msg, Path                                string
	Took, Queue, Fsync, Quorum, Apply, Reply time.Duration
	Requests                                 int
	Longest                                  time.Duration
}

func readLines(t require.TestingT, b *bytes.Buffer) (all []line) {
	for text := range strings.Lines(b.String()) {
		var l line
		require.NoError(t, json.Unmarshal([]byte(text), &l), text)
		all = append(all, l)
	}
	b.Reset()
	return all
}

// However many requests are slow, few have lines, and together with the numbers behind them these are all.
func TestSlowLogIsLimited(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		var out bytes.Buffer
		l := SlowLog{Threshold: time.Second, Logger: slog.New(slog.NewJSONHandler(&out, nil))}
		now, slow, lines := time.UnixMilli(1e12), 0, 0
		l.Tick(now)
		for range rapid.IntRange(0, 5).Draw(t, "periods") {
			longest := time.Duration(0)
			for range rapid.IntRange(0, 3*slowLines).Draw(t, "requests") {
				took := time.Duration(rapid.IntRange(0, 3000).Draw(t, "took")) * time.Millisecond
				if took >= time.Second {
					slow++
					longest = max(longest, took)
				}
				if r := l.Catch(took); r != nil {
					l.Log(r)
				}
			}
			now = now.Add(slowPeriod)
			l.Tick(now)
			all := readLines(t, &out)
			require.LessOrEqual(t, len(all), slowLines+1)
			for _, line := range all {
				if line.Msg == "slow request" {
					lines++
					require.GreaterOrEqual(t, line.Took, time.Second)
					continue
				}
				lines += line.Requests
				require.Positive(t, line.Requests)
				require.LessOrEqual(t, line.Longest, longest)
			}
			require.Equal(t, slow, lines)
		}
	})
}

// The line of a write has the time of each stage, and they are its whole time. A write that was fast has none, unless its
// client is slow to take the answer.
func TestStagesOfASlowWrite(t *testing.T) {
	clock := testClock{time.UnixMilli(1e12)}
	var out bytes.Buffer
	var times WriteTimes
	var client Client
	set := Set{Clock: clock.read, Slow: SlowLog{Threshold: time.Second, Logger: slog.New(slog.NewJSONHandler(&out, nil))}}
	times.Init(&set)
	zxid := uint64(0)
	write := func(queue, fsync, quorum, apply, reply time.Duration) {
		came := clock.now
		zxid++
		clock.pass(queue)
		times.Given(zxid, zxid, zxid)
		clock.pass(fsync)
		times.Written(zxid, clock.now)
		clock.pass(quorum)
		times.BeginApply(true)
		times.Apply(&Txn{Zxid: zxid})
		clock.pass(apply)
		client.Answered(clock.now)
		if slow := client.Catch(&set, clock.now.Sub(came), clock.now); slow != nil {
			slow.Path = []byte("/a b\n\"" + strings.Repeat("x", 2*slowPath))
			times.Explain(slow, came, clock.now)
		}
		require.Nil(t, client.Written(&set), "the socket gets the answer now")
		clock.pass(reply)
		set.Slow.Tick(clock.now)
		if slow := client.Written(&set); slow != nil {
			set.Slow.Log(slow)
		}
	}
	const ms = time.Millisecond
	write(100*ms, 200*ms, 300*ms, 100*ms, 100*ms)
	require.Empty(t, readLines(t, &out))
	write(100*ms, 2000*ms, 300*ms, 0, 400*ms)
	write(0, 0, 0, 0, 1500*ms)
	path := ("/a b\n\"" + strings.Repeat("x", slowPath))[:slowPath]
	require.Equal(t, []line{
		{Msg: "slow request", Path: path, Took: 2800 * ms, Queue: 100 * ms, Fsync: 2000 * ms, Quorum: 300 * ms, Reply: 400 * ms},
		{Msg: "slow request", Took: 1500 * ms, Reply: 1500 * ms},
	}, readLines(t, &out))
}
