package tree

import (
	"fmt"

	"quoll/zab"
)

// contentRules checks a Content against the invariants of a tree without building one. Its first
// error sticks.
type contentRules struct {
	sessions map[zab.SessionID]bool
	err      error
}

func (r *contentRules) fail(format string, args ...any) {
	if r.err == nil {
		r.err = fmt.Errorf("the data is inconsistent: "+format, args...)
	}
}

func (r *contentRules) session(id zab.SessionID) {
	if kindOf(id) != ephemeral || r.sessions[id] {
		r.fail("the session ID %#x is invalid or occurs twice", uint64(id))
	}
	r.sessions[id] = true
}

func (r *contentRules) acl(z *Znode) {
	if !validACL(z.ACL) {
		r.fail("the ACL of %q cannot be decoded", string(z.Path))
	}
}

// znode checks z, the last element of family.
func (r *contentRules) znode(z *Znode, name []byte, family []builderFrame) {
	root := len(family) <= 1
	switch {
	case kindOf(z.Owner) == ephemeral && (root || !r.sessions[z.Owner]):
		r.fail("no session can own the ephemeral znode %q", string(z.Path))
	case root: // it has no name or parent to check
	case !validName(name):
		r.fail("the znode %q has an invalid name", string(z.Path))
	case kindOf(family[len(family)-2].owner) == ephemeral:
		r.fail("the znode %q is the child of an ephemeral", string(z.Path))
	}
}
