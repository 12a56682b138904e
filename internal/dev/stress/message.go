//go:build linux

package main

import (
	"bytes"
	"fmt"

	"quoll/transport/wire"
	"quoll/zab"
)

// message is a response or an event.
type message struct {
	wire.ReplyHeader
	body   []byte
	length int   // of the whole body
	cut    error // why the rest of the body is missing, or nil
}

// match checks all of the message that has arrived, and then returns m.cut.
func (m *message) match(xid zab.Xid, code wire.Code, body []byte) error {
	if m.Xid != xid || m.Code != code || m.length != len(body) {
		return fmt.Errorf("%w: got xid %d, code %d and %d bytes, want xid %d, code %d and %d bytes",
			errWrongByte, m.Xid, int32(m.Code), m.length, xid, int32(code), len(body))
	}
	if err := compare(fmt.Sprint("the message with xid ", xid), m.body, body[:len(m.body)]); err != nil {
		return err
	}
	return m.cut
}

// compare returns an error that locates the first difference.
func compare(what string, got, want []byte) error {
	if bytes.Equal(got, want) {
		return nil
	}
	at := 0
	for at < min(len(got), len(want)) && got[at] == want[at] {
		at++
	}
	return fmt.Errorf("%w: %s has %.16x at offset %d, want %.16x", errWrongByte, what, got[at:], at, want[at:])
}

// changeEvent returns the body of the event that a change of a znode's data causes.
func changeEvent(path []byte) []byte {
	return (&wire.WatcherEvent{Type: wire.EventNodeDataChanged, State: wire.StateSyncConnected, Path: path}).Append(nil)
}
