package membership_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"

	_ "quoll/internal/dev/proptest"
	"quoll/zab"
	"quoll/zab/membership"
)

// What clients are shown can be given back as a whole list, and means the same.
func TestWholeListAsShown(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		l := drawList(t)
		if l.Alone != 0 {
			t.Skip("it shows no list")
		}
		for i := range l.Servers {
			l.Servers[i].Address = fmt.Sprintf("s%d:2888:3888", i)
		}
		text := membership.Shown(l.Append(nil))
		if rapid.Bool().Draw(t, "commas") {
			text = []byte(strings.ReplaceAll(string(text), "\n", ", "))
		}
		got, err := (&membership.List{HistoryID: 7}).Change(membership.Change{Members: text, Joining: []byte("not read")})
		require.NoError(t, err)
		l.HistoryID = 7
		require.Equal(t, l, got)
	})
}

// Servers leave and join: those who are not named stay as they are.
func TestPartsOfAList(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		numbers := rapid.SliceOfNDistinct(rapid.IntRange(1, 9), 1, 9, rapid.ID)
		before, join, leave := numbers.Draw(t, "before"), numbers.Draw(t, "join"), numbers.Draw(t, "leave")
		old := membership.List{}
		for _, n := range before {
			old.Servers = append(old.Servers, membership.Server{ID: zab.ServerID(n), Address: fmt.Sprintf("old%d:1:2", n), Client: "0.0.0.0:2181"})
		}
		old.Sort()
		kept := slices.Clone(old.Servers)
		var joining, leaving []string
		want := map[zab.ServerID]string{}
		for _, s := range old.Servers {
			want[s.ID] = s.Address
		}
		for _, n := range leave {
			leaving = append(leaving, fmt.Sprint(n))
			delete(want, zab.ServerID(n))
		}
		for _, n := range join {
			joining = append(joining, fmt.Sprintf("server.%d=new%d:1:2;2181", n, n))
			want[zab.ServerID(n)] = fmt.Sprintf("new%d:1:2", n)
		}
		next, err := old.Change(membership.Change{Joining: []byte(strings.Join(joining, ",")), Leaving: []byte(strings.Join(leaving, ","))})
		require.NoError(t, err)
		got := map[zab.ServerID]string{}
		for _, s := range next.Servers {
			got[s.ID] = s.Address
		}
		require.Equal(t, want, got)
		require.Equal(t, kept, old.Servers, "the list that is changed stays as it is")
	})
}

func FuzzChange(f *testing.F) {
	f.Add("server.4=d:1:2:observer;[::1]:2181", "1,2", "", false)
	f.Add("", "", "server.1=a:1:2\ngroup.1=1\nweight.1=2\nversion=5", true)
	f.Fuzz(func(t *testing.T, joining, leaving, members string, whole bool) {
		c := membership.Change{Joining: []byte(joining), Leaving: []byte(leaving)}
		if whole {
			c.Members = []byte(members)
		}
		old := membership.List{Servers: []membership.Server{{ID: 1, Address: "a:1:2"}, {ID: 2, Address: "b:1:2"}}}
		next, err := old.Change(c)
		if err != nil {
			return
		}
		again, err := membership.Parse(next.Append(nil))
		require.NoError(t, err)
		require.Equal(t, next.Append(nil), again.Append(nil))
	})
}
