package operator

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"
)

const forcedEpoch = "began while most disks were missing"

// restoreFrom puts the data of one host on all, which are stopped.
func (l *lab) restoreFrom(from *host, all []*host) {
	backup := filepath.Join(l.root, "chosen")
	said, ok := from.quoll("backup", from.path(zooCfg), backup)
	require.True(l.t, ok, said)
	for _, h := range all {
		said, ok = h.quoll("restore", "--aside", backup, h.path(zooCfg))
		require.True(l.t, ok, said)
	}
}

// Two empty servers follow one that has missed a write. When their disks return, nothing on them
// says that the write was committed.
func TestAReturningDiskIsNotTruncated(t *testing.T) {
	inLab(t, func(l *lab) {
		l.quickParser = true
		s := &site{lab: l}
		threeUnguarded(s)
		s.on("zoo3", stop)
		s.write()
		s.on("zoo1, zoo2", stop)
		for _, h := range s.named("zoo1, zoo2") {
			require.NoError(l.t, os.Remove(h.path(dataDir+"/committed")))
			h.unmount(dataDir)
		}
		s.on("zoo3, zoo1, zoo2", start)
		require.True(l.t, s.hosts[2].serving())
		require.Contains(l.t, s.hosts[2].process.said(), "epoch=102 ", "the missing disks have used epoch 2")
		require.Regexp(l.t, `most disks are lost or outdated.*servers="\[1 2\]"`, s.hosts[2].process.said())
		s.on(three, stop, start)
		for _, h := range s.named("zoo1, zoo2") {
			h.stop()
			h.mount(dataDir)
			s.on(h.name, start)
			s.on(h.name, stop, start)
			s.stayOut(h.name)
		}
		s.doctorSays(allAddresses, forcedEpoch)
		s.on(three, stop)
		l.restoreFrom(s.hosts[0], s.hosts)
		s.on(three, start)
		s.expect(three)
	})
}
