//go:build zookeeper

package monitoring

import (
	"cmp"
	"fmt"
	"maps"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// fault is a change to the leader's metrics for which one alert must fire.
type fault struct {
	alert     string
	bad, good float64 // just beyond the rule's threshold, and just within it
	frames    int     // how long bad must last; 0 if the rule reads a range, so that any duration counts

	// apply changes the leader's sample s in the frame f, which is number k of the fault.
	apply func(f frame, s sample, k int, value float64)
}

// minutes returns the number of frames that span a duration.
func minutes(n float64) int { return int(n*60/interval) + 1 }

// sets is a fault that changes one metric, and may give others fixed values.
func sets(metric string, others ...sample) func(frame, sample, int, float64) {
	return func(_ frame, s sample, _ int, value float64) {
		for _, other := range others {
			for name, fixed := range other {
				s.set(name, fixed)
			}
		}
		s.set(metric, value)
	}
}

// crowds is a fault that leaves each server room for 100 more units.
func crowds(used, room string) func(frame, sample, int, float64) {
	return func(f frame, s sample, _ int, value float64) {
		for _, each := range f {
			each.set(used, 0)
			each.set(room, 100)
		}
		s.set(used, value)
	}
}

// elects is a fault with one election a minute, after some servers have restarted.
func elects(restarted int) func(frame, sample, int, float64) {
	return func(f frame, s sample, k int, value float64) {
		s[`quoll_elections_total{cause="leader_silent"}`] += min(float64(k/2+1), value)
		for _, name := range slices.Sorted(maps.Keys(f))[:restarted] {
			f[name].set(startTime, 0)
		}
	}
}

// ages is a fault in which the last success of a command is always that many seconds old.
func ages(command string) func(frame, sample, int, float64) {
	return func(_ frame, s sample, k int, value float64) {
		s[lastSuccess(command)] = float64((onset+k)*interval) - value
	}
}

func lastSuccess(command string) string {
	return "quoll_" + command + "_last_success_timestamp_seconds"
}

// onset is the frame in which faults begin.
const onset = 4

var faults = []fault{
	{"QuollServerDown", 0, 1, minutes(1), sets("up")},
	{"QuollNoLeader", 1, 0, minutes(0.5), sets(looks)},
	{"QuollDiskBehind", 1, 0, minutes(0.5), func(_ frame, s sample, _ int, value float64) {
		s.set(looks, value) // which must not also raise QuollNoLeader
		s.set("quoll_disk_behind", value)
	}},
	{"QuollAuditLogStalled", 1, 0, minutes(0.5), sets("quoll_audit_log_stalled")},
	{"QuollHistoryConflict", 1, 0, 1, sets("quoll_history_conflict")},
	{"QuollTreesDiffer", 1, 0, 0, sets("digest_mismatches_count")},
	{"QuollTreesDiffer", 1, 0, 0, sets("quoll_quarantined_trees")},
	{"QuollManyElections", 4, 3, 0, elects(0)},
	{"QuollManyElections", 7, 6, 0, elects(3)},
	{"QuollManyElections", 4, 3, 0, func(f frame, s sample, k int, value float64) {
		elects(0)(f, s, k, value)
		for _, each := range f {
			delete(each, startTime) // metricsProvider.exportJvmInfo=false
		}
	}},
	{"QuollFollowerBehind", 10001, 10000, minutes(5), sets("quoll_follower_lag")},
	{"QuollRedundancyLost", 1, 0, minutes(5), sets("quoll_redundancy_lost")},
	{"QuollLearnerLags", 5.1, 5, minutes(5), sets("quoll_learner_lag_seconds")},
	{"QuollSlowDisk", 51, 49, 0, func(_ frame, s sample, k int, value float64) {
		s["fsynctime_count"] += float64(100 * k)
		s["fsynctime_sum"] += float64(100*k) * value
	}},
	{"QuollDiskNearlyFull", 1<<30 - 1, 1 << 30, minutes(5), sets("quoll_disk_free_bytes")},
	{"QuollDataNearBudget", 810, 800, minutes(1), sets("quoll_data_bytes", sample{"quoll_data_budget_bytes": 1000})},
	{"QuollDataNearBudget", 1000, 0, minutes(1), sets("quoll_data_budget_bytes", sample{"quoll_data_bytes": 900})},
	{"QuollNoMemoryForFailover", 201, 200, minutes(10), crowds("quoll_client_state_bytes", "quoll_client_room_bytes")},
	{"QuollNoConnectionsForFailover", 201, 200, minutes(10), crowds("num_alive_connections", "quoll_client_room_connections")},
	{"QuollFewFileDescriptors", 801, 800, minutes(5), sets("open_file_descriptor_count", sample{"max_file_descriptor_count": 1000})},
	{"QuollSnapshotsFail", 1, 0, 0, sets("snapshot_error_count")},
	{"QuollCorruptFiles", 1, 0, minutes(1), sets("quoll_corrupt_files")},
	{"QuollBadBlocks", 1, 0, 0, sets("quoll_bad_checksums_total")},
	{"QuollBadBlocks", 1, 0, 0, sets("quoll_scrub_errors_total")},
	{"QuollCertificateEnds", 13, 14, 1, sets("quoll_tls_client_certificate_days")},
	{"QuollArchiveStale", 301, 300, minutes(5), ages("archive")},
	{"QuollArchiveStale", 1, length, 0, func(f frame, s sample, k int, value float64) { // the exporter stops
		delete(s, lastSuccess("archive"))
		if float64(k) < value {
			ages("archive")(f, s, k, 0)
		}
	}},
	{"QuollBackupStale", 26*3600 + 1, 26 * 3600, minutes(15), ages("backup")},
}

// film returns the frames of a healthy ensemble that has the fault for some frames.
func (c *fault) film(healthy frame, value float64, frames int) (all []frame) {
	for k := range length {
		f := healthy.clone()
		s := f[f.leader()]
		s[lastSuccess("archive")] = float64(k * interval)
		s[lastSuccess("backup")] = 0
		if k >= onset && k < onset+frames {
			c.apply(f, s, k-onset, value)
		}
		all = append(all, f)
	}
	return all
}

// Each rule fires for its fault, beside other ensembles and without the optional labels, and no
// other rule does. It stays quiet if the fault is slightly smaller or shorter.
func TestAlertsFire(t *testing.T) {
	r := record(t, 3, os.Getenv("QUOLL"))
	healthy := r.frames[0]
	r.Close()
	for _, s := range healthy {
		s[`quoll_elections_total{cause="leader_gone"}`] = 9 // long ago; increase() extrapolates more from above 0
	}
	for _, rule := range regexp.MustCompile(`alert: (\w+)`).FindAllStringSubmatch(r.rules, -1) {
		require.True(t, slices.ContainsFunc(faults, func(c fault) bool { return c.alert == rule[1] }), "%s has no test", rule[1])
	}
	for _, c := range faults {
		t.Run(c.alert, func(t *testing.T) {
			_, rule, _ := strings.Cut(r.rules, "alert: "+c.alert)
			rule, _, _ = strings.Cut(rule, "for:")
			var p replay
			bad := c.film(healthy, c.bad, cmp.Or(c.frames, length))
			p.add("bad", bad, only(rule, idleLike(healthy))[0], c.alert)
			p.add("smaller", only(rule, c.film(healthy, c.good, length)...), nil)
			if c.frames > 1 {
				p.add("shorter", only(rule, c.film(healthy, c.bad, c.frames-1)...), nil)
			}
			plain := labels{"job": "quoll"}
			p.scrape(plain, only(rule, bad...))
			p.expect(`namespace=""`, plain, c.alert)
			p.run(t)
		})
	}
}

// The backup alerts fire without a break while the node exporter is down. They resolve after a
// success, or once Prometheus no longer scrapes that host.
func TestAlertsOutlastTheExporter(t *testing.T) {
	var p replay
	for instance, hourly := range map[string]struct{ up, success string }{
		"down":    {"1 0x120", "0 stale"},
		"back":    {"1 0x98 1x20", "0 stale _x98 360000+3600x20"},
		"removed": {"1 0x98 stale", "0 stale"},
	} {
		own := labels{"job": "node", "instance": instance}
		p.series = append(p.series, object{"series": fmt.Sprintf("up{%v}", own), "values": hourly.up})
		for _, command := range []string{"archive", "backup"} {
			series := fmt.Sprintf(`%s{%v,target="/b"}`, lastSuccess(command), own)
			p.series = append(p.series, object{"series": series, "values": hourly.success})
		}
	}

	for hour := 28; hour <= 120; hour++ {
		firing := []string{"down"}
		if hour < 100 {
			firing = append(firing, "back", "removed")
		}
		var samples []object
		for _, instance := range firing {
			samples = append(samples, object{"labels": fmt.Sprintf("{instance=%q}", instance), "value": 2})
		}
		p.checks = append(p.checks, object{
			"expr":      `count by (instance) (ALERTS{alertstate="firing",target="/b"})`,
			"eval_time": fmt.Sprintf("%dh", hour), "exp_samples": samples,
		})
	}
	p.runEvery(t, "1h")
}

// only returns frames without the series that a rule does not read, which would slow promtool down.
func only(rule string, frames ...frame) (kept []frame) {
	for _, f := range frames {
		f = f.clone()
		for _, s := range f {
			maps.DeleteFunc(s, func(series string, _ float64) bool { return !reads(rule, series) })
		}
		kept = append(kept, f)
	}
	return kept
}

// Planned work on real servers raises only the alerts that exist to report a server's absence.
func TestAlertsDuringMaintenance(t *testing.T) {
	current := os.Getenv("QUOLL")
	rollingRestart := func(r *recording) {
		for i := range r.Size() {
			r.restart(i, 2, func() {})
		}
	}
	replaceDisk := func(frames int) func(*recording) {
		return func(r *recording) {
			r.restart(1, frames, func() { require.NoError(r.t, r.Renew(1)) })
		}
	}
	for name, c := range map[string]struct {
		size   int
		binary string
		work   func(r *recording)
		alerts []string
	}{
		"restart":         {3, current, rollingRestart, nil},
		"restart-of-five": {5, current, rollingRestart, nil},
		"upgrade": {3, cmp.Or(os.Getenv("QUOLL_RELEASED"), current), func(r *recording) {
			r.binary = current
			for i := r.Size() - 1; i >= 0; i-- { // as in Kubernetes, where each pod gets a new address
				r.restart(i, 2, func() { r.names[i] += "-new" })
			}
		}, nil},
		"transfers": {3, current, func(r *recording) {
			for i := range 6 {
				r.lead(i % 3)
				r.hold(2)
			}
		}, nil},
		"disk":                  {3, current, replaceDisk(2), nil},
		"slow-disk-replacement": {3, current, replaceDisk(minutes(12)), []string{"QuollServerDown", "QuollRedundancyLost", "QuollLearnerLags"}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			r := record(t, c.size, c.binary)
			c.work(r)
			r.Close()
			require.Less(t, len(r.frames), length)
			var p replay
			p.add(name, r.frames, idleLike(r.frames[0]), c.alerts...)
			p.run(t)
		})
	}
}
