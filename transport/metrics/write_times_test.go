package metrics

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// testClock is moved by the test.
type testClock struct{ now time.Time }

func (c *testClock) read() time.Time { return c.now }

func (c *testClock) pass(d time.Duration) { c.now = c.now.Add(d) }

// A write is in the disk's queue for 2 ms, and so on. The stages add up to its whole time.
func TestStagesOfAWrite(t *testing.T) {
	clock := testClock{time.UnixMilli(1e12)}
	var set Set
	var times WriteTimes
	set.Clock = clock.read
	times.Init(&set)
	came := clock.now
	clock.pass(2 * time.Millisecond)
	times.Turn(clock.now)
	times.Given(101, 110, 7)
	clock.pass(4 * time.Millisecond)
	times.Written(6, clock.now) // these are others
	clock.pass(4 * time.Millisecond)
	times.Written(7, clock.now)
	clock.pass(16 * time.Millisecond)
	times.Given(111, 111, 8)
	times.BeginApply(true)
	for zxid := uint64(101); zxid <= 110; zxid++ {
		times.Apply(&Txn{Zxid: zxid, TimeMs: came.UnixMilli(), Path: []byte("/a/b"), Bytes: 100})
		times.Event(DataChanged)
		times.Event(DataChanged)
		times.Answered(came, times.Now())
	}
	clock.pass(32 * time.Millisecond)
	for range clockUses {
		times.Now()
	}
	times.Answered(came, times.Now())
	times.Publish()
	for stage, want := range map[Stage]int64{Queue: 2000 * 11, Fsync: 8000 * 11, Quorum: 16000 * 11, Apply: 32000} {
		d := set.Stages[stage].read()
		require.Equal(t, []int64{11, want}, []int64{d.count, d.sum}, stage)
	}
	require.EqualValues(t, 26000*11+32000, set.Updates.read().sum)
	require.EqualValues(t, 24000*10, set.Acked.read().sum)
	require.EqualValues(t, 26000*10, set.Propagated.read().sum)
	events := set.Watches[DataChanged].read()
	require.Equal(t, []int64{10, 20}, []int64{events.count, events.sum}, "two events for each txn")
	a := set.Subtrees.Of([]byte("/a"))
	require.Equal(t, []int64{10, 1000}, []int64{a.Writes.Load(), a.WrittenBytes.Load()})
}

// The txns of a leader's snapshot were never given to this disk, so only their whole time is known.
func TestTxnsThatWereNotWritten(t *testing.T) {
	clock := testClock{time.UnixMilli(1e12)}
	var set Set
	var times WriteTimes
	set.Clock = clock.read
	times.Init(&set)
	times.Given(1, 5, 1) // a later leader has other txns in their place
	times.Given(20, 20, 2)
	times.Written(2, clock.now)
	times.BeginApply(true)
	times.Apply(&Txn{Zxid: 10, Expired: true})
	times.Answered(clock.now, times.Now())
	times.Publish()
	require.Zero(t, set.Stages[Fsync].read().count)
	require.EqualValues(t, 1, set.Updates.read().count)
	require.EqualValues(t, 1, set.Expired.Load())
	times.Apply(&Txn{Zxid: 20})
	times.Answered(clock.now, times.Now())
	times.Publish()
	require.EqualValues(t, 1, set.Stages[Fsync].read().count)
}

// What is given to the disk and applied leaves nothing behind.
func TestWriteTimesStaySmall(t *testing.T) {
	var set Set
	var times WriteTimes
	set.Clock = time.Now
	times.Init(&set)
	for i := range uint64(10000) {
		times.Given(i*10, i*10+9, i)
		times.Written(i, time.Now())
		times.BeginApply(false)
		times.Apply(&Txn{Zxid: i * 10})
	}
	require.Less(t, cap(times.writes), 1000)
}

func TestRoles(t *testing.T) {
	clock := testClock{time.UnixMilli(1e12)}
	var set Set
	var roles Roles
	roles.Start(&set, clock.now)
	change := func(after time.Duration, to Role, cause string) {
		clock.pass(after)
		roles.Change(to, cause, clock.now)
	}
	change(time.Second, Role{}, "")
	change(2*time.Second, Role{Serves: true}, "")
	change(time.Hour, Role{Looking: true}, "leader_gone")
	change(4*time.Second, Role{Leads: true}, "")
	change(8*time.Second, Role{Leads: true, Serves: true}, "")
	change(time.Hour, Role{Leads: true, Serves: true}, "")
	sums := map[string]int64{}
	for name, h := range map[string]*Histogram{"election": &set.Elections, "unavailable": &set.Unavailable, "synced": &set.Synced} {
		sums[name] = h.read().sum / 1e6
	}
	require.Equal(t, map[string]int64{"election": 1 + 4, "unavailable": 3 + 12, "synced": 2}, sums)
	require.EqualValues(t, 2, set.Lookings.Load())
	require.Equal(t, []Sample{{Label: "start", Value: 1}, {Label: "leader_gone", Value: 1}}, set.Causes.samples())

	change(time.Hour, Role{Serves: true, Number: 2}, "removed") // an election between two looks
	require.EqualValues(t, 3, set.Lookings.Load())
	require.EqualValues(t, 3, set.Elections.read().count)
	require.EqualValues(t, 3, set.Unavailable.read().count)
}
