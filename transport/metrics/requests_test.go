package metrics

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"
)

// A Batch counts like somebody who adds up each request.
func TestBatch(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		set := Set{Clock: time.Now}
		ops, reads, bytes := map[uint8]int64{}, map[string]int64{}, int64(0)
		for range rapid.IntRange(1, 4).Draw(t, "batches") {
			b := set.Begin(time.Now())
			for range rapid.IntRange(0, 20).Draw(t, "requests") {
				op := rapid.Uint8Range(0, 3).Draw(t, "op")
				path := rapid.SampledFrom([]string{"/", "/a", "/a/b", "/ab", "/b"}).Draw(t, "path")
				b.AddResponse(10)
				b.Request(100, op)
				b.Read([]byte(path), 10, true)
				ops[op]++
				reads[string(top([]byte(path)))]++
				bytes += 100
			}
			b.End()
		}
		require.Equal(t, bytes, set.BytesReceived.Load())
		for op, n := range ops {
			require.Equal(t, n, set.Ops[op].Load())
		}
		for name, n := range reads {
			require.Equal(t, n, set.Subtrees.Of([]byte("/"+name)).Reads.Load(), name)
			require.Equal(t, n*10, set.Subtrees.Of([]byte("/"+name)).ReadBytes.Load(), name)
		}
	})
}

// Clients choose the names of top-level znodes. Only some have counters of their own, and room is made for new ones.
func TestSubtreesAreLimited(t *testing.T) {
	var s Subtrees
	for i := range 1000 {
		s.Of(fmt.Appendf(nil, "/n%d/x", i)).Writes.Add(1)
	}
	all := s.all()
	require.Len(t, all, SubtreeLimit+1)
	require.Equal(t, OtherSubtrees, s.label(all[SubtreeLimit]))
	require.EqualValues(t, 1000-SubtreeLimit, all[SubtreeLimit].total())
	s.forget()
	s.Of([]byte("/n0")).Reads.Add(1)
	s.forget()
	require.Len(t, s.all(), 2, "n0, which was used since, and the others")
	s.Of([]byte("/new")).Reads.Add(1)
	require.Len(t, s.all(), 3)
}

// To count allocates nothing.
func TestCountingAllocatesNothing(t *testing.T) {
	var set Set
	var times WriteTimes
	var client Client
	set.Clock, set.Slow.Threshold = time.Now, time.Second
	times.Init(&set)
	path, zxid := []byte("/app/x"), uint64(0)
	require.Zero(t, testing.AllocsPerRun(1000, func() {
		now := time.Now()
		b := set.Begin(now)
		b.AddResponse(100)
		b.Request(50, 4)
		b.Read(path, 100, !client.Wait(1, true, now))
		b.End()
		client.Waiting(0, &set)
		zxid++
		times.Given(zxid, zxid, zxid)
		times.Written(zxid, now)
		times.BeginApply(true)
		times.Apply(&Txn{Zxid: zxid, Path: path, Bytes: 100})
		times.Event(Created)
		times.Answered(now, times.Now())
		client.Answered(now)
		client.Catch(&set, set.Clock().Sub(now), now)
		client.Written(&set)
		times.Publish()
	}))
}

// Reads that wait behind a write are timed from their arrival.
func TestReadsThatWait(t *testing.T) {
	set := Set{Clock: time.Now}
	var c Client
	came := time.Now().Add(-time.Second)
	require.True(t, c.Wait(1, true, came))
	require.True(t, c.Wait(2, true, came))
	require.False(t, c.Wait(2, true, came), "this one was answered at once")
	require.True(t, c.Wait(3, false, came), "a ping")
	c.Waiting(2, &set)
	require.EqualValues(t, 1, set.Reads.read().count)
	c.Waiting(0, &set)
	d := set.Reads.read()
	require.EqualValues(t, 2, d.count)
	require.GreaterOrEqual(t, d.sum, int64(2e6))
}
