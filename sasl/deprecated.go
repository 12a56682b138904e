package sasl

// ParseFile is [ParseFileWith] without any system properties.
func ParseFile(text []byte) ([]Section, error) { return ParseFileWith(text, nil) }
