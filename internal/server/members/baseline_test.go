package members

import (
	"testing"

	"github.com/stretchr/testify/require"

	"quoll/zab"
	"quoll/zab/membership"
)

func TestOnlyItsOwnEditOfTheVotersIsABaseline(t *testing.T) {
	const replaced zab.Zxid = 100
	for name, c := range map[string]struct {
		vary func(*voterEdit, *membership.List)
		own  bool
	}{
		"its own edit":                {func(*voterEdit, *membership.List) {}, true},
		"made while it was down":      {func(e *voterEdit, _ *membership.List) { e.since = 0 }, true},
		"recorded after the change":   {func(e *voterEdit, _ *membership.List) { e.since = replaced + 1 }, true},
		"a stale list that matches":   {func(e *voterEdit, _ *membership.List) { e.since = replaced - 1 }, false},
		"a new server":                {func(e *voterEdit, _ *membership.List) { e.self, e.firstSeen = 4, true }, true},
		"a voter with a new disk":     {func(e *voterEdit, _ *membership.List) { e.firstSeen = true }, false},
		"a standalone server's edit":  {func(_ *voterEdit, l *membership.List) { l.Old = nil }, true},
		"a client's request":          {func(_ *voterEdit, l *membership.List) { l.Request.N = 1 }, false},
		"a change to other voters":    {func(_ *voterEdit, l *membership.List) { l.Servers = l.Servers[1:] }, false},
		"a change of addresses alone": {func(e *voterEdit, l *membership.List) { l.Old = e.list }, false},
	} {
		edit := voterEdit{self: 1, list: configOf("file", 1, 2, 3, 4, 5).Membership(), since: replaced}
		change := configOf("copied", 1, 2, 3, 4, 5).Membership()
		change.Old = configOf("old", 1, 2, 3).Membership()
		c.vary(&edit, change)
		require.Equal(t, c.own, edit.asksFor(change, replaced), name)
	}
}
