package datacmd

import (
	"archive/tar"
	"compress/gzip"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"quoll"
	"quoll/cmd/internal/clitest"
	"quoll/internal/data/source"
	"quoll/internal/dev/releases"
	"quoll/tree"
)

// unpack extracts what the binary of a release wrote: the directories data and log of a standalone
// server that was killed, those of a member, and, if the release had the tools, a backup, an
// archive and a restored directory. The *.tree files list what clients saw on those servers.
func unpack(t *testing.T, release string) string {
	f, err := os.Open(filepath.Join("testdata", release+".tar.gz"))
	require.NoError(t, err)
	defer f.Close()
	plain, err := gzip.NewReader(f)
	require.NoError(t, err)
	top := t.TempDir()
	for r := tar.NewReader(plain); ; {
		h, err := r.Next()
		if errors.Is(err, io.EOF) {
			return top
		}
		require.NoError(t, err)
		if h.Typeflag == tar.TypeDir {
			require.NoError(t, os.MkdirAll(filepath.Join(top, h.Name), 0o700))
			continue
		}
		b, err := io.ReadAll(r)
		require.NoError(t, err)
		require.NoError(t, os.WriteFile(filepath.Join(top, h.Name), b, 0o600))
	}
}

// listing describes the application's znodes in a source, in the form of the *.tree files.
func listing(t *testing.T, name, logDir string) string {
	s, err := source.Open(t.Context(), name, source.Options{LogDir: logDir})
	require.NoError(t, err)
	defer s.Close()
	tr, err := s.Load()
	require.NoError(t, err)
	var lines []string
	root, _ := tr.Lookup([]byte("/"))
	tr.Preorder(root, func(id tree.NodeID, _ int) bool {
		var acl []string
		for _, entry := range tr.ACL(id) {
			acl = append(acl, fmt.Sprintf("%s:%s:%d", entry.Scheme, entry.ID, int(entry.Perms)))
		}
		if path, stat := string(tr.AppendPath(id, nil)), tr.Stat(id); path != "/" && !strings.HasPrefix(path, "/zookeeper") {
			lines = append(lines, fmt.Sprintf("%s %q %v %d %d %s\n", path, tr.Data(id), stat.Mzxid, stat.Version, stat.Cversion, strings.Join(acl, ",")))
		}
		return true
	})
	slices.Sort(lines)
	return strings.Join(lines, "")
}

// Whatever a release has written can be read, restored and served in full.
func TestReleasedData(t *testing.T) {
	list, err := releases.Read("../../..")
	require.NoError(t, err)
	for _, release := range list.Names {
		tools := []string{"backup", "archive", "restored"}
		if release == "v0.1.0" {
			tools = nil
		}
		t.Run(release, func(t *testing.T) {
			top := unpack(t, release)
			at := func(name string) string { return filepath.Join(top, name) }
			want := clitest.ReadFile(t, top, "standalone.tree")
			require.Equal(t, want, listing(t, at("data"), at("log")))
			for _, name := range tools {
				to := t.TempDir()
				must(t, "restore", at(name), to)
				require.Equal(t, []string{"after a restart"}, once(t, to, "get /multi"))
				require.Equal(t, want, listing(t, to, ""), name)
			}
			standalone := &host{cfg: quoll.Config{DataDir: at("data"), DataLogDir: at("log"), ClientAddress: "127.0.0.1:0"}}
			standalone.run(t, "get /multi")
			require.Equal(t, want, listing(t, at("data"), ""))
			require.Equal(t, clitest.ReadFile(t, top, "member.tree"), listing(t, at("member"), ""))
			if tools == nil {
				return
			}
			once(t, at("restored"), "get /multi")
			require.Equal(t, want, listing(t, at("restored"), ""))
			created := strings.Fields(want)[2] // the zxid of /acl, which is listed first
			require.Equal(t, "secret", must(t, "inspect", at("archive"), "--at", created, "--path", "/acl", "--data"))
			require.Empty(t, clitest.Invoke(t, "", "archive", "--once", at("data"), at("archive")).Err, "the run is continued")
		})
	}
}

// A directory that a release has recovered is readable, and so is its quarantine.
func TestReleasedRecovery(t *testing.T) {
	for release, event := range map[string]string{
		"v0.3.0":  "earlier",
		"v0.4.0":  "0001-20261230T042412Z-replaced-c7071b1599963995-0x10000000032",
		"v0.5.0":  "0001-20261230T224353Z-replaced-a114ceb11a8cb601-0x10000000034",
		"v0.6.0":  "0001-20270101T211701Z-replaced-a114ceb18944eb5b-0x10000000032",
		"v0.7.0":  "0001-20270102T105256Z-replaced-a114ceb1591c1843-0x10000000032",
		"v0.8.0":  "0001-20270103T102805Z-replaced-a114ceb1e2eb0769-0x10000000032",
		"v0.9.0":  "0001-20270104T093435Z-replaced-a114ceb1710e696f-0x10000000032",
		"v0.10.0": "0001-20270104T220011Z-replaced-f6827bfa5d05e08f-0x10000000032",
		"v0.11.0": "0001-20270105T210946Z-replaced-f6827bfabb350c75-0x10000000032",
	} {
		top := unpack(t, release)
		want := clitest.ReadFile(t, top, "member.tree")
		for _, dir := range []string{"recovered", "recovered/quarantine", "recovered/quarantine/" + event} {
			require.Equal(t, want, listing(t, filepath.Join(top, dir), ""), "%s of %s", dir, release)
		}
	}
}
