package cluster

import (
	"os"
	"syscall"
	"time"
)

// Kill sends SIGKILL to server i to simulate a crash.
func (c *Cluster) Kill(i int) { c.KillTogether([]int{i}) }

// KillTogether sends SIGKILL to all the servers before it waits for any of them.
func (c *Cluster) KillTogether(servers []int) { c.TimedKill(servers...) }

// TimedKill is KillTogether, and reports by when the signals had been sent. A traced process may
// take much longer to exit.
func (c *Cluster) TimedKill(servers ...int) (sent time.Time) {
	var strays []status // found first, because nothing links them to a parent that has exited
	for _, i := range servers {
		if pid := c.Pid(i); pid != 0 && c.servers[i].process.group {
			_, found := family(processTable(), pid)
			strays = append(strays, found...)
		}
	}

	var killed []*server
	for _, i := range servers {
		c.signal(i, syscall.SIGKILL, false)
		if s := c.servers[i]; s.process != nil {
			killed = append(killed, s)
		}
	}
	for _, s := range strays {
		s.kill()
	}
	sent = time.Now()

	for _, s := range killed {
		<-s.process.exited
		s.process = nil
	}
	for _, s := range strays {
		for alive(s.pid, s.group) {
			time.Sleep(poll)
		}
	}
	return sent
}

func (s status) kill() {
	p, err := os.FindProcess(s.pid)
	if err != nil {
		return
	}
	if alive(s.pid, s.group) { // otherwise the ID may be another process's by now
		_ = p.Kill() // it may just have exited
	}
	_ = p.Release()
}
