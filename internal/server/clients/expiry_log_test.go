package clients

import (
	"bytes"
	"context"
	"log/slog"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"quoll/tree"
	"quoll/zab"
)

// gatedLog blocks its writer until open is closed.
type gatedLog struct {
	open chan struct{}
	text bytes.Buffer
}

func (g *gatedLog) Write(b []byte) (int, error) {
	<-g.open
	return g.text.Write(b)
}

func TestExpiryLogIsBoundedAndNeverBlocks(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		out := &gatedLog{open: make(chan struct{})}
		var l expiryLog
		l.init(slog.New(slog.NewTextHandler(out, nil)), 0)
		ctx, stop := context.WithCancel(t.Context())
		go l.run(ctx)
		expire := func(n int) {
			changes := []tree.Change{{Path: bytes.Repeat([]byte("/a"), 1000)}}
			for i := range n {
				l.add(&tree.Result{Zxid: 1, Closed: zab.SessionID(i + 1), Changes: changes})
			}
		}
		logged := func() string {
			synctest.Wait()
			defer out.text.Reset()
			return out.text.String()
		}

		expire(3 * expiryLines) // a deadlock here would fail the test
		close(out.open)
		time.Sleep(time.Minute)
		text := logged()
		require.Equal(t, expiryLines, strings.Count(text, `msg="session expired"`))
		require.Contains(t, text, `msg="more sessions expired" sessions=2000`)
		require.Contains(t, text, "session=0x1 ephemerals=1 path="+strings.Repeat("/a", maxExpiryPath/2)+"\n")

		expire(expiryLines)
		require.Equal(t, expiryLines, strings.Count(logged(), `msg="session expired"`))
		expire(1)
		require.Empty(t, logged())
		stop()
		require.Contains(t, logged(), `msg="more sessions expired" sessions=1`+"\n")
	})
}
