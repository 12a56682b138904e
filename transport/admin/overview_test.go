package admin_test

import (
	"context"
	"crypto/sha256"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"regexp"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"quoll/internal/stamp"
	"quoll/transport/admin"
	"quoll/transport/fourletter"
	"quoll/transport/metrics"
)

// friendly is a server with neighbours: their answers by number, or errors.
type friendly struct {
	*server
	answers map[int64]any
	asked   atomic.Int64
	sizes   []metrics.Metric
}

func (f *friendly) Ready(time.Duration) error                 { return nil }
func (f *friendly) LastSnapshot() (zxid uint64, at time.Time) { return 0, time.Time{} }
func (f *friendly) Metrics() []metrics.Metric                 { return f.sizes }

func (f *friendly) Members() []admin.MemberStatus {
	all := []admin.MemberStatus{{ID: 1, QuorumAddress: "zoo1:2888"}}
	for id := range int64(len(f.answers)) {
		all = append(all, admin.MemberStatus{ID: id + 2, QuorumAddress: fmt.Sprintf("zoo%d:2888", id+2)})
	}
	return all
}

func (f *friendly) Ask(ctx context.Context, m *admin.MemberStatus) (string, error) {
	f.asked.Add(1)
	switch answer := f.answers[m.ID].(type) {
	case string:
		return answer, nil
	case error:
		return "", answer
	default: // a host that is switched off
		<-ctx.Done()
		return "", ctx.Err()
	}
}

type overview struct {
	Health, Text string
	Servers      []struct {
		ID                       int64
		Host, State, Why, Zxid   string
		Release                  string
		Behind, Clients, Waiting int64
		Average                  float64
		Longest, Znodes          int64
	}
	Subtrees []struct {
		Name          string
		Znodes, Bytes float64
	}
}

func look(t *testing.T, h http.Handler) (o overview, text string) {
	w := httptest.NewRecorder()
	h.ServeHTTP(w, httptest.NewRequest(http.MethodGet, "/overview", nil))
	require.Equal(t, http.StatusOK, w.Code)
	require.NoError(t, json.Unmarshal(w.Body.Bytes(), &o))
	return o, w.Body.String()
}

const (
	following = "Zookeeper version: 3.9.3-c26634f34490bb0ea7a09cc51e05ede3b4e320ee, built on 2024-10-17 23:21 UTC\nLatency min/avg/max: 0/0.5/7\n" +
		"Received: 9\nSent: 8\nConnections: 3\nOutstanding: 4\nZxid: 0x100000001a\nMode: follower\nNode count: 40\n"
	waiting = "This ZooKeeper instance is not currently serving requests\n"
)

// The overview says of each server what that server says, and of those that say nothing, why.
func TestOverview(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := &friendly{server: leader(), answers: map[int64]any{2: following, 3: following, 4: errors.New("no such host")}}
		h := admin.NewWords(s, built, nil).Handler()
		o, _ := look(t, h)
		require.Equal(t, "poor: 3 of 4 servers are serving clients. Server 4 is not responding.", o.Health+": "+o.Text)
		require.Equal(t, "leader", o.Servers[0].State)
		second := o.Servers[1]
		require.Equal(t, "2 zoo2 follower 0x100000001a", fmt.Sprint(second.ID, " ", second.Host, " ", second.State, " ", second.Zxid))
		require.Equal(t, []int64{3, 2, 4, 7, 40}, []int64{second.Behind, second.Clients, second.Waiting, second.Longest, second.Znodes})
		require.InDelta(t, 0.5, second.Average, 0)
		require.Equal(t, "gone no such host", o.Servers[3].State+" "+o.Servers[3].Why)

		s.answers[4] = following
		o, _ = look(t, h)
		require.Equal(t, "poor", o.Health, "all browsers get the same for a second")
		require.EqualValues(t, 3, s.asked.Load())
		time.Sleep(time.Second)
		o, _ = look(t, h)
		require.Equal(t, "good: All 4 servers are serving clients.", o.Health+": "+o.Text)

		s.status.Serving, s.status.Mode = false, ""
		s.answers = map[int64]any{2: waiting, 3: nil, 4: "SSH-2.0-OpenSSH\r\n"}
		time.Sleep(time.Second)
		began := time.Now()
		o, _ = look(t, h)
		require.Less(t, time.Since(began), time.Second)
		require.Equal(t, "bad: This server has no leader, so it accepts no writes. It can reach 2 of 4 voters, including itself.", o.Health+": "+o.Text)
		require.Equal(t, "looking looking gone gone", fmt.Sprint(o.Servers[0].State, " ", o.Servers[1].State, " ", o.Servers[2].State, " ", o.Servers[3].State))
		require.Equal(t, "no response within 800ms", o.Servers[2].Why)
		require.Equal(t, `unexpected response "SSH-2.0-OpenSSH\r\n"`, o.Servers[3].Why)

		s.status.Serving, s.status.Mode = true, admin.ModeFollower
		s.answers = map[int64]any{2: admin.ErrNoClientPort}
		time.Sleep(time.Second)
		o, _ = look(t, h)
		require.Equal(t, "poor: At least 1 of 2 servers are serving clients. Server 2 cannot be queried.", o.Health+": "+o.Text)

		s.answers[2] = waiting + fourletter.DiskBehind + "\n"
		time.Sleep(time.Second)
		o, _ = look(t, h)
		require.Equal(t, "1 of 2 servers are serving clients. Server 2 has a slow disk.", o.Text)

		s.status.Serving, s.status.Mode, s.status.DiskBehind = false, "", true
		time.Sleep(time.Second)
		o, _ = look(t, h)
		require.Contains(t, o.Text, "This server's disk is behind the quorum's")

		s.status.LoopStuck = true
		time.Sleep(time.Second)
		o, _ = look(t, h)
		require.Contains(t, o.Text, "The event loop is stuck")

		s.status.Serving, s.status.Mode, s.status.DiskBehind, s.status.LoopStuck = true, admin.ModeFollower, false, false
		s.answers[2] = waiting + fourletter.LoopStuck + "\n"
		time.Sleep(time.Second)
		o, _ = look(t, h)
		require.Equal(t, "1 of 2 servers are serving clients. Server 2 is stuck.", o.Text)
	})
}

// A server that stands alone has no neighbours.
func TestOverviewAlone(t *testing.T) {
	s := leader()
	s.status.Mode, s.status.Quorum, s.status.Leader = admin.ModeStandalone, nil, nil
	o, _ := look(t, admin.NewWords(s, built, nil).Handler())
	require.Equal(t, "good: This server is serving clients.", o.Health+": "+o.Text)
	require.Len(t, o.Servers, 1)
}

// Names that clients have chosen are strings in the JSON, and the page runs its own script alone: one that came with a name has another hash.
func TestPageKeepsOddNames(t *testing.T) {
	const odd = `</script><script>alert(1)</script><img src=x onerror="alert(2)">`
	size := metrics.NewLabelled("quoll_subtree_bytes", "", "key")
	size.Set(odd, 7)
	size.Set("large", 1000)
	s := &friendly{server: leader(), sizes: []metrics.Metric{size}}
	h := admin.NewWords(s, built, nil).Handler()
	o, text := look(t, h)
	require.NotContains(t, text, "<")
	require.Equal(t, "large", o.Subtrees[0].Name)
	require.Equal(t, odd, o.Subtrees[1].Name)

	w := httptest.NewRecorder()
	h.ServeHTTP(w, httptest.NewRequest(http.MethodGet, "/", nil))
	page, policy := w.Body.String(), w.Header().Get("Content-Security-Policy")
	require.NotContains(t, policy, "unsafe")
	for _, part := range []string{"script", "style"} {
		found := regexp.MustCompile(`(?s)<`+part+`>(.*?)</`+part+`>`).FindAllStringSubmatch(page, -1)
		require.Len(t, found, 1)
		sum := sha256.Sum256([]byte(found[0][1]))
		require.Contains(t, policy, part+"-src 'sha256-"+base64.StdEncoding.EncodeToString(sum[:])+"'")
		withoutTypes := regexp.MustCompile(`\bHTML\w*Element`).ReplaceAllString(found[0][1], "")
		require.NotContains(t, withoutTypes, "HTML", "text becomes no markup: no innerHTML, no insertAdjacentHTML")
	}
	require.NotRegexp(t, `(src|href)="(https?:)?//`, page, "nothing comes from elsewhere")
}

// inquiring is a server that can send diag to its neighbours.
type inquiring struct {
	*friendly
	diags map[int64]string
}

func (i inquiring) AskDiag(_ context.Context, m *admin.MemberStatus) (string, error) {
	return i.diags[m.ID], nil
}

func TestOverviewNamesReleases(t *testing.T) {
	quoll := strings.Replace(following, "3.9.3-", "3.9.7-quoll-", 1)
	const diag = `{"voters":[1],"release":"v9.0.0"}`
	s := inquiring{
		&friendly{server: leader(), answers: map[int64]any{2: quoll, 3: quoll, 4: following}},
		map[int64]string{2: diag, 3: `{"voters":[1]}`, 4: diag}, // ZooKeeper must not be asked
	}
	o, _ := look(t, admin.NewWords(s, built, nil).Handler())
	var releases []string
	for _, server := range o.Servers {
		releases = append(releases, server.Release)
	}
	require.Equal(t, []string{stamp.Release(), "v9.0.0", "", ""}, releases)
}

// diagnosing is a server that knows the state of its peer connections.
type diagnosing struct {
	inquiring
	own fourletter.Diagnosis
}

func (d *diagnosing) Diagnosis() fourletter.Diagnosis { return d.own }

// A response on the client port does not show that the peer ports can be reached.
func TestOverviewWithBlockedPeerPorts(t *testing.T) {
	s := &diagnosing{friendly: &friendly{server: leader(), answers: map[int64]any{2: waiting, 3: waiting}}}
	text := func() string {
		o, _ := look(t, admin.NewWords(s, built, nil).Handler())
		return o.Health + ": " + o.Text
	}
	s.status.Serving, s.status.Mode = false, ""
	s.own.Unreachable = []uint64{2}
	s.own.Peers = []fourletter.Peer{{ID: 3, Quorum: fourletter.Channel{State: fourletter.ChannelBlocked}}}
	require.Equal(t, "bad: This server has no leader, so it accepts no writes. It can reach 1 of 3 voters, including itself. "+
		"Server 2 is running, but its peer ports cannot be reached. Server 3 is running, but its peer ports cannot be reached.", text())

	quoll := strings.Replace(following, "3.9.3-", "3.9.7-quoll-", 1)
	s.status.Serving, s.status.Mode = true, admin.ModeLeader
	s.own, s.answers = fourletter.Diagnosis{}, map[int64]any{2: quoll, 3: quoll}
	for ms, want := range map[int]string{
		4999: "good: All 3 servers are serving clients.",
		5000: "poor: All 3 servers are serving clients. Server 2 has failed connections to servers [3].",
	} {
		s.diags = map[int64]string{2: fmt.Sprintf(`{"id":2,"voters":[1],"peers":[{"id":3,"election":{"state":"down","failed_ms":%d}}]}`, ms)}
		require.Equal(t, want, text(), "between two other servers")
	}
}
