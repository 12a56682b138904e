package shell

import (
	"reflect"
	"slices"
	"strings"

	"quoll/config"
	"quoll/election"
	"quoll/log"
	"quoll/tree"
)

// amounts says how much a server holds, by struct field. The names are only labels for reports.
type amounts map[string]int64

// amountsOf measures everything reachable from v, which must not change meanwhile. It counts the
// entries of maps, the elements of slices of objects, and the balances of flow control. Other
// slices are reusable buffers, and other numbers are mostly clocks and statistics.
//
// A field that is meant to outlive the clients, such as a bounded cache, opts out with the struct
// tag `rest:"kept"`.
func amountsOf(v any) amounts {
	m := meter{amounts{}, map[place]bool{}}
	m.add(owner{}, reflect.ValueOf(v))
	return m.amounts
}

// meter walks an object graph.
type meter struct {
	amounts
	seen map[place]bool
}

// place identifies a struct, so that it is counted once however it is reached.
type place struct {
	at uintptr
	of reflect.Type
}

// owner is the innermost field of one of our own structs that contains a value.
type owner struct {
	name    string
	balance bool // its numbers count too
}

func (m meter) add(o owner, v reflect.Value) {
	switch v.Kind() {
	case reflect.Int, reflect.Int32, reflect.Int64:
		if o.balance {
			m.amounts[o.name] += v.Int()
		}
	case reflect.Interface, reflect.Pointer:
		m.add(o, v.Elem())
	case reflect.Struct:
		m.addFields(o, v)
	case reflect.Map:
		m.amounts[o.name] += int64(v.Len())
		for i := v.MapRange(); i.Next(); {
			m.add(o, i.Value())
		}
	case reflect.Slice, reflect.Array:
		e := v.Type().Elem()
		if e.Kind() == reflect.Pointer && e.Elem().Kind() == reflect.Struct {
			m.amounts[o.name] += int64(v.Len())
		}
		if e.Kind() >= reflect.Array { // more than a number
			for i := range v.Len() {
				m.add(o, v.Index(i))
			}
		}
	default:
	}
}

func (m meter) addFields(o owner, v reflect.Value) {
	t := v.Type()
	if !measured(t) {
		return
	}
	if v.CanAddr() {
		at := place{v.UnsafeAddr(), t}
		if m.seen[at] {
			return
		}
		m.seen[at] = true
	}
	for i := range t.NumField() {
		f := t.Field(i)
		if t.PkgPath() != "sync/atomic" {
			o = owner{t.String() + "." + f.Name, t.PkgPath() == "quoll/internal/flow"}
		}
		if f.Tag.Get("rest") != "kept" {
			m.add(o, v.Field(i))
		}
	}
}

// measured reports whether a struct type is part of a server's volatile state.
func measured(t reflect.Type) bool {
	switch t {
	case reflect.TypeFor[tree.Tree](), reflect.TypeFor[log.Log](), reflect.TypeFor[config.Config]():
		return false // durable state, which has checks of its own
	case reflect.TypeFor[election.Election]():
		return false // the last notification of each peer
	}
	pkg := t.PkgPath() + "/"
	within := func(dir string) bool { return strings.HasPrefix(pkg, dir+"/") }
	outside := []string{"quoll/jepsen", "quoll/transport/memnet", "quoll/log/vfs", "quoll/transport/metrics"}
	return within("sync/atomic") || (within("quoll") && !slices.ContainsFunc(outside, within))
}

// least keeps the lower of each pair of amounts, to filter out transient state such as a ping.
func (a amounts) least(b amounts) {
	for field, n := range a {
		a[field] = min(n, b[field])
	}
}
