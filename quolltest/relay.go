package quolltest

import (
	"bufio"
	"encoding/binary"
	"io"
	"net"
	"slices"
	"sync"

	"quoll/transport/jute"
	"quoll/transport/wire"
)

// housekeeping are the requests that a client sends by itself. They are never lost.
var housekeeping = []wire.Op{wire.OpPing, wire.OpAuth, wire.OpSASL, wire.OpSetWatches, wire.OpSetWatches2}

// relay is one connection through a Link.
type relay struct {
	link           *Link
	client, server net.Conn
	doomed         sync.Map // the losses that await a response, by its xid
}

func (r *relay) close() {
	r.client.Close()
	r.server.Close()
}

// run copies both directions until either ends.
func (r *relay) run() {
	requests := bufio.NewReader(r.client)
	first, err := requests.Peek(1)
	if err != nil {
		return
	}
	framed := first[0] == 0 // the length of a handshake; TLS and four-letter words begin otherwise
	pump := func(to io.Writer, from *bufio.Reader, pass func(*jute.Decoder) bool) {
		defer r.close()
		if framed {
			copyFrames(to, from, pass)
		} else {
			_, _ = io.Copy(to, from) // an error ends the connection like anything else
		}
	}
	var responses sync.WaitGroup
	responses.Go(func() { pump(r.client, bufio.NewReader(r.server), r.passResponse) })
	pump(r.server, requests, r.passRequest)
	responses.Wait()
}

func (r *relay) passRequest(d *jute.Decoder) bool {
	var h wire.RequestHeader
	h.Decode(d)
	if slices.Contains(housekeeping, h.Op) {
		return true
	}
	switch due := r.link.due(); {
	case due == nil:
	case due.response:
		r.doomed.Store(h.Xid, due)
	default:
		r.link.inject(due)
		return false
	}
	return true
}

func (r *relay) passResponse(d *jute.Decoder) bool {
	var h wire.ReplyHeader
	h.Decode(d)
	due, doomed := r.doomed.Load(h.Xid)
	if doomed {
		r.link.inject(due.(*loss))
	}
	return !doomed
}

// copyFrames copies frames until an error, or until pass rejects the header of one after the
// handshake.
func copyFrames(to io.Writer, from *bufio.Reader, pass func(*jute.Decoder) bool) {
	const longestHeader = 4 + 8 + 4 // of a response
	out := bufio.NewWriter(to)
	for handshake := true; ; handshake = false {
		prefix, err := from.Peek(wire.LengthSize)
		if err != nil {
			return
		}
		size := wire.LengthSize + int64(binary.BigEndian.Uint32(prefix))
		start, err := from.Peek(int(min(size, wire.LengthSize+longestHeader)))
		if err != nil {
			return
		}
		header := jute.NewDecoder(start[wire.LengthSize:])
		if !handshake && !pass(&header) {
			return
		}
		if _, err := io.CopyN(out, from, size); err != nil || out.Flush() != nil {
			return
		}
	}
}
