package log_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"quoll/log"
	"quoll/log/vfs"
	"quoll/zab"
)

// Corruption in acknowledged records must be refused, and the file left as it is: truncating it as
// a torn tail would silently lose writes. The server is killed rather than closed, so the file
// "directories" proves nothing and only the marks in the segment can.
func TestAcknowledgedRecordsAreNeverTruncated(t *testing.T) {
	large := zab.Record{Kind: zab.RecordTxn, Zxid: zx(1, 4), Data: make([]byte, 600<<10)} // longer than one read of the scanner
	proofs := map[string]func(*driver) error{
		"a later block":       func(d *driver) error { return d.write(txns(1, 5, 1)...) },
		"an idle log's mark":  func(d *driver) error { return d.log.Idle() },
		"a later, torn block": func(d *driver) error { return tornWrite(t, d, txns(1, 5, 9)) },
	}
	corruptions := map[string]func(vfs.File, int64) error{
		"a wrong byte": func(f vfs.File, block int64) error { _, err := f.WriteAt([]byte{0xff}, block+40); return err },
		"a bad mark":   func(f vfs.File, block int64) error { _, err := f.WriteAt([]byte{0xff}, block+8); return err },
		"a zeroed sector": func(f vfs.File, block int64) error {
			_, err := f.WriteAt(make([]byte, vfs.SectorSize), block)
			return err
		},
	}
	for proof, prove := range proofs {
		opts := options()
		opts.SegmentBytes, opts.PreallocBytes = 2<<20, 1<<20
		d := newDriver(t, opts, nil)
		require.NoError(t, d.open())
		require.NoError(t, d.write(accepted(1), current(1)))
		name, block := lastBlock(t, d)
		require.NoError(t, d.write(append(txns(1, 1, 3), large)...))
		require.NoError(t, prove(d))
		for corruption, corrupt := range corruptions {
			t.Run(corruption+" before "+proof, func(t *testing.T) {
				c := d.after(d.disk.Kill(), nil)
				edit(t, c.disk, name, func(f vfs.File) { require.NoError(t, corrupt(f, block)) })
				_, end := lastBlock(t, c)
				_, _, err := log.Open(c.opts)
				var refused *log.CorruptError
				require.ErrorAs(t, err, &refused)
				require.True(t, refused.Damaged())
				_, after := lastBlock(t, c)
				require.Equal(t, end, after)
			})
		}
	}
}

// tornWrite writes a block and drops all but its first sector.
func tornWrite(t *testing.T, d *driver, records []zab.Record) error {
	require.NoError(t, d.log.Idle()) // writes the block's mark, which locates the first sector
	name, end := lastBlock(t, d)
	err := d.write(records...)
	edit(t, d.disk, name, func(f vfs.File) { require.NoError(t, f.Truncate(end)) })
	return err
}
