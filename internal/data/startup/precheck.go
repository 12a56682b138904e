package startup

import (
	"errors"
	"path"
	"strings"

	"quoll/log"
	"quoll/log/vfs"
)

// Precheck returns the refusal of a start, if the marker files and the file names prove it, and
// logs any lesser problem. It opens no segment or snapshot, changes nothing and takes no lock, so
// the server may be running. A host that awaits quoll migrate in passes.
func Precheck(o Options) error {
	o.setDefaults()
	o.Log.FS = namesOnly{o.Log.FS}
	in, err := glance(&o)
	if err != nil {
		return err
	}
	if in.Log == Own {
		disk := vfs.NewOverlay(o.Log.FS)
		defer disk.Close()
		o.Log.FS = disk
		// It fails at the first segment or snapshot, and keeps what it has found until then.
		_ = in.classify(o.Log)
	}

	refusal := in.Refusal(o.Log.SnapDir)
	withPeers := in.Facts
	withPeers.Peers = true // the unread data may name some
	switch {
	case errors.Is(refusal, log.ErrZooKeeper), errors.Is(refusal, errSealed):
		o.Logger.Warn("the server will not start before `quoll migrate in` or `quoll import`", "why", refusal)
	case refusal != nil && Decide(withPeers).Action == Refuse:
		return refusal
	case in.Problem != nil && !in.Initialize:
		o.Logger.Warn("the server will not serve unless a leader syncs it", "why", in.Problem)
	}
	return nil
}

// errUnread is the result of opening a segment or a snapshot during Precheck.
var errUnread = errors.New("not read by this check")

// namesOnly is a disk whose segments and snapshots can be listed, but not opened.
type namesOnly struct{ vfs.FS }

// Open implements vfs.FS.
func (d namesOnly) Open(name string) (vfs.File, error) {
	if base := path.Base(name); strings.HasPrefix(base, "log.") || strings.HasPrefix(base, "snapshot.") {
		return nil, errUnread
	}
	return d.FS.Open(name)
}
