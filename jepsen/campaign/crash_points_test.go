package campaign_test

import (
	"bufio"
	"bytes"
	"encoding/json"
	"fmt"
	"log"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"runtime"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"quoll/jepsen/campaign"
	"quoll/jepsen/report"
	"quoll/jepsen/verdict"
)

func must(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

// writeState writes data to a file and syncs it. beforeFlush may be nil.
func writeState(name string, mode int, data map[string]any, beforeFlush func()) {
	f, err := os.OpenFile(name, os.O_WRONLY|os.O_CREATE|mode, 0o600)
	must(err)
	buffered := bufio.NewWriterSize(f, 1<<20)
	must(json.NewEncoder(buffered).Encode(data))
	if beforeFlush != nil {
		beforeFlush()
	}
	must(buffered.Flush())
	must(f.Sync())
	must(f.Close())
}

// serveStore is a single Maelstrom node that keeps its data in memory, in a journal, or in one of
// these ways:
//
//   - renames-early renames a file before it has flushed and synced it.
//   - in-place rewrites its only file.
//   - compacts-badly deletes its journal at startup, before the compacted one has its name.
//   - compacts-late does the same in the background, a second after its first write.
//   - compacts-again does it at startup from its second restart on.
func serveStore(storage string) {
	data := map[string]any{}
	text, _ := os.ReadFile("state")
	for saved := json.NewDecoder(bytes.NewReader(text)); saved.Decode(&data) == nil; {
	}
	install := func() { must(os.Rename("state.tmp", "state")) }
	var mu sync.Mutex
	compact := func() {
		mu.Lock()
		defer mu.Unlock()
		writeState("state.tmp", os.O_TRUNC, data, nil)
		must(os.Remove("state"))
		install()
	}
	if storage == "compacts-badly" && len(data) > 0 {
		compact()
	}
	if storage == "compacts-again" && len(data) > 0 && os.Mkdir("restarted", 0o700) != nil {
		compact()
	}
	compactLater := sync.OnceFunc(func() { time.AfterFunc(time.Second, compact) })
	save := func(key string) {
		if storage == "compacts-late" {
			compactLater()
		}
		switch storage {
		case "renames-early":
			writeState("state.tmp", os.O_TRUNC, data, install)
		case "in-place":
			writeState("state", os.O_TRUNC, data, nil)
		default:
			writeState("state", os.O_APPEND, map[string]any{key: data[key]}, nil)
		}
	}
	if storage == "memory" {
		save = func(string) {}
	}
	serveData(data, &mu, save)
}

// serveData serves requests until the end of the input. It calls save, with mu, before it
// acknowledges a change.
func serveData(data map[string]any, mu *sync.Mutex, save func(key string)) {
	for in, out := json.NewDecoder(os.Stdin), json.NewEncoder(os.Stdout); ; {
		var m struct {
			Src, Dest string
			Body      map[string]any
		}
		if in.Decode(&m) != nil {
			return
		}
		kind, key := m.Body["type"], fmt.Sprint(m.Body["key"])
		reply := map[string]any{"type": fmt.Sprint(kind, "_ok"), "in_reply_to": m.Body["msg_id"]}
		mu.Lock()
		switch {
		case kind == "init":
		case kind != "write" && data[key] == nil:
			reply["type"], reply["code"] = "error", 20
		case kind == "read":
			reply["value"] = data[key]
		case kind == "cas" && data[key] != m.Body["from"]:
			reply["type"], reply["code"] = "error", 22
		default:
			data[key] = m.Body[map[any]string{"write": "value", "cas": "to"}[kind]]
			save(key)
		}
		mu.Unlock()
		must(out.Encode(map[string]any{"src": m.Dest, "dest": m.Src, "body": reply}))
	}
}

func crashStore(t *testing.T, storage, fault string) (*campaign.Result, error) {
	t.Helper()
	return run(t, campaign.Options{
		Target: campaign.Maelstrom(os.Args[0] + " store " + storage), Nemesis: []string{fault},
		For: campaign.CrashPointsDuration, StopEarly: true,
	})
}

// traceStore is crashStore for a test that needs a working strace.
func traceStore(t *testing.T, storage, fault string) *campaign.Result {
	t.Helper()
	if _, err := exec.LookPath("strace"); err != nil {
		t.Skip("needs strace")
	}
	res, err := crashStore(t, storage, fault)
	if err != nil && strings.Contains(err.Error(), "may not attach") {
		t.Skip(err)
	}
	require.NoError(t, err)
	return res
}

func TestCrashPoints(t *testing.T) {
	want := map[string]verdict.Verdict{"renames-early": verdict.Invalid, "memory": verdict.Inconclusive}
	if !testing.Short() {
		want["journal"] = verdict.Valid
	}
	each(t, want, func(t *testing.T, storage string, want verdict.Verdict) {
		res := traceStore(t, storage, "crash-points")
		require.Equal(t, want, res.Verdict, "%s\n%+v\n%+v", res.Reason, res.Violations, res.Faults)
		run, err := res.Report("")
		require.NoError(t, err)

		switch want {
		case verdict.Inconclusive:
			require.Contains(t, res.Reason, "crashed after no step")
		case verdict.Valid:
			require.Contains(t, run.Tested, "crashed after "+map[bool]string{false: "1 of 1", true: "2 of 2"}[losesPower(res)]+" steps")
			require.Contains(t, run.Tested, run.Reason, "the verdict's line has the count")
			require.Equal(t, "restart-all", res.Faults[len(res.Faults)-1].Kind)
		default:
			var text, page, data, saved bytes.Buffer
			require.NoError(t, run.Summary().WriteText(&text))
			require.NoError(t, report.HTML(&page, run))
			require.NoError(t, report.JSON(&data, run))
			require.NoError(t, res.Record.Write(&saved))
			record, err := campaign.ReadRecord(&saved)
			require.NoError(t, err)
			again := fmt.Sprint(record.Report(time.Minute).Violations)
			for _, output := range []string{text.String(), page.String(), data.String(), again} {
				require.Regexp(t, `server 1, after step \d of 2: rename state.tmp`, output)
			}
		}
	})
}

// No machine counts the steps and tries them in a second, so that limit ends the run.
func TestCrashPointsTimeLimit(t *testing.T) {
	if _, err := exec.LookPath("strace"); err != nil {
		t.Skip("needs strace")
	}
	res, err := run(t, campaign.Options{
		Target: campaign.Maelstrom(os.Args[0] + " store journal"), Nemesis: []string{"crash-points"},
		For: time.Second, StopEarly: true,
	})
	if err != nil && strings.Contains(err.Error(), "may not attach") {
		t.Skip(err)
	}
	require.NoError(t, err)
	require.Equal(t, verdict.Inconclusive, res.Verdict)
	require.Regexp(t, `before the time limit: --for \d+m should suffice`, res.Reason)
}

// A run with a time of its own, as the verdict on a short run advises, also ends at a violation.
func TestCrashPointsWithTimeEndAtViolation(t *testing.T) {
	if _, err := exec.LookPath("strace"); err != nil || testing.Short() {
		t.Skip("needs strace, and runs real processes in real time")
	}
	const length = 5 * time.Minute
	res, err := run(t, campaign.Options{
		Target: campaign.Maelstrom(os.Args[0] + " store renames-early"), Nemesis: []string{"crash-load"}, For: length,
		Steps: regexp.MustCompile("^kill .* rename"),
	})
	if err != nil && strings.Contains(err.Error(), "may not attach") {
		t.Skip(err)
	}
	require.NoError(t, err)
	require.Equal(t, verdict.Invalid, res.Verdict, res.Reason)
	run, err := res.Report("")
	require.NoError(t, err)
	require.Less(t, run.Length, length.Seconds())
	require.Contains(t, run.Untested, "kill of a server under load after fsync state")
}

// These servers lose data only at steps that crash-points does not have.
func TestAllCrashPoints(t *testing.T) {
	if testing.Short() {
		t.Skip("runs real processes in real time")
	}
	type bug struct{ fault, crash string }
	each(t, map[string]bug{
		"compacts-badly": {"crash-start", `delete state \(kill of a starting server\)`},
		"compacts-again": {"crash-start", `delete state \(kill of a starting server\)`},
		"compacts-late":  {"crash-start", `delete state \(kill of a starting server\)`},
		// On rare occasions, the kill that precedes a counted start hits the same gap.
		"in-place": {"all-crash-points", `open state \(kill of a|killed, and took[^}]*\}\]$`},
	}, func(t *testing.T, storage string, want bug) {
		res := traceStore(t, storage, want.fault)
		require.Equal(t, verdict.Invalid, res.Verdict, "%s\n%+v", res.Reason, res.Faults)
		require.Regexp(t, want.crash, fmt.Sprint(res.Record.Crashes))
	})
}

func losesPower(res *campaign.Result) bool {
	for _, f := range res.Faults {
		if f.PowerLoss {
			return true
		}
	}
	return false
}

// Without a working strace, the run is a setup error that names the remedy.
func TestCrashPointsNeedStrace(t *testing.T) {
	if runtime.GOOS == "windows" {
		t.Skip("needs a shell")
	}
	shell, err := exec.LookPath("sh")
	require.NoError(t, err)
	bin := t.TempDir()
	require.NoError(t, os.Symlink(shell, filepath.Join(bin, "sh")))
	t.Setenv("PATH", bin)
	_, err = crashStore(t, "journal", "crash-points")
	require.ErrorContains(t, err, "install the package strace")

	const refusal = "#!/bin/sh\necho 'strace: attach: ptrace(PTRACE_SEIZE, 7): Operation not permitted' >&2; exit 1\n"
	require.NoError(t, os.WriteFile(filepath.Join(bin, "strace"), []byte(refusal), 0o700))
	_, err = crashStore(t, "journal", "crash-points")
	require.ErrorContains(t, err, "kernel.yama.ptrace_scope=0")
}

// The groups that existing seeds depend on have no crash points.
func TestOtherGroupsLackCrashPoints(t *testing.T) {
	for _, group := range []string{campaign.All, campaign.Default} {
		target := targetOf(t, "start: exec {{.Binary}} serve none {{.Host}}:{{.ClientPort}} {{.DataDir}}\nstart_timeout: 5m")
		res, err := run(t, campaign.Options{Target: target, Workload: "set", Nemesis: []string{group}, For: time.Millisecond})
		require.NoError(t, err)
		require.NotEmpty(t, res.Kinds)
		require.False(t, campaign.HasCrashPoints(res.Kinds), res.Kinds)
		require.NotRegexp(t, "crash-|-recovery", fmt.Sprint(res.Skipped))
	}
}
