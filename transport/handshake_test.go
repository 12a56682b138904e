package transport

import (
	"bytes"
	"errors"
	"io"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"quoll/zab"
)

func TestHelloRoundTrip(t *testing.T) {
	for _, want := range []hello{
		{version: version2, cluster: strings.Repeat("ü", 127), sender: zab.ServerZero, target: 1},
		{version: version2, cluster: "blue", sender: 2, target: 1, mechanism: "DIGEST-MD5"},
		{version: version2, cluster: "blue", sender: 2, target: 1, relay: 3},
		{version: version2, cluster: "blue", sender: 2, target: 1, mechanism: "DIGEST-MD5", relay: zab.ServerZero},
		{version: version5, cluster: "blue", sender: 2, target: 1},
	} {
		b := encodeHello(channelLink, want)
		require.LessOrEqual(t, len(b), preambleBytes+lengthBytes+maxHello)
		got, err := readHello(bytes.NewReader(b), channelLink)
		require.NoError(t, err)
		require.Equal(t, want, got)
		got, err = readHelloResponse(bytes.NewReader(b), channelLink)
		require.NoError(t, err)
		require.Equal(t, want, got)
		for n := range b {
			_, err := readHello(bytes.NewReader(b[:n]), channelLink)
			require.Error(t, err, "%d bytes", n)
		}
	}
}

// A later release may say more in a hello of version 2.
func TestHelloWithMore(t *testing.T) {
	sent := "QUOLLL\x00\x02\x00\x00\x00\x0e\x98\x60\xa4blue\x02\x01\xa1M\x03\x04\xc4"
	h, err := readHello(strings.NewReader(sent), channelLink)
	require.NoError(t, err)
	require.Equal(t, hello{version: 4, cluster: "blue", sender: 2, target: 1, mechanism: "M", relay: 3}, h)
}

func TestRefusalRoundTrip(t *testing.T) {
	for c := causeProtocol; c < causeLast; c++ {
		want := refuse(c, "%s", strings.Repeat("because ", 100))
		_, err := readHello(bytes.NewReader(encodeRefusal(channelElection, want)), channelElection)
		var got *refusal
		require.ErrorAs(t, err, &got)
		require.Equal(t, c, got.cause)
		require.True(t, got.peer)
		require.Equal(t, want.text[:maxReason], got.text)
		require.False(t, got.shouldSend(), "a refusal is not answered with another")
		require.NotContains(t, c.String(), "unknown cause")
	}
}

// What is said when several things are wrong: the reason that helps most.
func TestHelloVerdict(t *testing.T) {
	id := Identity{Cluster: "blue", Self: 1}
	good := hello{version: version5, cluster: "blue", sender: 2, target: 1}
	for _, c := range []struct {
		name string
		want cause
		h    hello
		dial zab.ServerID
	}{
		{"accepted", 0, good, 0},
		{"answered", 0, good, 2},
		{"cluster before everything", causeCluster, hello{version: version5, cluster: "red", sender: 9, target: 9}, 0},
		{"not me before unknown", causeTarget, hello{version: version5, cluster: "blue", sender: 9, target: 3}, 0},
		{"own id before membership", causeOwnID, hello{version: version5, cluster: "blue", sender: 1, target: 1}, 0},
		{"server 0", causeUnknown, hello{version: version5, cluster: "blue", sender: 0, target: 1}, 0},
		{"another answers", causeTarget, hello{version: version5, cluster: "blue", sender: 3, target: 1}, 2},
	} {
		r := id.check(c.h, c.dial)
		if c.want == 0 {
			require.Nil(t, r, c.name)
			continue
		}
		require.NotNil(t, r, c.name)
		require.Equal(t, c.want, r.cause, c.name)
	}
}

func TestStrangers(t *testing.T) {
	for sent, want := range map[string]string{
		"GET / HTTP/1.1\r\n": "HTTP",
		"DELETE /x HTTP/1.1": "HTTP",
		"OPTIONS * HTTP/1.1": "HTTP",
		"ruok":               "four-letter",
		"mntr\n":             "four-letter",
		"\xff\xff\xff\xff\xff\xff\x00\x00\x00\x00\x00\x00\x00\x00\x00\x01":     "ZooKeeper server's election",
		"\xff\xff\xff\xff\xff\xff\x00\x01\x00\x00\x00\x00\x00\x00\x00\x01":     "ZooKeeper server's election",
		"\x00\x00\x00\x0b\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x14":     "ZooKeeper server's quorum",
		"\x00\x00\x00\x10\x00\x00\x00\x05\x00\x00\x00\x00\x00\x00\x00\x14":     "ZooKeeper server's quorum",
		"\x00\x00\x00\x2d\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00":     "ZooKeeper client",
		"\x16\x03\x01\x02\x00\x01\x00\x01\xfc\x03\x03":                         "TLS",
		"\x9e\x01\x77\xff\x00\x00\xde\xad":                                     "unrecognized bytes",
		"\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00": "unrecognized bytes",
		"QU":            "the stream ended",
		"QUOLK\x00\x01": "unrecognized bytes",
	} {
		_, err := readHello(strings.NewReader(sent), channelLink)
		var r *refusal
		require.ErrorAs(t, err, &r, "%q", sent)
		require.Equal(t, causeProtocol, r.cause, "%q", sent)
		require.Contains(t, r.text, want, "%q", sent)
		require.False(t, r.shouldSend())
	}
}

func TestHelloOfAnotherKind(t *testing.T) {
	ours := encodeHello(channelLink, hello{version: version2, cluster: "blue", sender: 2, target: 1})
	change := func(at int, to ...byte) []byte {
		b := bytes.Clone(ours)
		copy(b[at:], to)
		return b
	}
	for name, c := range map[string]struct {
		sent []byte
		want cause
	}{
		"another version": {change(6, 0, 3), causeVersion},
		"no version":      {change(6, 0, 0), causeVersion},
		"another port":    {change(5, 'E'), causeChannel},
		"no port":         {change(5, 0), causeChannel},
		"no length":       {change(8, 0, 0, 0, 0), causeMalformed},
		"too long":        {change(8, 0, 0, 4, 1), causeMalformed},
		"another frame":   {change(13, kindHeartbeat), causeMalformed},
		"a field less":    {change(12, 0x93), causeMalformed},
	} {
		_, err := readHello(bytes.NewReader(c.sent), channelLink)
		var r *refusal
		require.ErrorAs(t, err, &r, name)
		require.Equal(t, c.want, r.cause, name)
		require.True(t, r.shouldSend(), name)
	}
}

func FuzzHello(f *testing.F) {
	f.Add(encodeHello(channelLink, hello{version: version2, cluster: "blue", sender: 2, target: 1}))
	f.Add(encodeHello(channelLink, hello{version: version2, cluster: "blue", sender: 2, target: 1, mechanism: "DIGEST-MD5"}))
	f.Add([]byte("QUOLLL\x00\x02\x00\x00\x00\x0a\x95\x60\xa4blue\x02\x01\x07"))
	f.Add(encodeRefusal(channelLink, refuse(causeCluster, "no")))
	f.Add([]byte("GET / HTTP/1.1\r\n\r\n"))
	f.Add([]byte("QUOLLL\x00\x01\x00\x00\x00\x05\x95\x60\xdb\xff\xff"))
	f.Fuzz(func(t *testing.T, sent []byte) {
		_, _ = readHelloResponse(bytes.NewReader(sent), channelLink)
		h, err := readHello(bytes.NewReader(sent), channelLink)
		if err == nil {
			said := encodeHello(channelLink, h)
			if sent[preambleBytes+lengthBytes] > said[preambleBytes+lengthBytes] {
				return // it says more than we know of
			}
			require.True(t, h.version > version2 || bytes.HasPrefix(sent, said)) // it may offer a later one
			return
		}
		if _, ok := errors.AsType[*refusal](err); !ok {
			require.True(t, errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF), "%v", err)
		}
	})
}

// slowReader gives one byte at a time, and knows how much room there was for more.
type slowReader struct {
	left []byte
	room int
}

func (r *slowReader) Read(b []byte) (int, error) {
	if len(r.left) == 0 {
		return 0, io.EOF
	}
	r.room = max(r.room, len(b))
	n := copy(b[:1], r.left)
	r.left = r.left[n:]
	return n, nil
}

// Who announces a long token and sends little of it costs little memory.
func TestAnnouncedTokenCostsNothing(t *testing.T) {
	r := &slowReader{left: append([]byte{0, 1, 0, 0}, make([]byte, 2000)...)}
	_, err := readToken(r, 64<<10)
	require.ErrorIs(t, err, io.ErrUnexpectedEOF)
	require.Less(t, r.room, 2000)
}

// A token reads back, and nothing else is one.
func FuzzToken(f *testing.F) {
	f.Add(appendToken(nil, []byte("response=00")))
	f.Add(refusalFrame(refuse(causeLogin, "no")))
	f.Add([]byte("\x00\x00\x00\x06\x92\x62\xc6\xff\xff\xff"))
	f.Fuzz(func(t *testing.T, sent []byte) {
		token, err := readToken(bytes.NewReader(sent), 0)
		if err == nil {
			require.True(t, bytes.HasPrefix(sent, appendToken(nil, token)))
			return
		}
		if _, ok := errors.AsType[*refusal](err); !ok {
			require.True(t, errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF), "%v", err)
		}
	})
}
