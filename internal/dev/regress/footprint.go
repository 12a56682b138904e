//go:build linux

package main

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/prometheus/common/expfmt"
	"github.com/prometheus/common/model"
)

// footprint is what a server holds, by the name of the resource.
type footprint map[string]int64

// footprintMetrics names the resources other than the pool's charges.
var footprintMetrics = map[string]string{
	"heap": "go_memstats_heap_alloc_bytes", "goroutines": "go_goroutines", "descriptors": "process_open_fds",
	"sessions": "global_sessions", "watches": "watch_count", "znodes": "znode_count",
	"started": "process_start_time_seconds",
}

// allowances is how far a resource may end above its baseline; all others may not at all. A server
// may have become the leader, which has one more link, and the peak sizes of tables vary.
// The log spans up to four intervals between snapshots, of four segments each.
var allowances = footprint{
	"heap": 16 << 20, "goroutines": 8, "descriptors": 4, "segments": 16,
	"pool-watches": 1 << 20, "pool-tree": 1 << 20, "pool-history": 1 << 20,
}

// leaks returns the resources that are above their baseline. A restart counts, since it hides leaks,
// and so does a negative charge.
func (f footprint) leaks(baseline footprint) (names []string) {
	for _, name := range slices.Sorted(maps.Keys(f)) {
		if f[name] > baseline[name]+allowances[name] || f[name] < 0 {
			names = append(names, name)
		}
	}
	return names
}

func (f footprint) describe(baseline footprint) string {
	var parts []string
	for _, name := range slices.Sorted(maps.Keys(f)) {
		parts = append(parts, fmt.Sprintf("%s %d (was %d)", name, f[name], baseline[name]))
	}
	return strings.Join(parts, ", ")
}

// measureAtRest returns the footprints of all servers but the last, once they have no sessions. With
// a baseline it also waits for them to return to it, and fails if they do not.
func measureAtRest(ctx context.Context, e *ensemble, baseline []footprint) ([]footprint, error) {
	if err := fillCaches(ctx, e); err != nil {
		return nil, err
	}
	const patience = 3 * time.Minute // several session timeouts
	all := make([]footprint, e.Scenario.size()-1)
	for deadline := time.Now().Add(patience); ; {
		var excess error
		for i := range all {
			f, err := measureServer(ctx, e, i)
			if err != nil {
				return nil, fmt.Errorf("measure server %d: %w", i+1, err)
			}
			all[i] = f
			if f["sessions"] > 0 {
				excess = errors.Join(excess, fmt.Errorf("server %d still has %d sessions", i+1, f["sessions"]))
			} else if baseline != nil && len(f.leaks(baseline[i])) > 0 {
				excess = errors.Join(excess, fmt.Errorf("server %d is not back at its baseline in %v: %s",
					i+1, f.leaks(baseline[i]), f.describe(baseline[i])))
			}
		}
		if excess == nil || time.Now().After(deadline) {
			return all, excess
		}
	}
}

// fillCaches makes the same writes before each measurement, so that the bounded caches of recent
// transactions and changes hold the same.
func fillCaches(ctx context.Context, e *ensemble) error {
	ctx, cancel := context.WithTimeout(ctx, setupLimit)
	defer cancel()
	t := newTrial(e)
	t.crowd.Admin = t.connect(ctx, 40*time.Second)
	if t.crowd.Admin == nil {
		return errors.New("no server accepts a session")
	}
	if _, err := t.crowd.Admin.Create(ctx, "/burst", nil); err != nil {
		return err
	}
	t.burst(ctx, 150_000, 100)
	return t.deleteZnodes(ctx)
}

// measureServer has a server collect its garbage, and reads its metrics. Every second SIGUSR2 ends a
// profile with a collection, and it takes two collections to empty a sync.Pool. The profiles stay in
// the server's directory, and show what has leaked.
func measureServer(ctx context.Context, e *ensemble, server int) (footprint, error) {
	for range 4 {
		pid := e.servers.Pid(server)
		if pid <= 0 {
			return nil, errors.New("it is not running")
		}
		if err := syscall.Kill(pid, syscall.SIGUSR2); err != nil {
			return nil, err
		}
		time.Sleep(time.Second) // pending signals would merge, and a scrape is cached for this long
	}
	f, err := scrape(ctx, "http://"+e.addresses(metricsPort)[server]+"/metrics")
	if err != nil {
		return nil, err
	}
	f["segments"] = openSegments(e.servers.Pid(server))
	f["descriptors"] -= f["segments"]
	return f, nil
}

// openSegments returns the number of log segments that a process has open. It rises and falls with
// the snapshots, and would hide a leak of other descriptors. A deleted segment does not count, and
// neither does a second descriptor.
func openSegments(pid int) int64 {
	segments := map[string]bool{}
	descriptors, _ := filepath.Glob(fmt.Sprintf("/proc/%d/fd/*", pid)) // the pattern is valid
	for _, fd := range descriptors {
		file, err := os.Readlink(fd)
		if err == nil && strings.HasPrefix(filepath.Base(file), "log.") && !strings.HasSuffix(file, " (deleted)") {
			segments[file] = true
		}
	}
	return int64(len(segments))
}

func scrape(ctx context.Context, url string) (footprint, error) {
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, url, nil)
	if err != nil {
		return nil, err
	}
	direct := http.Client{Transport: &http.Transport{DisableKeepAlives: true}, Timeout: time.Minute}
	response, err := direct.Do(request)
	if err != nil {
		return nil, err
	}
	defer response.Body.Close()
	parser := expfmt.NewTextParser(model.UTF8Validation)
	families, err := parser.TextToMetricFamilies(response.Body)
	if err != nil {
		return nil, err
	}
	f := footprint{}
	for _, m := range families["quoll_memory_used_bytes"].GetMetric() {
		f["pool-"+m.GetLabel()[0].GetValue()] = int64(m.GetGauge().GetValue())
	}
	if len(f) == 0 {
		return nil, errors.New("it has no metric quoll_memory_used_bytes")
	}
	for name, metric := range footprintMetrics {
		samples := families[metric].GetMetric()
		if len(samples) != 1 {
			return nil, fmt.Errorf("it has no metric %s", metric)
		}
		f[name] = int64(samples[0].GetGauge().GetValue())
	}
	return f, nil
}
