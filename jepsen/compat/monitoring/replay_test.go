//go:build zookeeper

package monitoring

import (
	"encoding/json"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// length is the number of frames that a replay evaluates: the longest rule's duration and a margin.
const length = 44

// identity are the labels that tell ensembles apart.
var identity = []string{"job", "namespace", "service", "ensemble"}

type labels map[string]string

func (l labels) String() string {
	var pairs []string
	for _, name := range slices.Sorted(maps.Keys(l)) {
		pairs = append(pairs, fmt.Sprintf("%s=%q", name, l[name]))
	}
	return strings.Join(pairs, ",")
}

type object = map[string]any

// replay is one run of `promtool test rules`, in which a single Prometheus scrapes many ensembles.
type replay struct{ series, checks []object }

// scrape adds an ensemble. Its last frame lasts until the end.
func (p *replay) scrape(ensemble labels, frames []frame) {
	values := map[string][]string{}
	for k := range length {
		for instance, s := range frames[min(k, len(frames)-1)] {
			for series, value := range s {
				name, own, _ := strings.Cut(strings.TrimSuffix(series, "}"), "{")
				series = fmt.Sprintf("%s{%v,instance=%q,%s}", name, ensemble, instance, own)
				if values[series] == nil {
					values[series] = slices.Repeat([]string{"stale"}, length)
				}
				values[series][k] = strconv.FormatFloat(value, 'f', -1, 64)
			}
		}
	}
	for series, all := range values {
		p.series = append(p.series, object{"series": series, "values": strings.Join(all, " ")})
	}
}

// expect checks that exactly these alerts have fired for the ensembles that selector matches, all
// with the labels of ensemble.
func (p *replay) expect(selector string, ensemble labels, alerts ...string) {
	samples := []object{}
	for _, alert := range alerts {
		samples = append(samples, object{"labels": fmt.Sprintf("{alertname=%q,%v}", alert, ensemble), "value": 1})
	}
	p.checks = append(p.checks, object{
		"expr": fmt.Sprintf(`group by (alertname, %s) (count_over_time(ALERTS{alertstate="firing",%s}[1h]))`,
			strings.Join(identity, ", "), selector),
		"eval_time": fmt.Sprintf("%ds", (length-1)*interval), "exp_samples": samples,
	})
}

// add adds an ensemble for which exactly these alerts must fire. Given idle, it adds four such
// neighbors, each of which differs from it in one label. They must stay quiet, and hide nothing.
func (p *replay) add(name string, frames []frame, idle frame, alerts ...string) {
	ensemble := labels{"job": "quoll", "namespace": name, "service": name, "ensemble": name}
	p.scrape(ensemble, frames)
	p.expect(fmt.Sprintf(`namespace=~"%s(-idle)?"`, name), ensemble, alerts...)
	if idle == nil {
		return
	}
	for _, label := range identity {
		neighbor := maps.Clone(ensemble)
		neighbor[label] += "-idle"
		p.scrape(neighbor, []frame{idle})
	}
}

// idleLike returns an ensemble that would excuse any other: it has just started, and has ample room.
func idleLike(healthy frame) frame {
	idle := healthy.clone()
	for _, s := range idle {
		s.set(startTime, 0)
		s.set("quoll_client_room_bytes", 1e12)
		s.set("quoll_client_room_connections", 1e9)
	}
	return idle
}

func (p *replay) run(t *testing.T) { p.runEvery(t, fmt.Sprintf("%ds", interval)) }

func (p *replay) runEvery(t *testing.T, every string) {
	rules, err := filepath.Abs(docs + "alerts.yml")
	require.NoError(t, err)
	text, err := json.Marshal(object{
		"rule_files": []string{rules}, "evaluation_interval": every,
		"tests": []object{{"interval": every, "input_series": p.series, "promql_expr_test": p.checks}},
	})
	require.NoError(t, err)
	file := filepath.Join(t.TempDir(), "test.yml")
	require.NoError(t, os.WriteFile(file, text, 0o600))
	out, err := exec.Command("promtool", "test", "rules", file).CombinedOutput()
	require.NoError(t, err, "%s", out)
}
