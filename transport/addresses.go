package transport

import (
	"sync"

	"quoll/zab"
)

// maxGuests limits, per port, the connections from guests: peers that are not members.
const maxGuests = 256

// addressBook holds the members' addresses for one port. A peer that connects but is not a member
// is a guest: it can reach this server, but cannot be dialed.
type addressBook struct {
	mu        sync.Mutex
	addresses map[zab.ServerID]string
	guests    int // number of connections of guests
}

func newAddressBook(members []Address, of func(Address) string) *addressBook {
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

// members returns the IDs of the servers that have an address.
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

// addGuest counts the connection if the peer is not a member, and refuses it over the limit.
func (c *addressBook) addGuest(id zab.ServerID) (guest bool, r *refusal) {
	c.mu.Lock()
	defer c.mu.Unlock()
	switch {
	case c.addresses[id] != "":
		return false, nil
	case c.guests >= maxGuests:
		return false, refuse(causeBusy, "too many connections from unknown peers: the limit is %d", maxGuests)
	}
	c.guests++
	return true, nil
}

// removeGuest records that a guest's connection has closed.
func (c *addressBook) removeGuest() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.guests--
}
