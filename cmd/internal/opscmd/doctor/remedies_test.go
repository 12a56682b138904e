package doctor

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// dangers pairs advice that can destroy data with the caution that must accompany it.
var dangers = map[string]string{
	`create it again`:              `only if it is a lock or an election.*ClickHouse`,
	`free some space`:              `never delete log\.\* or snapshot\.\*`,
	`delete znodes`:                `that no application needs`,
	`replace the disk`:             `one server at a time.*standalone`,
	`quoll certs`:                  `directory that holds its CA`,
	`them the same server.n lines`: `back up (each|both)`,
}

func TestDangerousRemediesCarryTheirCaution(t *testing.T) {
	alone := ensemble(3)
	for i := range alone {
		alone[i].Mode = "standalone"
	}
	all := separateEnsembles(alone)
	for _, row := range problems {
		servers := ensemble(3)
		row.make(servers)
		all = append(all, Examine(servers, later(servers))...)
	}
	for advice, caution := range dangers {
		t.Run(advice, func(t *testing.T) {
			given := false
			for _, f := range all {
				if strings.Contains(strings.ToLower(f.Remedy), advice) {
					given = true
					require.Regexp(t, "(?i)"+caution, f.Remedy)
				}
			}
			require.True(t, given, "no remedy gives this advice")
		})
	}
}
