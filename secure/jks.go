package secure

// jksFits reports whether every length and count in a JKS store stays within the file. The keystore
// package allocates by them before it verifies the digest, so one flipped bit could exhaust memory.
func jksFits(data []byte) bool {
	const privateKeyTag, timestampBytes = 1, 8
	fits := true
	take := func(n uint64) (field []byte) {
		if fits = fits && n <= uint64(len(data)); fits {
			field, data = data[:n], data[n:]
		}
		return field
	}
	number := func(size uint64) (n uint64) {
		for _, b := range take(size) {
			n = n<<8 | uint64(b)
		}
		return n
	}

	take(4) // magic
	version := number(4)
	for entries := number(4); entries > 0 && fits; entries-- {
		tag, certificates := number(4), uint64(1)
		take(number(2)) // alias
		take(timestampBytes)
		if tag == privateKeyTag {
			take(number(4))
			certificates = number(4)
		}
		for ; certificates > 0 && fits; certificates-- {
			if version > 1 {
				take(number(2)) // type
			}
			take(number(4))
		}
	}
	return fits
}
