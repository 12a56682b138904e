// Package footprint defines what znodes and ACLs count against the data budget. The tree uses it,
// and so do the tools that size a tree without building one.
package footprint

import "quoll/tree/slab"

// Overhead is the memory of a znode without its name and data: the record, the index entry and an
// average share of the fields that only some znodes have.
const Overhead = 100

// Znode returns the memory of a znode whose name and data have these lengths.
func Znode(name, data int) int64 { return Overhead + slab.Cost(name+data) }

// ACL estimates the memory of a distinct ACL from its encoded size. The tree holds it both encoded
// and decoded, and an entry of 12 bytes or more decodes to 40 plus its strings.
func ACL(encoded int) int64 { return 100 + 4*int64(encoded) }
