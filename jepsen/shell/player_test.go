package shell_test

import (
	"bytes"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"quoll/jepsen/shell"
)

var plays = flag.Bool("plays", false, "this process plays the plans that TestRuns sends it")

// job is what a player is asked for, as a line of JSON.
type job struct {
	Plan       shell.Plan
	Transcript string
	Keep       bool // the transcript, also if nothing fails
}

// player plays plans in a process of its own, so that a panic or a hang of a server is the failure of one run. The process
// is this test binary again, which runs TestPlayer.
type player struct {
	cmd     *exec.Cmd // nil: there is no process now
	to      io.WriteCloser
	results *json.Decoder
	errs    bytes.Buffer
}

// hangTime is the real time that a run may take on a busy machine. Under the race detector, one
// with TLS needs half a minute of CPU time.
const hangTime = 6 * time.Minute

func (p *player) start() error {
	p.errs.Reset()
	p.cmd = exec.Command(os.Args[0], "-test.run=^TestPlayer$", "-test.timeout=0", "-plays")
	p.cmd.Stdout, p.cmd.Stderr = &p.errs, &p.errs
	from, theirs, err := os.Pipe()
	if err != nil {
		return err
	}
	defer theirs.Close()
	p.cmd.ExtraFiles, p.results = []*os.File{theirs}, json.NewDecoder(from)
	if p.to, err = p.cmd.StdinPipe(); err != nil {
		return err
	}
	return p.cmd.Start()
}

// play plays a plan. A panic and a hang are failures of it.
func (p *player) play(j job) *shell.Result {
	if p.cmd == nil {
		if err := p.start(); err != nil {
			return failed("HARNESS", err.Error())
		}
	}
	err := json.NewEncoder(p.to).Encode(j)
	hangs := time.AfterFunc(hangTime, func() { _ = p.cmd.Process.Signal(syscall.SIGQUIT) }) // it prints its stacks
	r := &shell.Result{}
	if err == nil {
		err = p.results.Decode(r)
	}
	if hung := !hangs.Stop(); err != nil {
		_ = p.cmd.Wait() // why it ended is in errs
		p.cmd = nil
		if hung {
			return failed("hang", p.errs.String())
		}
		return failed("panic", p.errs.String())
	}
	return r
}

func failed(check, text string) *shell.Result {
	return &shell.Result{Failures: []shell.Failure{{Check: check, Text: text[:min(len(text), 8000)]}}}
}

// end ends the process.
func (p *player) end() {
	if p.cmd != nil {
		p.to.Close()
		_ = p.cmd.Wait()
	}
}

// TestPlayer is the process of a player.
func TestPlayer(t *testing.T) {
	if !*plays {
		t.Skip("TestRuns starts it")
	}
	jobs, results := json.NewDecoder(os.Stdin), json.NewEncoder(os.NewFile(3, "results"))
	for {
		var j job
		err := jobs.Decode(&j)
		if errors.Is(err, io.EOF) {
			return
		}
		require.NoError(t, err)
		require.NoError(t, os.MkdirAll(filepath.Dir(j.Transcript), 0o755))
		f, err := os.Create(j.Transcript)
		require.NoError(t, err)
		var r *shell.Result
		t.Run(fmt.Sprint(j.Plan.Seed), func(t *testing.T) { r = shell.Run(t, j.Plan, f) })
		f.Close()
		require.NotNil(t, r, "the run was given up: see above")
		if len(r.Failures) == 0 && !j.Keep {
			require.NoError(t, os.RemoveAll(j.Transcript)) // a concurrent make test may have removed it
		}
		require.NoError(t, results.Encode(r))
	}
}
