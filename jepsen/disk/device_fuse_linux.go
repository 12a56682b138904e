package disk

import (
	"sync"

	"github.com/hanwen/go-fuse/v2/fuse"
)

// deviceFS is a FUSE file system with one file, which a loop device presents as a disk with a write
// cache. The loop driver turns a flush of that cache into an fsync of the file.
type deviceFS struct {
	fuse.RawFileSystem // refuses all other requests

	size uint64

	mu      sync.Mutex
	cache   *writeCache
	tearing *uint64 // the seed, once the power is to fail at the next flush
	off     bool
	failure error // of the medium
}

const fileNode = fuse.FUSE_ROOT_ID + 1

func (d *deviceFS) attributes(node uint64) fuse.Attr {
	if node == fileNode {
		return fuse.Attr{Ino: node, Mode: fuse.S_IFREG | 0o600, Nlink: 1, Size: d.size}
	}
	return fuse.Attr{Ino: node, Mode: fuse.S_IFDIR | 0o700, Nlink: 1}
}

// Lookup finds the file under any name, which then labels the loop device.
func (d *deviceFS) Lookup(_ <-chan struct{}, _ *fuse.InHeader, _ string, out *fuse.EntryOut) fuse.Status {
	out.NodeId, out.Attr = fileNode, d.attributes(fileNode)
	return fuse.OK
}

// GetAttr implements fuse.RawFileSystem.
func (d *deviceFS) GetAttr(_ <-chan struct{}, in *fuse.GetAttrIn, out *fuse.AttrOut) fuse.Status {
	out.Attr = d.attributes(in.NodeId)
	return fuse.OK
}

// Open bypasses the page cache, so that a write completes only when the device has it.
func (*deviceFS) Open(_ <-chan struct{}, _ *fuse.OpenIn, out *fuse.OpenOut) fuse.Status {
	out.OpenFlags = fuse.FOPEN_DIRECT_IO
	return fuse.OK
}

// Read implements fuse.RawFileSystem.
func (d *deviceFS) Read(_ <-chan struct{}, in *fuse.ReadIn, buf []byte) (fuse.ReadResult, fuse.Status) {
	buf = buf[:min(uint64(in.Size), d.size-min(in.Offset, d.size))]
	return fuse.ReadResultData(buf), d.whileOn(func() error { return d.cache.read(buf, int64(in.Offset)) })
}

// Write implements fuse.RawFileSystem.
func (d *deviceFS) Write(_ <-chan struct{}, in *fuse.WriteIn, data []byte) (uint32, fuse.Status) {
	return uint32(len(data)), d.whileOn(func() error { return d.cache.write(data, int64(in.Offset)) })
}

// Fsync flushes the cache, unless the power fails meanwhile.
func (d *deviceFS) Fsync(<-chan struct{}, *fuse.FsyncIn) fuse.Status {
	return d.whileOn(func() error {
		if d.tearing != nil {
			return d.cutPower()
		}
		return d.cache.flush()
	})
}

// whileOn performs a request, which succeeds only if the device has power before and after it.
func (d *deviceFS) whileOn(request func() error) fuse.Status {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.off {
		return fuse.EIO
	}
	if err := request(); err != nil {
		d.off, d.failure = true, err
	}
	if d.off {
		return fuse.EIO
	}
	return fuse.OK
}

// cutPower leaves on the medium what survives. The caller holds mu.
func (d *deviceFS) cutPower() error {
	d.off = true
	if d.tearing == nil {
		return nil
	}
	return d.cache.tear(*d.tearing)
}

// tearAtNextFlush makes the next flush, or else turnOff, tear the cache.
func (d *deviceFS) tearAtNextFlush(seed uint64) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.tearing = &seed
}

// turnOff cuts the power if it is still on. It returns any error that the medium has had.
func (d *deviceFS) turnOff() error {
	d.whileOn(d.cutPower)
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.failure
}
