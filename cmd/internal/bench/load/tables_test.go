package load

import (
	"context"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"quoll"
	"quoll/transport/client"
	"quoll/transport/wire"
)

// filledTables starts a server with 32 tables of 20 inserts. The options run 1,000 multis on them.
func filledTables(t *testing.T) (Options, *client.Client) {
	server, err := quoll.Start(t.Context(), quoll.Config{
		DataDir: t.TempDir(), ClientAddress: "127.0.0.1:0", NoSync: true, MaxClientCnxns: -1,
	})
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, server.Shutdown(context.WithoutCancel(t.Context()))) })
	require.NoError(t, server.AwaitServing(t.Context()))
	o := Options{
		Servers: []string{server.ClientAddr()}, Conns: 4, Inflight: 4, Fill: 1000, Timeout: time.Minute,
		Tables: NewTables(32, 32*(len(skeleton)+2*20)),
	}
	s, err := client.Dial(t.Context(), client.Options{Servers: o.Servers, SessionTimeout: o.Timeout})
	require.NoError(t, err)
	t.Cleanup(s.Abandon)
	require.NoError(t, o.Tables.Fill(t.Context(), s))
	return o, s
}

// Each run continues where the last one ended, no multi fails, and the tree keeps its size.
func TestTablesKeepTheirSize(t *testing.T) {
	o, s := filledTables(t)
	for range 2 {
		report, _, err := Run(t.Context(), o)
		require.NoError(t, err)
		require.EqualValues(t, o.Fill, report.Total.Acked)
		require.Zero(t, report.Total.Failed)
		znodes, err := s.AllChildrenNumber(t.Context(), tablesRoot)
		require.NoError(t, err)
		require.Equal(t, shards+32*(len(skeleton)+2*20), znodes)
	}
	const table = "/clickhouse/tables/01/events_0"
	blocks, stat, err := s.Children(t.Context(), table+"/blocks")
	require.NoError(t, err)
	require.Greater(t, stat.Cversion, int32(20), "its window has moved")
	require.Regexp(t, `^202601_\d+_\d+$`, blocks[0])
	part, _, err := s.Data(t.Context(), table+"/blocks/"+blocks[0])
	require.NoError(t, err)
	_, err = s.Exists(t.Context(), table+"/replicas/r1/parts/"+string(part))
	require.NoError(t, err)
}

// The last operation of a multi fails, which only its own result shows.
func TestFailedMultiFailsTheRun(t *testing.T) {
	o, s := filledTables(t)
	require.NoError(t, s.Delete(t.Context(), o.Tables.all[0].path+pointerPath, wire.AnyVersion))
	report, _, err := Run(t.Context(), o)
	require.ErrorIs(t, err, wire.NoNode)
	require.Positive(t, report.Total.Failed)
}

func TestMultiDoesNotAllocate(t *testing.T) {
	tables := NewTables(1, 100)
	created := wire.MultiResult{Op: wire.OpCreate, Path: []byte("/a")}
	reply := client.Reply{Body: wire.MultiEnd.Append(created.Append(nil))}
	var e insertEncoder
	var b []byte
	require.Zero(t, testing.AllocsPerRun(100, func() {
		b = e.appendSlide(b[:0], tables.all[0], tables.window)
		_ = tables.finish(tables.all[0], reply)
	}))
	require.NoError(t, tables.err())
}

// A run that ends early waits for its multis in flight, so that the next one can continue.
func TestUntil(t *testing.T) {
	o, _ := filledTables(t)
	over := make(chan struct{})
	close(over)
	o.Fill, o.Duration = 0, time.Hour
	o.Until = over
	for _, rate := range []float64{0, 1000} {
		o.Rate = rate
		report, _, err := Run(t.Context(), o)
		require.NoError(t, err)
		require.Positive(t, report.Total.Acked)
		require.Empty(t, report.Errors)
		require.Less(t, report.Seconds, o.Duration.Seconds())
	}
}
