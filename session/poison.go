package session

import (
	"quoll/tree/poison"
	"quoll/tree/slab"
)

// This file moves memory that callers must not refer to any more. It has an effect only in a build
// with the tag poison.

// poisonText invalidates all slices of the watched paths.
func (w *Watches) poisonText() {
	if poison.Enabled {
		slab.Poison(&w.text)
	}
}

// poisonSlots compacts some paths although no compaction is due. Fragmented does not report this,
// because a server evicts no watcher while it waits for a compaction to free memory.
func (w *Watches) poisonSlots() {
	if poison.Enabled {
		const reach = 128 // on each side of the slot from which paths are misplaced
		used := int(w.paths.Used())
		for slot := min(used+reach, int(w.paths.Len())-1); slot > max(used-reach, 0); slot-- {
			if w.paths.Taken(uint32(slot)) {
				w.compactPath(uint32(slot))
			}
		}
	}
}

// poisonItems invalidates what items has returned, if q holds bytes. It leaves a large queue alone,
// which would take quadratic time to fill.
func (q *queue[T]) poisonItems() {
	const maxMoved = 16 << 10
	if b, ok := any(&q.buf).(*[]byte); ok && cap(*b) < maxMoved {
		*b = poison.Move(*b)
	}
}
