package browser

import (
	"bytes"
	"slices"

	"quoll/tree"
)

// keepFirst adds an item to a sorted page and drops what no longer fits.
func keepFirst[T any](page []T, item T, order func(a, b T) int) []T {
	if len(page) == pageSize && order(item, page[pageSize-1]) > 0 {
		return page
	}
	i, _ := slices.BinarySearchFunc(page, item, order)
	return slices.Insert(page[:min(len(page), pageSize-1)], i, item)
}

// list selects a page of children, in one pass and constant memory. A page starts after a name
// rather than at an offset, so concurrent changes neither repeat nor hide other children.
func (z *znode) list(children tree.List, prefix, after []byte) {
	var page [][]byte
	for name := range children.All {
		if !bytes.HasPrefix(name, prefix) {
			continue
		}
		z.Matches++
		if bytes.Compare(name, after) <= 0 {
			z.Offset++
		} else {
			page = keepFirst(page, name, bytes.Compare)
		}
	}
	for _, name := range page {
		z.Children = append(z.Children, string(name))
	}
}
