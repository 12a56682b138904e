package shell

import (
	"io"
	"testing"

	"github.com/stretchr/testify/require"

	"quoll/log"
	"quoll/log/vfs"
	"quoll/zab"
)

// A purge can remove the record of an installation and leave the snapshots that it made useless.
func TestBaseOfLogAfterAPurgedInstallation(t *testing.T) {
	m := &machine{disk: vfs.NewMem()}
	l, _, err := log.Open(log.Options{FS: m.disk, Dir: dataDir, Server: 1, Autocreate: true, SegmentBytes: 2 * vfs.SectorSize})
	require.NoError(t, err)
	defer l.Close()
	own, received := zab.MakeZxid(1, 1), zab.MakeZxid(2, 9)
	for _, z := range []zab.Zxid{own, received} {
		require.NoError(t, l.CreateSnapshot(z, func(io.Writer) error { return nil }))
	}
	for _, segment := range [][]zab.Record{
		{{Kind: zab.RecordAcceptedEpoch, Epoch: 2}, {Kind: zab.RecordTxn, Zxid: own}, {Kind: zab.RecordInstall, Zxid: received}},
		{{Kind: zab.RecordTxn, Zxid: received + 1}, {Kind: zab.RecordCurrentEpoch, Epoch: 2}},
	} {
		require.NoError(t, l.Append(segment))
		require.NoError(t, l.Sync())
	}
	require.True(t, m.installed())

	_, err = l.Purge(3)
	require.NoError(t, err)
	files, err := log.SnapshotFiles(m.disk, dataDir)
	require.NoError(t, err)
	require.Len(t, files, 2)
	require.False(t, m.installed())
	require.Equal(t, 1, m.baseOfLog(files))
}
