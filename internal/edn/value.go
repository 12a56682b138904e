// Package edn reads and prints Extensible Data Notation, the syntax of Jepsen's histories.
//
// Invariants: malformed input is an *Error with its offset, never a panic; nesting is limited to
// MaxDepth; two values are equal exactly if their String forms are.
//
// Tags are dropped, so a record such as #jepsen.history.Op{...} reads as its map.
package edn

import (
	"fmt"
	"slices"
	"strings"
)

// Kind is the type of a Value.
type Kind uint8

// The kinds. A list reads as a Vector, because the two compare equal.
const (
	Nil  Kind = iota
	Atom      // a boolean, number, character or symbol
	String
	Keyword
	Vector
	Set
	Map
)

// Value is one element. The zero Value is nil.
type Value struct {
	Kind  Kind
	Text  string  // of an Atom; of a String, without quotes; of a Keyword, without the colon
	Items []Value // of a Vector or Set; of a Map, keys and values in turn
}

// Get returns the value of a map under the keyword or string name.
func (v Value) Get(name string) (Value, bool) {
	for i := 0; v.Kind == Map && i < len(v.Items); i += 2 {
		if k := v.Items[i]; k.Text == name && k.Kind != Atom {
			return v.Items[i+1], true
		}
	}
	return Value{}, false
}

// IsPair reports whether v is a vector of two elements.
func (v Value) IsPair() bool { return v.Kind == Vector && len(v.Items) == 2 }

// quote returns text as a string literal on one line.
func quote(text string) string {
	b := append(make([]byte, 0, len(text)+2), '"')
	for _, c := range []byte(text) {
		switch {
		case c == '"' || c == '\\':
			b = append(b, '\\', c)
		case c < ' ':
			b = fmt.Appendf(b, `\u%04x`, c)
		default:
			b = append(b, c)
		}
	}
	return string(append(b, '"'))
}

// String returns the canonical EDN form of v, in which sets and maps are sorted.
func (v Value) String() string {
	switch v.Kind {
	case Nil:
		return "nil"
	case Atom:
		return v.Text
	case String:
		return quote(v.Text)
	case Keyword:
		return ":" + v.Text
	case Vector:
		return "[" + strings.Join(v.Strings(), " ") + "]"
	case Set:
		return "#{" + strings.Join(slices.Sorted(slices.Values(v.Strings())), " ") + "}"
	default:
		var entries []string
		for pair := range slices.Chunk(v.Strings(), 2) {
			entries = append(entries, strings.Join(pair, " "))
		}
		slices.Sort(entries)
		return "{" + strings.Join(entries, ", ") + "}"
	}
}

// Strings returns the canonical forms of v's items.
func (v Value) Strings() []string {
	all := make([]string, len(v.Items))
	for i, item := range v.Items {
		all[i] = item.String()
	}
	return all
}

// Error is a problem at a byte offset of the input.
type Error struct {
	Offset int
	Text   string
}

// Errorf returns an *Error.
func Errorf(offset int, format string, args ...any) error {
	return &Error{offset, fmt.Sprintf(format, args...)}
}

// Error implements error.
func (e *Error) Error() string { return e.Text }
