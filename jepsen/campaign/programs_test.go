package campaign_test

import (
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"quoll/jepsen/campaign"
	"quoll/jepsen/internal/disk"
	"quoll/jepsen/verdict"
)

// serveNode is a Maelstrom node that forwards requests to a service. Unless code is 0, it reports
// that error for some of the requests that it forwards.
func serveNode(service, code string) {
	in, out := json.NewDecoder(os.Stdin), json.NewEncoder(os.Stdout)
	for n := 0; ; n++ {
		var m struct {
			Src, Dest string
			Body      map[string]any
		}
		if in.Decode(&m) != nil {
			return
		}
		reply := func(kind string) {
			body := map[string]any{"type": kind, "code": json.Number(code), "in_reply_to": m.Body["msg_id"]}
			out.Encode(map[string]any{"src": m.Dest, "dest": m.Src, "body": body})
		}
		if n == 0 {
			reply("init_ok")
			continue
		}
		if n == 30 && code == "-1" {
			panic("last words")
		}
		if n > 10 && n%5 == 0 && code != "0" {
			reply("error")
		}
		out.Encode(map[string]any{"src": m.Src, "dest": service, "body": m.Body})
	}
}

// each runs subtests all at once, since they mostly wait.
func each[T any](t *testing.T, cases map[string]T, test func(t *testing.T, name string, want T)) {
	t.Helper()
	var all sync.WaitGroup
	for name, want := range cases {
		all.Go(func() { t.Run(name, func(t *testing.T) { test(t, name, want) }) })
	}
	all.Wait()
}

func targetOf(t *testing.T, text string) campaign.Target {
	t.Helper()
	file := filepath.Join(t.TempDir(), "server.yaml")
	require.NoError(t, os.WriteFile(file, []byte(text), 0o600))
	target, err := campaign.ReadTarget(file, os.Args[0])
	require.NoError(t, err)
	return target
}

func TestMaelstromNodes(t *testing.T) {
	each(t, map[string]verdict.Verdict{
		"lin-kv 0": verdict.Valid, "lin-kv 13": verdict.Valid, "lin-kv 1000": verdict.Valid,
		"lin-kv 11": verdict.Invalid, "lin-kv 20": verdict.Invalid, "seq-kv 0": verdict.Invalid,
	}, func(t *testing.T, args string, want verdict.Verdict) {
		o := campaign.Options{Target: campaign.Maelstrom(os.Args[0] + " node " + args), For: 2 * time.Second}
		res := untilDecided(t, o)
		if res.Verdict == verdict.Valid && want != verdict.Valid { // a slow machine may not have met the defect
			o.For *= 10
			res = untilDecided(t, o)
		}
		require.Equal(t, want, res.Verdict, "%s %v", res.Reason, res.Violations)
		report, err := res.Report("")
		require.NoError(t, err)
		require.NotRegexp(t, "sync|power", fmt.Sprint(report.Verdicts, report.Violations, report.Notes))
	})
}

func TestSingleNodeGetsNoNetworkFaults(t *testing.T) {
	target := campaign.Maelstrom(os.Args[0] + " node lin-kv 0")
	res, err := run(t, campaign.Options{Target: target, Nemesis: []string{campaign.All}, For: time.Second / 10})
	require.NoError(t, err)
	require.Equal(t, []string{"pause"}, res.Kinds)
}

func TestNodeCommandSetsVariables(t *testing.T) {
	_, err := run(t, campaign.Options{Target: campaign.Maelstrom(`CODE=7 sh -c 'exit $CODE'`), For: time.Second})
	require.Regexp(t, `exit status 7; its log .*\n\(empty\)`, err)
}

func TestCrashedNodeStaysDown(t *testing.T) {
	if testing.Short() {
		t.Skip("waits for timeouts")
	}
	res := untilDecided(t,
		campaign.Options{Target: campaign.Maelstrom(os.Args[0] + " node lin-kv -1"), For: time.Second})
	require.Equal(t, "SERVE violated", res.Reason)
	require.Contains(t, res.Violations[0].Text, "last words")
	require.Contains(t, fmt.Sprint(res.Violations), "final write through server 1")
}

func TestBrokenPrograms(t *testing.T) {
	if runtime.GOOS != "linux" {
		t.Skip("reads /proc")
	}
	each(t, map[string]string{
		"node: echo hello; wait":          "printed `hello`",
		"node: echo oops >&2; kill 0":     "oops",
		"client: echo hello; wait":        "printed `hello`",
		"client: echo oops >&2; exit 3":   "(?s)exit status 3.*oops",
		"client: printf unfinished; wait": "no reply to init.*unfinished",
	}, func(t *testing.T, name, want string) {
		role, script, _ := strings.Cut(name, ": ")
		pid, timeout := filepath.Join(t.TempDir(), "pid"), "1m"
		if strings.Contains(want, "no reply") {
			if timeout = "5s"; testing.Short() {
				t.Skip("waits for a timeout")
			}
		}
		script = fmt.Sprintf("sleep 300 & echo $! >%q; %s", pid, script)
		target := campaign.Maelstrom("sh -c '" + script + "'")
		if role == "client" {
			target = targetOf(t, fmt.Sprintf("start: exec sleep 300\nstart_timeout: %s\nclient: %q", timeout, script))
		}
		_, err := run(t, campaign.Options{Target: target, For: time.Second})
		require.Regexp(t, want, err)
		child, err := os.ReadFile(pid)
		require.NoError(t, err)
		require.Eventually(t, func() bool {
			command, _ := os.ReadFile("/proc/" + strings.TrimSpace(string(child)) + "/cmdline")
			return len(command) == 0
		}, time.Minute, 10*time.Millisecond)
	})
}

func TestOldServer(t *testing.T) {
	if testing.Short() {
		t.Skip("runs real processes in real time")
	}
	each(t, map[string]string{"lock": "", "mixed": "", "bank": "needs multiRead"}, func(t *testing.T, name, want string) {
		o := campaign.Options{Target: brokenTarget(t, "old"), Workload: name, For: 2 * time.Second}
		if want != "" {
			_, err := run(t, o)
			require.ErrorContains(t, err, want)
			return
		}
		res := untilDecided(t, o)
		require.Equal(t, verdict.Valid, res.Verdict, "%s %v", res.Reason, res.Violations)
		require.Contains(t, res.Notes()[0], "getEphemerals")
	})
}

// The test server never calls fsync, and Redis always does.
func TestPowerLoss(t *testing.T) {
	if testing.Short() {
		t.Skip("runs real processes in real time")
	}
	each(t, map[string]verdict.Verdict{"none": verdict.Invalid, "redis": verdict.Valid}, func(t *testing.T, name string, want verdict.Verdict) {
		d, err := disk.Mount(t.TempDir(), "test", 64<<20)
		if err != nil {
			t.Skip(err)
		}
		require.NoError(t, d.Close())
		o := campaign.Options{Target: brokenTarget(t, name), Workload: "set", Nemesis: []string{"power-loss-all"}, For: 8 * time.Second}
		if name == "redis" {
			if exec.Command("sh", "-c", "command -v redis-server && command -v python3").Run() != nil {
				t.Skip("needs redis-server and python3")
			}
			o.Target, err = campaign.ReadTarget("targets/redis.yaml", "")
			require.NoError(t, err)
		}
		res := untilDecided(t, o)
		require.Equal(t, want, res.Verdict, "%s %v", res.Reason, res.Violations)
		require.Empty(t, res.Notes())
	})
}
