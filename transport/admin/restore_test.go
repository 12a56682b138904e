package admin_test

import (
	"context"
	"errors"
	"io"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"quoll/transport/admin"
)

// restoring is a server that takes backups.
type restoring struct {
	*guarded
	got string
	err error
}

func (s *restoring) Restore(_ context.Context, f *admin.File) (*admin.Restored, error) {
	b, err := io.ReadAll(f.Body)
	s.got = f.Client.User() + " " + string(b)
	return &admin.Restored{Zxid: 0x1d, Created: 1, Overwritten: 2, Deleted: 3}, errors.Join(err, s.err)
}

// Only the super user restores, also on the same machine, and only with POST.
func TestRestoreOverHTTP(t *testing.T) {
	s := &restoring{guarded: &guarded{server: leader()}}
	code, _ := request(s, "POST 127.0.0.1:1", local+"restore")
	require.Equal(t, http.StatusUnauthorized, code)
	code, _ = request(s, "POST 127.0.0.1:1", local+"rest", "Authorization", "digest ann:secret")
	require.Equal(t, http.StatusForbidden, code)
	code, text := request(s, "127.0.0.1:1", local+"restore", "Authorization", "digest super:secret")
	require.Equal(t, http.StatusMethodNotAllowed, code)
	require.Contains(t, text, "--data-binary")
	code, text = request(leader(), "POST 127.0.0.1:1", local+"restore", "Authorization", "digest super:secret")
	require.Equal(t, http.StatusForbidden, code, text)
	require.Empty(t, s.got)
	code, text = request(s, "POST 10.0.0.1:1", local+"restore", "Authorization", "digest super:secret")
	require.Equal(t, http.StatusOK, code)
	require.JSONEq(t, `{"command": "restore", "error": null, "last_zxid": "0x1d", "created": 1, "overwritten": 2, "deleted": 3, "notes": []}`, text)
	s.err = errors.New("broken")
	code, text = request(s, "POST 10.0.0.1:1", local+"restore", "Authorization", "digest super:secret")
	require.Equal(t, http.StatusInternalServerError, code)
	require.Contains(t, text, "broken")
}

// A large file may take longer than other requests, as long as something comes.
func TestRestoreOfSlowClient(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := &restoring{guarded: &guarded{server: leader()}}
		client := serveHTTP(t, admin.NewWords(s, built, nil).Handler(), 200*time.Millisecond)
		body, part := io.Pipe()
		go func() {
			for range 4 {
				time.Sleep(100 * time.Millisecond)
				_, _ = io.WriteString(part, "tree") // the server says what it has got
			}
			part.Close()
		}()
		r, err := http.NewRequestWithContext(t.Context(), http.MethodPost, "http://admin:8080/commands/restore", body)
		require.NoError(t, err)
		r.Header.Set("Authorization", "digest super:secret")
		answer, err := client.Do(r)
		require.NoError(t, err)
		defer answer.Body.Close()
		require.Equal(t, http.StatusOK, answer.StatusCode)
		require.Equal(t, "super "+strings.Repeat("tree", 4), s.got)
	})
}
