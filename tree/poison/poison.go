// Package poison overwrites memory as soon as its owner may reuse it. A reference that outlives its
// contract then reads garbage at once, instead of only when the memory happens to be reused.
//
// It works only in a build with the tag poison, which `make poison` tests. In any other build the
// calls compile to nothing. Guard any further work, including a slice expression that needs a
// bounds check, with Enabled.
//
// The package imports nothing, so that any other may use it.
package poison

// pattern is the value of overwritten memory. As part of a length it is negative or huge, and a run of
// it is not valid UTF-8.
const pattern = 0xdb

// Fill overwrites b.
func Fill(b []byte) {
	if Enabled {
		for n := copy(b, []byte{pattern}); n < len(b); n *= 2 {
			copy(b[n:], b[:n])
		}
	}
}

// FillCap overwrites b up to its capacity.
func FillCap(b []byte) {
	if Enabled {
		Fill(b[:cap(b)])
	}
}

// Move returns a copy of b with the same capacity, and overwrites the original up to its capacity.
// Use it where the memory is refilled at once, so that Fill would leave no trace. Without the tag,
// it returns b.
func Move(b []byte) []byte {
	if Enabled && cap(b) > 0 {
		moved := append(make([]byte, 0, cap(b)), b...)
		FillCap(b)
		return moved
	}
	return b
}

// Clear zeroes the elements of s. It takes the place of Fill for slices of other types than byte.
func Clear[T any](s []T) {
	if Enabled {
		clear(s)
	}
}
