package node_test

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

const chart = "../../helm"

func (e *ensemble) upgrade(values string) {
	e.Helper()
	e.must("helm upgrade quoll " + chart + " --reset-then-reuse-values --set " + values)
	e.awaitRollout()
}

// doctor requires that quoll doctor finds all voters and can run all its checks, and returns its
// report. The host may well be too slow for it to find nothing.
func (e *ensemble) doctor(voters int) (report string) {
	e.Helper()
	var result struct{ Servers, Skipped []any }
	e.await(func() error {
		var failure error
		report, failure = e.quoll(1, "doctor --json")
		if json.Unmarshal([]byte(report), &result) != nil {
			return fmt.Errorf("doctor has printed no report: %q: %w", report, failure)
		}
		return nil
	})
	require.Len(e, result.Servers, voters, report)
	require.Empty(e, result.Skipped, report)
	return report
}

func TestChart(t *testing.T) {
	e := newEnsemble(t, "chart")
	e.must("helm install quoll " + chart + " --set image=localhost/quoll:old,spread.nodes=none" +
		",resources.requests.cpu=100m,resources.requests.memory=256Mi") // five pods fit on a small host
	e.awaitRollout()
	w := e.startWriter()
	session := w.conn.SessionID()
	w.check(3)

	e.upgrade("image=localhost/quoll:new")
	w.check(3)

	e.upgrade("voters=5")
	w.check(5)
	require.NotContains(t, e.doctor(5), "ManyElections")

	e.must(fmt.Sprint("kubectl delete pod quoll-", e.leader(5)))
	w.check(5)

	e.upgrade("voters=3,retiring=2")
	e.must("kubectl wait statefulset/quoll --for=jsonpath={.status.availableReplicas}=5 --timeout=" + timeout.String())
	w.check(3)
	e.upgrade("retiring=0")
	w.check(3)

	leader := e.leader(3)
	volume := fmt.Sprintf("kubectl get pvc data-quoll-%d -o jsonpath={.spec.volumeName}", leader)
	lost := e.must(volume)
	e.must(fmt.Sprintf("kubectl delete pvc data-quoll-%d --wait=false", leader))
	e.must(fmt.Sprint("kubectl delete pod quoll-", leader))
	w.check(3)
	require.NotEqual(t, lost, e.must(volume))
	require.Equal(t, session, w.conn.SessionID(), "the session has expired")

	// Every pod gets a new address, while the DNS cache still has the old ones.
	for range 2 {
		e.must("kubectl delete pod -l quoll/role")
		w.check(3)
	}
}

func TestPlainManifest(t *testing.T) {
	e := newEnsemble(t, "plain")
	text, err := os.ReadFile("../quoll.yaml")
	require.NoError(t, err)
	manifest := strings.Replace(string(text), "image: quoll:latest", "image: localhost/quoll:new", 1)
	manifest = strings.Replace(manifest, "kubernetes.io/hostname", "no-such-label", 1) // there is only one node
	manifest = regexp.MustCompile(`cpu: \w+`).ReplaceAllString(manifest, "cpu: 100m")
	file := filepath.Join(t.TempDir(), "quoll.yaml")
	require.NoError(t, os.WriteFile(file, []byte(manifest), 0o600))

	e.must("kubectl apply -f " + file)
	e.awaitRollout()
	w := e.startWriter()
	w.check(3)
	e.doctor(3)

	e.must(fmt.Sprint("kubectl delete pod quoll-", e.leader(3)))
	w.check(3)
}
