// Package slab stores millions of small objects without burdening the garbage collector: they live
// in pointer-free chunks and are addressed by integers. The tree keeps its znodes here, and the
// watch table its paths.
//
//	Table  records of one type, addressed by slot
//	Pool   a Table whose slots can be freed
//	Arena  byte strings, addressed by Block
//	Index  finds a slot by the hash of its key
//
// They grow by one chunk or bucket at a time, so no single operation has to copy or rehash
// everything. A Generation implements copy-on-write: views share chunks, which are copied on the
// first write after a freeze. Nothing here is safe for concurrent use while any goroutine writes.
//
// A build with the tag poison overwrites freed blocks, and chunks that no view shares any more.
package slab
