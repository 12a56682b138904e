package slab

// PoisonFreed has no effect.
//
// Deprecated: Build with the tag poison instead.
var PoisonFreed = false
