package recipe

import (
	"bytes"
	"maps"
	"path"
	"strings"
)

// roster is an observer's own list of a group's members. It is updated only where the mirror has
// changed.
type roster struct {
	members map[string][]byte // aliases the mirror's data
	kazoo   bool              // some are in kazoo's layout, where several znodes may share an ID
}

// update catches up with the mirror, and reports whether the members have changed.
func (r *roster) update(m *mirror) (changed bool) {
	m.mu.Lock()
	defer m.mu.Unlock()
	dirty := m.dirty
	m.dirty = map[string]bool{}
	if dirty == nil || r.kazoo || anyInParty(dirty) {
		members := membersOf(m.znodes)
		changed = r.members == nil || !maps.EqualFunc(members, r.members, sameData)
		r.members, r.kazoo = members, anyInParty(m.znodes)
		return changed
	}
	for p := range dirty {
		id := path.Base(p)
		z, is := m.znodes[p]
		data, was := r.members[id]
		changed = changed || is != was || !sameData(data, z.Data)
		if is {
			r.members[id] = z.Data
		} else {
			delete(r.members, id)
		}
	}
	return changed
}

func anyInParty[V any](byPath map[string]V) bool {
	for p := range byPath {
		if strings.HasSuffix(p, partyMarker) {
			return true
		}
	}
	return false
}

func sameData(a, b []byte) bool { return bytes.Equal(a, b) && (a == nil) == (b == nil) }

// clone returns a deep copy of the members, whose data share one allocation.
func (r *roster) clone() map[string][]byte {
	size := 0
	for _, data := range r.members {
		size += len(data)
	}
	members, all := maps.Clone(r.members), make([]byte, 0, size)
	for id, data := range members {
		if len(data) > 0 {
			all = append(all, data...)
			members[id] = all[len(all)-len(data) : len(all) : len(all)]
		}
	}
	return members
}
