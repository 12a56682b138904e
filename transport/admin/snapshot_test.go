package admin_test

import (
	"bytes"
	"context"
	"errors"
	"io"
	"net"
	"net/http"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"quoll/transport/admin"
	"quoll/transport/memnet"
)

// saving is a server with a snapshot, which it takes a while to write.
type saving struct {
	*guarded
	data   []byte
	missed int // bytes that the file has less than it should
	takes  time.Duration
	err    error
}

func (s *saving) Snapshot(ctx context.Context) (*admin.Snapshot, error) {
	select {
	case <-time.After(s.takes):
	case <-ctx.Done():
		return nil, context.Cause(ctx)
	}
	file := io.NopCloser(bytes.NewReader(s.data[:len(s.data)-s.missed]))
	return &admin.Snapshot{Zxid: 0x1d, Size: int64(len(s.data)), File: file}, s.err
}

// Only the super user gets a snapshot, also on the same machine.
func TestSnapshotNeedsSuperUser(t *testing.T) {
	s := &saving{guarded: &guarded{server: leader()}, data: []byte("tree")}
	code, _ := request(s, "127.0.0.1:1", local+"snapshot")
	require.Equal(t, http.StatusUnauthorized, code)
	code, _ = request(s, "127.0.0.1:1", local+"snap", "Authorization", "digest ann:secret")
	require.Equal(t, http.StatusForbidden, code)
	code, text := request(leader(), "127.0.0.1:1", local+"snapshot", "Authorization", "digest super:secret")
	require.Equal(t, http.StatusForbidden, code, text)
	require.Empty(t, s.acted)
	answer := recorded(s, "10.0.0.1:1", local+"snapshot", "Authorization", "digest super:secret")
	require.Equal(t, "tree", answer.Body.String())
	require.Equal(t, "0x1d", answer.Header().Get("last_zxid"))
	require.Equal(t, "4", answer.Header().Get("snapshot_size"))
	require.Equal(t, []string{"snapshot 10.0.0.1:1 super"}, s.acted)
	_, text = request(s, "10.0.0.1:1", local+"snapshot?streaming=false", "Authorization", "digest super:secret")
	require.JSONEq(t, `{"command": "snapshot", "error": null}`, text)
	code, _ = request(s, "10.0.0.1:1", local+"snapshot?streaming=maybe", "Authorization", "digest super:secret")
	require.Equal(t, http.StatusBadRequest, code)
	for err, want := range map[error]int{
		errors.New("disk full"): http.StatusInternalServerError, admin.Refuse(http.StatusTooManyRequests, "wait"): http.StatusTooManyRequests,
	} {
		s.err = err
		code, text = request(s, "10.0.0.1:1", local+"snapshot", "Authorization", "digest super:secret")
		require.Equal(t, want, code)
		require.Contains(t, text, err.Error())
	}
}

// serveHTTP serves s at http://admin:8080 in a synctest bubble, and returns a client for it.
func serveHTTP(t *testing.T, s http.Handler, timeout time.Duration) *http.Client {
	host := memnet.New().Host("admin")
	l, err := host.Listen("admin:8080")
	require.NoError(t, err)
	port := &http.Server{Handler: s, ReadTimeout: timeout, WriteTimeout: timeout}
	go port.Serve(l)
	t.Cleanup(func() { port.Close() })
	return &http.Client{Transport: &http.Transport{DialContext: func(ctx context.Context, _, addr string) (net.Conn, error) {
		return host.Dial(ctx, addr)
	}}}
}

// A large tree may take longer than other answers. A client that gets less than all sees it.
func TestSnapshotOverHTTP(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := &saving{guarded: &guarded{server: leader()}, data: bytes.Repeat([]byte("tree"), 1<<18), takes: 500 * time.Millisecond}
		client := serveHTTP(t, admin.NewWords(s, built, nil).Handler(), 100*time.Millisecond)
		get := func() (data []byte, err error) {
			r, err := http.NewRequestWithContext(t.Context(), http.MethodGet, "http://admin:8080/commands/snapshot", nil)
			require.NoError(t, err)
			r.Header.Set("Authorization", "digest super:secret")
			answer, err := client.Do(r)
			require.NoError(t, err)
			defer answer.Body.Close()
			require.Equal(t, http.StatusOK, answer.StatusCode)
			return io.ReadAll(answer.Body)
		}
		data, err := get()
		require.NoError(t, err)
		require.True(t, bytes.Equal(s.data, data))
		s.missed = 5
		_, err = get()
		require.ErrorIs(t, err, io.ErrUnexpectedEOF)
	})
}
