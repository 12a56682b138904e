package opscmd

import (
	"slices"
	"time"

	"quoll/cmd/internal/cli"
	"quoll/cmd/internal/opscmd/doctor"
	"quoll/transport/fourletter"
)

// Busy ZooKeeper servers are sampled up to countRounds more times, countPause apart, to catch them
// at the same zxid.
const (
	countRounds = 40
	countPause  = 25 * time.Millisecond
)

// countZnodes completes the Counts of now with those of before and, while a comparison is
// undecided, with further replies. It gives up after --timeout.
func (d *doctorCmd) countZnodes(c *cli.Console, before, now []doctor.Server) error {
	var countable []*doctor.Server
	for i := range now {
		if now[i].Countable() && before[i].Countable() {
			now[i].Counts = slices.Concat(before[i].Counts, now[i].Counts)
			countable = append(countable, &now[i])
		}
	}

	deadline := time.Now().Add(d.Timeout)
	for round := 0; round < countRounds && doctor.NeedsCounts(now) && time.Now().Before(deadline); round++ {
		_, err := askAll(c, countable, func(s *doctor.Server) error {
			response, err := d.ask(c, s.Name, "srvr") // without it the comparison may be reported as skipped
			if status := fourletter.ReadSrvr(response); status.Mode == s.Mode {
				s.Counts = append(s.Counts, doctor.Count{Zxid: status.Zxid, Znodes: status.Znodes})
			}
			return err
		})
		if err != nil {
			return err
		}
		time.Sleep(countPause)
	}
	return nil
}
