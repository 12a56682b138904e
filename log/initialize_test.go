package log_test

import (
	"bytes"
	"errors"
	"io"
	"testing"

	"github.com/stretchr/testify/require"

	"quoll/log"
	"quoll/log/vfs"
)

var foundState = bytes.Repeat([]byte("state"), 1000)

// found founds a directory on a disk with a state after (1,7).
func found(disk vfs.FS) error {
	opts := options()
	opts.FS = disk
	return log.Found(opts, zx(1, 7), func(w io.Writer) error {
		_, err := w.Write(foundState)
		return err
	}, func(r io.Reader) error {
		b, err := io.ReadAll(r)
		if err == nil && !bytes.Equal(b, foundState) {
			err = errors.New("another state")
		}
		return err
	})
}

func openOn(disk vfs.FS) (*log.Recovery, error) {
	opts := options()
	opts.FS = disk
	l, rec, err := log.Open(opts)
	if err == nil {
		err = l.Close()
	}
	return rec, err
}

// Wherever the work is cut off, no server takes half of it for all, and it can be done again.
func TestFoundCrashPoints(t *testing.T) {
	whole := vfs.NewFault(vfs.NewMem(), nil)
	require.NoError(t, found(whole))
	for k := 1; k <= whole.Changes(); k++ {
		for variant := range 4 {
			disk := vfs.NewMem()
			require.Error(t, found(vfs.NewFault(disk, vfs.CrashAt(k, variant%2 == 1))))
			left := disk.Kill
			if variant > 1 {
				left = func() *vfs.Mem { return disk.PowerLoss(uint64(k)) }
			}
			rec, err := openOn(left())
			if err == nil && !rec.New {
				require.Equal(t, zx(1, 7), rec.Restored, "change %d", k)
			}
			again := left()
			require.NoError(t, found(again), "change %d", k)
			rec, err = openOn(again)
			require.NoError(t, err)
			require.Equal(t, zx(1, 7), rec.Restored)
			require.False(t, rec.State.Silent)
			require.ErrorIs(t, found(again), log.ErrHoldsData)
		}
	}
}

// A full disk is named, and leaves nothing in the way.
func TestFoundOnAFullDisk(t *testing.T) {
	disk, full := vfs.NewMem(), true
	fault := vfs.NewFault(disk, func(op vfs.Op) vfs.Effect {
		if full && op.Kind == vfs.OpWrite {
			return vfs.Effect{Err: vfs.ErrFull}
		}
		return vfs.Effect{}
	})
	require.ErrorAs(t, found(fault), new(*log.FullError))
	full = false
	require.NoError(t, found(fault))
}

// A directory with the snapshot of another state is not founded, although it has no log.
func TestFoundBesideAnotherSnapshot(t *testing.T) {
	opts := options()
	opts.FS = vfs.NewMem()
	require.NoError(t, found(opts.FS))
	require.ErrorIs(t, log.Found(opts, zx(1, 8), writeState(zx(1, 8)), expectState(zx(1, 8))), log.ErrHoldsData)
}
