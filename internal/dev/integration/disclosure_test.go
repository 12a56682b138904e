package integration

import (
	"fmt"
	"io"
	"maps"
	"math"
	"math/rand/v2"
	"net/http"
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"quoll"
	"quoll/transport/admin"
	"quoll/transport/client"
	"quoll/transport/fourletter"
	"quoll/transport/wire"
	"quoll/tree"
)

const annUser = "ann:pw"

// znodeName matches the names in a monitored tree, which nothing else in a response resembles.
var znodeName = regexp.MustCompile(`ZN[a-z]+`)

// monitored is a server with a tree that appears in every listing and in every metric about znodes.
type monitored struct {
	*ensemble
	super *client.Client
	paths []string // that exist, without the children of the queue
}

// missingPath is watched, but does not exist.
const missingPath = "/ZNapp/ZNmembers/ZNmissing"

func (e *ensemble) dialAs(user string) *client.Client {
	options := client.Options{OnEvent: func(client.Event) {}}
	if user != "" {
		options.Identities = []client.Identity{{Scheme: "digest", Auth: []byte(user)}}
	}
	return e.dial(options, 0)
}

func withMonitoring(cfg *quoll.Config) {
	withSuperUser(cfg)
	cfg.MetricsAddress, cfg.ZnodeBrowser = host(0)+":7000", true
}

func newMonitored(e *ensemble) *monitored {
	e.seed(0, "old", 100, withUsedNumbers(e.t, map[string]int32{"/ZNlock": math.MaxInt32 - 10}))
	e.start(0)
	e.settle()
	m := &monitored{ensemble: e, super: e.dialAs(superUser), paths: []string{"/", "/ZNlock"}}
	create := func(path string, mode wire.CreateMode) {
		made, err := m.super.Create(e.ctx, path, []byte("data"), nil, mode)
		require.NoError(e.t, err)
		_, _, err = m.super.WatchData(e.ctx, made)
		require.NoError(e.t, err)
		m.paths = append(m.paths, made)
	}
	for _, path := range []string{"/ZNapp", "/ZNapp/ZNmembers", "/ZNapp/ZNqueue", "/ZNweb"} {
		create(path, wire.Persistent)
	}
	create("/ZNtoken", wire.Ephemeral)
	create("/ZNapp/ZNmembers/ZNhost", wire.Ephemeral)
	create("/ZNlock/ZNholder-", wire.EphemeralSequential)
	_, err := m.super.WatchExists(e.ctx, missingPath)
	require.ErrorIs(e.t, err, wire.NoNode)

	var items []wire.MultiOp
	for i := range 10_000 {
		items = append(items, wire.MultiOp{Op: wire.OpCreate, Path: fmt.Appendf(nil, "/ZNapp/ZNqueue/%d", i), ACL: wire.OpenACL})
	}
	_, err = m.super.Multi(e.ctx, items...)
	require.NoError(e.t, err)
	e.setQuota(m.super, "/ZNweb", "count=5,bytes=-1")
	m.paths = append(m.paths, "/zookeeper/quota", "/zookeeper/quota/ZNweb/zookeeper_stats")
	time.Sleep(time.Minute) // subtrees are measured periodically
	return m
}

func (m *monitored) request(user, method, url string) string {
	r, err := http.NewRequestWithContext(m.ctx, method, url, nil)
	require.NoError(m.t, err)
	r.Host = "192.0.2.1" // the znode browser accepts addresses
	if name, password, ok := strings.Cut(user, ":"); ok && method == http.MethodGet {
		r.SetBasicAuth(name, password) // which is no permission for an action
	}
	response, err := m.probe().Transport.RoundTrip(r)
	require.NoError(m.t, err)
	defer response.Body.Close()
	body, err := io.ReadAll(response.Body)
	require.NoError(m.t, err)
	return string(body)
}

// responses returns what every route, command and word responds to a user on another host. Words
// and POST requests are anonymous.
func (m *monitored) responses(user string) map[string]string {
	all := map[string]string{"/metrics": m.request(user, http.MethodGet, "http://"+m.servers[0].MetricsAddr()+"/metrics")}
	base := "http://" + m.servers[0].AdminAddr()
	commands := regexp.MustCompile(`<tr><td>(?:<a [^>]*>)?(\w+)`).FindAllStringSubmatch(m.request("", http.MethodGet, base+"/commands"), -1)
	require.Greater(m.t, len(commands), 25)
	for _, pattern := range append(admin.Patterns(), "POST /znode?path=/") {
		for _, command := range commands {
			route := strings.NewReplacer("{name}", command[1], "{$}", "").Replace(pattern)
			if _, done := all[route]; !done {
				method, path, _ := strings.Cut(route, " ")
				all[route] = m.request(user, method, base+path)
			}
		}
	}
	for _, word := range admin.AllWords() {
		all[string(word)] = string(m.word(0, word))
	}
	return all
}

// explore finds out on the client port which names a user can learn, and which znodes it can read.
func (m *monitored) explore(user string) (names, readable map[string]bool) {
	c := m.dialAs(user)
	defer c.Abandon()
	names, readable = map[string]bool{}, map[string]bool{}
	var visit func(parent string)
	visit = func(parent string) {
		children, _, err := c.Children(m.ctx, parent)
		readable[parent] = err == nil
		for _, child := range children {
			name := znodeName.FindString(child)
			if name != "" {
				names[name] = true
			}
			if name != "" || !strings.HasPrefix(parent, "/ZN") { // skips the items of the queue
				visit(path.Join(parent, child))
			}
		}
	}
	visit("/")
	if readable[path.Dir(missingPath)] { // it would be listed as soon as it exists
		names[path.Base(missingPath)] = true
	}
	return names, readable
}

// samples returns the values of a metric by label.
func samples(t *testing.T, scrape, name string) map[string]float64 {
	all := map[string]float64{}
	for _, found := range regexp.MustCompile(`(?m)^`+name+`\{\w+="(.*)"\} (.*)$`).FindAllStringSubmatch(scrape, -1) {
		var value float64
		_, err := fmt.Sscan(found[2], &value)
		require.NoError(t, err)
		all[found[1]] = value
	}
	return all
}

func total(samples map[string]float64) (sum float64) {
	for _, n := range samples {
		sum += n
	}
	return sum
}

// check compares what a user is shown with what the client port shows it.
func (m *monitored) check(user, situation string) {
	t := m.t
	names, readable := m.explore(user)
	everything, shown := m.responses(superUser), m.responses(user) // in this order, to fill the caches
	for source, text := range shown {
		for _, name := range znodeName.FindAllString(text, -1) {
			require.True(t, names[name], "%s shows %s to %q: %s", source, name, user, situation)
		}
	}
	for _, found := range regexp.MustCompile(`(?m)^(\w+)\{\w+="/?(ZN.*)"\}`).FindAllStringSubmatch(shown["/metrics"], -1) {
		require.True(t, readable["/"+found[2]], "%s gives a size of %s to %q: %s", found[1], found[2], user, situation)
	}

	// Nothing is hidden without need, and what is hidden still counts.
	for _, source := range []string{"GET /commands/dump", "GET /commands/watches", "GET /commands/watches_by_path"} {
		for _, listed := range regexp.MustCompile(`/ZN[^"]*`).FindAllString(everything[source], -1) {
			require.Equal(t, readable[path.Dir(listed)], strings.Contains(shown[source], listed+`"`), "%s, %s: %s", source, listed, situation)
		}
	}
	require.Equal(t, strings.Count(everything["GET /commands/watches"], `"/ZN`), strings.Count(shown["wchc"], "\t"))
	for _, name := range []string{
		"quoll_subtree_bytes", "write_per_namespace_sum", "quota_bytes_usage_per_namespace", "quoll_most_children", "quoll_sequence_numbers_left",
	} {
		all := samples(t, everything["/metrics"], name)
		require.Regexp(t, znodeName, fmt.Sprint(all), name)
		require.InDelta(t, total(all), total(samples(t, shown["/metrics"], name)), 0, "%s: %s", name, situation)
	}
	require.Equal(t, readable["/ZNapp"], samples(t, shown["/metrics"], "quoll_subtree_bytes")["ZNapp"] > 0, situation)
	require.Equal(t, readable["/ZNapp"], strings.Contains(shown["GET /overview"], "ZNapp"), situation)
	require.Equal(t, readable["/zookeeper/quota/ZNweb/zookeeper_stats"] && readable["/ZNweb"],
		samples(t, shown["/metrics"], "quota_bytes_usage_per_namespace")["ZNweb"] > 0, situation)
}

// With any ACLs, no route, word or metric shows a name or size that the client port refuses.
func TestMonitoringShowsWhatTheClientPortShows(t *testing.T) {
	acls := [][]wire.ACL{
		wire.OpenACL,
		{{Perms: wire.PermRead, Scheme: "world", ID: "anyone"}},
		{{Perms: wire.PermAll &^ wire.PermRead, Scheme: "world", ID: "anyone"}},
		{{Perms: wire.PermRead, Scheme: "digest", ID: tree.GenerateDigest("", annUser)}},
	}
	for name, required := range map[string][]string{"by default": nil, "with enforce.auth": {"digest"}} {
		t.Run(name, func(t *testing.T) {
			adjust := func(cfg *quoll.Config) {
				withMonitoring(cfg)
				cfg.RequireAuth = required
			}
			inEnsemble(t, 1, 0, adjust, func(e *ensemble) {
				m, random := newMonitored(e), rand.New(rand.NewPCG(1, uint64(len(required))))
				m.check("", "all open")
				// Each znode is the only protected one once, and then the ACLs are random.
				for round := range len(m.paths) + 8 {
					chosen := map[string]int{}
					for i, path := range m.paths {
						switch {
						case i == round:
							chosen[path] = len(acls) - 1
						case round >= len(m.paths):
							chosen[path] = random.IntN(len(acls))
						}
						_, err := m.super.SetACL(e.ctx, path, acls[chosen[path]], -1)
						require.NoError(t, err)
					}
					time.Sleep(2 * time.Second) // responses are cached for one
					m.check([]string{"", annUser}[random.IntN(2)*min(1, round/len(m.paths))], fmt.Sprint(chosen))
				}
			})
		})
	}
}

// Periodic measurements outlive their znodes, and with them the ACLs.
func TestDeletedZnodeStaysProtected(t *testing.T) {
	inEnsemble(t, 1, 0, withMonitoring, func(e *ensemble) {
		m := newMonitored(e)
		_, err := m.super.SetACL(e.ctx, "/ZNapp", []wire.ACL{{Perms: wire.PermAll, Scheme: "auth"}}, -1)
		require.NoError(t, err)
		_, err = m.super.DeleteAll(e.ctx, "/ZNapp")
		require.NoError(t, err)
		require.Contains(t, slices.Collect(maps.Keys(e.numbers(0))), "quoll_most_children{/ZNapp/ZNqueue}")
		require.NotContains(t, e.asks(0, "mntr"), "ZNqueue")
		require.Contains(t, e.asks(0, "wchp"), fourletter.Protected)
		require.NotContains(t, e.asks(0, "wchp"), "ZNmissing", "its watch outlives its parents too")
	})
}

func TestQuotasNameNoProtectedZnode(t *testing.T) {
	inEnsemble(t, 1, 0, nil, func(e *ensemble) {
		ann, anonymous := e.dialAs(annUser), e.dialAs("")
		private := []wire.ACL{{Perms: wire.PermAll, Scheme: "auth"}}
		for _, path := range []string{"/hidden", "/hidden/customer"} {
			_, err := ann.Create(e.ctx, path, nil, private, wire.Persistent)
			require.NoError(t, err)
		}
		_, err := ann.Create(e.ctx, "/zookeeper/quota/hidden", nil, nil, wire.Persistent)
		require.NoError(t, err)
		e.setQuota(ann, "/hidden/customer", "count=5,bytes=-1")

		names, _, err := ann.Children(e.ctx, "/zookeeper/quota/hidden")
		require.NoError(t, err)
		require.Equal(t, []string{"customer"}, names)
		_, _, err = anonymous.Children(e.ctx, "/zookeeper/quota/hidden")
		require.ErrorIs(t, err, wire.NoAuth)
		_, _, err = anonymous.Children(e.ctx, "/zookeeper/quota")
		require.NoError(t, err, "it may list the root")

		_, err = ann.SetACL(e.ctx, "/", private, -1)
		require.NoError(t, err)
		_, _, err = anonymous.Children(e.ctx, "/zookeeper/quota")
		require.ErrorIs(t, err, wire.NoAuth)
	})
}

func TestQuotaUsageNeedsReadOnItsSubtree(t *testing.T) {
	inEnsemble(t, 1, 0, nil, func(e *ensemble) {
		const stats = "/zookeeper/quota/app/zookeeper_stats"
		ann, anonymous := e.dialAs(annUser), e.dialAs("")
		e.setQuota(ann, "/app", "count=5,bytes=-1")
		_, _, err := anonymous.Data(e.ctx, stats)
		require.NoError(t, err, "there is nothing to protect yet")

		_, err = ann.Create(e.ctx, "/app", []byte("abc"), []wire.ACL{{Perms: wire.PermAll, Scheme: "auth"}}, wire.Persistent)
		require.NoError(t, err)
		usage, _, err := ann.Data(e.ctx, stats)
		require.NoError(t, err)
		require.Equal(t, "count=1,bytes=3", string(usage))
		_, _, err = anonymous.Data(e.ctx, stats)
		require.ErrorIs(t, err, wire.NoAuth)
		_, err = anonymous.Exists(e.ctx, stats)
		require.ErrorIs(t, err, wire.NoAuth, "the length of the data gives the order of magnitude")
		results, err := anonymous.MultiRead(e.ctx, wire.MultiOp{Op: wire.OpGetData, Path: []byte(stats)})
		require.NoError(t, err)
		require.Equal(t, wire.NoAuth, results[0].Code)
	})
}
