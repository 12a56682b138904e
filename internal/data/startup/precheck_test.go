package startup

import (
	"fmt"
	"log/slog"
	"path"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"quoll/log"
	"quoll/log/vfs"
	"quoll/zab"
	"quoll/zab/membership"
)

func touch(t *testing.T, disk vfs.FS, name string) {
	require.NoError(t, disk.MkdirAll(path.Dir(name)))
	require.NoError(t, log.ReplaceFile(disk, path.Dir(name), path.Base(name), nil))
}

// With intact files, Precheck fails where a start is refused. The exception is a sole voter with a
// server line and a missing log, whose snapshots might name peers.
func TestPrecheckAgreesWithOpen(t *testing.T) {
	for _, dirs := range [][2]string{{"/data", "/log"}, {"/data", "/new"}, {"/log", "/new"}, {"/new", "/new"}} {
		for _, markers := range []string{"", "silent", "initialize", "silent initialize", "mending", "lastservers"} {
			for _, kind := range []string{"standalone", "sole voter", "member"} {
				o := options(diskOf(t, &membership.List{Alone: 1}))
				o.Log.SnapDir, o.Log.Dir = dirs[0], dirs[1]
				o.Standalone, o.Peers = kind == "standalone", kind == "member"
				for marker := range strings.FieldsSeq(markers) {
					touch(t, o.Log.FS, path.Join(dirs[0], marker))
				}

				checked := Precheck(o)
				d, refusal := Open(t.Context(), o)
				name := fmt.Sprint(dirs, markers, ", ", kind)
				switch {
				case refusal == nil:
					require.NoError(t, checked, name)
					require.NoError(t, Precheck(o), "while it runs: "+name)
					require.NoError(t, d.Log.Close())
				case kind == "sole voter" && dirs == [2]string{"/data", "/new"} && markers == "":
					require.NoError(t, checked, name)
				default:
					require.EqualError(t, checked, refusal.Error(), name)
				}
			}
		}
	}
}

func TestPrecheckWarns(t *testing.T) {
	for warning, change := range map[string]func(*Options){
		"data of a ZooKeeper server": func(o *Options) {
			o.Log.FS = vfs.NewMem()
			touch(t, o.Log.FS, "/data/version-2/log.1")
		},
		"is sealed": func(o *Options) { require.NoError(t, (&Migration{Files: "f"}).Write(o.Log.FS, "/data")) },
		"it was in /log": func(o *Options) {
			o.Log.Dir = "/typo"
			touch(t, o.Log.FS, "/data/"+log.SnapshotName(zab.MakeZxid(1, 1)))
		},
	} {
		var logged strings.Builder
		o := options(diskOf(t, three))
		o.Peers, o.Logger = true, slog.New(slog.NewTextHandler(&logged, nil))
		change(&o)
		require.NoError(t, Precheck(o))
		require.Contains(t, logged.String(), warning)
	}
}

// A migrated host may change its voters once it has joined, which only its log shows.
func TestPrecheckAssumesNothingOfTheLog(t *testing.T) {
	z := zab.MakeZxid(1, 1)
	o := options(diskOf(t, three))
	o.Members = three
	touch(t, o.Log.FS, "/data/"+log.SnapshotName(z))
	require.NoError(t, (&Migration{Serves: true, Files: "f", Converted: &Conversion{Zxid: z}}).Write(o.Log.FS, "/data"))
	require.NoError(t, Precheck(o))

	emptyDir(t, o.Log.FS, "/log")
	require.ErrorContains(t, Precheck(o), "both systems could have a quorum")
}
