package testcmd_test

import (
	"bytes"
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"quoll/cmd/internal/clitest"
	"quoll/jepsen/campaign"
	"quoll/jepsen/check"
	"quoll/jepsen/history"
	"quoll/transport/wire"
)

// recordedRun saves a run that creates znodes and reads each after a sync. The read of /lost fails.
func recordedRun(t *testing.T, unserved []check.Violation, paths ...string) string {
	t.Helper()
	r := history.Recorder{Now: func() int64 { return 1 }}
	r.Dial(history.Conn{})
	for _, path := range paths {
		read := history.Result{Data: []byte("v")}
		if path == "/lost" {
			read = history.Result{Code: wire.NoNode}
		}
		r.Return(r.Call(history.Operation{Op: history.Op{Kind: wire.OpCreate, Path: path, Data: []byte("v")}}), 0, history.Result{Path: path})
		r.Return(r.Call(history.Operation{Op: history.Op{Kind: wire.OpSync, Path: path}}), 0, history.Result{Path: path})
		r.Return(r.Call(history.Operation{Op: history.Op{Kind: wire.OpGetData, Path: path}}), 0, read)
	}
	r.End = r.Moment()
	record := campaign.Record{Workload: "register", History: &r.History, Checks: []string{"C-LINW", "C-SYNC", "SERVE"}, Unserved: unserved}
	var text bytes.Buffer
	require.NoError(t, record.Write(&text))
	name := filepath.Join(t.TempDir(), "history.json.gz")
	require.NoError(t, os.WriteFile(name, text.Bytes(), 0o600))
	return name
}

// Without --path, the file for Knossos leads to the run's verdict, or there is none.
func TestKnossosExportAgreesOrRefuses(t *testing.T) {
	crashed := []check.Violation{{Check: "SERVE", Text: "server 1 exited"}}
	several := recordedRun(t, nil, "/a", "/lost")
	for _, c := range []struct {
		args      []string
		out, errs string // no output means a refusal
	}{
		{[]string{recordedRun(t, nil, "/a")}, `:ok, :f :read, :value "v"}`, "exported 2 of 3"},
		{[]string{recordedRun(t, nil, "/lost")}, `:ok, :f :read, :value :absent}`, "exported 2 of 3"},
		{[]string{recordedRun(t, crashed, "/a")}, "", `Knossos will accept this znode.*--path "/a"`},
		{[]string{several}, "", `--path: "/a" "/lost"; not linearizable: "/lost"`},
		{[]string{several, "--path", "/b"}, "", `the run has "/a" "/lost"`},
		{[]string{several, "--path", "/a"}, `:value "v"}`, "note: the run is invalid"},
		{[]string{several, "--for", "independent"}, `:value ["/a" "v"]}`, "exported 4 of 6"},
	} {
		code, out, errs := clitest.Do(t, append([]string{"edn"}, c.args...)...)
		require.Regexp(t, c.errs, errs)
		require.Contains(t, out, c.out)
		require.Equal(t, c.out == "", code != 0, errs)
		require.Equal(t, c.out == "", out == "", errs)
	}
}

func TestExportTakesARunsDirectory(t *testing.T) {
	code, out, _ := clitest.Do(t, "edn", filepath.Dir(recordedRun(t, nil, "/a"))+"/")
	require.Zero(t, code)
	require.Contains(t, out, ":read")
	code, _, errs := clitest.Do(t, "edn", t.TempDir())
	require.NotZero(t, code)
	require.Contains(t, errs, "a directory without a history.json.gz")
}
