package measure

import (
	"fmt"
	"math/rand/v2"
	"strconv"
	"strings"
)

// Kind is what one measured operation does.
type Kind uint8

// The kinds of operation, in the order of reports.
const (
	Set Kind = iota
	Create
	Delete
	Get
	Exists
	List
	Sync
	SyncGet // sync and getData at once: a linearizable read, where sync is a barrier
	Session // connect, create an ephemeral and close the session; never part of a mix
	Multi   // two creates, two deletes and a setData; never part of a mix
	NumKinds

	// Pair stands only in a mix: a create, and after its response a delete of the same znode.
	Pair
)

var kindNames = [...]string{
	Set: "set", Create: "create", Delete: "delete", Get: "get", Exists: "exists",
	List: "ls", Sync: "sync", SyncGet: "syncget", Session: "session", Multi: "multi", Pair: "create+delete",
}

func (k Kind) String() string {
	if int(k) < len(kindNames) && kindNames[k] != "" {
		return kindNames[k]
	}
	return "kind " + strconv.Itoa(int(k))
}

// Mix says how often each kind is chosen, relative to the sum of weights.
type Mix []Weighted

// Weighted is a kind and how often it is chosen.
type Weighted struct {
	Kind   Kind
	Weight int
}

// ParseMix parses kind=weight,...; the default weight is 100. Deletes need something to delete, so
// they exist only as create+delete.
func ParseMix(s string) (Mix, error) {
	var mix Mix
	for item := range strings.SplitSeq(s, ",") {
		name, value, weighed := strings.Cut(item, "=")
		w := Weighted{Weight: 100}
		if weighed {
			n, err := strconv.Atoi(value)
			if err != nil || n < 1 || n > 1_000_000 {
				return nil, fmt.Errorf("--mix: the weight of %q must be a number from 1 to 1000000", item)
			}
			w.Weight = n
		}
		found := false
		for k, known := range kindNames {
			if known == name && name != "" && Kind(k) != Delete && Kind(k) != Session && Kind(k) != Multi {
				w.Kind, found = Kind(k), true
			}
		}
		if !found {
			return nil, fmt.Errorf("--mix: unknown operation %q; the operations are get set exists ls create create+delete sync syncget", name)
		}
		mix = append(mix, w)
	}
	return mix, nil
}

// Pick chooses a kind.
func (m Mix) Pick(r *rand.Rand) Kind {
	if len(m) == 1 {
		return m[0].Kind
	}
	total := 0
	for _, w := range m {
		total += w.Weight
	}
	n := r.IntN(total)
	for _, w := range m {
		n -= w.Weight
		if n < 0 {
			return w.Kind
		}
	}
	return m[len(m)-1].Kind
}
