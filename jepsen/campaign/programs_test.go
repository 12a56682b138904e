package campaign_test

import (
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"quoll/jepsen/campaign"
	"quoll/jepsen/defects"
	"quoll/jepsen/disk"
	"quoll/jepsen/report"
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
			body := map[string]any{"type": kind, "in_reply_to": m.Body["msg_id"]}
			if kind == "error" {
				body["code"], body["text"] = json.Number(code), "<sorry>"
			}
			out.Encode(map[string]any{"src": m.Dest, "dest": m.Src, "body": body})
		}
		if n == 0 {
			reply("init_ok")
			continue
		}
		if code == "n0" { // only that node serves
			fmt.Fprintln(os.Stderr, "request", n)
			if m.Dest != code {
				continue
			}
		} else if n == 30 && code == "-1" {
			panic("last words")
		}
		if n > 10 && n%5 == 0 && code != "0" && code != "n0" {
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
		if args == "lin-kv 11" && len(res.Violations) > 0 && strings.Contains(res.Violations[0].Text, "refused a swap") {
			// This rare proof is correct, but cannot name the failed write whose report is tested below.
			res = untilDecided(t, o)
		}
		require.Equal(t, want, res.Verdict, "%s %v", res.Reason, res.Violations)
		run, err := res.Report("")
		require.NoError(t, err)
		require.NotRegexp(t, "sync|power", fmt.Sprint(run.Verdicts, run.Violations, run.Notes))
		var page strings.Builder
		require.NoError(t, report.HTML(&page, run))
		require.NotContains(t, page.String(), "<sorry>")
		require.Equal(t, want == verdict.Invalid, strings.Contains(page.String(), "Messages around the violation"))
		require.Equal(t, want == verdict.Valid, strings.Contains(page.String(), "crashes (fault kill)"))
		if args == "lin-kv 11" {
			require.Regexp(t, `\{c\d+ n1 reported a definite failure .* with error 11 "<sorry>"`, fmt.Sprint(run.Violations[0].History))
			require.Contains(t, page.String(), "<dt>error 11</dt>")
			require.True(t, run.Messages[0].Proof)
			for _, o := range run.Violations[0].History {
				require.True(t, slices.ContainsFunc(run.Messages, func(m report.Message) bool {
					return m.Proof && m.Src == o.Process
				}), o)
			}
		}
	})
}

// A node that never replies is no setup error while another serves. Its log has no times of its own.
func TestSilentNode(t *testing.T) {
	if testing.Short() {
		t.Skip("waits for timeouts")
	}
	res, err := campaign.Run(t.Context(), campaign.Options{
		Target: campaign.Maelstrom(os.Args[0] + " node lin-kv n0"), Servers: 2, NodesFromZero: true,
		Clients: 4, Rate: 200, For: 4 * time.Second, Dir: t.TempDir(),
	}, nil)
	require.NoError(t, err)
	require.Equal(t, verdict.Valid, res.Verdict, "%s %v", res.Reason, res.Violations)
	require.Contains(t, fmt.Sprint(res.Notes()), "count as timeouts")
	require.Positive(t, res.Figures.Errors["unknown"])
	require.True(t, res.Logs[0].At.Before(res.Began))
	require.True(t, res.Logs[len(res.Logs)-1].At.After(res.Began.Add(3*time.Second)))
}

// The example node is correct, and a default run catches it as soon as its leader reads locally.
func TestExampleNode(t *testing.T) {
	if _, err := exec.LookPath("python3"); err != nil || testing.Short() {
		t.Skip("runs Python in real time")
	}
	source, err := os.ReadFile("../../" + defects.RaftSource)
	require.NoError(t, err)
	each(t, map[string]time.Duration{"correct": 25 * time.Second, "local-reads": 5 * time.Minute}, func(t *testing.T, name string, length time.Duration) {
		all := defects.Switches()
		s := all[slices.IndexFunc(all, func(s defects.Switch) bool { return s.Name == name })]
		text, err := s.Apply(string(source))
		require.NoError(t, err)
		node := filepath.Join(t.TempDir(), "raft.py")
		require.NoError(t, os.WriteFile(node, []byte(text), 0o600))
		res, err := campaign.Run(t.Context(), campaign.Options{
			Target: campaign.Maelstrom("python3 " + node), Servers: 3, Nemesis: []string{campaign.Default}, Seed: 1,
			Clients: 10, Rate: 30, For: length, StopEarly: true, Dir: t.TempDir(),
		}, nil)
		require.NoError(t, err)
		require.Equal(t, s.Correct(), res.OK(), "%s %v", res.Reason, res.Violations)
		require.Less(t, len(res.Figures.Seconds), 200)
	})
}

// The setup command runs once, when the server is up, and its failure is a setup error.
func TestSetupCommand(t *testing.T) {
	const file = `start: sleep 0.2; exec {{.Binary}} serve none {{.Host}}:{{.ClientPort}} {{.DataDir}}
start_timeout: 5m
setup: `
	out := filepath.Join(t.TempDir(), "out")
	o := campaign.Options{Workload: "set", For: time.Second / 10}
	o.Target = targetOf(t, file+`test -n "$(ls data)" && echo {{.ID}} >>`+out)
	_, err := run(t, o)
	require.NoError(t, err)
	text, err := os.ReadFile(out)
	require.NoError(t, err)
	require.Equal(t, "1\n", string(text))

	o.Target = targetOf(t, file+"echo no table; exit 4")
	_, err = run(t, o)
	require.Regexp(t, "setup: .*exit status 4: no table", err)
}

// The workload begins only when each client has its process.
func TestClientCommandsStartBeforeTheWorkload(t *testing.T) {
	const script = `sleep 0.3; touch %q/$$
while read -r line; do
  src=${line#*'"src":"'} id=${line#*'"msg_id":'} kind=${line#*'"type":"'}
  printf '{"src":"n1","dest":"%%s","body":{"type":"%%s_ok","in_reply_to":%%s,"value":1}}\n' \
    "${src%%%%'"'*}" "${kind%%%%'"'*}" "${id%%%%[,\}]*}"
done`
	dir := t.TempDir()
	target := targetOf(t, fmt.Sprintf("start: exec sleep 300\nstart_timeout: 1m\nclient: %q", fmt.Sprintf(script, dir)))
	res, err := run(t, campaign.Options{Target: target, For: time.Second / 10})
	require.NoError(t, err)
	started, err := os.ReadDir(dir)
	require.NoError(t, err)
	early := 0
	for _, file := range started {
		info, err := file.Info()
		require.NoError(t, err)
		if info.ModTime().Before(res.Began) {
			early++
		}
	}
	require.GreaterOrEqual(t, early, 4)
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
		"client: printf unfinished; wait": "did not start within 5s.*no reply to init.*unfinished",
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
		d, err := disk.Mount(t.TempDir(), disk.Options{Name: "test", Size: 64 << 20})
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
