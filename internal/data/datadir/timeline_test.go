package datadir_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"quoll/internal/data/datadir"
	"quoll/log/vfs"
	"quoll/zab"
)

// after returns the moment that many seconds after a writer started.
func after(seconds float64) datadir.Moment {
	return datadir.Moment{Time: time.UnixMilli(writerStartMs + int64(seconds*1000))}
}

// writeAt writes a txn with the time after(seconds).
func (w *writer) writeAt(seconds float64) zab.Zxid {
	w.now = after(seconds).Time.UnixMilli() - 1000 // each txn adds a second
	w.create("/a-", "", 2)
	return w.last()
}

func TestFindAfterAClockStep(t *testing.T) {
	const refused = -1
	for name, c := range map[string]struct {
		stamps []float64 // of the txns, in seconds
		sought float64
		want   int // index of the txn
	}{
		"ahead for one write":            {[]float64{10, 3620, 30, 40, 50}, 45, refused},
		"ahead for the writes sought":    {[]float64{10, 3620, 3630, 50}, 40, refused},
		"behind for the mistake":         {[]float64{100, 20, 300}, 150, refused},
		"behind until the end":           {[]float64{100, 20}, 150, refused},
		"skew across the time":           {[]float64{10, 20.2, 20, 30}, 20.1, refused},
		"skew after the time":            {[]float64{10, 20.9, 20, 30}, 15, 0},
		"skew before the time":           {[]float64{10, 20.9, 20, 30}, 25, 2},
		"more than skew after the time":  {[]float64{10, 21.1, 20, 30}, 15, refused},
		"more than skew before the time": {[]float64{10, 21.1, 20, 30}, 25, refused},
		"a step long after":              {[]float64{10, 20, 3630, 40}, 15, 0},
		"a step long before":             {[]float64{100, 20, 300, 400}, 350, 2},
		"equal times":                    {[]float64{10, 20, 20, 30}, 20, 2},
	} {
		t.Run(name, func(t *testing.T) {
			disk := vfs.NewMem()
			w := newWriter(t, disk)
			var zxids []zab.Zxid
			for _, stamp := range c.stamps {
				zxids = append(zxids, w.writeAt(stamp))
			}
			_, z, err := datadir.Find(place(disk), after(c.sought))
			if c.want != refused {
				require.NoError(t, err)
				require.Equal(t, zxids[c.want], z)
				return
			}
			require.ErrorContains(t, err, "out of order")
			require.ErrorContains(t, err, "choose a zxid")
			require.ErrorContains(t, err, " to "+w.last().String())
		})
	}
}
