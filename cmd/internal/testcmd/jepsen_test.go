package testcmd

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/alecthomas/kong"
	"github.com/stretchr/testify/require"

	"quoll/cmd/internal/cli"
	"quoll/cmd/internal/clitest"
	"quoll/jepsen/campaign"
	"quoll/jepsen/check"
	"quoll/jepsen/history"
	"quoll/jepsen/verdict"
)

// What cannot be asked for is refused before anything is started.
func TestJepsenRefuses(t *testing.T) {
	for args, want := range map[string]string{
		"--target a:1,b:2 --nemesis kill":          "--nemesis kill: cannot inject faults into running servers",
		"--target a:1 --nemesis none --break x":    "--break and --heal must be used together",
		"--break x --heal y":                       "apply only to running servers",
		"--matrix quick --for 1m":                  "--matrix quick: the runs take 3m20s, but --for is 1m0s",
		"--workload nothing":                       "--workload nothing: must be one of append",
		"--nemesis earthquake":                     "--nemesis earthquake: must be all, few, members, durability, crash-points, all-crash-points, partition, default, none or a list of kill",
		"--target zookeeper":                       "requires --zookeeper DIR",
		"--checks C-NONE":                          `--checks: unknown check "C-NONE"; valid checks are all, C-LINW`,
		"--target-file f --target a:1":             "--target-file cannot be combined",
		"--maelstrom x --workload bank":            "lin-kv is the workload for --maelstrom",
		"--maelstrom x --target-file f":            "--maelstrom cannot be combined",
		"--maelstrom=":                             "--maelstrom: the value is empty",
		"--maelstrom make&&./node":                 "takes one command",
		"--maelstrom 'a;b' --seed x":               "--seed",
		"--node-count 3":                           "only to --maelstrom",
		"--maelstrom x --node-count 3 --servers 3": "use only one of them",
		"--maelstrom x --node-count 0":             "between 1 and 10",
		"--nemesis downgrade":                      "name the old one with --upgrade-from",
		"--upgrade-from=":                          "--upgrade-from: the value is empty",
		"--upgrade-from no-such-binary":            "no-such-binary",
		"--upgrade-from x --target a:1":            "only to servers that the test starts",
		"--upgrade-from a;b --maelstrom x":         "--upgrade-from: --maelstrom takes one command",
		"--steps fsync":                            "--steps chooses among crash points",
		"--nemesis crash-load --steps (":           "missing closing )",
		"--disk-cache keep":                        "--disk-cache must be one of",
		"--disk-cache lose --matrix full":          "--disk-cache cannot be combined",
		"--repeat 0":                               "between 1 and 10000",
		"--repeat 2 --matrix full":                 "cannot be combined",
		"--for 0s":                                 "must be positive",
		"--clients 0":                              "must be positive",
	} {
		code, _, errs := clitest.Do(t, append([]string{"jepsen"}, strings.Fields(args)...)...)
		require.Equal(t, cli.ExitUsage, code, args)
		require.Contains(t, errs, want, args)
	}
}

func TestRunsFromFlags(t *testing.T) {
	for args, want := range map[string]string{
		"":                                     "register 5 1m15s false",
		"--nemesis kill":                       "register 5 30s false",
		"--target a:1":                         "register 5 30s false",
		"--workload set,bank --repeat 2":       "set 5 1m15s false, bank 6 1m15s false, set 7 1m15s false, bank 8 1m15s false",
		"--maelstrom x --nemesis default,kill": "lin-kv 5 1m15s true",
		"--nemesis crash-points":               "set 5 10m0s true",
		"--nemesis all-crash-points":           "set 5 45m0s true",
		"--nemesis crash-deposed":              "set 5 45m0s true",
		"--nemesis crash-load,default -w bank --for 1h": "bank 5 1h0m0s false",
		"--maelstrom x --nemesis crash-points":          "lin-kv 5 10m0s true",
		"--maelstrom x --for 9s":                        "lin-kv 5 9s false",
	} {
		var c Commands
		parser, err := kong.New(&c, kong.Bind(&cli.Console{}), Variables())
		require.NoError(t, err)
		_, err = parser.Parse(strings.Fields("jepsen " + args))
		require.NoError(t, err)
		target, err := c.Jepsen.target()
		require.NoError(t, err)
		var got []string
		for _, o := range c.Jepsen.runs(target, 5) {
			got = append(got, fmt.Sprint(o.Workload, " ", o.Seed, " ", o.For, " ", o.StopEarly))
		}
		require.Equal(t, want, strings.Join(got, ", "), args)
	}
}

// --upgrade-from replaces whatever names the target's binary, and is in the command that repeats a run.
func TestUpgradeFrom(t *testing.T) {
	old := t.TempDir()
	for _, j := range []jepsenCmd{
		{Target: "quoll", Binary: "/new"},
		{Target: "zookeeper", ZooKeeper: "/new"},
		{Target: "quoll", Maelstrom: new("/new")},
	} {
		j.UpgradeFrom = &old
		from, err := j.oldTarget()
		require.NoError(t, err)
		require.Contains(t, fmt.Sprint(from.Command("zoo.cfg")), old)
		to, err := j.target()
		require.NoError(t, err)
		require.Contains(t, fmt.Sprint(to.Command("zoo.cfg")), "/new")
		require.Contains(t, j.again(&campaign.Result{}), "--upgrade-from "+quoted(old))
	}
}

func TestMaelstromFlags(t *testing.T) {
	for args, want := range map[string]string{
		"":                                      "1m15s 10 []",
		"-w lin-kv --time-limit 20 --latency 0": "20s 10 []",
		"--concurrency 7 --nemesis partition":   "30s 7 []",
		"--concurrency 2n --node-count 5":       "1m15s 10 []",
		"--concurrency 4n --latency 50":         "1m15s 12 [100ms 100ms 100ms]",
		"--node-count 1 --latency 50":           "1m15s 10 []",
		"--time-limit 5 --for 5s":               "only one of them",
		"--time-limit 0":                        "positive number of seconds",
		"--time-limit 1e300":                    "up to a year",
		"--concurrency 2n --clients 10":         "only one of them",
		"--concurrency 0n":                      "expected a positive number",
		"--latency NaN":                         "number of milliseconds",
		"--latency 5 --sites 5ms":               "only one of them",
		"--latency-dist uniform":                "--nemesis slow-net",
		"--nemesis-interval 3":                  "--session",
		"--bin node":                            "--maelstrom COMMAND",
		"--test-count 3":                        "--repeat",
		"-w echo":                               "only lin-kv",
		"--node-count 10":                       "1m15s 10 []",
		"--node-count 11":                       "between 1 and 10",
		"--log-stderr":                          "--keep",
	} {
		var c Commands
		parser, err := kong.New(&c, kong.Bind(&cli.Console{}), Variables())
		require.NoError(t, err)
		if _, err = parser.Parse(strings.Fields("jepsen --maelstrom x " + args)); err != nil {
			require.ErrorContains(t, err, want, args)
			continue
		}
		o := c.Jepsen.runs(campaign.Maelstrom("x"), 1)[0]
		require.Equal(t, want, fmt.Sprint(o.For, " ", o.Clients, " ", o.Sites), args)
	}
}

// runMatrix performs a matrix whose runs are simulated by one, and returns the exit code.
func runMatrix(t *testing.T, matrix string, length time.Duration, one func(n int, rest []campaign.Options) (verdict.Verdict, error)) (made, code int, errs string) {
	t.Helper()
	var e bytes.Buffer
	c := &cli.Console{Ctx: t.Context(), Err: &e}
	j := &jepsenCmd{Matrix: matrix, For: &length, Out: "reports"}
	runs := campaign.Matrix(matrix, campaign.Options{Servers: 3, Rate: 1}, 1, 20*time.Minute)
	v, err := j.all(c, runs, func(*campaign.Options) (verdict.Verdict, error) {
		made++
		return one(made, runs[made:])
	})
	exit, _ := errors.AsType[cli.ExitCode](exitWith(c, v, err))
	return made, int(exit), e.String()
}

// A matrix that was cut short is not one that passed.
func TestMatrixCutShort(t *testing.T) {
	two := func(n int, rest []campaign.Options) (verdict.Verdict, error) {
		if n == 2 {
			rest[0].For = 2 * time.Hour
		}
		return verdict.Valid, nil
	}
	made, code, errs := runMatrix(t, campaign.Quick, time.Hour, two)
	require.Equal(t, []int{2, 3}, []int{made, code})
	require.Contains(t, errs, "only 2 of 8 runs fit into 1h0m0s: increase --for\ninconclusive: 2 runs")
	require.Contains(t, errs, "skipped for lack of time: bank lock watch registers")

	made, code, errs = runMatrix(t, campaign.Full, time.Hour, two)
	require.Equal(t, []int{2, 0}, []int{made, code}, "a full one takes what time there is")
	require.Contains(t, errs, "lack of time: counter")
	require.NotContains(t, errs, "append")
	require.Contains(t, errs, "\nvalid: 2 runs")

	_, code, errs = runMatrix(t, campaign.Full, time.Millisecond, two)
	require.Equal(t, 2, code)
	require.Contains(t, errs, "1ms is too short for a run")
}

// Across runs, invalid outranks a setup error, which outranks inconclusive.
func TestJepsenExitCodes(t *testing.T) {
	for script, want := range map[string]int{"vvvvvvvv": 0, "v?vvvvvv": 3, "?x?vvvvv": 1, "?!": 2, "x!": 1} {
		made, code, errs := runMatrix(t, campaign.Quick, time.Hour, func(n int, _ []campaign.Options) (verdict.Verdict, error) {
			if script[n-1] == '!' {
				return "", errors.New("harness")
			}
			return map[byte]verdict.Verdict{'v': verdict.Valid, 'x': verdict.Invalid, '?': verdict.Inconclusive}[script[n-1]], nil
		})
		require.Equal(t, []int{len(script), want}, []int{made, code}, "%s: %s", script, errs)
	}
}

// The history of a run that was kept is checked again, with the same verdict and exit code.
func TestJudgeAgain(t *testing.T) {
	h, dir := &history.History{End: history.Moment{At: 9, Seq: 9}}, t.TempDir()
	path := filepath.Join(dir, "history.json.gz")
	checkRecorded := func(r *campaign.Record, flags ...string) (int, string, string) {
		require.NoError(t, write(path, r, func(w io.Writer, r *campaign.Record) error { return r.Write(w) }))
		return clitest.Do(t, append([]string{"jepsen", "--judge", path, "--out", dir}, flags...)...)
	}
	code, out, errs := checkRecorded(&campaign.Record{Target: "quoll", Workload: "set", Seed: 5, History: h})
	require.Equal(t, 3, code, errs)
	require.Contains(t, out, "quoll, set, seed 5: 0 requests")
	require.Contains(t, out, "verdict: inconclusive: too few successful operations (0 writes, 0 reads")
	require.NotContains(t, out, "passed")

	bad := &campaign.Record{Target: "quoll", Workload: "set", History: h, Unserved: []check.Violation{{Check: "SERVE", Text: "server 2 ended by itself"}}}
	code, out, _ = checkRecorded(bad)
	require.Equal(t, 1, code)
	require.Contains(t, out, "SERVE violated: server 2 ended by itself")
	_, page, _ := strings.Cut(out, "report: ")
	require.FileExists(t, strings.TrimSpace(page))
	_, out, _ = checkRecorded(bad, "--json")
	require.Contains(t, out, `"verdict":"invalid","reason":"SERVE violated"`)

	require.NoError(t, os.WriteFile(path, []byte(`{"history": {"ops": [{"type": "ok", "f": "read", "value": 2}]}}`), 0o600))
	code, _, errs = clitest.Do(t, "jepsen", "--judge", path)
	require.Equal(t, 2, code)
	require.Contains(t, errs, "use quoll check")
}

// The command of a report, given to a shell, asks for the same run.
func TestAgain(t *testing.T) {
	for _, args := range [][]string{
		{"--binary", "/tmp/my quoll", "--rate", "123.456", "--strict", "--search", "7s", "--network", "proxies", "--servers", "5", "--nemesis", "kill,wipe"},
		{"--target", "h1:1,h2:2,h3:3", "--break", "ssh h1 'kill -9 $(pidof x)'", "--heal", `echo "up" | tee`, "--for", "90s", "--clients", "3"},
		{"--target-file", "/tmp/my server.yaml", "--checks=-C-SYNC,-SAME", "--nemesis", "default"},
		{"--maelstrom", "python3 raft.py", "--node-count", "5", "--nemesis", "default,kill"},
		{"--nemesis", "crash-points"},
		{"--nemesis", "none", "--session", "2500ms", "--rate", "0", "--pipeline", "1"},
	} {
		parse := func(args []string) (*jepsenCmd, campaign.Options) {
			var c Commands
			parser, err := kong.New(&c, kong.Bind(&cli.Console{}), Variables())
			require.NoError(t, err)
			_, err = parser.Parse(args)
			require.NoError(t, err)
			seed, err := c.Jepsen.seed()
			require.NoError(t, err)
			runs := c.Jepsen.runs(campaign.Target{}, seed)
			require.Len(t, runs, 1)
			return &c.Jepsen, runs[0]
		}
		j, opts := parse(append([]string{"jepsen", "--seed", "77", "--workload", "set"}, args...))
		words, err := exec.Command("sh", "-c", `for w in `+j.again(&campaign.Result{Options: opts})+`; do printf '%s\0' "$w"; done`).Output()
		require.NoError(t, err)
		all := strings.Split(strings.TrimSuffix(string(words), "\x00"), "\x00")
		require.Equal(t, "quoll", all[0])
		again, same := parse(all[1:])
		require.Equal(t, opts, same)
		j.Rate, j.Servers, j.For = again.Rate, again.Servers, again.For // defaults are spelled out; opts has the values
		j.Clients = again.Clients
		require.Equal(t, *j, *again)
	}
}
