package servecmd

import (
	"io"
	"net"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"quoll/cmd/internal/cli"
	"quoll/cmd/internal/clitest"
)

// request returns the status and body of a response. headers are pairs of name and value.
func request(t *testing.T, method, url string, headers ...string) (int, string) {
	r, err := http.NewRequestWithContext(t.Context(), method, url, nil)
	require.NoError(t, err)
	for i := 0; i < len(headers); i += 2 {
		r.Header.Set(headers[i], headers[i+1])
	}
	r.Host, r.Close = r.Header.Get("Host"), true
	response, err := http.DefaultClient.Do(r)
	require.NoError(t, err)
	defer response.Body.Close()
	body, err := io.ReadAll(response.Body)
	require.NoError(t, err)
	return response.StatusCode, string(body)
}

// Servers are stopped and started from the terminal and the page, but not by other web sites.
func TestDevControls(t *testing.T) {
	in, keyboard := io.Pipe()
	dev := clitest.BeginWith(t, in, "dev", "--client-port=0", "--dir", t.TempDir())
	defer func() { require.Zero(t, dev.End(), dev.Err) }()
	defer keyboard.Close()
	hosts := strings.Split(dev.Await(dev.Out, `^(\S+)$`)[1], ",")
	url := dev.Await(dev.Err, `(http://127\.0\.0\.1:\d+/)$`)[1]
	typed := func(line, reply string) []string {
		_, err := io.WriteString(keyboard, line+"\r\n")
		require.NoError(t, err)
		return dev.Await(dev.Err, reply)
	}

	for _, headers := range [][]string{{"Sec-Fetch-Site", "cross-site"}, {"Sec-Fetch-Site", "same-site"}, {"Origin", "http://localhost:1"}, {"Host", "rebound.test"}} {
		code, _ := request(t, http.MethodPost, url+"dev/servers/1/stop", headers...)
		require.Equal(t, http.StatusForbidden, code, headers)
	}
	request(t, http.MethodGet, url+"dev/servers/1/stop")
	_, running := request(t, http.MethodGet, url+"dev/servers")
	require.JSONEq(t, "[true,true,true]", running)

	typed("help", "^expected stop N")
	typed("stop 4", `^there is no server "4": use 1 to 3$`)
	typed("start 1", "^server 1 is already running$")
	old := typed("stop leader", `^server (\d) stopped$`)[1]
	next := dev.Await(dev.Err, `^server (\d) is the new leader; the failover took \d+ ms$`)[1]
	require.NotEqual(t, old, next)
	survivor := hosts[(old[0]-'0')%3]
	require.Eventually(t, func() bool {
		r := clitest.Invoke(t, "", "status", survivor)
		return r.Code == 0 && strings.Contains(r.Out, " leader ") && strings.Contains(r.Err, "2 of 3 servers are serving")
	}, time.Minute, 50*time.Millisecond)
	code, _ := request(t, http.MethodPost, url+"dev/servers/"+old+"/start", "Sec-Fetch-Site", "same-origin")
	require.Equal(t, http.StatusOK, code)
	typed("start "+old, "is already running$")
	require.Equal(t, 1, strings.Count(dev.Err.String(), "new leader"), "a start causes no failover")
	typed("restart 2", "^server 2 restarted$")
	require.Eventually(t, func() bool { return clitest.Invoke(t, "", "status", strings.Join(hosts, ",")).Code == 0 }, time.Minute, 50*time.Millisecond)
}

// The page reports a failover only if the leader was stopped and a quorum remained.
func TestDevReportsFailover(t *testing.T) {
	dev := clitest.Begin(t, "dev", "--client-port=0", "--servers=5", "--dir", t.TempDir())
	defer func() { require.Zero(t, dev.End(), dev.Err) }()
	hosts := strings.Split(dev.Await(dev.Out, `^(\S+)$`)[1], ",")
	url := dev.Await(dev.Err, `(http://\S+)$`)[1]
	find := func(mode string) string {
		return strconv.Itoa(1 + slices.IndexFunc(hosts, func(host string) bool {
			return strings.Contains(clitest.Invoke(t, "", "status", "--no-discover", host).Out, mode)
		}))
	}
	stop := func(server string) string {
		code, text := request(t, http.MethodPost, url+"dev/servers/"+server+"/stop")
		require.Equal(t, http.StatusOK, code, text)
		_, text = request(t, http.MethodGet, url+"dev/failover")
		return text
	}

	require.Empty(t, stop(find("follower")))
	old := find("leader")
	report := stop(old)
	require.Regexp(t, `^The failover from server `+old+` to server `+find("leader")+` took \d+ ms\.$`, report)
	require.Empty(t, stop("leader"), "two of five servers elect no leader")
	succession := dev.Await(dev.Err, `^there is no new leader.*`)[0] // the output passes through a queue
	require.Equal(t, "there is no new leader: 2 of 5 servers are running, and a quorum is 3", succession)
}

func TestDevWithBusyPort(t *testing.T) {
	taken, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	defer taken.Close()
	_, port, _ := net.SplitHostPort(taken.Addr().String())
	for _, tls := range []string{"--tls=false", "--tls"} {
		r := clitest.Invoke(t, "", "dev", "--servers=1", "--client-port", port, tls)
		require.Equal(t, cli.ExitFailure, r.Code)
		require.Regexp(t, port+".*--client-port.*make run CLIENT_PORT=", r.Err)
		require.NotContains(t, r.Err, "configuration")
	}
}

// With TLS, the commands and the page find all members from the first.
func TestDevDiscoveryWithTLS(t *testing.T) {
	dir := t.TempDir()
	dev := clitest.Begin(t, "dev", "--client-port=0", "--tls", "--dir", dir)
	defer func() { require.Zero(t, dev.End(), dev.Err) }()
	hosts := strings.Split(dev.Await(dev.Out, `^(\S+)$`)[1], ",")
	url := dev.Await(dev.Err, `(http://\S+)$`)[1]
	for _, command := range []string{"status", "member"} {
		r := clitest.Invoke(t, "", command, "--server", hosts[0], "--client-configuration", dir+"/tls/client.properties", "--timeout=1m")
		require.Zero(t, r.Code, r.Err)
		require.Regexp(t, "(?s)"+strings.Join(hosts, " .*"), r.Out)
	}
	require.Eventually(t, func() bool {
		_, overview := request(t, http.MethodGet, url+"overview")
		return strings.Contains(overview, "All 3 servers are serving")
	}, time.Minute, 200*time.Millisecond)
}
