// Package kubernetes_test tests the Helm chart and quoll.yaml; run it with packaging/test/kubernetes.
//
// Helm, etcd, the API server, the controllers and the scheduler are the real programs. The nodes are
// simulated: kubelet_test.go runs the pods' commands and probes, and answers their DNS queries.
// Everything lives in private network, mount and PID namespaces, which end with the test.
package kubernetes_test

import (
	"bytes"
	"crypto/tls"
	"encoding/json"
	"flag"
	"fmt"
	"io"
	"log"
	"net/http"
	"os"
	"os/exec"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

const (
	apiServer = "https://127.0.0.1:6443"
	gateway   = "10.99.0.1" // the bridge between the pods, and their DNS server
	patience  = 5 * time.Minute
)

// work is a tmpfs that exists only inside the namespaces. Never remove it from there: it has bind mounts.
var work = os.Getenv("QUOLL_SANDBOX")

func TestMain(m *testing.M) {
	if work == "" {
		os.Exit(enterSandbox())
	}
	must(syscall.Mount("tmpfs", work, "tmpfs", 0, "mode=755"))
	must(run("sh", "-ec", "ip link set lo up mtu 1500; ip link add pods up type bridge; "+
		"ip link set pods address 02:00:00:00:00:01; ip addr add "+gateway+"/16 dev pods"))
	startAPIServer()
	if flag.Parse(); !testing.Short() {
		startNodes()
	}
	m.Run()
}

// enterSandbox runs this program again in new namespaces.
func enterSandbox() int {
	dir, err := os.MkdirTemp("", "quoll-kubernetes")
	must(err)
	defer os.Remove(dir)
	cmd := exec.Command("unshare", append([]string{"--net", "--mount", "--pid", "--kill-child", "--mount-proc"}, os.Args...)...)
	cmd.Env = []string{"QUOLL_SANDBOX=" + dir, "HOME=" + dir, "KUBECONFIG=" + dir + "/kubeconfig", "CLASSPATH=" + os.Getenv("CLASSPATH")}
	for _, name := range []string{"PATH", "QUOLL", "QUOLL_RELEASED"} {
		if os.Getenv(name) == "" {
			log.Printf("%s is not set: run packaging/test/kubernetes", name)
			return 2
		}
		cmd.Env = append(cmd.Env, name+"="+os.Getenv(name))
	}
	cmd.Stdout, cmd.Stderr = os.Stdout, os.Stderr
	if err = cmd.Run(); err != nil {
		log.Print(err)
		return 1
	}
	return 0
}

func must(err error) {
	if err != nil {
		panic(err)
	}
}

func run(command ...string) error {
	if out, err := exec.Command(command[0], command[1:]...).CombinedOutput(); err != nil {
		return fmt.Errorf("%s: %w: %s", strings.Join(command, " "), err, out)
	}
	return nil
}

// retry polls until f succeeds, and returns its last error if it never does.
func retry(f func() error) error {
	for end := time.Now().Add(patience); ; time.Sleep(250 * time.Millisecond) {
		if err := f(); err == nil || time.Now().After(end) {
			return err
		}
	}
}

func await(t *testing.T, f func() error) {
	t.Helper()
	require.NoError(t, retry(f))
}

func daemon(command ...string) {
	go func() { log.Fatalf("a daemon has exited: %v", run(command...)) }()
}

func startAPIServer() {
	must(os.WriteFile(os.Getenv("KUBECONFIG"), []byte(`{apiVersion: v1, kind: Config, current-context: test,
clusters: [{name: test, cluster: {server: "`+apiServer+`", insecure-skip-tls-verify: true}}],
users: [{name: test, user: {token: test}}], contexts: [{name: test, context: {cluster: test, user: test}}]}`), 0o600))
	must(os.WriteFile(work+"/tokens", []byte("test,test,test,system:masters\n"), 0o600))

	daemon("etcd", "--data-dir", work+"/etcd", "--log-level=error")
	must(run(os.Getenv("QUOLL"), "certs", work+"/keys", "localhost"))
	daemon("kube-apiserver", "--etcd-servers=http://127.0.0.1:2379", "--bind-address=127.0.0.1", "--advertise-address="+gateway,
		"--cert-dir="+work+"/api", "--token-auth-file="+work+"/tokens", "--service-cluster-ip-range=10.98.0.0/24",
		"--service-account-issuer=test", "--service-account-key-file="+work+"/keys/server.pem", "--service-account-signing-key-file="+work+"/keys/server.pem",
		"--disable-admission-plugins=ServiceAccount,TaintNodesByCondition", "--enable-priority-and-fairness=false")
	must(retry(func() error { return call("GET", "/readyz", nil, nil) }))
	must(retry(func() error { return call("GET", "/api/v1/namespaces/default/services/kubernetes", nil, nil) })) // the last thing it sets up
}

// startNodes starts what pods need: controllers, nine nodes, of which zone a has most, and volumes.
func startNodes() {
	common := []string{"--kubeconfig=" + os.Getenv("KUBECONFIG"), "--leader-elect=false", "--secure-port=0", "--kube-api-qps=500", "--kube-api-burst=500"}
	daemon(append([]string{"kube-controller-manager", "--controllers=statefulset,persistentvolume-binder,disruption"}, common...)...)
	daemon(append([]string{"kube-scheduler"}, common...)...)
	go serveDNS()
	go runKubelet()
	for i, zone := range "aaaaabbcc" {
		must(call("POST", "/api/v1/nodes", fmt.Sprintf(`{
metadata: {name: %c-%d, labels: {kubernetes.io/hostname: %[1]c-%[2]d, topology.kubernetes.io/zone: %[1]c}},
status: {allocatable: {cpu: "64", memory: 256Gi, pods: "100"}}}`, zone, i), nil))
	}
	for i := range 40 {
		must(call("POST", "/api/v1/persistentvolumes", fmt.Sprintf(`{metadata: {name: volume-%d},
spec: {capacity: {storage: 10Gi}, accessModes: [ReadWriteOnce], hostPath: {path: /unused}}}`, i), nil))
	}
}

var apiClient = &http.Client{Transport: &http.Transport{TLSClientConfig: &tls.Config{InsecureSkipVerify: true}, ForceAttemptHTTP2: true}}

// request sends body, which is YAML text or a value to encode, to the API server.
func request(method, path string, body any) (io.ReadCloser, error) {
	text, ok := body.(string)
	if !ok && body != nil {
		data, err := json.Marshal(body)
		must(err)
		text = string(data)
	}
	req, err := http.NewRequest(method, apiServer+path, strings.NewReader(text))
	must(err)
	req.Header.Set("Authorization", "Bearer test")
	req.Header.Set("Content-Type", "application/yaml")
	if method == "PATCH" {
		req.Header.Set("Content-Type", "application/merge-patch+json")
	}
	resp, err := apiClient.Do(req)
	if err != nil {
		return nil, err
	}
	if resp.StatusCode >= 300 {
		defer resp.Body.Close()
		reason, _ := io.ReadAll(resp.Body)
		return nil, fmt.Errorf("%s %s: %s: %s", method, path, resp.Status, bytes.TrimSpace(reason))
	}
	return resp.Body, nil
}

func call(method, path string, body, result any) error {
	reply, err := request(method, path, body)
	if err != nil {
		return err
	}
	defer reply.Close()
	if result == nil {
		return nil
	}
	return json.NewDecoder(reply).Decode(result)
}

// addNamespace creates a namespace that admits only pods which meet the restricted Pod Security Standard.
func addNamespace(t *testing.T, name string) {
	require.NoError(t, call("POST", "/api/v1/namespaces", "{metadata: {name: "+name+", labels: {pod-security.kubernetes.io/enforce: restricted}}}", nil))
}
