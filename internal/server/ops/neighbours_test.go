package ops

import (
	"context"
	"io"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"quoll/config"
	"quoll/transport/admin"
	"quoll/transport/memnet"
)

func TestAskReturnsOnlyWholeResponses(t *testing.T) {
	for _, c := range []struct {
		response, failure string
		stalls            bool
	}{
		{response: strings.Repeat("\n", maxResponseBytes)},
		{response: strings.Repeat("\n", maxResponseBytes+1), failure: "larger than the limit"},
		{response: "Zookeeper version: 3.9.3\nMode: lea", failure: "incomplete", stalls: true},
		{failure: "without responding"},
	} {
		synctest.Test(t, func(t *testing.T) {
			host := memnet.New().Host("127.0.0.1")
			l, err := host.Listen("127.0.0.1:2181")
			require.NoError(t, err)
			defer l.Close()
			go func() {
				conn, _ := l.Accept()
				defer conn.Close()
				_, _ = io.ReadFull(conn, make([]byte, 4))
				_, _ = io.WriteString(conn, c.response)
				if c.stalls {
					_, _ = io.Copy(io.Discard, conn)
				}
			}()
			s := &Service{cfg: config.Config{Network: host}}
			s.ports.Plain = l
			ctx, cancel := context.WithTimeout(t.Context(), time.Second)
			defer cancel()
			response, err := s.Ask(ctx, &admin.MemberStatus{ClientAddress: "127.0.0.1:2181"})
			if c.failure != "" {
				require.ErrorContains(t, err, c.failure)
				return
			}
			require.NoError(t, err)
			require.Len(t, response, len(c.response))
		})
	}
}
