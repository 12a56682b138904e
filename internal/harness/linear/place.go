package linear

import "strings"

// lineIndex finds the line on which each entry of a file begins.
type lineIndex struct {
	lines  []int32 // by entry, the nemesis's included
	shared bool    // some line has several entries

	offset, newlines int // of the last entry, and before it
}

// add notes the next entry of text.
func (l *lineIndex) add(text string, offset int) {
	n := strings.Count(text[l.offset:offset], "\n")
	l.shared = l.shared || (n == 0 && len(l.lines) > 0)
	l.offset, l.newlines = offset, l.newlines+n
	l.lines = append(l.lines, int32(l.newlines+1))
}

// unit names what place counts: lines, unless they do not tell the entries apart.
func (l *lineIndex) unit() string {
	if l.shared {
		return "entry"
	}
	return "line"
}

// place returns where a reader finds an entry, given its number from 1.
func (l *lineIndex) place(entry int32) int32 {
	if l.shared {
		return entry
	}
	return l.lines[entry-1]
}

// entry returns the number of the entry in the file that is at a position of an object's history.
func (h *History) entry(x *object, position int32) int32 {
	if x.positions != nil {
		position = x.positions[position]
	}
	if h.records {
		return (position + 1) / 2
	}
	return position
}

// place returns where a reader finds the entry at a position of an object's history.
func (h *History) place(x *object, position int32) int32 { return h.index.place(h.entry(x, position)) }
