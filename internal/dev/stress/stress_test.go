//go:build linux

package main

import (
	"bytes"
	"crypto/tls"
	"io"
	"net"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"

	"quoll/transport/wire"
	"quoll/transport/wire/goodbye"
	"quoll/zab"
)

// A new kind of eviction needs a scene, and a reworded one a new pattern.
func TestEveryEvictionIsListed(t *testing.T) {
	files, err := filepath.Glob("../../server/clients/*.go")
	require.NoError(t, err)
	var source []byte
	for _, file := range slices.DeleteFunc(files, func(f string) bool { return strings.HasSuffix(f, "_test.go") }) {
		text, err := os.ReadFile(file)
		require.NoError(t, err)
		source = append(source, text...)
	}

	names := []string{"refusedSlowListing"} // it discards no output, so it needs no call of evict
	for _, call := range regexp.MustCompile(`\.evict(?:State)?\(.*?(refused\w+)\)`).FindAllSubmatch(source, -1) {
		names = append(names, string(call[1]))
	}
	require.Len(t, names, len(evictions))
	for _, name := range names {
		declaration := string(regexp.MustCompile(name + ` += replica.Refusal.*`).Find(source))
		require.True(t, slices.ContainsFunc(evictions, func(e eviction) bool { return e.count(declaration) == 1 }), name)
	}
}

func TestEvictionsAreCounted(t *testing.T) {
	const log = `level=WARN msg="client sent away" address=127.0.0.1:5 why="it is slow"
level=WARN msg="client sent away" address=127.0.0.1:6 why="it is idle"
level=WARN msg="more clients sent away" connections=12 why="it is slow"
`
	require.Equal(t, 13, (&eviction{why: "is slow"}).count(log))
	require.Zero(t, (&eviction{why: "is large"}).count(log))
}

// recording is a connection that delivers a fixed stream.
type recording struct {
	net.Conn
	stream io.Reader
}

func (r recording) Read(b []byte) (int, error) { return r.stream.Read(b) }

func reply(xid zab.Xid, zxid int64, body []byte) []byte {
	header := wire.ReplyHeader{Xid: xid, Zxid: zxid}
	return wire.EndFrame(append(header.Append(wire.BeginFrame(nil)), body...), 0)
}

// exchange returns what a correct server responds to a pipeline, and a function that checks a
// stream.
func exchange() (stream []byte, check func(stream []byte) error) {
	path, old, next := []byte("/z"), []byte("old value"), []byte("the next value")
	before := wire.Stat{Czxid: 3, Mzxid: 5, Pzxid: 3, Ctime: 100, Mtime: 200, Version: 1, DataLength: int32(len(old))}
	after := before
	after.Mzxid, after.Mtime = 8, 300
	after.Version, after.DataLength = 2, int32(len(next))
	stream = slices.Concat(
		reply(1, 7, (&wire.DataResponse{Data: old, Stat: before}).Append(nil)),
		reply(wire.XidNotification, 8, changeEvent(path)),
		reply(2, 8, after.Append(nil)),
		reply(3, 8, (&wire.DataResponse{Data: next, Stat: after}).Append(nil)),
		reply(4, 8, after.Append(nil)),
	)
	return stream, func(stream []byte) error {
		c := &conn{Conn: recording{stream: bytes.NewReader(stream)}, tally: new(tally), zxid: 7}
		z, p := &znode{path: path, data: old, stat: before}, new(pipeline)
		p.get(c, z, true)
		p.set(c, z, next)
		p.get(c, z, false)
		p.exists(c, z)
		for _, check := range p.checks {
			if err := check(); err != nil {
				return err
			}
		}
		return nil
	}
}

func TestEveryWrongByteIsNoticed(t *testing.T) {
	stream, check := exchange()
	require.NoError(t, check(stream))
	lastZxid := len(stream) - wire.StatSize - 12 // it may grow, and only the next message would contradict it
	for at := range stream {
		if lastZxid <= at && at < lastZxid+8 {
			continue
		}
		wrong := slices.Clone(stream)
		wrong[at] ^= 0x80
		require.ErrorIs(t, check(wrong), errWrongByte, "at offset %d", at)
	}
}

func TestConnectionMayEndAnywhere(t *testing.T) {
	stream, check := exchange()
	for length := range stream {
		err := check(stream[:length])
		require.Error(t, err)
		require.True(t, tolerated(err), "after %d bytes: %v", length, err)
	}

	wrong := slices.Clone(stream[:len(stream)-1])
	wrong[len(wrong)-1]++
	require.ErrorIs(t, check(wrong), errWrongByte, "what has arrived of a message is checked")
}

func TestNothingMayFollowTheGoodbye(t *testing.T) {
	_, check := exchange()
	require.ErrorIs(t, check(goodbye.Append(nil)), errGoodbye)
	require.ErrorIs(t, check(append(goodbye.Append(nil), 0)), errWrongByte)
}

func TestOnlyDisconnectionsAreTolerated(t *testing.T) {
	require.True(t, tolerated(&net.OpError{Op: "read", Err: syscall.ECONNRESET}))
	require.ErrorIs(t, asHang(os.ErrDeadlineExceeded), errHang)
	for _, err := range []error{asHang(os.ErrDeadlineExceeded), errWrongByte, tls.RecordHeaderError{}} {
		require.False(t, tolerated(err), err)
	}
}
