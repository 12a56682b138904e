package kubernetes_test

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/go-zookeeper/zk"
	"github.com/stretchr/testify/require"
	apps "k8s.io/api/apps/v1"
	core "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/labels"
)

const chart = "../helm"

// release is an installation of the chart, named quoll, in a namespace of its own.
type release struct {
	*testing.T
	namespace string
	core      string // the path of the namespace in the core API
	service   core.Service
	dials     atomic.Int64

	mu       sync.Mutex
	acked    []string // the znodes whose creation was acknowledged
	sessions map[*zk.Conn]int64
	stopLoad func()
}

func newRelease(t *testing.T, namespace string) *release {
	if testing.Short() {
		t.Skip("it runs servers")
	}
	t.Parallel()
	addNamespace(t, namespace)
	r := &release{T: t, namespace: namespace, core: "/api/v1/namespaces/" + namespace, stopLoad: func() {}}
	t.Cleanup(func() {
		r.stopLoad()
		if err, ok := crashes.Load(namespace); ok {
			t.Error(err)
		}
		if logs, _ := filepath.Glob(logFile(namespace, "*")); t.Failed() {
			out, _ := exec.Command("tail", append([]string{"-n60"}, logs...)...).Output()
			t.Logf("%s", out)
		}
	})
	return r
}

func (r *release) helm(args ...string) error {
	r.Log(time.Now().UTC().Format(time.TimeOnly), "helm", args)
	return run(append([]string{"helm", "--namespace", r.namespace}, args...)...)
}

func (r *release) install(values string) {
	r.Helper()
	require.NoError(r, r.helm("install", "quoll", chart, "--disable-openapi-validation", "--set", "image=quoll:new,minReadySeconds=0", "--set", values))
	require.NoError(r, call("GET", r.core+"/services/quoll", nil, &r.service))
	r.awaitRollout()
}

func (r *release) tryUpgrade(values string) error {
	return r.helm("upgrade", "quoll", chart, "--disable-openapi-validation", "--reset-then-reuse-values", "--set", values)
}

func (r *release) upgrade(values string) {
	r.Helper()
	require.NoError(r, r.tryUpgrade(values))
	r.awaitRollout()
}

func (r *release) rollback() {
	r.Helper()
	require.NoError(r, r.helm("rollback", "quoll"))
	r.awaitRollout()
}

// awaitRollout waits as kubectl rollout status does, and until removed pods are gone.
func (r *release) awaitRollout() {
	r.Helper()
	await(r.T, func() error {
		if err, ok := crashes.Load(r.namespace); ok {
			r.Fatal(err)
		}
		var sets apps.StatefulSetList
		require.NoError(r, call("GET", "/apis/apps/v1/namespaces/"+r.namespace+"/statefulsets", nil, &sets))
		for _, set := range sets.Items {
			n, s := *set.Spec.Replicas, set.Status
			if s.ObservedGeneration != set.Generation || s.Replicas != n || s.UpdatedReplicas != n || s.AvailableReplicas != n {
				return fmt.Errorf("%s has not rolled out %d pods: %+v", set.Name, n, s)
			}
		}
		return nil
	})
}

// servers returns the running pods that the client Service selects.
func (r *release) servers() (pods []*pod) {
	for _, v := range running.Range {
		if p := v.(*pod); p.Namespace == r.namespace && labels.SelectorFromSet(r.service.Spec.Selector).Matches(labels.Set(p.Labels)) {
			pods = append(pods, p)
		}
	}
	return pods
}

func (r *release) pod(name string) *pod {
	p, ok := running.Load(r.namespace + "/" + name)
	require.True(r, ok, "%s is not running", name)
	return p.(*pod)
}

// exec is kubectl exec.
func (p *pod) exec(stdin io.Reader, words ...string) (string, error) {
	cmd := p.command(context.Background(), &p.Spec.Containers[0], words...)
	var stderr strings.Builder
	cmd.Stdin, cmd.Stderr = stdin, &stderr
	out, err := cmd.Output()
	if err != nil {
		err = fmt.Errorf("%s: %v: %w: %s", p.Name, words, err, &stderr)
	}
	return string(out), err
}

// dial connects as through the Service, to the next pod if it is ready.
func (r *release) dial(network, _ string, timeout time.Duration) (net.Conn, error) {
	if pods := r.servers(); len(pods) > 0 {
		if p := pods[int(r.dials.Add(1))%len(pods)]; p.ready.Load() {
			return net.DialTimeout(network, p.ip.String()+":2181", timeout)
		}
	}
	return nil, errors.New("the pod is not ready")
}

// startLoad starts clients that create znodes, each at most 50 a second, until the test ends.
func (r *release) startLoad() {
	ctx, cancel := context.WithCancel(context.Background())
	var clients sync.WaitGroup
	r.stopLoad, r.sessions = func() { cancel(); clients.Wait() }, map[*zk.Conn]int64{}
	for client := range 3 {
		// The library pauses after it has tried each address, so it gets several; dial ignores them.
		conn, _, err := zk.Connect(strings.Fields(strings.Repeat(gateway+" ", 5)), 40*time.Second, zk.WithDialer(r.dial), zk.WithLogger(log.New(io.Discard, "", 0)))
		require.NoError(r, err)
		await(r.T, func() error { _, serr := conn.Sync("/"); return serr })
		r.sessions[conn] = conn.SessionID()
		context.AfterFunc(ctx, conn.Close)
		clients.Go(func() {
			for n := 0; ctx.Err() == nil; n++ {
				name := fmt.Sprintf("%d-%d", client, n)
				if _, cerr := conn.Create("/"+name, nil, 0, zk.WorldACL(zk.PermAll)); cerr == nil {
					r.mu.Lock()
					r.acked = append(r.acked, name)
					r.mu.Unlock()
				}
				time.Sleep(20 * time.Millisecond)
			}
		})
	}
	r.awaitWrites()
}

// awaitWrites waits for further writes to succeed, and returns all that have.
func (r *release) awaitWrites() (acked []string) {
	r.Helper()
	read := func() []string { r.mu.Lock(); defer r.mu.Unlock(); return r.acked }
	before := len(read())
	await(r.T, func() error {
		if acked = read(); len(acked) < before+10 {
			return errors.New("writes do not succeed")
		}
		return nil
	})
	return acked
}

var memberLine = regexp.MustCompile(`(?m)^server\.(\d+)=.*:(participant|observer)`)

// check verifies the membership, given as "1 2 3 101:observer", that the clients still write in
// their first sessions, and that every server has every acknowledged write.
func (r *release) check(members string) {
	r.Helper()
	await(r.T, func() error {
		config, err := r.pod("quoll-1").exec(nil, "quoll", "get", "/zookeeper/config")
		var got []string
		for _, m := range memberLine.FindAllStringSubmatch(config, -1) {
			got = append(got, strings.TrimSuffix(m[1]+":"+m[2], ":participant"))
		}
		if err == nil && strings.Join(got, " ") != members {
			err = fmt.Errorf("the members are not %s: %s", members, config)
		}
		return err
	})
	r.checkZnodes(r.awaitWrites())
	for conn, id := range r.sessions {
		require.Equal(r, id, conn.SessionID(), "a session has expired")
	}
}

func (r *release) checkZnodes(names []string) {
	r.Helper()
	require.NotEmpty(r, r.servers())
	for _, p := range r.servers() {
		var listing string
		await(r.T, func() (err error) {
			listing, err = p.exec(nil, "sh", "-c", "quoll sync / && quoll ls /")
			return err
		})
		has := map[string]bool{}
		for name := range strings.FieldsSeq(listing) {
			has[name] = true
		}
		for _, name := range names {
			require.True(r, has[name], "%s has lost /%s", p.Name, name)
		}
	}
	r.Logf("%d servers have all %d acknowledged writes", len(r.servers()), len(names))
}

func (r *release) awaitLog(pod, text string) {
	r.Helper()
	await(r.T, func() error {
		if out, _ := os.ReadFile(logFile(r.namespace, pod)); !strings.Contains(string(out), text) {
			return fmt.Errorf("%s has not logged %q", pod, text)
		}
		return nil
	})
}
