package shell

import (
	"reflect"
	"slices"
	"strings"
)

// amounts are the numbers, flags and lengths in everything that can be reached from a value, added up by the struct
// type and the field that hold them.
type amounts map[string]int64

// amountsOf measures what v points to. Nothing may change meanwhile.
func amountsOf(v any) amounts {
	a := amounts{}
	a.add("", reflect.ValueOf(v), map[place]bool{})
	return a
}

// place is where a pointer points to.
type place struct {
	at uintptr
	of reflect.Type
}

func (a amounts) add(field string, v reflect.Value, seen map[place]bool) {
	if !v.IsValid() || v.Kind() != reflect.Interface && unmeasured(v.Type()) {
		return
	}
	switch v.Kind() {
	case reflect.Bool:
		a.count(field, v.Bool())
	case reflect.Int, reflect.Int8, reflect.Int16, reflect.Int32, reflect.Int64:
		a[field] += v.Int()
	case reflect.Uint, reflect.Uint8, reflect.Uint16, reflect.Uint32, reflect.Uint64:
		a[field] += int64(v.Uint())
	case reflect.Chan:
		a[field] += int64(v.Len())
	case reflect.Interface:
		a.add(field, v.Elem(), seen)
	case reflect.Pointer:
		at := place{v.Pointer(), v.Type()}
		if !v.IsNil() && !seen[at] {
			seen[at] = true
			a.add(field, v.Elem(), seen)
		}
	case reflect.Struct:
		for i := range v.NumField() {
			name := field // a counter of another package belongs to the field of ours that holds it
			if strings.HasPrefix(v.Type().PkgPath(), "quoll") {
				name = v.Type().String() + "." + v.Type().Field(i).Name
			}
			a.add(name, v.Field(i), seen)
		}
	case reflect.Map:
		a[field] += int64(v.Len())
		if hasParts(v.Type()) {
			for i := v.MapRange(); i.Next(); {
				a.add(field, i.Value(), seen)
			}
		}
	case reflect.Slice, reflect.Array:
		a[field] += int64(v.Len())
		if hasParts(v.Type()) {
			for i := range v.Len() {
				a.add(field, v.Index(i), seen)
			}
		}
	default:
	}
}

func (a amounts) count(field string, yes bool) {
	if yes {
		a[field]++
	}
}

// hasParts reports whether the elements of a type are more than numbers.
func hasParts(t reflect.Type) bool { return t.Elem().Kind() >= reflect.Array }

// least keeps of each amount the one that is nearest to 0: what comes and goes is no part of a state at rest. A sum of hashes
// may be negative.
func (a amounts) least(b amounts) {
	for field, n := range a {
		if m := b[field]; max(m, -m) < max(n, -n) {
			a[field] = m
		}
	}
}

// unmeasured reports whether the values of a type say nothing about how much a server holds.
func unmeasured(t reflect.Type) bool {
	name := strings.TrimLeft(t.String(), "*")
	pkg, _, _ := strings.Cut(name, ".")
	return slices.Contains(notMeasured, pkg) || slices.Contains(notMeasured, name)
}

var notMeasured = []string{
	"shell", "memnet", "vfs", "slog", "tls", // the world outside
	"time", "context", "sync.Pool",
	"metrics",                                                                                                 // they count what has happened
	"zab.Zxid", "zab.Epoch", "zab.ServerID", "zab.SessionID", "zab.LinkID", "session.ConnID", "zab.RequestID", // names
	"config.Config", "replica.Config", "membership.List", "tree.Options", "transport.Identity", "zab.Ensemble",
	"server.host",                                       // the Server again
	"tree.Tree",                                        // trees are compared by their digests
	"zab.History", "zab.window", "zab.Txn", "log.fold", // the history of txns
	"election.Notification", "election.Identity", "zab.Message", "zab.reached", // what others said last
}
