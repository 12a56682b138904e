package audit

import (
	"bytes"
	"errors"
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
)

// output is an io.WriteCloser made of a function.
type output func([]byte) (int, error)

func (o output) Write(b []byte) (int, error) { return o(b) }
func (output) Close() error                  { return nil }

var errFull = errors.New("the disk is full")

// However slow the output is, and wherever a write fails, it gets every line once and in order. Much
// of that happens during Close.
func TestEveryEventIsWrittenOnce(t *testing.T) {
	for seed := range uint64(5) {
		synctest.Test(t, func(t *testing.T) {
			var got, want bytes.Buffer
			faults, sizes, failed := rand.New(rand.NewPCG(seed, 1)), rand.New(rand.NewPCG(seed, 2)), false
			l := New(output(func(b []byte) (int, error) {
				time.Sleep(time.Duration(faults.Int64N(int64(closeTimeout / 4))))
				if failed = !failed && faults.IntN(3) == 0; failed {
					n, _ := got.Write(b[:faults.IntN(len(b))])
					return n, errFull
				}
				return got.Write(b)
			}))
			for i := range 2000 {
				e := Event{Path: fmt.Sprint("/", i, strings.Repeat("x", sizes.IntN(20_000))), Result: Success}
				want.Write(e.Append(nil, time.Now()))
				l.Add(&e)
				time.Sleep(time.Duration(sizes.IntN(10)) * time.Millisecond)
			}
			require.True(t, l.Behind())
			require.Zero(t, l.Close())
			require.True(t, bytes.Equal(want.Bytes(), got.Bytes()))
			require.False(t, l.Behind())
			require.Zero(t, l.backlog.Used())
		})
	}
}

func TestFailingOutputIsBehindAtOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l, start := New(output(func([]byte) (int, error) { return 0, errFull })), time.Now()
		l.Add(&Event{Result: Success})
		synctest.Wait()
		require.False(t, l.Await(time.Hour, nil, nil))
		l.Add(&Event{Result: Success})
		require.Equal(t, Backlog{Records: 2, Since: start, Err: errFull}, l.Close())
	})
}
