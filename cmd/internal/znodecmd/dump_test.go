package znodecmd

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"quoll/cmd/internal/cli"
	"quoll/cmd/internal/clitest"
	"quoll/internal/dev/texttest"
	"quoll/internal/textfile"
)

func (r run) script(text string) string {
	r.T.Helper()
	result := clitest.Invoke(r.T, text, "shell", "--server="+r.Server)
	require.Zero(r.T, result.Code, result.Err)
	return result.Out
}

func (r run) load(dump string, flags ...string) clitest.Result {
	return clitest.Invoke(r.T, dump, append([]string{"load", "--server=" + r.Server}, flags...)...)
}

// run runs commands against one server.
type run struct{ *clitest.Shell }

func against(t *testing.T, server string) run { return run{&clitest.Shell{T: t, Server: server}} }

// testCopy pipes a subtree with every kind of znode from one server to another.
func testCopy(t *testing.T, source, destination, root string) {
	from, to := against(t, source), against(t, destination)
	clitest.Invoke(t, "create "+root+" top\ncreate "+root+"/null", "zkcli", "--server="+source)
	from.script(strings.ReplaceAll(`addauth digest ann:x
		create @/empty
		create @/binary
		set -b @/binary /wAbCg==
		create "@/ü <b>" 'line "one"'
		create -c @/container
		create -t 1h @/ttl
		create @/locked
		create @/locked/child
		setAcl @/locked auth::ra,ip:10.0.0.0/8:c
		create @/queue
		create -s @/queue/n-
		create -s @/queue/n-
		delete @/queue/n-0000000000`, "@", root))
	holder := clitest.Begin(t, "create", "--server="+source, "-e", root+"/ephemeral")
	holder.Await(holder.Out, "ephemeral")
	defer holder.End()

	refused := from.Run("dump " + root)
	require.Equal(t, cli.ExitFailure, refused.Code)
	require.Contains(t, refused.Err, root+"/locked: not allowed")
	const auth = " --auth=digest:ann:x"
	dump := from.Must("dump " + root + auth)
	require.Len(t, regexp.MustCompile(`"ephemeralOwner":"0x[^0]`).FindAllString(dump, -1), 1, "servers do not reveal containers and TTLs")
	require.Equal(t, clitest.Result{Out: root + ": 11 created, 0 overwritten, 0 unchanged, 1 ephemeral and skipped\n"}, to.load(dump))

	content := func(dump string) []string {
		return regexp.MustCompile(`(?m)^{"path":.*?,"czxid"`).FindAllString(regexp.MustCompile(`.*/ephemeral".*\n`).ReplaceAllString(dump, ""), -1)
	}
	require.Len(t, content(dump), 11)
	require.Equal(t, content(dump), content(to.Must("dump "+root+auth)))
	require.Equal(t, "\xff\x00\x1b\n", to.Must("get "+root+"/binary"))
	require.Contains(t, to.Must("get --json "+root+"/null"), `"text": null`)
	require.Contains(t, to.Must("get --json "+root+"/empty"), `"text": ""`)
	require.Equal(t, root+"/queue/n-0000000002\n", to.Must("create -s "+root+"/queue/n-"), "sequence numbers continue")
	require.Contains(t, to.load(dump, auth[1:]).Out, "0 created, 0 overwritten, 11 unchanged")
}

func TestCopy(t *testing.T) { testCopy(t, startStandalone(t), startStandalone(t), "/app") }

const smallDump = `{"format":"quoll-dump","version":1,"root":"/a"}
{"path":"/a","data":{"text":"é"},"acl":["world:anyone:cdrwa","ip:127.0.0.1:r"]}
{"path":"/a/b"}
{"znodes":2}
`

func TestLoadOverwritesOnlyOnRequest(t *testing.T) {
	s := against(t, startStandalone(t))
	s.Must("create /a old")
	r := s.load(smallDump)
	require.Equal(t, cli.ExitFailure, r.Code)
	require.Regexp(t, "conflict 1 of 1: /a exists .*--overwrite.*nothing was loaded", r.Err)
	require.Contains(t, s.load(smallDump, "--overwrite", "--dry-run").Out, "overwrite /a\ncreate /a/b\ndry run")
	require.Equal(t, "old", s.Must("get /a")+s.Must("ls /a"))

	require.Contains(t, s.load(smallDump, "--to=/a/x/y", "--no-acl", "--overwrite").Out, "3 created, 0 overwritten")
	require.Equal(t, "oldéworld:anyone:cdrwa\n", s.Must("get /a")+s.Must("get /a/x/y")+s.Must("getAcl /a/x/y"))
	require.JSONEq(t, `{"root":"/a","created":1,"overwritten":1,"unchanged":0,"skippedEphemeral":0,"dryRun":false}`,
		s.load(smallDump, "--overwrite", "--json").Out)
	require.Equal(t, "éb\nx\n", s.Must("get /a")+s.Must("ls /a"))
	require.Contains(t, s.load(smallDump, "--to=/zookeeper/a").Err, "belongs to the servers")
}

func TestDumpWithoutACLsDoesNotOpenAZnode(t *testing.T) {
	s := against(t, startStandalone(t))
	s.script("create /a old\ncreate /a/b old\ncreate /c new\ncreate /c/b new\nsetAcl /a/b ip:127.0.0.1:cdrwa")
	dump := s.Must("dump --no-acl /c")
	r := s.load(dump, "--to=/a", "--overwrite")
	require.Equal(t, cli.ExitFailure, r.Code)
	require.Regexp(t, "/a/b: the dump has no ACL .*--no-acl; nothing was loaded", r.Err)
	require.Equal(t, "oldip:127.0.0.1:cdrwa\n", s.Must("get /a")+s.Must("getAcl /a/b"))

	require.Contains(t, s.load(dump, "--to=/a", "--overwrite", "--no-acl").Out, "2 overwritten")
	s.Must("set /a/b old")
	require.Contains(t, s.load(dump, "--to=/a", "--overwrite").Out, "1 overwritten", "an open znode has nothing to lose")
}

func TestDumpWholeTreeToFile(t *testing.T) {
	from, to := against(t, startStandalone(t)), against(t, startStandalone(t))
	from.script("create /a\ncreate /a/b x world:anyone:r,digest:u:hash=:a\nsetquota -n 5 /a")
	file := filepath.Join(t.TempDir(), "all.jsonl")
	require.Contains(t, from.Run("dump / "+file).Err, "the server hides the digests")
	require.NoFileExists(t, file)
	from.Must("dump --no-acl / " + file)
	require.Contains(t, from.Run("dump --no-acl / "+file).Err, "file exists")
	info, err := os.Stat(file)
	require.NoError(t, err)
	require.Equal(t, os.FileMode(0o600), info.Mode())

	require.Contains(t, to.script("load "+file), "/: 2 created, 0 overwritten, 1 unchanged")
	against(t, to.Server+"/jail").Must("load " + file)
	require.Equal(t, "/\n/a\n/a/b\n/jail\n/jail/a\n/jail/a/b\n/zookeeper\n/zookeeper/config\n/zookeeper/quota\n", to.Must("ls -R"))
}

func TestMalformedDump(t *testing.T) {
	for cut := range len(smallDump) - 1 {
		_, err := readDump(strings.NewReader(smallDump[:cut]))
		require.ErrorContains(t, err, "line ", "cut at %d", cut)
	}
	s := against(t, startStandalone(t))
	for _, c := range [][3]string{
		{smallDump, "", "line 1: the input is empty"},
		{"quoll-dump", "other", "line 1: not the output of quoll dump"},
		{`"version":1`, `"version":2`, "line 1: the dump has version 2"},
		{"é", "\xe9", "line 2: not UTF-8"},
		{`"é"`, `"é","base64":"AA=="`, "line 2: /a has both"},
		{`"text":"é"`, `"base64":"?"`, "line 2: "},
		{`"data"`, `"dat"`, `line 2: json: unknown field "dat"`},
		{`{"format"`, "{\n" + `"format"`, "line 1: expected one JSON object per line; jq needs -c"},
		{`{"text":"é"}`, `"é"`, "line 2: unexpected JSON string; a znode looks like"},
		{`/b"}`, `/b","acl":[]}`, "line 3: the ACL of /a/b is empty"},
		{"anyone:cdrwa", "anyone:x", "line 2: ACL entry"},
		{`"/a",`, `"/a","ephemeralOwner":"0x7",`, "line 3: the parent of /a/b is ephemeral"},
		{"/a/b", "/a", "line 3: /a appears twice"},
		{"/a/b", "/a/../b", "line 3: invalid path"},
		{"/a/b", "/ab", "line 3: /ab is not the root"},
		{`/b"}`, `/b"}{}`, "line 3: expected one JSON object"},
		{`/b"}`, `/b`, "line 3: the line is truncated"},
		{`{"path":"/a/b"}` + "\n", "", "line 3: the dump should have 2 znodes, but has 1"},
		{`{"znodes":2}` + "\n", "", "line 4: the dump is truncated"},
		{smallDump, smallDump + smallDump, "line 5: unexpected text after the end"},
	} {
		r := s.load(strings.Replace(smallDump, c[0], c[1], 1))
		require.Equal(t, cli.ExitFailure, r.Code, c[2])
		require.Contains(t, r.Err, c[2])
	}
	require.Equal(t, "zookeeper\n", s.Must("ls"))
}

func TestDumpAsEditorsSaveIt(t *testing.T) {
	want, err := readDump(strings.NewReader(smallDump))
	require.NoError(t, err)
	texts := append(texttest.Saved(smallDump), strings.TrimSpace(smallDump))
	for _, ending := range []string{"\r\n", "\r", " \n\n"} {
		texts = append(texts, strings.ReplaceAll(smallDump, "\n", ending))
	}
	for _, text := range texts {
		got, err := readDump(strings.NewReader(text))
		require.NoError(t, err, "%q", text)
		require.Equal(t, want, got)
	}
}

func TestDumpWithAnEditedHeader(t *testing.T) {
	_, err := readDump(strings.NewReader(strings.Replace(smallDump, `"version":1`, `"version":"1"`, 1)))
	require.ErrorContains(t, err, `line 1: expected a header such as {"format":"quoll-dump","version":1,`)
}

func TestDumpInTheWrongEncoding(t *testing.T) {
	for _, before := range []string{smallDump, strings.TrimSpace(smallDump)} {
		for _, file := range texttest.Appended(before, smallDump) {
			_, err := readDump(strings.NewReader(file))
			require.ErrorContains(t, err, textfile.Advice)
		}
	}
	for _, file := range texttest.Unmarked(smallDump) {
		_, err := readDump(strings.NewReader(file))
		require.ErrorIs(t, err, textfile.ErrBinary)
	}
}

// Whatever readDump accepts is a tree.
func FuzzReadDump(f *testing.F) {
	f.Add(smallDump)
	f.Fuzz(func(t *testing.T, text string) {
		if d, err := readDump(strings.NewReader(text)); err == nil && len(d.znodes) > 0 {
			require.NoError(t, (&loadCmd{report: loadReport{Root: "/to/there"}}).build(d))
		}
	})
}
