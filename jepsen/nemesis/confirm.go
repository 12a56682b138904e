package nemesis

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"time"
)

// A fault counts only if its effect was observed. Each confirm function sets attack.unconfirmed
// otherwise.

var errNotRunning = errors.New("the server is not running")

// confirmUp checks that there is a server to kill or pause.
func (a *attack) confirmUp(server int) {
	if !a.target.Running(server) {
		a.unconfirmed = errNotRunning.Error()
	}
}

// downTimeout is how long a server that should be down gets to prove that it is not.
const downTimeout = 250 * time.Millisecond

// confirmDown checks that a killed or paused server no longer responds.
func (a *attack) confirmDown(server int) {
	if why := a.survived(server); why != "" {
		a.unconfirmed = why
	}
}

// survived returns "" unless a killed or paused server still responds. It would if the signal
// reached only a wrapper, such as docker run.
func (a *attack) survived(server int) string {
	for range 4 { // on a busy machine, SIGSTOP takes a while to stop every thread
		ctx, cancel := context.WithTimeout(context.WithoutCancel(a.ctx), downTimeout)
		down := a.target.Mode(ctx, server) == ""
		cancel()
		if down {
			return ""
		}
		a.sleep(a.ctx, servingPoll)
	}
	return fmt.Sprintf("server %d still passed its readiness probe", server+1)
}

// confirmData checks that a server keeps its data where the disk faults are injected.
func (a *attack) confirmData(server int) {
	entries, _ := os.ReadDir(a.target.DataDir(server)) // unreadable is as good as empty
	if !slices.ContainsFunc(entries, func(e os.DirEntry) bool { return !slices.Contains(keptFiles, e.Name()) }) {
		a.unconfirmed = "the server has no files in its data directory"
	}
}

// confirmClock checks that a server runs in another time namespace than this process.
func (a *attack) confirmClock(server int) {
	own, _ := os.Readlink("/proc/self/ns/time")
	for _, pid := range a.pids(server) {
		if space, err := os.Readlink(fmt.Sprintf("/proc/%d/ns/time", pid)); err == nil && space != own {
			return
		}
	}
	a.unconfirmed = "the server was not running in a time namespace"
}

// pids returns the processes of a server.
func (a *attack) pids(server int) []int {
	if t, ok := a.target.(interface{ Pids(server int) []int }); ok {
		return t.Pids(server)
	}
	if pid := a.target.Pid(server); pid != 0 {
		return []int{pid}
	}
	return nil
}

// meter is a network that counts the traffic that it disturbs, as both in package network do.
type meter interface{ Disturbed(from, to int) int64 }

// cut cuts one direction of a link.
func (a *attack) cut(from, to int) {
	a.watchLink(from, to)
	a.Network.Cut(from, to)
}

// watchLink notes a link that the fault is about to disturb.
func (a *attack) watchLink(from, to int) {
	if m, ok := a.Network.(meter); ok {
		if a.links == nil {
			a.links = map[[2]int]int64{}
		}
		if _, watched := a.links[[2]int{from, to}]; !watched {
			a.links[[2]int{from, to}] = m.Disturbed(from, to)
		}
	}
}

// healNetwork returns the undo function of a network fault.
func (a *attack) healNetwork() (func() error, error) {
	return func() error {
		a.Network.Heal()
		a.confirmTraffic()
		return nil
	}, nil
}

// confirmTraffic checks that a network fault met some traffic, which it does not if the servers
// bypass the network.
func (a *attack) confirmTraffic() {
	m, ok := a.Network.(meter)
	if !ok {
		return
	}
	for link, before := range a.links {
		if m.Disturbed(link[0], link[1]) > before {
			return
		}
	}
	a.unconfirmed = "no traffic was dropped or delayed"
}
