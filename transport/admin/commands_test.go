package admin_test

import (
	"encoding/json"
	"errors"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"quoll/transport/admin"
)

// request sends a request from an address, to a host. A method may stand in front of the address.
func request(s admin.Source, from, url string, headers ...string) (code int, body string) {
	w := recorded(s, from, url, headers...)
	return w.Code, w.Body.String()
}

func recorded(s admin.Source, from, url string, headers ...string) *httptest.ResponseRecorder {
	method, from, found := strings.Cut(from, " ")
	if !found {
		method, from = http.MethodGet, method
	}
	r := httptest.NewRequest(method, url, nil)
	r.RemoteAddr = from
	for i := 0; i < len(headers); i += 2 {
		r.Header.Set(headers[i], headers[i+1])
	}
	w := httptest.NewRecorder()
	admin.NewWords(s, built, nil).Handler().ServeHTTP(w, r)
	return w
}

const local = "http://127.0.0.1:8080/commands/"

// Without a login, what changes something is for clients on the same machine, and not for pages in their browsers.
func TestActions(t *testing.T) {
	s := leader()
	for _, refused := range []struct {
		code      int
		from, url string
		headers   []string
	}{
		{http.StatusUnauthorized, "10.0.0.7:4000", local + "stat_reset", nil},
		{http.StatusUnauthorized, "10.0.0.7:4000", "http://10.0.0.1:8080/commands/srst", nil},
		{http.StatusUnauthorized, "127.0.0.1:4000", "http://evil.example/commands/stat_reset", nil},
		{http.StatusForbidden, "127.0.0.1:4000", local + "stat_reset", []string{"Origin", "http://evil.example"}},
		{http.StatusForbidden, "POST 127.0.0.1:4000", local + "stat_reset", []string{"Origin", "null"}},
		{http.StatusForbidden, "127.0.0.1:4000", local + "stat_reset", []string{"Sec-Fetch-Site", "cross-site"}},
		{http.StatusForbidden, "127.0.0.1:4000", local + "stat_reset", []string{"Sec-Fetch-Site", "same-site"}},
		{http.StatusUnauthorized, "127.0.0.1:4000", local + "stat_reset", []string{"X-Forwarded-For", "10.0.0.7"}},
		{http.StatusUnauthorized, "127.0.0.6:4000", local + "stat_reset", nil}, // a sidecar's remote client
		{http.StatusUnauthorized, "127.0.0.1:4000", local + "stat_reset", []string{"Via", "1.1 proxy"}},
		{http.StatusUnauthorized, "nonsense", local + "stat_reset", nil},
		{http.StatusForbidden, "10.0.0.7:4000", local + "stat_reset", []string{"Authorization", "digest ann:secret"}}, // there is no Guard
	} {
		code, body := request(s, refused.from, refused.url, refused.headers...)
		require.Equal(t, refused.code, code, refused)
		require.Contains(t, body, "stat_reset changes state")
	}
	require.Empty(t, s.resets)
	for _, allowed := range []string{local + "stat_reset", "http://localhost:8080/commands/crst", "http://[::1]/commands/srst"} {
		code, body := request(s, "[::1]:4000", allowed, "Sec-Fetch-Site", "none")
		require.Equal(t, http.StatusOK, code, body)
	}
	require.Equal(t, []admin.ResetScope{admin.ResetServer, admin.ResetConnections, admin.ResetServer}, s.resets)
	_, body := request(s, "POST 127.0.0.1:4000", local+"set_trace_mask?traceMask=x")
	require.Contains(t, body, "requires long traceMask argument")
}

// leveled is a server whose log level can be changed, if it says yes.
type leveled struct {
	*server
	yes    bool
	levels *[]slog.Level
}

func (l leveled) SetLogLevel(level slog.Level) bool {
	*l.levels = append(*l.levels, level)
	return l.yes
}

func TestSetLogLevel(t *testing.T) {
	var levels []slog.Level
	ask := func(source admin.Source, from, query string) string {
		r := httptest.NewRequest(http.MethodGet, "http://127.0.0.1:8080/commands/set_log_level"+query, nil)
		r.RemoteAddr = from
		w := httptest.NewRecorder()
		admin.NewWords(source, built, nil).Handler().ServeHTTP(w, r)
		return w.Body.String()
	}
	const here = "127.0.0.1:4000"
	server := leveled{server: leader(), yes: true, levels: &levels}
	require.Contains(t, ask(server, "10.0.0.7:4000", "?level=debug"), "connect to 127.0.0.1")
	require.Contains(t, ask(server, here, "?level=all"), `invalid level \"all\"`)
	require.Empty(t, levels)
	require.JSONEq(t, `{"command": "set_log_level", "error": null, "level": "DEBUG"}`, ask(server, here, "?level=debug"))
	require.Equal(t, []slog.Level{slog.LevelDebug}, levels)
	server.yes = false
	require.Contains(t, ask(server, here, "?level=warn"), "does not support changing")
	require.Contains(t, ask(leader(), here, "?level=warn"), "does not support changing")
}

// guarded is a server that knows ann, and super.
type guarded struct {
	*server
	acted []string
}

func (g *guarded) Right(c *admin.Client) admin.Right {
	return map[string]admin.Right{"ann:secret": admin.MayAct, "super:secret": admin.MayReadAll}[c.Digest]
}

func (g *guarded) Acting(command string, c *admin.Client) {
	g.acted = append(g.acted, command+" "+c.Address.String()+" "+c.User())
}

// With a login, actions work from other machines. One that a browser may add by itself is taken with POST only.
func TestActionsWithLogin(t *testing.T) {
	const url, basic = "http://zk:8080/commands/stat_reset", "Basic YW5uOnNlY3JldA=="
	s := &guarded{server: leader()}
	for from, want := range map[string]struct {
		login string
		code  int
	}{
		"10.0.0.1:1":      {"digest ann:secret", http.StatusOK},
		"POST 10.0.0.2:1": {"Digest ann:secret", http.StatusOK},
		"POST 10.0.0.3:1": {basic, http.StatusOK},
		"10.0.0.4:1":      {basic, http.StatusUnauthorized},
		"HEAD 10.0.0.4:1": {basic, http.StatusUnauthorized},
		"10.0.0.5:1":      {"digest ann:wrong", http.StatusForbidden},
		"10.0.0.6:1":      {"digest", http.StatusUnauthorized},
		"10.0.0.7:1":      {"Bearer secret", http.StatusUnauthorized},
		"POST 10.0.0.8:1": {"Basic %", http.StatusUnauthorized},
	} {
		code, body := request(s, from, url, "Authorization", want.login)
		require.Equal(t, want.code, code, from)
		require.NotContains(t, body, "secret")
	}
	require.ElementsMatch(t, []string{"stat_reset 10.0.0.1:1 ann", "stat_reset 10.0.0.2:1 ann", "stat_reset 10.0.0.3:1 ann"}, s.acted)
	require.Len(t, s.resets, 3)
	code, _ := request(s, "10.0.0.1:1", url, "Authorization", "digest ann:secret", "Origin", "http://evil.example")
	require.Equal(t, http.StatusForbidden, code)
	require.Empty(t, recorded(s, "10.0.0.1:1", url).Header().Get("WWW-Authenticate"), "no browser asks for a password that other sites could use")
	require.Contains(t, recorded(s, "POST 10.0.0.1:1", url).Header().Get("WWW-Authenticate"), "Basic")
	require.Empty(t, (&admin.Client{Digest: "secret"}).User())
}

// What clients wrote is a string in JSON, whatever is in it.
func TestCommandsKeepOddNames(t *testing.T) {
	s := leader()
	odd := "/<script>alert(1)</script>\"\\\n"
	s.watches = []admin.Watch{{Path: odd, Session: 2}}
	_, body := request(s, "10.0.0.7:4000", "http://zk:8080/commands/wchp")
	require.NotContains(t, body, "<script>")
	var answer struct {
		Paths map[string][]int64 `json:"path_to_session_ids"`
	}
	require.NoError(t, json.Unmarshal([]byte(body), &answer))
	require.Equal(t, map[string][]int64{odd: {2}}, answer.Paths)
	_, body = request(s, "10.0.0.7:4000", "http://zk:8080/commands/%3Cscript%3E")
	require.NotContains(t, body, "<script>")
	require.Contains(t, body, "Unknown command")
}

// The page names each command, and each link on it leads somewhere.
func TestCommandsPage(t *testing.T) {
	s := leader()
	_, page := request(s, "10.0.0.7:4000", "http://zk:8080/commands")
	links := regexp.MustCompile(`href="([^"]*)"`).FindAllStringSubmatch(page, -1)
	require.Greater(t, len(links), 20)
	for _, link := range links {
		code, body := request(s, "10.0.0.7:4000", "http://zk:8080/"+link[1])
		require.Equal(t, http.StatusOK, code, link[1])
		require.Contains(t, body, `"command": "`+strings.TrimPrefix(link[1], "commands/")+`"`)
		require.NotContains(t, body, "Unknown")
	}
}

// unready is a server without a leader.
type unready struct{ *server }

func (unready) Ready(fresh time.Duration) error {
	if fresh == 0 {
		return nil
	}
	return errors.New("a quorum was heard 3s ago")
}

func (unready) Members() []admin.MemberStatus             { return nil }
func (unready) LastSnapshot() (zxid uint64, at time.Time) { return 0x1d, time.Unix(1700000000, 0) }

func TestProbes(t *testing.T) {
	h := admin.NewWords(unready{leader()}, built, nil).Handler()
	for url, want := range map[string]string{
		"/livez": "200 ok\n", "/readyz": "200 ok\n", "/readyz?fresh=2s": "503 not ready: a quorum was heard 3s ago\n",
		"/readyz?fresh=x": "400 fresh: \"x\" is not a duration: use a value such as fresh=2s\n", "/readyz?fresh=-1s": "400 fresh: \"-1s\" is not a duration: use a value such as fresh=2s\n",
	} {
		w := httptest.NewRecorder()
		h.ServeHTTP(w, httptest.NewRequest(http.MethodGet, url, nil))
		require.Equal(t, want, strings.TrimSpace(w.Result().Status[:3])+" "+w.Body.String(), url)
	}
	w := httptest.NewRecorder()
	h.ServeHTTP(w, httptest.NewRequest(http.MethodGet, "/commands/lsnp", nil))
	require.JSONEq(t, `{"command": "last_snapshot", "error": null, "zxid": "1d", "timestamp": 1700000000}`, w.Body.String())
	w = httptest.NewRecorder()
	h.ServeHTTP(w, httptest.NewRequest(http.MethodPost, "/commands/ruok", nil))
	require.Equal(t, http.StatusMethodNotAllowed, w.Code)
}

// Without a leader the command reports an error, while the four-letter word stays imok.
func TestRuokWithoutLeader(t *testing.T) {
	s := leader()
	_, body := request(s, "10.0.0.7:4000", "http://zk:8080/commands/ruok")
	require.JSONEq(t, `{"command": "ruok", "error": null}`, body)
	s.status.Serving = false
	code, body := request(s, "10.0.0.7:4000", "http://zk:8080/commands/ruok")
	require.Equal(t, http.StatusOK, code)
	require.JSONEq(t, `{"command": "ruok", "error": "This ZooKeeper instance is not currently serving requests"}`, body)
	require.Equal(t, "imok", string(admin.NewWords(s, built, []string{"ruok"}).Respond(admin.Unrestricted{}, admin.Ruok, nil)))
}
