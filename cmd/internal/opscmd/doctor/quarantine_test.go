package doctor

import (
	"testing"

	"github.com/stretchr/testify/require"

	"quoll/transport/fourletter"
)

func TestQuarantineIsOnlyANote(t *testing.T) {
	all := ensemble(3)
	all[1].Diagnosis = &fourletter.Diagnosis{Quarantined: []string{"0001-T-snapshot-a-0x1", "0002-T-repaired-a-0x2"}}
	require.Empty(t, Examine(all, later(all)))
	notes := Quarantined(all)
	require.Len(t, notes, 1)
	require.Contains(t, notes[0], "s2: has quarantined data since it started, in quarantine/0002-T-repaired-a-0x2 and 1 more. Before")

	all[1].State = Idle
	require.Empty(t, Quarantined(all), "its files move only when a leader syncs it")
}
