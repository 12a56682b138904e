package doctor

import (
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"quoll/transport/fourletter"
)

func TestAdviceForEmptyServers(t *testing.T) {
	const (
		guarded, strict = fourletter.StartsWithAllVoters, fourletter.StartDisabled
		plain, hadData  = fourletter.StartsWithQuorum, fourletter.StartRuledOut
		down            = fourletter.FirstStart("down")
		ifNew           = "served before, mount the disks.* If it is new, "
	)
	for _, c := range []struct {
		voters      [3]fourletter.FirstStart
		want, never string
	}{
		{[3]fourletter.FirstStart{guarded, guarded, down}, "^start .*" + ifNew + ".*needs all voters", "recover"},
		{[3]fourletter.FirstStart{plain, down, down}, ifNew + ".*a majority", "recover"},
		{[3]fourletter.FirstStart{strict, strict, strict}, ifNew + "set .* on zoo1, zoo2, zoo3 .*restart.*restore", "recover"},
		{[3]fourletter.FirstStart{guarded, strict, guarded}, ifNew + "set .* on zoo2 ", "recover"},
		{[3]fourletter.FirstStart{guarded, guarded, guarded}, ifNew + ".*no observer may hold data", "=true"},
		{[3]fourletter.FirstStart{guarded, guarded, hadData}, "^mount the disks.*quoll recover", "is new"},
		{[3]fourletter.FirstStart{guarded, hadData, down}, "^start .*quoll recover", "is new"},
	} {
		var servers []Server
		var unreachable []uint64
		for i, start := range c.voters {
			if start == down {
				unreachable = append(unreachable, uint64(i+1))
			}
		}
		for i, start := range c.voters {
			s := Server{Name: fmt.Sprint("zoo", i+1), State: Unreachable}
			if start != down {
				s.State = Idle
				s.Diagnosis = &fourletter.Diagnosis{
					ID: uint64(i + 1), Voters: []uint64{1, 2, 3}, Unreachable: unreachable,
					Condition: fourletter.Unsynced, FirstStart: start,
				}
			}
			servers = append(servers, s)
		}
		f := Examine(servers, servers)[0]
		require.True(t, strings.HasPrefix(f.Fact, "no quorum"), f.Fact)
		require.Regexp(t, c.want, f.Remedy, c.voters)
		require.NotContains(t, f.Remedy, c.never, c.voters)
	}
}
