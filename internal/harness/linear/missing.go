package linear

import (
	"fmt"
	"slices"
	"strings"

	"quoll/internal/harness/edn"
)

// listMissing returns a sentence that names what a result lacks, or "" if it lacks nothing.
func listMissing(missing []string, show func(string) string) string {
	const most = 5
	if len(missing) == 0 {
		return ""
	}
	var names []string
	for _, value := range missing[:min(len(missing), most)] {
		names = append(names, show(value))
	}
	if len(missing) > most {
		names[most-1] += fmt.Sprintf(" and %d more", len(missing)-most)
	}
	return " What it observed lacks " + strings.Join(names, ", ") + "."
}

// missing returns the appended strings or the elements that the culprit should have observed according
// to the earlier operations of the proof, and did not.
func (s search) missing(ops, proof []operation, culprit *operation) (all []string) {
	if !culprit.requires() && culprit.action != enumerate {
		return nil
	}
	earlier := without(proof, func(o operation) bool { return o.end > culprit.start })
	undoneSince := func(since *operation, undoes func(*operation) bool) bool {
		return slices.ContainsFunc(ops, func(o operation) bool {
			return o.end > since.start && o.start < culprit.end && o != *since && o != *culprit && undoes(&o)
		})
	}
	overwrites := func(o *operation) bool { return o.action == write || o.action == swap }
	for i := range earlier {
		switch o := &earlier[i]; {
		case o.action == extend:
			if !s.isPart(o.value, culprit.expected) && !undoneSince(o, overwrites) {
				all = append(all, s.text[o.value])
			}
		case o.action == add || o.action == enumerate:
			elements := o.elements()
			if o.action == add {
				elements = []id{o.value}
			}
			for _, e := range elements {
				removes := func(r *operation) bool { return r.action == remove && r.value == e }
				if !culprit.contains(e) && !undoneSince(o, removes) {
					all = append(all, s.text[e])
				}
			}
		case overwrites(o) && !undoneSince(o, overwrites):
			all = append(all, lostItems(s.text[o.value], s.text[culprit.expected])...)
		}
	}
	slices.Sort(all)
	return slices.Compact(all)
}

// lostItems returns the items that a list or set had as it was written, and lacks as it was observed.
func lostItems(written, observed string) []string {
	items := func(text string) (all []string, isCollection bool) {
		r := edn.Reader{Text: text}
		v, err := r.Value()
		if err != nil || (v.Kind != edn.Vector && v.Kind != edn.Set) {
			return nil, false
		}
		for item := range v.Items {
			all = append(all, item.String())
		}
		return all, true
	}
	had, _ := items(written)
	kept, isCollection := items(observed)
	if !isCollection {
		return nil
	}
	slices.Sort(kept)
	return slices.DeleteFunc(had, func(item string) bool {
		_, found := slices.BinarySearch(kept, item)
		return found
	})
}
