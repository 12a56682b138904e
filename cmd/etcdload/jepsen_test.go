package main

import (
	"context"
	"flag"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"

	"quoll/jepsen/campaign"
)

var etcdBinary = flag.String("etcd", "", "the etcd server for TestUnderPartitions")

// etcdClient is a campaign.Client for etcd.
type etcdClient struct {
	*clientv3.Client
	readOptions []clientv3.OpOption
}

func (c etcdClient) Read(ctx context.Context, key string) (string, error) {
	r, err := c.Get(ctx, key, c.readOptions...)
	if err != nil || len(r.Kvs) == 0 {
		return "", err
	}
	return string(r.Kvs[0].Value), nil
}

func (c etcdClient) Write(ctx context.Context, key, value string) error {
	_, err := c.Put(ctx, key, value)
	return err
}

func (c etcdClient) CompareAndSwap(ctx context.Context, key, old, value string) (bool, error) {
	r, err := c.Txn(ctx).If(clientv3.Compare(clientv3.Value(key), "=", old)).Then(clientv3.OpPut(key, value)).Commit()
	return err == nil && r.Succeeded, err
}

// Under partitions, etcd's default reads are linearizable and its serializable reads are stale. The
// test uses only the harness's public API. Run it with `make jepsen-etcd`, as root on Linux.
func TestUnderPartitions(t *testing.T) {
	if *etcdBinary == "" {
		t.Skip("needs -etcd BINARY")
	}
	run := func(t *testing.T, readOptions ...clientv3.OpOption) *campaign.Result {
		target, err := campaign.ReadTarget("../../jepsen/campaign/targets/etcd.yaml", *etcdBinary)
		require.NoError(t, err)
		target.Connect = func(_ context.Context, address string) (campaign.Client, error) {
			c, failed := clientv3.New(clientv3.Config{Endpoints: []string{address}, Logger: zap.NewNop()})
			return etcdClient{c, readOptions}, failed
		}
		res, err := campaign.Run(t.Context(), campaign.Options{
			Target: target, Servers: 3, Clients: 9, Rate: 300, For: 30 * time.Second, Seed: 1, Dir: t.TempDir(),
			Nemesis: []string{"halves", "isolate-leader"}, Network: campaign.NetworkNamespaces,
		}, nil)
		require.NoError(t, err)
		t.Logf("%s: %d operations, %d unknown, %d faults", res.Verdict, res.Figures.Asked, res.Figures.Errors["unknown"], len(res.Faults))
		return res
	}
	t.Run("linearizable", func(t *testing.T) {
		res := run(t)
		require.EqualValues(t, "valid", res.Verdict, "%s\n%v", res.Reason, res.Violations)
	})
	t.Run("serializable", func(t *testing.T) {
		res := run(t, clientv3.WithSerializable())
		require.Equal(t, "C-LINW violated", res.Reason)
		require.Regexp(t, `server \d (read|found no value)`, res.Violations[0].Text)
		t.Log(res.Violations[0].Text)
	})
}
