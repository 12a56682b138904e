package compare

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"os/exec"
	"strconv"
	"strings"
	"time"

	"quoll/cmd/internal/load"
	"quoll/cmd/internal/measure"
	"quoll/jepsen/cluster"
)

// etcdLauncher is the etcd binary as a cluster.Launcher. The servers have their defaults, with which
// every write is synced to disk, except for a quota that lets them keep all revisions of a benchmark.
type etcdLauncher string

func etcdURL(e cluster.Endpoint, port int) string {
	return "http://" + net.JoinHostPort(e.Host, strconv.Itoa(port))
}

// Prepare implements cluster.Launcher.
func (l etcdLauncher) Prepare(n *cluster.Node) ([]string, error) {
	var members []string
	for _, s := range n.Servers {
		members = append(members, fmt.Sprintf("s%d=%s", s.ID, etcdURL(s, s.PeerPort)))
	}
	client, peer := etcdURL(n.Endpoint, n.ClientPort), etcdURL(n.Endpoint, n.PeerPort)
	return []string{
		string(l), "--name=s" + strconv.Itoa(n.ID), "--data-dir=" + n.DataDir, "--log-level=warn", "--quota-backend-bytes=8589934592",
		"--listen-client-urls=" + client, "--advertise-client-urls=" + client,
		"--listen-peer-urls=" + peer, "--initial-advertise-peer-urls=" + peer,
		"--initial-cluster=" + strings.Join(members, ","), "--initial-cluster-state=new",
	}, nil
}

// Ready implements cluster.Launcher. A server without a leader is not healthy.
func (etcdLauncher) Ready(ctx context.Context, n *cluster.Node) error {
	return etcdReports(ctx, n, "/health", `"health":"true"`)
}

// Leads implements cluster.Launcher.
func (etcdLauncher) Leads(ctx context.Context, n *cluster.Node) bool {
	return etcdReports(ctx, n, "/metrics", "\netcd_server_is_leader 1\n") == nil
}

// etcdReports returns an error unless the server's page at path contains want.
func etcdReports(ctx context.Context, n *cluster.Node, path, want string) error {
	ctx, cancel := context.WithTimeout(ctx, time.Second)
	defer cancel()
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, etcdURL(n.Endpoint, n.ClientPort)+path, nil)
	if err != nil {
		return err
	}
	response, err := http.DefaultClient.Do(request)
	if err != nil {
		return err
	}
	defer response.Body.Close()
	text, err := io.ReadAll(response.Body)
	if err == nil && !strings.Contains(string(text), want) {
		return fmt.Errorf("%s does not report %q", path, want)
	}
	return err
}

// loadEtcd runs cmd/etcdload, a separate module that uses etcd's own client.
func (c *comparison) loadEtcd(o load.Options) (*measure.Report, error) {
	cmd := exec.CommandContext(c.ctx, c.EtcdLoad, "--json", "--endpoints="+strings.Join(o.Servers, ","), "--mix="+o.Mix,
		fmt.Sprintf("--conns=%d", o.Conns), fmt.Sprintf("--inflight=%d", o.Inflight), fmt.Sprintf("--size=%d", o.Size),
		fmt.Sprintf("--keys=%d", o.Keys), fmt.Sprintf("--duration=%v", o.Duration), fmt.Sprintf("--warmup=%v", o.Warmup),
		fmt.Sprintf("--rate=%f", o.Rate), fmt.Sprintf("--gap=%t", o.Gap), fmt.Sprintf("--pace=%v", o.Pace))
	var out, stderr bytes.Buffer
	cmd.Stdout, cmd.Stderr = &out, &stderr
	if err := cmd.Run(); err != nil {
		if ended, ok := errors.AsType[*exec.ExitError](err); ok {
			return nil, fmt.Errorf("etcd: %s: %w: %s", c.EtcdLoad, ended, stderr.String())
		}
		return nil, fmt.Errorf("etcd: run %s: %w", c.EtcdLoad, err)
	}
	report := new(measure.Report)
	if err := json.Unmarshal(out.Bytes(), report); err != nil {
		return nil, fmt.Errorf("etcd: parse the report of %s: %w", c.EtcdLoad, err)
	}
	return report, nil
}
