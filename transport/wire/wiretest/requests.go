// Package wiretest builds requests in ZooKeeper's client protocol, for tests of the code that
// serves them. Except for Request and Frame, its functions return an encoder to pass to Request,
// which appends the request's body to a buffer.
package wiretest

import (
	"strings"

	"quoll/transport/wire"
	"quoll/zab"
)

// Request is a whole frame. A nil body is none.
func Request(xid zab.Xid, op wire.Op, body func([]byte) []byte) []byte {
	return wire.AppendRequest(nil, xid, op, body)
}

// Frame is a body with its length in front.
func Frame(body []byte) []byte { return wire.EndFrame(append(wire.BeginFrame(nil), body...), 0) }

// Create creates a znode that every client may use.
func Create(path, data string, flags wire.CreateMode) func([]byte) []byte {
	return CreateACL(path, data, flags, wire.OpenACL)
}

// CreateACL creates a znode with an ACL.
func CreateACL(path, data string, flags wire.CreateMode, acl []wire.ACL) func([]byte) []byte {
	r := wire.CreateRequest{Path: []byte(path), Data: []byte(data), ACL: acl, Flags: flags}
	return r.Append
}

// CreateTTL creates a znode with a time to live.
func CreateTTL(path string, flags wire.CreateMode, ttlMs int64) func([]byte) []byte {
	r := wire.CreateTTLRequest{Path: []byte(path), ACL: wire.OpenACL, Flags: flags, TTLMs: ttlMs}
	return r.Append
}

// SetData changes the data of a znode.
func SetData(path, data string, version int32) func([]byte) []byte {
	r := wire.SetDataRequest{Path: []byte(path), Data: []byte(data), Version: version}
	return r.Append
}

// Delete deletes a znode.
func Delete(path string, version int32) func([]byte) []byte {
	r := wire.PathVersionRequest{Path: []byte(path), Version: version}
	return r.Append
}

// OnPath is for operations that take a path alone.
func OnPath(path string) func([]byte) []byte {
	r := wire.PathRequest{Path: []byte(path)}
	return r.Append
}

// Read is for operations that read a znode.
func Read(path string) func([]byte) []byte {
	r := wire.PathWatchRequest{Path: []byte(path)}
	return r.Append
}

// ReadAndWatch is Read with a watch.
func ReadAndWatch(path string) func([]byte) []byte {
	r := wire.PathWatchRequest{Path: []byte(path), Watch: true}
	return r.Append
}

// Auth adds an identity to the connection.
func Auth(scheme, credentials string) func([]byte) []byte {
	r := wire.AuthRequest{Scheme: scheme, Auth: []byte(credentials)}
	return r.Append
}

// Multi is a transaction.
func Multi(ops ...wire.MultiOp) func([]byte) []byte {
	return func(b []byte) []byte {
		for i := range ops {
			b = ops[i].Append(b)
		}
		return wire.MultiEnd.Append(b)
	}
}

// Bodies has a request of each operation that has a body.
func Bodies() map[wire.Op]func([]byte) []byte {
	acl := wire.SetACLRequest{Path: []byte("/"), ACL: wire.OpenACL, Version: -1}
	watch := wire.AddWatchRequest{Path: []byte("/")}
	watcher := wire.WatcherRequest{Path: []byte("/"), Type: wire.WatcherAny}
	watches := wire.SetWatchesRequest{Data: []string{}, Exist: []string{}, Child: []string{}, Persistent: []string{}, PersistentRecursive: []string{}}
	return map[wire.Op]func([]byte) []byte{
		wire.OpCreate: Create("/x", "d", 0), wire.OpCreate2: Create("/x", "d", 0), wire.OpCreateContainer: Create("/x", "d", 4),
		wire.OpCreateTTL: CreateTTL("/x", 5, 1000), wire.OpDelete: Delete("/x", 7), wire.OpSetData: SetData("/x", "d", 7),
		wire.OpSetACL: acl.Append, wire.OpExists: Read("/"), wire.OpGetData: Read("/"), wire.OpGetChildren: Read("/"),
		wire.OpGetChildren2: Read("/"), wire.OpGetACL: OnPath("/"), wire.OpSync: OnPath("/"), wire.OpGetEphemerals: OnPath("/"),
		wire.OpGetAllChildrenNumber: OnPath("/"), wire.OpAddWatch: watch.Append, wire.OpCheckWatches: watcher.Append,
		wire.OpRemoveWatches: watcher.Append, wire.OpSetWatches: watches.Append, wire.OpSetWatches2: watches.Append2,
		wire.OpMulti:     Multi(wire.MultiOp{Op: wire.OpCreate, Path: []byte("/x"), ACL: wire.OpenACL}, wire.MultiOp{Op: wire.OpCheck, Path: []byte("/")}),
		wire.OpMultiRead: Multi(wire.MultiOp{Op: wire.OpGetData, Path: []byte("/")}),
	}
}

// SetDataBatch returns n requests that each give a znode 100 bytes, without their lengths.
func SetDataBatch(path string, n int) [][]byte {
	frames := make([][]byte, n)
	for i := range frames {
		frames[i] = Request(zab.Xid(i+1), wire.OpSetData, SetData(path, strings.Repeat("x", 100), wire.AnyVersion))[wire.LengthSize:]
	}
	return frames
}
