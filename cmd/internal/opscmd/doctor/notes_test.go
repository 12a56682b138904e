package doctor

import (
	"testing"

	"github.com/stretchr/testify/require"

	"quoll/transport/fourletter"
)

// current returns healthy servers that name their release.
func current(n int) []Server {
	all := ensemble(n)
	for i := range all {
		all[i].Diagnosis = &fourletter.Diagnosis{ID: uint64(i + 1), Release: "v1.0.0"}
	}
	return all
}

func TestEveryGapIsReported(t *testing.T) {
	require.Empty(t, Skipped(current(3), nil))
	for want, change := range map[string]func(*Server){
		"^s2: mntr is not in the whitelist, so disks.*certificates.*=srvr,mntr,conf": func(s *Server) { s.Numbers, s.Settings = nil, nil },
		"^s2: conf is not in the whitelist, so individual settings":                  func(s *Server) { s.Settings = nil },
		"^s2: Apache ZooKeeper .* free disk space":                                   func(s *Server) { s.Version, s.Diagnosis = "3.9.4-abc", nil },
		"^s2: it was not serving":                                                    func(s *Server) { lost(s, Idle, "") },
	} {
		all := current(3)
		change(&all[1])
		skips := Skipped(all, nil)
		require.Len(t, skips, 1, want)
		require.Regexp(t, want, skips[0].String())
	}
	all := current(3)
	lost(&all[1], Unreachable, "connection refused")
	require.Empty(t, Skipped(all, Examine(all, all)), "the finding says it")
}

func TestNotesNameEachFactOnce(t *testing.T) {
	all := current(4)
	all[1].Diagnosis.Release, all[1].Version = "v1.1.0", "3.9.7-quoll-5678"
	all[3].Diagnosis = nil
	require.Equal(t, []string{"s1, s3: Quoll v1.0.0", "s2: Quoll v1.1.0"}, Releases(all))
	require.Equal(t, []string{"s2: has version v1.1.0, others have v1.0.0"}, found(versions(all)))

	all[0].Diagnosis.Ineffective = []string{"a", "b"}
	all[2].Diagnosis.Ineffective = []string{"b"}
	require.Equal(t, []string{"s1: a", "s1, s3: b"}, Ineffective(all))
}
