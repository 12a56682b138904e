package log

import (
	"reflect"
	"testing"

	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"

	"quoll/zab"
)

// TestVerdictsCoverEverything: any finding about a segment has exactly one row, and each row some
// finding.
func TestVerdictsCoverEverything(t *testing.T) {
	used := map[string]int{}
	for h := range numHeaderStates {
		for bits := range 16 {
			f := segmentCondition{
				header: h, newest: bits&1 != 0, needed: bits&2 != 0, corrupt: bits&4 != 0, wasDurable: bits&8 != 0,
			}
			var names []string
			for _, v := range recoveryRules {
				if v.matches(f) {
					names = append(names, v.name)
				}
			}
			require.Len(t, names, 1, "%+v: %v", f, names)
			require.Equal(t, names[0], f.rule().name)
			used[names[0]]++
		}
	}
	require.Len(t, used, len(recoveryRules))
}

// TestVerdicts spells out what the table must say, whatever its rows.
func TestVerdicts(t *testing.T) {
	whole := segmentCondition{header: headerGood}
	require.Equal(t, "intact", whole.rule().name)
	for name, f := range map[string]segmentCondition{
		"torn tail":                     {header: headerGood, corrupt: true, newest: true},
		"corruption of durable records": {header: headerGood, corrupt: true, newest: true, wasDurable: true},
		"segment never begun":           {header: headerMissing, newest: true},
		"lost header":                   {header: headerMissing, newest: true, needed: true},
	} {
		require.Equal(t, name, f.rule().name)
	}
	middle := segmentCondition{header: headerGood, corrupt: true}
	require.Equal(t, "corruption of durable records", middle.rule().name)
	require.Equal(t, "lost header", (segmentCondition{}).rule().name)
}

// Any startCondition has exactly one row, and each row some condition. TestEveryStart checks what
// the rows do.
func TestStartRulesCoverEverything(t *testing.T) {
	var f startCondition
	facts := []*bool{
		&f.hasLog, &f.initialize, &f.mustSync, &f.alone, &f.autocreate, &f.misplaced, &f.snapshots, &f.zookeeper,
		&f.endLost, &f.otherLog, &f.otherOwner, &f.unused, &f.ranAlone, &f.wasSilent,
	}
	require.Len(t, facts, reflect.TypeOf(f).NumField()-1, "list every fact but former")
	used := map[string]bool{}
	for f.former = range numFormerLogDirs {
		for bits := range 1 << len(facts) {
			for i, fact := range facts {
				*fact = bits>>i&1 != 0
			}
			var names []string
			for _, rule := range startRules {
				if rule.matches(f) {
					names = append(names, rule.name)
				}
			}
			require.Equal(t, []string{f.rule().name}, names, "%+v", f)
			used[names[0]] = true
		}
	}
	require.Len(t, used, len(startRules))
}

func drawFold(t *rapid.T) *replayState {
	zxid := func(name string) zab.Zxid {
		return zab.MakeZxid(zab.Epoch(rapid.IntRange(0, 3).Draw(t, name)), uint64(rapid.IntRange(0, 3).Draw(t, name)))
	}
	f := &replayState{accepted: zab.Epoch(rapid.IntRange(0, 3).Draw(t, "accepted"))}
	f.current = zab.Epoch(rapid.IntRange(0, int(f.accepted)).Draw(t, "current"))
	f.branch = newBranch(zxid("base"))
	if rapid.Bool().Draw(t, "installing") {
		b := newBranch(zxid("aside"))
		f.installing = &b
	}
	for range rapid.IntRange(0, 4).Draw(t, "txns") {
		if z := zxid("txn"); f.activeBranch().history.Last().Precedes(z) {
			f.activeBranch().add(z, nil, recordLocation{})
		}
	}
	return f
}

// TestFoldIsATable: any record meets exactly one row, and one that is refused changes nothing.
func TestFoldIsATable(t *testing.T) {
	used := map[string]bool{}
	rapid.Check(t, func(t *rapid.T) {
		for range 150 {
			f := drawFold(t)
			r := record{kind: uint8(rapid.IntRange(1, len(replayRules)-1).Draw(t, "kind"))}
			r.value = uint64(zab.MakeZxid(zab.Epoch(rapid.IntRange(0, 4).Draw(t, "e")), uint64(rapid.IntRange(0, 4).Draw(t, "c"))))
			if r.kind == uint8(zab.RecordAcceptedEpoch) || r.kind == uint8(zab.RecordCurrentEpoch) {
				r.value = rapid.SampledFrom([]uint64{0, 1, 2, 3, 4, 1 << 30}).Draw(t, "epoch")
			}
			var names []string
			for _, s := range replayRules[r.kind] {
				if s.matches(f, &r) {
					names = append(names, s.name)
				}
			}
			require.Len(t, names, 1, "%+v %+v", f, r)
			used[names[0]] = true
			last, newest, before := f.branch.history.Last(), f.activeBranch().history.Last(), *f
			if f.apply(&r, recordLocation{}) != nil {
				require.Equal(t, last, f.branch.history.Last())
				require.Equal(t, newest, f.activeBranch().history.Last())
				require.Equal(t, before.accepted, f.accepted)
				require.Equal(t, before.current, f.current)
			}
			require.LessOrEqual(t, f.current, f.accepted)
		}
	})
	rows := 0
	for _, s := range replayRules {
		rows += len(s)
	}
	require.Len(t, used, rows, "rows that no record met: %v", used)
	require.Error(t, new(replayState).apply(&record{kind: 200}, recordLocation{}))
	require.Error(t, new(replayState).apply(&record{}, recordLocation{}))
}
