package transport

import (
	"sync"

	"quoll/zab"
)

// maxGuests limits the connections of guests on each port: servers that are no members.
const maxGuests = 256

// addressBook has the addresses of the members for one port. A server that
// connects and is no member is a guest: it can reach this server, but has no address here and cannot be dialed.
type addressBook struct {
	mu        sync.Mutex
	addresses map[zab.ServerID]string
	guests    int // number of connections of guests
}

func newContacts(members []Address, of func(Address) string) *addressBook {
	c := &addressBook{}
	c.set(members, of)
	return c
}

// set replaces the addresses. of picks the one of this port.
func (c *addressBook) set(members []Address, of func(Address) string) {
	addresses := make(map[zab.ServerID]string, len(members))
	for _, a := range members {
		addresses[a.ID] = of(a)
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.addresses = addresses
}

// address returns the host:port of a member, and "" for others.
func (c *addressBook) address(id zab.ServerID) string {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.addresses[id]
}

func (c *addressBook) member(id zab.ServerID) bool { return c.address(id) != "" }

// members returns all that have an address.
func (c *addressBook) members() (ids []zab.ServerID) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for id, address := range c.addresses {
		if address != "" {
			ids = append(ids, id)
		}
	}
	return ids
}

// addGuest counts the connection of a server if it is no member, and refuses it when there are too many.
func (c *addressBook) addGuest(id zab.ServerID) (guest bool, r *refusal) {
	c.mu.Lock()
	defer c.mu.Unlock()
	switch {
	case c.addresses[id] != "":
		return false, nil
	case c.guests >= maxGuests:
		return false, refuse(causeBusy, "%d servers are connected that this one has no address of, and that is the limit", maxGuests)
	}
	c.guests++
	return true, nil
}

// removeGuest says that the connection of a guest has ended.
func (c *addressBook) removeGuest() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.guests--
}
