package campaign_test

import (
	"bufio"
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"golang.org/x/sys/unix"

	"quoll/jepsen/campaign"
	"quoll/jepsen/disk"
	"quoll/jepsen/driver"
	"quoll/jepsen/nemesis"
	"quoll/jepsen/verdict"
)

// The programs of these tests exist only on Linux, so TestMain cannot name them.
func init() {
	if len(os.Args) == 3 && os.Args[1] == "slots" {
		serveSlots(strings.Split(os.Args[2], "+"))
		os.Exit(0)
	}
	if len(os.Args) == 3 && os.Args[1] == "harness" {
		ctx, _ := signal.NotifyContext(context.Background(), os.Interrupt)
		opts := slotOptions(os.Args[2], "direct+fsync", "tear", 5*time.Minute)
		_, err := campaign.Run(ctx, opts, func(_ driver.Progress, faults []nemesis.Fault) { fmt.Println(len(faults)) })
		fmt.Fprintln(os.Stderr, err)
		os.Exit(0)
	}
}

// serveSlots is a single Maelstrom node that writes each change to the next slot of a preallocated
// journal. Its traits are:
//
//   - direct opens the journal with O_DIRECT.
//   - range calls sync_file_range after each write, and fsync calls fsync.
//   - wide has records of several sectors, and takes any slot that is not empty for a whole one.
//   - append does not preallocate the journal.
//   - wary discards a record that is incomplete.
func serveSlots(traits []string) {
	size, flags := 4096, os.O_WRONLY
	if slices.Contains(traits, "wide") {
		size *= 6
	}
	if slices.Contains(traits, "direct") {
		flags |= unix.O_DIRECT
	}
	if _, err := os.Stat("journal"); err != nil {
		slots := 500
		if slices.Contains(traits, "append") {
			slots = 0
		}
		must(os.WriteFile("journal", make([]byte, slots*size), 0o600))
		dir, err := os.Open(".")
		must(err)
		must(unix.Syncfs(int(dir.Fd())))
	}

	text, err := os.ReadFile("journal")
	must(err)
	data, end := map[string]any{}, 0
	for slot := range slices.Chunk(text, size) {
		zeros := bytes.Count(slot, []byte{0})
		unused := zeros == size && !slices.Contains(traits, "append")
		incomplete := zeros > 0 || len(slot) < size
		if unused || (incomplete && slices.Contains(traits, "wary")) {
			break
		}
		must(json.Unmarshal(slot, &data))
		end += size
	}

	journal, err := os.OpenFile("journal", flags, 0)
	must(err)
	slot, err := unix.Mmap(-1, 0, size, unix.PROT_READ|unix.PROT_WRITE, unix.MAP_ANON|unix.MAP_PRIVATE) // aligned
	must(err)
	serveData(data, new(sync.Mutex), func(key string) {
		record, err := json.Marshal(map[string]any{key: data[key]})
		must(err)
		copy(slot, fmt.Sprintf("%-*s", size, record))
		_, err = journal.WriteAt(slot, int64(end))
		must(err)
		end += size
		if slices.Contains(traits, "range") {
			must(unix.SyncFileRange(int(journal.Fd()), 0, 0, unix.SYNC_FILE_RANGE_WRITE_AND_WAIT))
		}
		if slices.Contains(traits, "fsync") {
			must(journal.Sync())
		}
	})
}

func slotOptions(dir, traits, cache string, length time.Duration) campaign.Options {
	return campaign.Options{
		Target: campaign.Maelstrom(os.Args[0] + " slots " + traits), Servers: 1, Clients: 4, Rate: 50, Seed: 1,
		Nemesis: []string{"power-loss-all"}, DiskCache: cache, For: length, StopEarly: true, Dir: dir,
	}
}

func needDiskCache(t *testing.T) {
	t.Helper()
	d, err := disk.Mount(t.TempDir(), disk.Options{Name: "test", Size: 64 << 20, Cache: disk.Lose})
	if err != nil && strings.HasPrefix(err.Error(), "it needs") {
		t.Skip("a disk with a cache is unavailable: ", err)
	}
	require.NoError(t, err)
	require.NoError(t, d.Close())
	if _, err := exec.LookPath("strace"); err != nil {
		t.Skip("needs strace")
	}
}

func TestDiskCache(t *testing.T) {
	if testing.Short() {
		t.Skip("runs real processes in real time")
	}
	needDiskCache(t)
	each(t, map[string]verdict.Verdict{
		"direct lose": verdict.Invalid, "direct tear": verdict.Invalid, "direct ": verdict.Invalid,
		"direct none": verdict.Valid, "wide+append+fsync tear": verdict.Invalid, "wide+append+wary+fsync tear": verdict.Valid,
		"range lose": verdict.Invalid, "range tear": verdict.Invalid,
		"direct+fsync lose": verdict.Valid, "direct+fsync tear": verdict.Valid,
		"range+fsync lose": verdict.Valid, "range+fsync tear": verdict.Valid,
		"wide+fsync lose": verdict.Valid, "wide+fsync tear": verdict.Invalid, "wide+wary+fsync tear": verdict.Valid,
	}, func(t *testing.T, name string, want verdict.Verdict) {
		traits, cache, _ := strings.Cut(name, " ")
		var res *campaign.Result
		// A busy machine may need longer for enough writes and power losses.
		for length := 12 * time.Second; length < 2*time.Minute; length *= 2 {
			opts := slotOptions(t.TempDir(), traits, cache, length)
			if strings.Contains(traits, "append") {
				opts.Seed = 4 // the first two power losses tear appends
			}
			var err error
			res, err = campaign.Run(t.Context(), opts, nil)
			require.NoError(t, err)
			if res.Verdict == want || res.Verdict == verdict.Invalid {
				break
			}
		}
		require.Equal(t, want, res.Verdict, "%s\n%+v", res.Reason, res.Faults)

		run, err := res.Report("")
		require.NoError(t, err)
		require.Equal(t, cache != "none", strings.Contains(fmt.Sprint(run.Tested), "the disk's cache"))
		require.Equal(t, cache == "none", strings.Contains(fmt.Sprint(run.Untested), "the disk's cache"))
		require.Equal(t, cache == "none", run.Summary().Caveat == "flushes were not tested")
	})
}

func TestCrashPointsTearWrites(t *testing.T) {
	if testing.Short() {
		t.Skip("runs real processes in real time")
	}
	needDiskCache(t)
	t.Parallel()
	opts := slotOptions(t.TempDir(), "wide+fsync", "tear", campaign.CrashPointsDuration)
	opts.Nemesis, opts.Steps, opts.Rate = []string{"crash-load"}, regexp.MustCompile("^power loss"), 100
	opts.StopEarly = false
	res, err := campaign.Run(t.Context(), opts, nil)
	require.NoError(t, err)
	require.Equal(t, verdict.Invalid, res.Verdict, "%s\n%+v", res.Reason, res.Faults)
	run, err := res.Report("")
	require.NoError(t, err)
	require.Less(t, run.Length, opts.For.Seconds(), "a server that cannot start ends the run")
}

// The server must not start on the empty directory, and be blamed for the loss.
func TestFileSystemThatDoesNotMountAgain(t *testing.T) {
	if testing.Short() {
		t.Skip("runs real processes in real time")
	}
	needDiskCache(t)
	t.Parallel()
	opts := slotOptions(t.TempDir(), "fsync", "lose", 5*time.Minute)
	data := filepath.Join(opts.Dir, "s1", "data")
	require.NoError(t, os.MkdirAll(data, 0o700))
	beneath, err := os.OpenRoot(data)
	require.NoError(t, err)
	defer beneath.Close()

	res, err := campaign.Run(t.Context(), opts, func(driver.Progress, []nemesis.Fault) {
		require.NoError(t, beneath.WriteFile("obstacle", nil, 0o600)) // a disk mounts only on an empty directory
	})
	require.NoError(t, err)
	require.Equal(t, verdict.Inconclusive, res.Verdict, "%+v", res.Violations)
	require.Contains(t, res.Reason, "server 1: the file system did not mount again")
}

// processes returns the live processes whose line in /proc/PID/stat matches a pattern.
func processes(pattern string) (pids []string) {
	files, _ := filepath.Glob("/proc/[0-9]*/stat")
	for _, file := range files {
		stat, _ := os.ReadFile(file)
		if regexp.MustCompile(pattern).Match(stat) && !bytes.Contains(stat, []byte(") Z ")) {
			pids = append(pids, filepath.Base(filepath.Dir(file)))
		}
	}
	return pids
}

func TestHarnessLeavesNoDisk(t *testing.T) {
	if testing.Short() {
		t.Skip("runs real processes in real time")
	}
	needDiskCache(t)
	t.Parallel()
	signals := map[string]syscall.Signal{"Ctrl-C": syscall.SIGINT, "kill -9": syscall.SIGKILL}
	each(t, signals, func(t *testing.T, _ string, sig syscall.Signal) {
		dir := t.TempDir()
		var messages strings.Builder
		harness := exec.CommandContext(t.Context(), os.Args[0], "harness", dir)
		harness.SysProcAttr, harness.Stderr = &syscall.SysProcAttr{Setpgid: true}, &messages
		out, err := harness.StdoutPipe()
		require.NoError(t, err)
		require.NoError(t, harness.Start())
		pid := harness.Process.Pid

		lines := bufio.NewScanner(out)
		for lines.Scan() && lines.Text() == "0" { // until the first fault has begun
		}
		children := processes(fmt.Sprintf(`\) \w %d `, pid))
		require.NoError(t, syscall.Kill(-pid, sig))
		_ = harness.Wait()
		require.NotEmpty(t, children, messages.String())
		require.Eventually(t, func() bool { return processes("^("+strings.Join(children, "|")+") ") == nil },
			time.Minute, 10*time.Millisecond)

		if sig == syscall.SIGKILL {
			_, err = campaign.Run(t.Context(), slotOptions(t.TempDir(), "fsync", "", time.Millisecond), nil)
			require.NoError(t, err)
		} else {
			require.NotContains(t, messages.String(), "cache", "the disk lasts until the run has ended")
		}
		require.NotContains(t, fmt.Sprint(disk.MountTable()), dir)
		require.Eventually(t, func() bool { // the kernel detaches a loop device in the background
			loops, _ := filepath.Glob("/dev/loop*")
			return !slices.ContainsFunc(loops, func(loop string) bool {
				return disk.Name(loop) == fmt.Sprint("quoll-jepsen-", pid)
			})
		}, time.Minute, 10*time.Millisecond)
	})
}

func TestDiskCacheIsRefused(t *testing.T) {
	opts := slotOptions(t.TempDir(), "fsync", "keep", time.Second)
	_, err := campaign.Run(t.Context(), opts, nil)
	require.ErrorContains(t, err, `unknown disk cache "keep"`)
	opts.DiskCache, opts.Nemesis = "lose", []string{"kill"}
	_, err = campaign.Run(t.Context(), opts, nil)
	require.ErrorContains(t, err, "only when the power fails")
}
