package check

import (
	"maps"
	"slices"
)

// edge says that a goroutine may wait for a lock of one class while it holds one of another.
type edge struct{ held, wanted string }

// example is a record that shows an edge.
type example struct {
	record *record
	held   *lock
}

// graph holds an example of each edge, by its held and its wanted class.
type graph map[string]map[string]example

// add adds an edge. It prefers an example without test code, which is easier to believe.
func (g graph) add(e edge, ex example) {
	if g[e.held] == nil {
		g[e.held] = map[string]example{}
	}
	old, known := g[e.held][e.wanted]
	if !known || slices.ContainsFunc(old.record.Stack, frame.inTest) {
		g[e.held][e.wanted] = ex
	}
}

// edges returns all edges in order.
func (g graph) edges() []edge {
	var all []edge
	for _, held := range slices.Sorted(maps.Keys(g)) {
		for _, wanted := range slices.Sorted(maps.Keys(g[held])) {
			all = append(all, edge{held, wanted})
		}
	}
	return all
}

// cycles returns short cycles that together contain every edge that is part of any cycle.
func (g graph) cycles() [][]edge {
	var cycles [][]edge
	covered := map[edge]bool{}
	for _, e := range g.edges() {
		if covered[e] {
			continue
		}
		back, found := g.shortestPath(e.wanted, e.held)
		if !found {
			continue
		}
		cycle := append([]edge{e}, back...)
		for _, step := range cycle {
			covered[step] = true
		}
		cycles = append(cycles, cycle)
	}
	return cycles
}

func (g graph) shortestPath(from, to string) (path []edge, found bool) {
	paths := map[string][]edge{from: nil}
	for queue := []string{from}; len(queue) > 0; queue = queue[1:] {
		class := queue[0]
		if class == to {
			return paths[class], true
		}
		for _, next := range slices.Sorted(maps.Keys(g[class])) {
			if _, seen := paths[next]; !seen {
				paths[next] = append(slices.Clone(paths[class]), edge{class, next})
				queue = append(queue, next)
			}
		}
	}
	return nil, false
}
