package sasl

// ParseFile is [ParseFileWith] without any system properties but the standard ones.
func ParseFile(text []byte) ([]Section, error) { return ParseFileWith(text, nil) }
