package linear_test

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// Wherever and however two long values differ, they differ in the proof, and the page has them whole.
func TestLongValuesStayDistinct(t *testing.T) {
	for seed := range uint64(300) {
		rnd := rand.New(rand.NewPCG(seed, 0))
		filler := []string{"a", "é", "ab"}[rnd.IntN(3)]
		head, tail := strings.Repeat(filler, rnd.IntN(300)), strings.Repeat(filler, rnd.IntN(300))
		middle := [][2]string{{"V1", "V2"}, {filler, filler + filler}, {"V1", ""}}[rnd.IntN(3)]
		old, latest := `"`+head+middle[0]+tail+`"`, `"`+head+middle[1]+tail+`"`
		r := check(t, "register", sequential("write "+old+" nil", "write "+latest+" nil", "read nil "+old))
		proof := r.Violations[0].History
		require.NotEqual(t, proof[0].Text, proof[1].Text, seed)
		require.Equal(t, strings.TrimPrefix(proof[0].Text, "write "), strings.TrimPrefix(proof[2].Text, "read → "))
		require.Contains(t, proof[0].Text, middle[0], seed)
		require.Less(t, len([]rune(proof[0].Text)), 200, seed)

		var page strings.Builder
		require.NoError(t, r.WriteHTML(&page, ""))
		require.Contains(t, page.String(), strings.Trim(old, `"`))
		require.Contains(t, page.String(), strings.Trim(latest, `"`))
	}
}

func TestProofNamesWhatIsMissing(t *testing.T) {
	for lost := range 40 {
		var appends, adds, all, kept []string
		for i := range 40 {
			name := fmt.Sprintf("item%02d;", i)
			appends, adds = append(appends, `append "`+name+`" nil`), append(adds, `add "`+name+`" nil`)
			all = append(all, name)
			if i != lost {
				kept = append(kept, name)
			}
		}
		set := func(names []string) string { return `#{"` + strings.Join(names, `","`) + `"}` }
		for model, text := range map[string]string{
			"kv":       sequential(append(appends, `get nil "`+strings.Join(kept, "")+`"`)...),
			"set":      sequential(append(adds, "read nil "+set(kept))...),
			"register": sequential("write "+set(kept)+" nil", "write "+set(all)+" nil", "read nil "+set(kept)),
		} {
			v := check(t, model, text).Violations[0]
			require.Contains(t, v.Text, `What it observed lacks "`+all[lost]+`".`, model)
			read := v.History[len(v.History)-1]
			require.Equal(t, len(kept), strings.Count(read.Whole, "item"), model)
		}
	}
}

// What a later operation has removed or overwritten is not missing.
func TestProofNamesNothingThatWasUndone(t *testing.T) {
	for model, text := range map[string]string{
		"kv":  sequential(`append "a" nil`, `put "b" nil`, `get nil "c"`),
		"set": sequential("add 1 1", "remove 1 1", "read nil #{2}"),
	} {
		require.NotContains(t, check(t, model, text).Violations[0].Text, "lacks", model)
	}
}

// A proof that appends were reordered has two operations that the read shows in the wrong order.
func TestProofShowsBothReorderedAppends(t *testing.T) {
	for seed := range uint64(200) {
		rnd := rand.New(rand.NewPCG(seed, 0))
		order := rnd.Perm(2 + rnd.IntN(5))
		if slices.IsSorted(order) {
			continue
		}
		var ops []string
		read := ""
		for i, shown := range order {
			ops, read = append(ops, fmt.Sprintf(`append "%d;" nil`, i)), read+fmt.Sprintf("%d;", shown)
		}
		var places []int
		for _, o := range check(t, "kv", sequential(append(ops, `get nil "`+read+`"`)...)).Violations[0].History {
			if value, isAppend := strings.CutPrefix(o.Text, "append "); isAppend {
				places = append(places, strings.Index(read, strings.Trim(value, `"`)))
			}
		}
		require.False(t, slices.IsSorted(places), "%s: %v", read, places)
	}
}
