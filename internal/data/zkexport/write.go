package zkexport

import (
	"bufio"
	"fmt"
	"hash/adler32"
	"io"
	"math"
	"path"
	"strings"

	"quoll/internal/data/zkdata"
	"quoll/log/vfs"
	"quoll/transport/jute"
	"quoll/transport/wire"
	"quoll/tree"
	"quoll/zab"
)

const (
	snapshotPrefix    = "snapshot."
	currentEpochName  = "currentEpoch"
	acceptedEpochName = "acceptedEpoch"
	configPath        = "/zookeeper/config"

	// maxEpoch is the last epoch whose successor in ZooKeeper still has positive zxids.
	maxEpoch = math.MaxInt32>>8 - 1
)

// Epoch returns the last of the 256 ZooKeeper epochs that cover the zxids of a Quoll epoch.
func Epoch(e zab.Epoch) uint32 { return uint32(e)<<8 + 255 }

// Write creates dir with a snapshot and both epochs, verifies the snapshot, and makes the files
// durable. The epochs are Quoll's; they are raised to that of the tree's zxid if necessary.
//
// Write is not atomic, and ZooKeeper would serve an empty tree from an incomplete directory. So dir
// must be a staging directory, which the caller then renames to version-2. It may hold the files of
// an interrupted Write, and nothing else.
func (e *Export) Write(disk vfs.FS, dir string, current, accepted zab.Epoch) error {
	current = max(current, e.content.Zxid.Epoch())
	accepted = max(accepted, current)
	if accepted > maxEpoch {
		return fmt.Errorf("epoch %d is too high for ZooKeeper, whose zxids end at Quoll's epoch %d", accepted, maxEpoch)
	}
	if err := disk.MkdirAll(dir); err != nil {
		return err
	}
	if err := Clear(disk, dir); err != nil {
		return err
	}
	snapshot := path.Join(dir, fmt.Sprintf("%s%x", snapshotPrefix, uint64(e.content.Zxid)))
	if err := writeFile(disk, snapshot, e.encode); err != nil {
		return err
	}
	if err := e.verify(disk, snapshot); err != nil {
		return err
	}
	for i, name := range []string{currentEpochName, acceptedEpochName} {
		epoch := Epoch([]zab.Epoch{current, accepted}[i])
		if err := writeFile(disk, path.Join(dir, name), func(w io.Writer) { fmt.Fprint(w, epoch) }); err != nil {
			return err
		}
	}
	return disk.SyncDir(dir)
}

// Clear empties a staging directory. If that holds a file that Write does not create, such as a
// log, it removes nothing.
func Clear(disk vfs.FS, dir string) error {
	names, err := disk.List(dir)
	if err != nil {
		return err
	}
	for _, name := range names {
		if name != currentEpochName && name != acceptedEpochName && !strings.HasPrefix(name, snapshotPrefix) {
			return fmt.Errorf("%s holds %q, which is not part of an export: move that directory away", dir, name)
		}
	}
	for _, name := range names {
		err = disk.Remove(path.Join(dir, name))
		if err != nil {
			return err
		}
	}
	return nil
}

// writeFile creates a file and syncs it. The writer that fill gets keeps its first error.
func writeFile(disk vfs.FS, name string, fill func(io.Writer)) error {
	f, err := disk.Create(name)
	if err != nil {
		return err
	}
	defer f.Close()
	w := bufio.NewWriterSize(io.NewOffsetWriter(f, 0), 1<<20)
	fill(w)
	if err := w.Flush(); err != nil {
		return err
	}
	return f.Sync()
}

// encode writes the snapshot. It has none of the trailers of 3.6 and later, which are optional.
func (e *Export) encode(file io.Writer) {
	const formatVersion, databaseID = 2, -1
	sum := adler32.New()
	w := io.MultiWriter(file, sum)
	b := jute.AppendLong(jute.AppendInt([]byte("ZKSN"), formatVersion), databaseID)
	b = jute.AppendInt(b, int32(len(e.content.Sessions)))
	for _, s := range e.content.Sessions {
		b = jute.AppendInt(jute.AppendLong(b, int64(s.ID)), s.TimeoutMs)
	}
	b = jute.AppendInt(b, int32(len(e.lists)))
	for i, l := range e.lists {
		b = wire.AppendACLs(jute.AppendLong(b, int64(i+1)), l.entries)
	}
	for z := range e.content.Znodes {
		if _, err := w.Write(b); err != nil {
			return
		}
		b = e.appendZnode(b[:0], z)
	}
	_, _ = w.Write(jute.AppendString(b, "/"))
	_, _ = file.Write(jute.AppendString(jute.AppendLong(nil, int64(sum.Sum32())), "/"))
}

func (e *Export) appendZnode(b []byte, z *tree.Znode) []byte {
	name := z.Path
	data := z.Data
	owner := z.Owner
	switch string(name) {
	case "/": // which would end the list
		name = name[:0]
	case configPath: // ZooKeeper fills it from its own configuration
		data = []byte{}
	}
	if e.target.deletesContainer(owner) || e.target.deletesTTL(owner) {
		owner = 0
	}
	b = jute.AppendBuffer(jute.AppendBuffer(b, name), data)
	for _, n := range [...]int64{int64(e.keys[string(z.ACL)] + 1), int64(z.Czxid), int64(z.Mzxid), z.Ctime, z.Mtime} {
		b = jute.AppendLong(b, n)
	}
	b = jute.AppendInt(jute.AppendInt(jute.AppendInt(b, z.Version), z.Creates), z.Aversion)
	return jute.AppendLong(jute.AppendLong(b, int64(owner)), int64(z.Pzxid))
}

// verify reads a snapshot back.
func (e *Export) verify(disk vfs.FS, name string) error {
	f, err := disk.Open(name)
	if err != nil {
		return err
	}
	defer f.Close()
	t, err := zkdata.ReadSnapshot(name, io.NewSectionReader(f, 0, math.MaxInt64))
	if err != nil {
		return fmt.Errorf("the snapshot does not read back: %w", err)
	}
	if t.Count() != e.Znodes || len(t.Sessions()) != e.Sessions {
		return fmt.Errorf("%s reads back with %d znodes and %d sessions instead of %d and %d", name, t.Count(), len(t.Sessions()), e.Znodes, e.Sessions)
	}
	return nil
}
