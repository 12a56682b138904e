package runtime

// This file appends a line of JSON to the file of edges for each new combination of held and wanted
// locks. It writes at once, so that a process that is killed loses nothing.

import (
	"internal/runtime/atomic"
	"internal/strconv"
	"unsafe"
)

var (
	lockOrderRecording bool
	lockOrderFile      int32
	lockOrderSeen      [1 << 17]atomic.Uint64 // a hash set of the recorded combinations
)

func init() {
	name := gogetenv("LOCKORDER_EDGES")
	if name == "" {
		return
	}
	const _O_APPEND = 0x400
	lockOrderFile = open(unsafe.StringData(name+"\x00"), _O_WRONLY|_O_CREAT|_O_APPEND|_O_CLOEXEC, 0o666)
	if lockOrderFile < 0 {
		print("lockorder: cannot open ", name, "; set LOCKORDER_EDGES to a file that this process may write\n")
		exit(2)
	}
	lockOrderRecording = true
}

// lockOrderRecord records that the goroutine wants a lock while it holds others.
func lockOrderRecord(held []lockOrderLock, wanted *lockOrderLock) {
	if !lockOrderRecording || !lockOrderMayBlock() {
		return
	}
	hash := wanted.hash(0, 0)
	for i := range held {
		hash = held[i].hash(hash, wanted.address)
	}
	if !lockOrderIsNew(hash | 1<<63) { // zero marks a free slot
		return
	}

	// The leading newline separates this record from one whose writer was killed halfway.
	line := append(make([]byte, 0, 4096), "\n"+`{"Wanted":`...)
	line = wanted.appendJSON(line, 0)
	line = append(line, `,"Held":[`...)
	for i := range held {
		if i > 0 {
			line = append(line, ',')
		}
		line = held[i].appendJSON(line, wanted.address)
	}
	stack := make([]uintptr, 24)
	const hookFrames = 3 // Callers, this function and LockOrderWait
	line = append(line, `],"Stack":`...)
	line = lockOrderAppendFrames(line, stack[:Callers(hookFrames, stack)])
	line = append(line, "}\n"...)

	if write1(uintptr(lockOrderFile), unsafe.Pointer(&line[0]), int32(len(line))) != int32(len(line)) {
		throw("lockorder: cannot append to the file in LOCKORDER_EDGES; check that its disk has space")
	}
}

// lockOrderIsNew adds a hash to lockOrderSeen, and reports whether it was missing.
func lockOrderIsNew(hash uint64) bool {
	const probes = 64
	for i := range uint64(probes) {
		slot := &lockOrderSeen[(hash+i)%uint64(len(lockOrderSeen))]
		if slot.Load() == 0 && slot.CompareAndSwap(0, hash) {
			return true
		}
		if slot.Load() == hash {
			return false
		}
	}
	return true // the set is full, and a duplicate is better than a lost edge
}

// hash adds all that appendJSON would write to a hash.
func (l *lockOrderLock) hash(hash uint64, wanted uintptr) uint64 {
	hash = lockOrderMix(hash, uint64(uintptr(unsafe.Pointer(unsafe.StringData(l.kind)))))
	hash = lockOrderMix(hash, uint64(bool2int(l.address == wanted)))
	for _, pc := range l.site {
		hash = lockOrderMix(hash, uint64(pc))
	}
	return hash
}

func (l *lockOrderLock) appendJSON(line []byte, wanted uintptr) []byte {
	line = lockOrderAppendString(append(line, `{"Kind":`...), l.kind)
	if l.address == wanted {
		line = append(line, `,"IsWanted":true`...)
	}
	site := make([]uintptr, 0, len(l.site))
	for _, pc := range l.site {
		if pc != 0 {
			site = append(site, pc)
		}
	}
	line = lockOrderAppendFrames(append(line, `,"Site":`...), site)
	return append(line, '}')
}

func lockOrderAppendFrames(line []byte, pcs []uintptr) []byte {
	line = append(line, '[')
	frames := CallersFrames(pcs)
	for more := len(pcs) > 0; more; {
		var frame Frame
		frame, more = frames.Next()
		line = lockOrderAppendString(append(line, `{"Function":`...), frame.Function)
		line = lockOrderAppendString(append(line, `,"File":`...), frame.File)
		line = append(line, `,"Line":`+strconv.Itoa(frame.Line)+"}"...)
		if more {
			line = append(line, ',')
		}
	}
	return append(line, ']')
}

func lockOrderAppendString(line []byte, s string) []byte {
	line = append(line, '"')
	for i := range len(s) {
		if s[i] == '"' || s[i] == '\\' {
			line = append(line, '\\')
		}
		line = append(line, s[i])
	}
	return append(line, '"')
}
