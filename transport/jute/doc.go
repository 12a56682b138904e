// Package jute encodes and decodes the primitive types of ZooKeeper's serialization format, which
// is big-endian and has no tags, names or alignment. Package transport/wire defines the records.
//
//	byte, boolean   1 byte; any value but 0 reads as true
//	int, long       4, 8 bytes, two's complement
//	ustring         int length, UTF-8 bytes       length -1: null
//	buffer          int length, bytes             length -1: null, which is not empty
//	vector          int count, elements           count -1: null, which is not empty
//	record          its fields, one after another
//
// Encoding appends to the caller's slice. Decoding returns slices that alias the input. Two
// invariants hold for any input: a Decoder never panics, and it never returns a length or count
// that its input is too short to hold. The package imports nothing else from this module.
package jute
