package zkdata

import (
	"cmp"
	"encoding/binary"
	"fmt"
	"hash/adler32"
	"hash/crc32"
	"maps"
	"math/rand/v2"
	"path"
	"slices"
	"strings"

	"quoll/transport/jute"
	"quoll/transport/wire"
)

// model is a ZooKeeper as simple as it can be: a map of paths. It carries out txns as they come, writes them to a log, and
// writes snapshots while it goes on, as ZooKeeper does.
type model struct {
	*rand.Rand
	znodes   map[string]*modelZnode
	sessions map[int64]int32
	keys     map[string]int64 // of the access control lists, in the order in which they came
	zxid     Zxid
	now      int64
	old      bool // writes as 3.5 does: no digests, no paths in closeSession

	log []byte // everything since the last snapshot began
}

type modelZnode struct {
	data []byte
	acl  string
	Stat
	children map[string]bool
}

func newModel(r *rand.Rand) *model {
	m := &model{
		Rand: r, znodes: map[string]*modelZnode{}, sessions: map[int64]int32{}, keys: map[string]int64{string(openACL): -1},
		now: 1_700_000_000_000, old: r.IntN(3) == 0, log: fileHeader(logMagic),
	}
	m.znodes[""] = &modelZnode{data: []byte{}, acl: string(openACL), children: map[string]bool{}}
	for _, p := range []string{zkPath, quotaPath, configPath} {
		m.znodes[p] = &modelZnode{data: []byte{}, acl: string(openACL), children: map[string]bool{}}
		above, name := path.Split(p)
		m.znodes[strings.TrimSuffix(above, "/")].children[name] = true
	}
	return m
}

func fileHeader(magic string) []byte {
	return jute.AppendLong(jute.AppendInt([]byte(magic), fileVersion), 0)
}

// digest is that of the tree, counted anew.
func (m *model) digest() (sum uint64) {
	for p, z := range m.znodes {
		if strings.HasPrefix(p, "/zookeeper/") {
			continue
		}
		b := append([]byte(p), z.data...)
		for _, v := range []Zxid{z.Czxid, z.Mzxid, z.Pzxid, Zxid(z.Ctime), Zxid(z.Mtime)} {
			b = binary.BigEndian.AppendUint64(b, uint64(v))
		}
		for _, v := range []int32{z.Version, z.Creates, z.Aversion} {
			b = binary.BigEndian.AppendUint32(b, uint32(v))
		}
		sum += uint64(crc32.ChecksumIEEE(binary.BigEndian.AppendUint64(b, uint64(z.Owner))))
	}
	return sum
}

// entry begins a txn; write ends it.
func (m *model) entry(session int64, kind int32) []byte {
	m.zxid++
	if m.IntN(100) == 0 {
		m.zxid = Zxid(m.zxid.Epoch()+1)<<32 + 1
	}
	m.now += m.Int64N(50)
	b := jute.AppendInt(jute.AppendLong(nil, session), m.Int32())
	return jute.AppendInt(jute.AppendLong(jute.AppendLong(b, int64(m.zxid)), m.now), kind)
}

func (m *model) write(b []byte, changes bool) {
	if changes && !m.old {
		b = jute.AppendLong(jute.AppendInt(b, digestVersion), int64(m.digest()))
	}
	m.log = jute.AppendLong(m.log, int64(adler32.Checksum(b)))
	m.log = append(jute.AppendBuffer(m.log, b), endOfEntry)
}

// step is one txn.
func (m *model) step() {
	switch m.IntN(12) {
	case 0:
		id := 1<<56 + m.Int64N(1e9)
		b := m.entry(id, TypeCreateSession)
		m.sessions[id] = int32(1000 + m.IntN(1000))
		m.write(jute.AppendInt(b, m.sessions[id]), true)
	case 1:
		if ids := slices.Sorted(maps.Keys(m.sessions)); len(ids) > 3 {
			m.closeSession(ids[m.IntN(len(ids))])
		}
	case 2:
		m.write(jute.AppendInt(m.entry(1, TypeError), -101), false)
	case 3:
		m.multi()
	default:
		kind := []int32{TypeCreate, TypeCreate, TypeCreate2, TypeCreateContainer, TypeCreateTTL, TypeDelete, TypeSetData, TypeSetACL}[m.IntN(8)]
		session := m.anySession()
		zxid, now := m.zxid, m.now
		b := m.entry(session, kind)
		record, ok := m.change(session, kind, nil)
		if !ok { // ZooKeeper refuses it
			m.zxid, m.now = zxid, now
			return
		}
		m.write(append(b, record...), true)
	}
}

func (m *model) anySession() int64 {
	ids := slices.Sorted(maps.Keys(m.sessions))
	if len(ids) == 0 {
		return 0
	}
	return ids[m.IntN(len(ids))]
}

func (m *model) closeSession(id int64) {
	b := m.entry(id, TypeCloseSession)
	var paths []string
	for p, z := range m.znodes {
		if z.Owner == id {
			paths = append(paths, p)
		}
	}
	slices.Sort(paths)
	if !m.old {
		b = jute.AppendInt(b, int32(len(paths)))
	}
	for _, p := range paths {
		if !m.old {
			b = jute.AppendString(b, p)
		}
		m.remove(p)
	}
	delete(m.sessions, id)
	m.write(b, true)
}

// multi has several changes in one txn, or none.
func (m *model) multi() {
	session := m.anySession()
	b := m.entry(session, TypeMulti)
	var ops [][]byte
	failed := m.IntN(4) == 0
	for range 1 + m.IntN(4) {
		if failed {
			ops = append(ops, jute.AppendBuffer(jute.AppendInt(nil, TypeError), jute.AppendInt(nil, -2)))
			continue
		}
		kind := []int32{TypeCreate, TypeDelete, TypeSetData}[m.IntN(3)]
		if record, ok := m.change(session, kind, nil); ok {
			ops = append(ops, jute.AppendBuffer(jute.AppendInt(nil, kind), record))
		}
	}
	b = jute.AppendInt(b, int32(len(ops)))
	m.write(append(b, slices.Concat(ops...)...), true)
}

func (m *model) path() string {
	p := "/" + string(rune('a'+m.IntN(3)))
	for m.IntN(2) == 0 {
		p += "/" + string(rune('x'+m.IntN(3)))
	}
	return p
}

func (m *model) acl() []byte {
	if m.IntN(2) == 0 {
		return openACL
	}
	raw := wire.AppendACLs(nil, []wire.ACL{{Perms: 31, Scheme: "ip", ID: fmt.Sprintf("10.0.0.%d", m.IntN(9))}})
	if _, ok := m.keys[string(raw)]; !ok {
		m.keys[string(raw)] = int64(len(m.keys))
	}
	return raw
}

// change carries out a change if it is possible, and appends its record.
func (m *model) change(session int64, kind int32, b []byte) ([]byte, bool) {
	p := m.path()
	above, name := path.Split(p)
	parent, z := m.znodes[strings.TrimSuffix(above, "/")], m.znodes[p]
	data := []byte(fmt.Sprint(m.IntN(1000)))
	if m.IntN(5) == 0 {
		data = nil
	}
	b = jute.AppendString(b, p)
	switch kind {
	case TypeDelete:
		if z == nil || len(z.children) > 0 {
			return nil, false
		}
		m.remove(p)
		return b, true
	case TypeSetData:
		if z == nil {
			return nil, false
		}
		z.data, z.Mzxid, z.Mtime = data, m.zxid, m.now
		z.Version++
		return jute.AppendInt(jute.AppendBuffer(b, data), z.Version), true
	case TypeSetACL:
		if z == nil {
			return nil, false
		}
		acl := m.acl()
		z.acl = string(acl)
		z.Aversion++
		return jute.AppendInt(append(b, acl...), z.Aversion), true
	}
	if z != nil || parent == nil || Ephemeral(parent.Owner) {
		return nil, false
	}
	acl := m.acl()
	z = &modelZnode{
		data: data, acl: string(acl), children: map[string]bool{},
		Czxid: m.zxid, Mzxid: m.zxid, Pzxid: m.zxid, Ctime: m.now, Mtime: m.now,
	}
	parent.Creates++
	parent.Pzxid = m.zxid
	parent.children[name] = true
	m.znodes[p] = z
	b = append(jute.AppendBuffer(b, data), acl...)
	switch kind {
	case TypeCreateContainer:
		z.Owner = OwnerContainer
		return jute.AppendInt(b, parent.Creates), true
	case TypeCreateTTL:
		z.Owner = ownerTTL | 5000
		return jute.AppendLong(jute.AppendInt(b, parent.Creates), 5000), true
	}
	owned := session != 0 && m.IntN(3) == 0
	if owned {
		z.Owner = session
	}
	return jute.AppendInt(jute.AppendBool(b, owned), parent.Creates), true
}

func (m *model) remove(p string) {
	above, name := path.Split(p)
	parent := m.znodes[strings.TrimSuffix(above, "/")]
	delete(parent.children, name)
	parent.Pzxid = m.zxid
	delete(m.znodes, p)
}

// snapshot writes one, with txns in between the znodes.
func (m *model) snapshot() (begun Zxid, file []byte) {
	begun, m.log = m.zxid, fileHeader(logMagic)
	b := jute.AppendInt(fileHeader(snapshotMagic), int32(len(m.sessions)))
	for id, timeout := range m.sessions {
		b = jute.AppendInt(jute.AppendLong(b, id), timeout)
	}
	b = jute.AppendInt(b, int32(len(m.keys)-1))
	for _, raw := range slices.SortedFunc(maps.Keys(m.keys), func(x, y string) int { return cmp.Compare(m.keys[x], m.keys[y]) }) {
		if raw != string(openACL) {
			b = append(jute.AppendLong(b, m.keys[raw]), raw...)
		}
	}
	b = m.subtree(b, "")
	b = m.seal(jute.AppendString(b, "/"))
	if !m.old {
		b = m.seal(jute.AppendLong(jute.AppendInt(jute.AppendLong(b, int64(m.zxid)), digestVersion), int64(m.digest())))
		if m.IntN(2) == 0 {
			b = m.seal(jute.AppendLong(b, int64(m.zxid)))
		}
	}
	return begun, b
}

func (m *model) seal(b []byte) []byte {
	return jute.AppendString(jute.AppendLong(b, int64(adler32.Checksum(b))), "/")
}

func (m *model) subtree(b []byte, p string) []byte {
	for m.IntN(3) == 0 {
		m.step()
	}
	z := m.znodes[p]
	if z == nil { // it has gone meanwhile
		return b
	}
	children := slices.Sorted(maps.Keys(z.children))
	m.Shuffle(len(children), func(i, j int) { children[i], children[j] = children[j], children[i] })
	b = jute.AppendBuffer(jute.AppendString(b, p), z.data)
	b = jute.AppendLong(b, m.keys[z.acl])
	for _, v := range []int64{int64(z.Czxid), int64(z.Mzxid), z.Ctime, z.Mtime} {
		b = jute.AppendLong(b, v)
	}
	b = jute.AppendInt(jute.AppendInt(jute.AppendInt(b, z.Version), z.Creates), z.Aversion)
	b = jute.AppendLong(jute.AppendLong(b, z.Owner), int64(z.Pzxid))
	for _, name := range children {
		b = m.subtree(b, p+"/"+name)
	}
	return b
}
