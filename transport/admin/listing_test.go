package admin_test

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"runtime"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"

	_ "quoll/internal/dev/proptest"
	"quoll/transport/admin"
)

// largestWrite is an http.ResponseWriter that keeps only sizes.
type largestWrite struct {
	http.ResponseWriter
	largest, total int
}

func (w *largestWrite) Write(b []byte) (int, error) {
	w.largest = max(w.largest, len(b))
	w.total += len(b)
	return len(b), nil
}

func allocated(run func()) int {
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	run()
	runtime.ReadMemStats(&after)
	return int(after.TotalAlloc - before.TotalAlloc)
}

func TestLongListingsAreStreamed(t *testing.T) {
	s := leader()
	owner := admin.Session{ID: 1 << 60}
	for i := range 4000 {
		path := "/" + strings.Repeat("p", 1000) + strconv.Itoa(i)
		s.watches = append(s.watches, admin.Watch{Path: path, Session: owner.ID})
		owner.Ephemerals = append(owner.Ephemerals, path)
	}
	s.sessions = append(s.sessions, owner)
	words := admin.NewWords(s, built, []string{"*"})
	for _, word := range []admin.Word{admin.Wchc, admin.Wchp, admin.Dump} {
		var out strings.Builder
		require.NoError(t, words.Stream(&out, admin.Unrestricted{}, word, nil))
		require.Equal(t, string(words.Respond(admin.Unrestricted{}, word, nil)), out.String())
		require.Less(t, allocated(func() { require.NoError(t, words.Stream(io.Discard, admin.Unrestricted{}, word, nil)) }), out.Len()/4, word)
		_, closed := io.Pipe()
		closed.Close()
		require.ErrorIs(t, words.Stream(closed, admin.Unrestricted{}, word, nil), io.ErrClosedPipe)

		w := largestWrite{ResponseWriter: httptest.NewRecorder()}
		words.Handler().ServeHTTP(&w, httptest.NewRequest(http.MethodGet, local+string(word), nil))
		require.Greater(t, w.total, 4_000_000, word)
		require.Less(t, w.largest, 64<<10, word)
	}
}

// The streamed JSON has every watch and ephemeral, in the layout of the other commands.
func TestListingsAsJSON(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		s := leader()
		s.watches, s.sessions = nil, nil
		bySession, byPath := map[string][]string{}, map[string][]int64{}
		ids := []int64{1, 2, -3}
		for _, path := range rapid.SliceOfDistinct(rapid.StringMatching(`/[a"\\<é]{0,3}`), rapid.ID).Draw(t, "paths") {
			for _, id := range rapid.SliceOfDistinct(rapid.SampledFrom(ids), rapid.ID).Draw(t, "watchers") {
				s.watches = append(s.watches, admin.Watch{Path: path, Session: uint64(id)})
				bySession[fmt.Sprint(id)] = append(bySession[fmt.Sprint(id)], path)
				byPath[path] = append(byPath[path], id)
			}
		}
		for _, id := range ids {
			s.sessions = append(s.sessions, admin.Session{ID: uint64(id), Ephemerals: bySession[fmt.Sprint(id)]})
		}
		check := func(command, key string, want any) {
			_, body := request(s, "127.0.0.1:1", local+command)
			var fields map[string]json.RawMessage
			require.NoError(t, json.Unmarshal([]byte(body), &fields), body)
			var compact, indented bytes.Buffer
			require.NoError(t, json.Compact(&compact, []byte(body)))
			require.NoError(t, json.Indent(&indented, compact.Bytes(), "", "  "))
			require.Equal(t, indented.String()+"\n", body)
			text, err := json.Marshal(want)
			require.NoError(t, err)
			require.JSONEq(t, string(text), string(fields[key]))
		}
		check("watches", "session_id_to_watched_paths", bySession)
		check("watches_by_path", "path_to_session_ids", byPath)
		check("dump", "session_id_to_ephemeral_paths", bySession)
	})
}
