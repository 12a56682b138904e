package tree_test

import (
	"bytes"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"quoll/transport/wire"
	"quoll/tree"
)

// setQuota makes the znodes of a quota, as zkCli does, and those above them.
func (s *server) setQuota(path, limits string) {
	at := "/zookeeper/quota"
	for name := range strings.SplitSeq(strings.Trim(path, "/"), "/") {
		if name != "" {
			at += "/" + name
			s.create(at, nil)
		}
	}
	s.create(at+"/zookeeper_limits", []byte(limits))
	s.create(at+"/zookeeper_stats", []byte("written=1"))
}

// used returns what clients read in the zookeeper_stats of a path.
func (s *server) used(path string) string {
	stats := []byte("/zookeeper/quota" + path + "/zookeeper_stats")
	if text, ok := s.QuotaStats(stats); ok {
		return string(text)
	}
	id, ok := s.Lookup(stats)
	if !ok {
		return "missing"
	}
	return string(s.Data(id))
}

func TestQuotaStats(t *testing.T) {
	s := newServer(tree.Options{})
	remove := func(path string) {
		require.Equal(t, wire.OK, s.do(op{op: wire.OpDelete, path: path, version: -1}))
	}
	s.create("/a", []byte("12"))
	s.create("/a/b", []byte("345"))
	s.setQuota("/a", "")
	require.Equal(t, "count=2,bytes=5", s.used("/a"), "what is there")
	s.setQuota("/a/b", "")
	s.setQuota("/later", "")
	s.create("/a/b/c", nil)
	s.create("/ab", []byte("not below /a"))
	require.Equal(t, "count=3,bytes=5", s.used("/a"), "with what another quota counts")
	require.Equal(t, "count=2,bytes=3", s.used("/a/b"))
	require.Equal(t, "count=0,bytes=0", s.used("/later"))
	s.create("/later", []byte("x"))
	require.Equal(t, "count=1,bytes=1", s.used("/later"))
	remove("/later")
	require.Equal(t, "count=0,bytes=0", s.used("/later"))
	s.create("/later", nil)
	require.Equal(t, "count=1,bytes=0", s.used("/later"), "it came back")

	remove("/zookeeper/quota/a/zookeeper_limits")
	require.Equal(t, "written=1", s.used("/a"))
	require.Equal(t, "count=2,bytes=3", s.used("/a/b"))
	s.create("/a/d", []byte("7"))
	s.create("/zookeeper/quota/a/zookeeper_limits", []byte{})
	require.Equal(t, "count=4,bytes=6", s.used("/a"), "with what came in between")

	for _, path := range []string{"/zookeeper", "/zookeeper/x"} {
		s.setQuota(path, "")
		require.Equal(t, "written=1", s.used(path), "%q has no quota", path)
	}
	s.setQuota("/zookeepers", "")
	require.Equal(t, "count=0,bytes=0", s.used("/zookeepers"))
	require.NoError(t, s.Verify())
}

// Usage is no state: the snapshot and the digest of a server that counts are those of one that does not.
func TestQuotaUsageIsNotStored(t *testing.T) {
	s := newServer(tree.Options{})
	s.setQuota("/a", "")
	s.create("/a", []byte("12"))
	var file bytes.Buffer
	require.NoError(t, s.Freeze().Write(&file))
	require.Contains(t, file.String(), "written=1")
	require.NotContains(t, file.String(), "count=")
	again, err := tree.Restore(tree.Options{}, &file)
	require.NoError(t, err)
	text, ok := again.QuotaStats([]byte("/zookeeper/quota/a/zookeeper_stats"))
	require.True(t, ok)
	require.Equal(t, "count=1,bytes=2", string(text))
}

func TestMalformedQuotasAreRejected(t *testing.T) {
	s := newServer(tree.Options{})
	s.setQuota("/a", "")
	for want, texts := range map[wire.Code]string{
		wire.OK:           "count=1,bytes=-1=;countHardLimit=+2 other=1;; , a==x",
		wire.BadArguments: "count=10k,bytes=-1 count count= =1 ,count=1 count=99999999999999999999",
	} {
		for text := range strings.FieldsSeq(texts) {
			for _, name := range []string{"limits", "stats"} {
				write := op{op: wire.OpSetData, path: "/zookeeper/quota/a/zookeeper_" + name, data: []byte(text), version: -1}
				require.Equal(t, want, s.do(write), text)
			}
		}
	}
	require.Equal(t, wire.BadArguments, s.create("/zookeeper/quota/zookeeper_limits", []byte("count=1")))
	require.Equal(t, wire.OK, s.create("/zookeeper_limits", nil))
}
