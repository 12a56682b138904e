package client

import (
	"bytes"
	"context"
	"fmt"
	"time"

	"quoll/transport/jute"
	"quoll/transport/wire"
	"quoll/zab"
)

// Each method in this file sends one request and waits for its reply. A server error is returned as
// an *Error. If ctx is done first, the request is not canceled and may still take effect.

// decoder is a result that a reply's body is read into.
type decoder interface {
	Decode(d *jute.Decoder)
}

// call sends a request and waits. The Body it returns is the caller's.
func (c *Client) call(ctx context.Context, op wire.Op, path string, encode func([]byte) []byte) (Reply, error) {
	if err := c.confine(op, path); err != nil {
		return Reply{}, err
	}
	replies := make(chan Reply, 1)
	c.Do(op, encode, func(r Reply) {
		r.Body = bytes.Clone(r.Body)
		replies <- r
	})
	select {
	case r := <-replies:
		if r.Err == nil && r.Code != wire.OK {
			return r, &Error{Op: op, Path: path, Code: r.Code}
		}
		return r, r.Err
	case <-ctx.Done():
		return Reply{}, fmt.Errorf("client: %s %s: no reply yet; the request may still take effect: %w", op, path, context.Cause(ctx))
	}
}

// callDecode is call and decodes the result.
func (c *Client) callDecode(
	ctx context.Context, op wire.Op, path string, encode func([]byte) []byte, result decoder,
) (zab.Zxid, error) {
	r, err := c.call(ctx, op, path, encode)
	if err != nil {
		return zab.Zxid(max(r.Zxid, 0)), err
	}
	d := jute.NewDecoder(r.Body)
	result.Decode(&d)
	if d.Err() != nil {
		return 0, fmt.Errorf("%w: reply to %s %s: %w", ErrProtocol, op, path, d.Err())
	}
	return zab.Zxid(r.Zxid), nil
}

// Create creates a znode and returns its path, including any sequence number. Use wire.Container
// for a container, and CreateTTL for the TTL modes. A nil acl means wire.OpenACL.
func (c *Client) Create(ctx context.Context, path string, data []byte, acl []wire.ACL, mode wire.CreateMode) (string, error) {
	op := wire.OpCreate
	if mode == wire.Container {
		op = wire.OpCreateContainer // its response also starts with the path
	}
	var result wire.PathResponse
	_, err := c.callDecode(ctx, op, path, c.createRequest(path, data, acl, mode).Append, &result)
	return c.relativePath(string(result.Path)), err
}

// Create2 is like Create but also returns the new znode's Stat.
func (c *Client) Create2(ctx context.Context, path string, data []byte, acl []wire.ACL, mode wire.CreateMode) (string, wire.Stat, error) {
	op := wire.OpCreate2
	if mode == wire.Container {
		op = wire.OpCreateContainer
	}
	var result wire.PathStatResponse
	_, err := c.callDecode(ctx, op, path, c.createRequest(path, data, acl, mode).Append, &result)
	return c.relativePath(string(result.Path)), result.Stat, err
}

// CreateTTL creates a znode that is deleted once it has been unmodified and childless for ttl,
// which is truncated to milliseconds. mode must be a TTL mode.
func (c *Client) CreateTTL(
	ctx context.Context, path string, data []byte, acl []wire.ACL, mode wire.CreateMode, ttl time.Duration,
) (string, wire.Stat, error) {
	r := wire.CreateTTLRequest{CreateRequest: *c.createRequest(path, data, acl, mode), TTLMs: ttl.Milliseconds()}
	var result wire.PathStatResponse
	_, err := c.callDecode(ctx, wire.OpCreateTTL, path, r.Append, &result)
	return c.relativePath(string(result.Path)), result.Stat, err
}

func (c *Client) createRequest(path string, data []byte, acl []wire.ACL, mode wire.CreateMode) *wire.CreateRequest {
	if acl == nil {
		acl = wire.OpenACL
	}
	return &wire.CreateRequest{Path: c.createPath(path, mode), Data: data, ACL: acl, Flags: mode}
}

// Delete deletes a znode if its version matches, or unconditionally with wire.AnyVersion.
func (c *Client) Delete(ctx context.Context, path string, version int32) error {
	r := wire.PathVersionRequest{Path: c.deletePath(path, false), Version: version}
	_, err := c.call(ctx, wire.OpDelete, path, r.Append)
	return err
}

// SetData replaces a znode's data if its version matches, or unconditionally with wire.AnyVersion.
func (c *Client) SetData(ctx context.Context, path string, data []byte, version int32) (wire.Stat, error) {
	r := wire.SetDataRequest{Path: c.fullPath(path), Data: data, Version: version}
	var stat wire.Stat
	_, err := c.callDecode(ctx, wire.OpSetData, path, r.Append, &stat)
	return stat, err
}

// Exists returns a znode's Stat, or an *Error with wire.NoNode if it does not exist.
func (c *Client) Exists(ctx context.Context, path string) (wire.Stat, error) {
	return c.exists(ctx, path, false)
}

// WatchExists is like Exists but also sets a watch, even if the znode does not exist.
func (c *Client) WatchExists(ctx context.Context, path string) (wire.Stat, error) {
	return c.exists(ctx, path, true)
}

func (c *Client) exists(ctx context.Context, path string, watch bool) (wire.Stat, error) {
	r := wire.PathWatchRequest{Path: c.fullPath(path), Watch: watch}
	var stat wire.Stat
	_, err := c.callDecode(ctx, wire.OpExists, path, r.Append, &stat)
	return stat, err
}

// Data returns a znode's data and Stat. Null data is returned as nil.
func (c *Client) Data(ctx context.Context, path string) ([]byte, wire.Stat, error) {
	return c.data(ctx, path, false)
}

// WatchData is like Data but also sets a watch.
func (c *Client) WatchData(ctx context.Context, path string) ([]byte, wire.Stat, error) {
	return c.data(ctx, path, true)
}

func (c *Client) data(ctx context.Context, path string, watch bool) ([]byte, wire.Stat, error) {
	r := wire.PathWatchRequest{Path: c.fullPath(path), Watch: watch}
	var result wire.DataResponse
	_, err := c.callDecode(ctx, wire.OpGetData, path, r.Append, &result)
	return result.Data, result.Stat, err
}

// Children returns the names of a znode's children, unordered, and the znode's Stat.
func (c *Client) Children(ctx context.Context, path string) ([]string, wire.Stat, error) {
	return c.children(ctx, path, false)
}

// WatchChildren is like Children but also sets a watch.
func (c *Client) WatchChildren(ctx context.Context, path string) ([]string, wire.Stat, error) {
	return c.children(ctx, path, true)
}

func (c *Client) children(ctx context.Context, path string, watch bool) ([]string, wire.Stat, error) {
	r := wire.PathWatchRequest{Path: c.fullPath(path), Watch: watch}
	var result wire.Children2Response
	_, err := c.callDecode(ctx, wire.OpGetChildren2, path, r.Append, &result)
	return result.Children, result.Stat, err
}

// ACL returns a znode's ACL. The caller must not modify it.
func (c *Client) ACL(ctx context.Context, path string) ([]wire.ACL, wire.Stat, error) {
	r := wire.PathRequest{Path: c.fullPath(path)}
	var result wire.ACLResponse
	_, err := c.callDecode(ctx, wire.OpGetACL, path, r.Append, &result)
	return result.ACL, result.Stat, err
}

// SetACL replaces a znode's ACL if its Aversion matches version, or unconditionally with
// wire.AnyVersion.
func (c *Client) SetACL(ctx context.Context, path string, acl []wire.ACL, version int32) (wire.Stat, error) {
	r := wire.SetACLRequest{Path: c.fullPath(path), ACL: acl, Version: version}
	var stat wire.Stat
	_, err := c.callDecode(ctx, wire.OpSetACL, path, r.Append, &stat)
	return stat, err
}

// Sync brings the server up to date with the leader and returns its zxid. On Quoll, a subsequent
// read sees every write acknowledged before the call. The path has no effect.
func (c *Client) Sync(ctx context.Context, path string) (zab.Zxid, error) {
	r := wire.PathRequest{Path: c.fullPath(path)}
	var result wire.PathResponse
	return c.callDecode(ctx, wire.OpSync, path, r.Append, &result)
}

// Ephemerals returns the paths of this session's ephemeral znodes that start with prefix,
// unordered.
func (c *Client) Ephemerals(ctx context.Context, prefix string) ([]string, error) {
	if prefix == "" && c.opts.Root != "" {
		prefix = "/"
	}
	r := wire.PathRequest{Path: []byte(c.opts.Root + prefix)}
	var result wire.ChildrenResponse
	_, err := c.callDecode(ctx, wire.OpGetEphemerals, prefix, r.Append, &result)
	for i := range result.Children {
		result.Children[i] = c.relativePath(result.Children[i])
	}
	return result.Children, err
}

// AllChildrenNumber returns the number of descendants of a znode.
func (c *Client) AllChildrenNumber(ctx context.Context, path string) (int, error) {
	r := wire.PathRequest{Path: c.fullPath(path)}
	var result wire.CountResponse
	_, err := c.callDecode(ctx, wire.OpGetAllChildrenNumber, path, r.Append, &result)
	return int(result.Count), err
}

// Multi executes ops atomically. If one fails, the error is that operation's *Error, and the
// results hold a code for each operation.
func (c *Client) Multi(ctx context.Context, ops ...wire.MultiOp) ([]wire.MultiResult, error) {
	results, err := c.multi(ctx, wire.OpMulti, ops)
	for i := range results {
		if results[i].Path != nil {
			results[i].Path = []byte(c.relativePath(string(results[i].Path)))
		}
	}
	for i := range results {
		if code := results[i].Code; code != wire.OK && i < len(ops) {
			return results, &Error{Op: ops[i].Op, Path: string(ops[i].Path), Code: code}
		}
	}
	return results, err
}

// MultiRead executes getData and getChildren operations. Each can fail independently, with its code
// in the results.
func (c *Client) MultiRead(ctx context.Context, ops ...wire.MultiOp) ([]wire.MultiResult, error) {
	return c.multi(ctx, wire.OpMultiRead, ops)
}

// multiResults reads a list of results.
type multiResults []wire.MultiResult

func (m *multiResults) Decode(d *jute.Decoder) {
	for {
		var r wire.MultiResult
		if !r.Decode(d) {
			return
		}
		*m = append(*m, r)
	}
}

func (c *Client) multi(ctx context.Context, op wire.Op, ops []wire.MultiOp) ([]wire.MultiResult, error) {
	for i := range ops {
		if err := c.confine(ops[i].Op, string(ops[i].Path)); err != nil {
			return nil, err
		}
	}
	ops = c.fullPathOps(ops)
	var results multiResults
	_, err := c.callDecode(ctx, op, "", func(b []byte) []byte {
		for i := range ops {
			b = ops[i].Append(b)
		}
		return wire.MultiEnd.Append(b)
	}, &results)
	return results, err
}

// AddWatch sets a persistent watch. mode is wire.AddWatchPersistent or
// wire.AddWatchPersistentRecursive.
func (c *Client) AddWatch(ctx context.Context, path string, mode int32) error {
	r := wire.AddWatchRequest{Path: c.fullPath(path), Mode: mode}
	var result wire.ErrorResponse
	_, err := c.callDecode(ctx, wire.OpAddWatch, path, r.Append, &result)
	if err == nil && result.Code != wire.OK {
		return &Error{Op: wire.OpAddWatch, Path: path, Code: result.Code}
	}
	return err
}

// CheckWatches checks that this connection has a watch of the given type, such as wire.WatcherAny.
// It fails with wire.NoWatcher if there is none.
func (c *Client) CheckWatches(ctx context.Context, path string, watcherType int32) error {
	r := wire.WatcherRequest{Path: c.fullPath(path), Type: watcherType}
	_, err := c.call(ctx, wire.OpCheckWatches, path, r.Append)
	return err
}

// RemoveWatches removes this connection's watches of the given type. It fails with wire.NoWatcher
// if there is none.
func (c *Client) RemoveWatches(ctx context.Context, path string, watcherType int32) error {
	r := wire.WatcherRequest{Path: c.fullPath(path), Type: watcherType}
	_, err := c.call(ctx, wire.OpRemoveWatches, path, r.Append)
	return err
}

// Reconfig changes the ensemble's membership and returns the new data and Stat of
// /zookeeper/config.
func (c *Client) Reconfig(ctx context.Context, r wire.ReconfigRequest) ([]byte, wire.Stat, error) {
	var result wire.DataResponse
	_, err := c.callDecode(ctx, wire.OpReconfig, "/zookeeper/config", r.Append, &result)
	return result.Data, result.Stat, err
}

// Auth adds credentials to the session, for this and all later connections.
func (c *Client) Auth(ctx context.Context, scheme string, auth []byte) error {
	r := wire.AuthRequest{Scheme: scheme, Auth: auth}
	if _, err := c.call(ctx, wire.OpAuth, "", r.Append); err != nil {
		return err
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.identities = append(c.identities, Identity{scheme, bytes.Clone(auth)})
	return nil
}

// WhoAmI returns the connection's identities, including its IP address.
func (c *Client) WhoAmI(ctx context.Context) ([]wire.ClientInfo, error) {
	var result wire.WhoAmIResponse
	_, err := c.callDecode(ctx, wire.OpWhoAmI, "", nil, &result)
	return result.Identities, err
}
