package doctor

import (
	"testing"

	"github.com/stretchr/testify/require"

	"quoll/transport/fourletter"
)

func TestSettingsThatDifferAreNamed(t *testing.T) {
	all := ensemble(3)
	for i := range all {
		all[i].Diagnosis = &fourletter.Diagnosis{ID: uint64(i + 1), Settings: []fourletter.Setting{
			{Key: "syncLimit", Hash: 5, Value: "5"}, {Key: "skipACL", Hash: 1, Value: "no"}, {Key: "security.auth_to_local", Hash: 1},
		}}
	}
	require.Empty(t, settings(all))

	set(&all[1], "settings_hash", 5)
	all[1].Settings["syncLimit"] = "7"
	all[1].Diagnosis.Settings[0] = fourletter.Setting{Key: "syncLimit", Hash: 7, Value: "7"}
	all[1].Diagnosis.Settings[1] = fourletter.Setting{Key: "skipACL", Hash: 2, Value: "yes"}
	set(&all[2], "settings_hash", 6)
	all[2].Diagnosis.Settings[2].Hash = 2
	require.Equal(t, []string{
		"s2: has different settings: syncLimit=7, others have 5; skipACL=yes, others have no",
		"s3: has different settings: another value of security.auth_to_local",
	}, found(settings(all)))
	require.NotContains(t, settings(all)[1].Remedy, "compare the files")

	for i := range all { // without conf
		all[i].Settings = nil
		for j := range all[i].Diagnosis.Settings {
			all[i].Diagnosis.Settings[j].Value = ""
		}
	}
	require.Equal(t, "s2: has different settings: another value of syncLimit; another value of skipACL", found(settings(all))[0])

	for i := range all { // diag has failed
		all[i].Diagnosis = nil
	}
	require.Contains(t, settings(all)[0].Remedy, "compare the files")
}

func TestLargeRequestMayBeFromClickHouse(t *testing.T) {
	found := clients(&Server{Numbers: map[string]float64{"large_requests_last_hour": 1}})
	require.Len(t, found, 1)
	require.Contains(t, found[0].Remedy, "max_block_size")
}
