package linear

import (
	"cmp"
	"fmt"
	"strings"

	"quoll/internal/harness/edn"
)

// No value in a successful completion is ignored. It is a result, an echo of the invocation or an
// acknowledgement, or else it makes the file ambiguous or malformed.

func isAtom(v edn.Value, text string) bool { return v.Kind == edn.Atom && v.Text == text }

// acknowledges reports whether a completion's value says no more than that the operation succeeded.
func acknowledges(v edn.Value) bool {
	return v.Kind == edn.Nil || v.Text == "" || v.Text == "true" || strings.EqualFold(v.Text, "ok") ||
		(v.Kind == edn.Map && v.Len == 0)
}

// denies reports whether a field other than the value says that a cas or a lock had no effect.
func denies(field string, v edn.Value) bool {
	if !isAtom(v, "false") {
		return false
	}
	switch strings.ToLower(strings.TrimSuffix(field, "?")) {
	case "result", "output", "swapped", "acquired", "applied", "ok", "success", "succeeded":
		return true
	}
	return false
}

func equal(a, b edn.Value) bool { return a == b || (a.Kind == b.Kind && a.String() == b.String()) }

// extends reports whether the result of an append may be the key's new value.
func extends(result, suffix edn.Value) bool {
	return result.Kind == edn.String && suffix.Kind == edn.String && strings.HasSuffix(result.Text, suffix.Text)
}

// operand returns the value of an entry without the key of a tuple.
func (p *parser) operand(e *entry) edn.Value {
	if p.tuples && e.value.IsPair() {
		_, value := e.value.Pair()
		return value
	}
	return e.value
}

// refused reports whether an operation that is ok has returned false because it had no effect. That
// is certain for a cas or a lock. Any other may have returned something else, such as its old value.
func (p *parser) refused(c *call, out *entry) bool {
	result := p.operand(out)
	if c.called == swap || c.called == acquire || c.called == release {
		return isAtom(result, "false") || (out.denied && !isAtom(result, "true"))
	}
	deletedNone := c.called == erase && isAtom(result, "0") && !equal(result, p.operand(&c.invocation))
	if c.called.returnsValue() || (!isAtom(result, "false") && !deletedNone) {
		return false
	}
	if in := p.operand(&c.invocation); isAtom(in, "true") || isAtom(in, "false") || (in.Kind == edn.Nil && c.called != erase) {
		return false // false may be what it stored
	}
	p.conflict = cmp.Or(p.conflict, out.offset)
	out.value = c.invocation.value
	return p.completions
}

// valueEntry chooses between a call's invocation and its completion.
func (p *parser) valueEntry(c *call, out *entry, ok bool) (*entry, error) {
	in := &c.invocation
	ambiguous := func(first, second *entry) (*entry, error) {
		p.conflict = cmp.Or(p.conflict, out.offset)
		if p.completions {
			return second, nil
		}
		return first, nil
	}
	switch a, late := c.called, in.value.Kind == edn.Nil && out.value.Kind != edn.Nil; {
	case a.returnsValue() && ok:
		return out, nil
	case a.returnsValue() || (a == erase && !ok):
	case late && ok && a == write && in.hasValue && acknowledges(out.value):
		return ambiguous(out, in)
	case late && a != erase && (ok || out.value.Kind != edn.Keyword): // not :timed-out
		p.lateValues = p.lateValues || (ok && a.takesValue())
		return out, nil
	case !in.hasValue && out.hasValue && ok && a != erase:
		return out, nil
	case in.value.Kind == edn.Nil && !c.completed():
		p.noValue = in.offset
	case a == acquire || a == release || acknowledges(out.value) || equal(in.value, out.value): // see lockValues
	case !ok:
		// Text in an indeterminate completion is an error message.
		if !c.completed() && in.value.Kind == out.value.Kind && (in.value.Kind == edn.Atom || out.value.IsPair()) &&
			!isAtom(out.value, "false") {
			return ambiguous(in, out)
		}
	case c.action != a: // a refused cas
	case a == erase && isAtom(out.value, "1"): // the number of keys that it deleted
	case a == extend && p.completions && extends(out.value, in.value):
		before := out.value
		before.Text = strings.TrimSuffix(before.Text, in.value.Text)
		c.action, c.expected = swap, p.id(before)
		return ambiguous(in, out)
	case a == erase || a == increment || (a == swap && !out.value.IsPair()) || (a == extend && out.value.Kind != edn.String):
		return out, fmt.Errorf("the meaning of the result %s is unknown; record true, false, nil or the invocation's value",
			abbreviate(out.value.String()))
	default:
		return ambiguous(in, out)
	}
	return in, nil
}
