package session

import "quoll/zab"

// CatchUpKind identifies one of the lists in setWatches, with which a client replays its one-shot
// watches on a new connection.
type CatchUpKind uint8

// The lists of one-shot watches. The persistent watches in setWatches2 are simply registered.
const (
	CatchUpData  CatchUpKind = iota // set by getData, or by exists on an existing znode
	CatchUpExist                    // set by exists on a missing znode
	CatchUpChild                    // set by getChildren
)

// Mode returns the mode in which the watch is registered if it missed nothing.
func (k CatchUpKind) Mode() Mode {
	if k == CatchUpChild {
		return Child
	}
	return Data
}

// CatchUp decides what happens to a watch that a reconnecting client replays. If fire is true, the
// client missed event e while it was disconnected; otherwise the caller registers the watch. since
// is the last zxid that the client saw, and mzxid and pzxid belong to the znode, if it exists. The
// caller must check the znode's ACL before it sends the event.
//
//	          missing        exists
//	data      NodeDeleted    NodeDataChanged if mzxid > since
//	exist     register       NodeCreated
//	child     NodeDeleted    NodeChildrenChanged if pzxid > since
func CatchUp(k CatchUpKind, exists bool, mzxid, pzxid, since zab.Zxid) (e EventType, fire bool) {
	switch {
	case k == CatchUpExist:
		return NodeCreated, exists
	case !exists:
		return NodeDeleted, true
	case k == CatchUpChild:
		return NodeChildrenChanged, pzxid > since
	default:
		return NodeDataChanged, mzxid > since
	}
}
