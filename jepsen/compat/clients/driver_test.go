//go:build zookeeper && linux

package clients

import (
	"bufio"
	"io"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"quoll/jepsen/cluster"
)

// A client that has overlooked a response finds it when it next pings, after a third of the session
// timeout. That is later than stallLimit, which in turn is far more than a busy machine needs.
// The Java client pings every ten seconds at the least, so only a stall that outlasts a ping shows.
const (
	sessionTimeout = 4 * time.Minute
	stallLimit     = time.Minute
)

// driver is a client in a child process. The package comment describes its input and output.
type driver struct {
	t   *testing.T
	in  io.WriteCloser
	out chan string
}

// startDriver runs a driver, whose log goes to dir.
func startDriver(t *testing.T, dir string, argv []string) *driver {
	log, err := os.Create(filepath.Join(dir, "client.log"))
	require.NoError(t, err)
	defer log.Close()
	cmd := exec.CommandContext(t.Context(), argv[0], argv[1:]...)
	cmd.Stderr = log
	in, err := cmd.StdinPipe()
	require.NoError(t, err)
	out, err := cmd.StdoutPipe()
	require.NoError(t, err)
	require.NoError(t, cluster.StartGroup(cmd))
	t.Cleanup(func() { cmd.Wait() })

	d := &driver{t: t, in: in, out: make(chan string, 2*watches)}
	go func() {
		defer close(d.out)
		for lines := bufio.NewScanner(out); lines.Scan(); {
			d.out <- lines.Text()
		}
	}()
	return d
}

// send starts the calls together.
func (d *driver) send(calls ...string) {
	_, err := io.WriteString(d.in, strings.Join(calls, "\n")+"\n")
	require.NoError(d.t, err, "the driver has exited; see client.log")
}

// next returns the driver's next line. If the deadline comes first, the step has stalled.
func (d *driver) next(step, awaited string, deadline time.Time) string {
	d.t.Helper()
	select {
	case line, ok := <-d.out:
		if !ok {
			d.t.Fatalf("%s: the driver exited before %q; see client.log", step, awaited)
		}
		return line
	case <-time.After(time.Until(deadline)):
		d.t.Fatalf("%s: stalled for %v without %q", step, stallLimit, awaited)
		return ""
	}
}

// expect requires that the next lines are these, in any order.
func (d *driver) expect(step string, lines ...string) {
	d.t.Helper()
	missing := map[string]int{}
	for _, line := range lines {
		missing[line]++
	}
	deadline := time.Now().Add(stallLimit)
	for len(missing) > 0 {
		awaited := slices.Min(slices.Collect(maps.Keys(missing)))
		line := d.next(step, awaited, deadline)
		if missing[line] == 0 {
			d.t.Fatalf("%s: got %q while waiting for %q", step, line, awaited)
		}
		if missing[line]--; missing[line] == 0 {
			delete(missing, line)
		}
	}
}

// session waits until the client is connected, and returns its session's ID. Calls may fail until
// then, because a client notices a lost connection only some time after the fault.
func (d *driver) session(step string) string {
	d.t.Helper()
	const connected = "get /small 10"
	deadline := time.Now().Add(stallLimit)
	for {
		d.send("get /small")
		line := d.next(step, connected, deadline)
		if line == connected {
			break
		}
		if !strings.HasPrefix(line, "error ") || time.Now().After(deadline) {
			d.t.Fatalf("%s: got %q while waiting for %q", step, line, connected)
		}
	}
	d.send("session")
	return d.next(step, "session", deadline)
}

// close ends the session.
func (d *driver) close() {
	d.t.Helper()
	require.NoError(d.t, d.in.Close())
	d.expect("close", "closed")
}
