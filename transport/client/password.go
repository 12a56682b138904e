package client

import (
	"bytes"
	"errors"
	"slices"

	"quoll/transport/wire"
	"quoll/zab"
)

var errEmptyPassword = errors.New("a digest identity of this session has an empty password, which would protect nothing; " +
	"is a variable unset? To repair a znode, name the new digest in its ACL, as quoll digest prints it")

// CheckACL applies the function CheckACL to the identities of this session.
func (c *Client) CheckACL(acl []wire.ACL) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	return CheckACL(acl, slices.Concat(c.opts.Identities, c.identities))
}

// CheckACL returns an error if a server would expand an auth entry of acl to a digest identity
// without a password, which anybody can assume.
func CheckACL(acl []wire.ACL, identities []Identity) error {
	if !slices.ContainsFunc(acl, func(entry wire.ACL) bool { return entry.Scheme == zab.SchemeAuth }) {
		return nil
	}
	for _, id := range identities {
		if _, password, _ := bytes.Cut(id.Auth, []byte(":")); id.Scheme == zab.SchemeDigest && len(password) == 0 {
			return errEmptyPassword
		}
	}
	return nil
}
