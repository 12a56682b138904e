package replay_test

import (
	"encoding/hex"
	"testing"

	"github.com/stretchr/testify/require"

	"quoll/transport/jute"
	"quoll/transport/wire"
	"quoll/transport/wire/replay"
)

var sample = replay.Request{
	History: 0xab, Zxid: 5, Inclusive: true, Tag: 256, Limit: 9, Paged: true,
	Persistent: []string{"/a"}, Recursive: []string{"/"},
}

func TestEncoding(t *testing.T) {
	require.Equal(t, "0000000000000005"+"0000000000000000000000000000000000000000"+
		"51575231"+"00000000000000ab"+"01"+"00000100"+"00000009"+"01"+"00000001000000022f61"+"00000001000000012f",
		hex.EncodeToString(sample.Append(nil)))
	response := replay.Response{History: 0xab, Resumed: true, PageEnd: 7}
	require.Equal(t, "51575231"+"00000000000000ab"+"01"+"0000000000000007", hex.EncodeToString(response.Append(nil)))
	_, supported := replay.DecodeResponse(nil)
	require.False(t, supported)
}

func decode(b []byte) (r replay.Request, ok bool) {
	var standard wire.SetWatchesRequest
	d := jute.NewDecoder(b)
	standard.Decode2(&d)
	return r, r.Decode(&standard, &d) && d.Err() == nil
}

// What decodes is encoded again without a loss.
func FuzzDecode(f *testing.F) {
	f.Add(sample.Append(nil))
	f.Add(new(replay.Request).Append(nil))
	f.Add(replay.Response{History: 1}.Append(nil))
	f.Add([]byte("0x10.3@ab"))
	f.Fuzz(func(t *testing.T, b []byte) {
		if r, ok := decode(b); ok {
			again, ok := decode(r.Append(nil))
			require.True(t, ok)
			require.Equal(t, r.Append(nil), again.Append(nil))
		}
		if r, ok := replay.DecodeResponse(b); ok {
			again, _ := replay.DecodeResponse(r.Append(nil))
			require.Equal(t, r, again)
		}
		if p, err := replay.ParsePosition(string(b)); err == nil {
			again, err := replay.ParsePosition(p.String())
			require.NoError(t, err)
			require.Equal(t, p, again)
		}
	})
}

func TestParsePosition(t *testing.T) {
	for text, want := range map[string]replay.Position{
		"010": {Zxid: 10}, "0X1f": {Zxid: 31}, "0x10.3@ab": {Zxid: 16, Index: 3, History: 0xab},
	} {
		got, err := replay.ParsePosition(text)
		require.NoError(t, err)
		require.Equal(t, want, got)
	}
	for _, text := range []string{"", "-1", "1f", "0x8000000000000000", "1.", "1@", "1.-2"} {
		_, err := replay.ParsePosition(text)
		require.Error(t, err, text)
	}
}

// A connection with other identities may see other events of the transaction that is repeated.
func TestCursorComparesRepeatedEvents(t *testing.T) {
	type event struct {
		zxid int64
		path string
		want replay.Verdict
	}
	for _, repeated := range [][]event{
		{{4, "/z", replay.Skip}, {5, "/a", replay.Skip}, {5, "/b", replay.Skip}, {5, "/c", replay.Deliver}},
		{{5, "/a", replay.Skip}, {5, "/b", replay.Skip}, {6, "/a", replay.Deliver}},
		{{5, "/b", replay.Skip}, {5, "/c", replay.Gap}},
		{{5, "/a", replay.Skip}, {6, "/a", replay.Gap}},
	} {
		var c replay.Cursor
		c.Next(5, wire.EventNodeCreated, "/a")
		c.Next(5, wire.EventNodeCreated, "/b")
		c.Rewind()
		for _, e := range repeated {
			require.Equal(t, e.want, c.Next(e.zxid, wire.EventNodeCreated, e.path), repeated)
		}
	}
}
