// Package node_test runs the Helm chart and quoll.yaml on a real Kubernetes node, with the commands
// of docs/operate/KUBERNETES.md. Run it with packaging/test/kubelet, which starts that node.
package node_test

import (
	"fmt"
	"os"
	"os/exec"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// timeout bounds each wait. It is long because the whole cluster shares one host.
const timeout = 10 * time.Minute

// ensemble is a StatefulSet named quoll, in a namespace of its own.
type ensemble struct {
	*testing.T
	namespace string
}

func newEnsemble(t *testing.T, namespace string) *ensemble {
	if os.Getenv("QUOLL_NODE") == "" { // kubectl would reach whichever cluster is configured
		t.Skip("it needs the node that packaging/test/kubelet starts")
	}
	e := &ensemble{t, namespace}
	e.must("kubectl create namespace " + namespace)
	e.must("kubectl label namespace " + namespace + " pod-security.kubernetes.io/enforce=restricted")
	t.Cleanup(func() {
		if t.Failed() {
			out, _ := e.run("kubectl get pods,events")
			t.Log(out)
			return // deleting the pods would delete their logs
		}
		e.must("kubectl delete statefulset quoll")
	})
	return e
}

// run runs kubectl or helm in the namespace, and returns its standard output. No argument may
// contain a space.
func (e *ensemble) run(line string) (string, error) {
	words := strings.Fields(line)
	cmd := exec.Command(words[0], append([]string{"--namespace", e.namespace}, words[1:]...)...)
	var stderr strings.Builder
	cmd.Stderr = &stderr
	out, err := cmd.Output()
	if err != nil {
		err = fmt.Errorf("%s: %w: %s%s", line, err, out, &stderr)
	}
	return string(out), err
}

func (e *ensemble) must(line string) string {
	e.Helper()
	e.Log(time.Now().Format(time.TimeOnly), line)
	out, err := e.run(line)
	require.NoError(e, err)
	return out
}

// quoll runs a command in the pod of a server.
func (e *ensemble) quoll(id int, args string) (string, error) {
	return e.run(fmt.Sprintf("kubectl exec quoll-%d -c quoll -- quoll %s", id, args))
}

// await polls until f succeeds.
func (e *ensemble) await(f func() error) {
	e.Helper()
	deadline := time.Now().Add(timeout)
	for err := f(); err != nil; err = f() {
		require.True(e, time.Now().Before(deadline), "after %v: %v", timeout, err)
		time.Sleep(time.Second)
	}
}

// awaitOutput polls until a command succeeds and prints text n times.
func (e *ensemble) awaitOutput(id int, args, text string, n int) {
	e.Helper()
	e.await(func() error {
		out, err := e.quoll(id, args)
		if err == nil && strings.Count(out, text) != n {
			err = fmt.Errorf("quoll %s on server %d does not print %q %d times: %s", args, id, text, n, out)
		}
		return err
	})
}

func (e *ensemble) awaitRollout() {
	e.Helper()
	e.must("kubectl rollout status statefulset/quoll --timeout=" + timeout.String())
}

// awaitReady waits for the readiness probe of a server's pod, which passes later than the server
// begins to serve. Until then the chart refuses an upgrade.
func (e *ensemble) awaitReady(id int) {
	e.Helper()
	_, err := e.run(fmt.Sprintf("kubectl wait pod/quoll-%d --for=condition=Ready --timeout=%v", id, timeout))
	require.NoError(e, err)
}

// leader returns the ID of the leader among the given number of voters.
func (e *ensemble) leader(voters int) (id int) {
	e.Helper()
	e.await(func() error {
		for id = 1; id <= voters; id++ {
			if out, _ := e.quoll(id, "4lw srvr"); strings.Contains(out, "Mode: leader") {
				return nil
			}
		}
		return fmt.Errorf("none of %d voters leads", voters)
	})
	return id
}

// requireNoCrash requires that the kubelet has restarted no container, as it would after an exit,
// an OOM kill or a failed liveness probe.
func (e *ensemble) requireNoCrash() {
	e.Helper()
	counts, err := e.run("kubectl get pods -o jsonpath={..restartCount}")
	require.NoError(e, err)
	require.Regexp(e, `^0( 0)*$`, counts, "a container has restarted")
}
