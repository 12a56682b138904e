package log_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"quoll/log"
	"quoll/log/vfs"
	"quoll/zab"
)

// After any two events in a log's life, an acknowledged block survives a power loss, and corruption
// in it is reported rather than truncated as a torn tail.
func TestAgedLogProtectsItsLastBlock(t *testing.T) {
	last := func(d *driver) zab.Zxid { m := d.live(); return m.branch.last() }
	begin := func(d *driver) {
		require.NoError(d.t, d.open())
		require.NoError(d.t, d.write(accepted(1), current(1), txn(zx(1, 1))))
	}
	events := map[string]func(*driver) error{
		"idle":     func(d *driver) error { return d.log.Idle() },
		"rollover": func(d *driver) error { return d.write(txns(1, last(d).Counter()+1, 150)...) },
		"truncate": func(d *driver) error { return d.write(txn(last(d)+1), truncate(last(d))) },
		"snapshot": func(d *driver) error { return d.snapshot(last(d)) },
		"restart":  func(d *driver) error { require.NoError(d.t, d.close()); return d.open() },
		"kill":     func(d *driver) error { d.on(d.disk.Kill(), nil); return d.open() },
		"purge": func(d *driver) error {
			for range 3 {
				require.NoError(d.t, d.write(txn(last(d)+1)))
				require.NoError(d.t, d.snapshot(last(d)))
			}
			return d.purge()
		},
		"install": func(d *driver) error {
			require.NoError(d.t, d.receive(last(d)+9))
			return d.write(install(last(d)+9), current(1))
		},
		"quarantine": func(d *driver) error {
			require.NoError(d.t, d.close())
			_, err := log.Quarantine(d.opts)
			d.states, d.snaps = make([]model, 1), nil
			begin(d)
			return err
		},
	}
	for first := range events {
		for second := range events {
			t.Run(first+" "+second, func(t *testing.T) {
				opts := options()
				opts.SegmentBytes = 16 << 10
				d := newDriver(t, opts, nil)
				begin(d)
				for _, event := range []string{first, second} {
					require.NoError(t, events[event](d))
					require.NoError(t, d.write(txn(last(d)+1)))
					name, end := lastBlock(t, d)
					require.NoError(t, d.log.Idle())
					require.NoError(t, d.after(d.disk.PowerLoss(1), nil).open())
					c := d.after(d.disk.Kill(), nil)
					flip(t, c.disk, name, (end-vfs.SectorSize)*8)
					_, _, err := log.Open(c.opts)
					require.ErrorAs(t, err, new(*log.CorruptError), "after %s", event)
				}
			})
		}
	}
}
