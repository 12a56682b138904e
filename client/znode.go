package client

import (
	"context"
	"fmt"
	"slices"

	"quoll/internal/conn"
	"quoll/transport/wire"
)

// Stat is a znode's metadata.
type Stat = wire.Stat

// ACL is one entry of a znode's access control list.
type ACL = wire.ACL

// AnyVersion makes a write unconditional.
const AnyVersion int32 = wire.AnyVersion

// read runs an idempotent request on path.
func (c *Client) read(ctx context.Context, path string, f func(*conn.Session) error) error {
	if err := conn.CheckPath(path); err != nil {
		return err
	}
	return c.conn().Retry(ctx, f)
}

// write runs a request on path that must not take effect twice.
func (c *Client) write(ctx context.Context, path string, f func(*conn.Session) error) error {
	if err := conn.CheckPath(path); err != nil {
		return err
	}
	return c.conn().Write(ctx, f)
}

// Get returns a znode's data and metadata.
func (c *Client) Get(ctx context.Context, path string) (data []byte, stat Stat, err error) {
	err = c.read(ctx, path, func(s *conn.Session) error {
		data, stat, err = s.Data(ctx, path)
		return err
	})
	return data, stat, err
}

// Stat returns a znode's metadata, or ErrNoNode if it does not exist.
func (c *Client) Stat(ctx context.Context, path string) (stat Stat, err error) {
	err = c.read(ctx, path, func(s *conn.Session) error {
		stat, err = s.Exists(ctx, path)
		return err
	})
	return stat, err
}

// Children returns the sorted names of a znode's children.
func (c *Client) Children(ctx context.Context, path string) (names []string, err error) {
	err = c.read(ctx, path, func(s *conn.Session) error {
		names, _, err = s.Children(ctx, path)
		return err
	})
	slices.Sort(names)
	return names, err
}

// ACL returns a znode's ACL and metadata.
func (c *Client) ACL(ctx context.Context, path string) (acl []ACL, stat Stat, err error) {
	err = c.read(ctx, path, func(s *conn.Session) error {
		acl, stat, err = s.ACL(ctx, path)
		return err
	})
	return slices.Clone(acl), stat, err
}

// Sync waits until the client's server has caught up with the leader. Without it, a read may miss
// recent writes of other clients.
func (c *Client) Sync(ctx context.Context) error {
	return c.conn().Retry(ctx, func(s *conn.Session) error {
		_, err := s.Sync(ctx, "/")
		return err
	})
}

// Set replaces a znode's data if its Stat.Version is version.
func (c *Client) Set(ctx context.Context, path string, data []byte, version int32) (stat Stat, err error) {
	err = c.write(ctx, path, func(s *conn.Session) error {
		stat, err = s.SetData(ctx, path, data, version)
		return err
	})
	return stat, err
}

// SetACL replaces a znode's ACL if its Stat.Aversion is version.
func (c *Client) SetACL(ctx context.Context, path string, acl []ACL, version int32) (stat Stat, err error) {
	err = c.conn().CheckACL(acl)
	if err != nil {
		return stat, fmt.Errorf("client: setACL %s: %w", path, err)
	}
	err = c.write(ctx, path, func(s *conn.Session) error {
		stat, err = s.SetACL(ctx, path, acl, version)
		return err
	})
	return stat, err
}

// Delete deletes a childless znode if its Stat.Version is version.
func (c *Client) Delete(ctx context.Context, path string, version int32) error {
	return c.write(ctx, path, func(s *conn.Session) error { return s.Delete(ctx, path, version) })
}

// DeleteAll deletes a znode and its descendants. Up to a few thousand znodes are deleted
// atomically; an error can leave a larger subtree partly deleted.
func (c *Client) DeleteAll(ctx context.Context, path string) error {
	return c.write(ctx, path, func(s *conn.Session) error {
		_, err := s.DeleteAll(ctx, path)
		return err
	})
}
