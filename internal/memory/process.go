package memory

import (
	"math"
	"runtime/debug"
	"runtime/metrics"
	"sync/atomic"
)

// mostMargin bounds what LeaveMargin takes from the runtime. A larger container has enough in the
// tenth that is not part of the memory limit.
const mostMargin = 32 << 20

var processLimit atomic.Int64 // set by LeaveMargin

// ProcessLimit returns the memory limit of this process, or 0 if it has none.
func ProcessLimit() Limit {
	if limit := processLimit.Load(); limit > 0 {
		return Limit(limit)
	}
	if limit := debug.SetMemoryLimit(-1); limit < math.MaxInt64 {
		return Limit(limit)
	}
	return 0
}

// LeaveMargin makes the garbage collector aim a little below ProcessLimit. The runtime lets garbage
// fill its limit and overshoots it by what is allocated during a collection, while the container
// must also hold the program and the kernel's socket buffers.
func LeaveMargin() {
	if limit := int64(ProcessLimit()); limit > 0 {
		processLimit.Store(limit)
		debug.SetMemoryLimit(limit - min(limit/16, mostMargin))
	}
}

// heapRoom returns how many bytes can be allocated within the runtime's limit before any garbage has
// been collected.
func heapRoom() int64 {
	s := []metrics.Sample{
		{Name: "/gc/gomemlimit:bytes"},
		{Name: "/memory/classes/total:bytes"},
		{Name: "/memory/classes/heap/released:bytes"},
		{Name: "/memory/classes/heap/free:bytes"},
	}
	metrics.Read(s)
	inUse := s[1].Value.Uint64() - s[2].Value.Uint64() - s[3].Value.Uint64()
	return int64(s[0].Value.Uint64()) - int64(inUse)
}
