package verdict_test

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"quoll/jepsen/verdict"
)

func TestCaveatAccompaniesTheVerdict(t *testing.T) {
	const caveat = "flushes were not tested"
	r := &verdict.Report{Title: "a run", Verdict: verdict.Valid, Caveat: caveat}
	var text, page, junit, invalid strings.Builder
	require.NoError(t, r.WriteText(&text))
	require.Equal(t, "a run; "+caveat+"\n  verdict: valid, but "+caveat+"\n", text.String())
	require.NoError(t, r.WriteHTML(&page, ""))
	require.Contains(t, page.String(), "valid, but "+caveat+"</h1>")
	require.NoError(t, verdict.WriteJUnit(&junit, r))
	require.Contains(t, junit.String(), `<skipped message="`+caveat)

	r.Verdict = verdict.Invalid
	require.NoError(t, r.WriteText(&invalid))
	require.NotContains(t, invalid.String(), caveat)
}
