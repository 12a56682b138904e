package tree

// Parent returns the parent of a path. The result aliases the path.
//
// Deprecated: use Split.
func Parent(path []byte) []byte {
	parent, _ := Split(path)
	return parent
}
