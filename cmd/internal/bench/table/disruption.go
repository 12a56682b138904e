package table

import "fmt"

// Disruption counts the side effects of the fault that a row injects, over all repetitions.
type Disruption struct {
	Disconnects int `json:"disconnects"` // not counted for etcd, whose clients have no sessions
	Elections   int `json:"elections"`
}

// AddDisruption adds to a system's counts in a row. It ignores rows that were not selected.
func (r *Result) AddDisruption(name string, s System, d Disruption) {
	row := r.Row(name)
	if row == nil {
		return
	}
	if row.Disruptions == nil {
		row.Disruptions = map[System]Disruption{}
	}
	sum := row.Disruptions[s]
	row.Disruptions[s] = Disruption{sum.Disconnects + d.Disconnects, sum.Elections + d.Elections}
}

func (r *Result) disruptionGrid() grid {
	g := grid{{"Disconnects / elections", "Quoll", "ZooKeeper", "etcd"}}
	for _, row := range r.Rows {
		if row.Disruptions == nil {
			continue
		}
		line := []string{row.What}
		for _, s := range systems {
			switch d, ok := row.Disruptions[s]; {
			case !ok:
				line = append(line, "-")
			case s == Etcd:
				line = append(line, fmt.Sprintf("- / %d", d.Elections))
			default:
				line = append(line, fmt.Sprintf("%d / %d", d.Disconnects, d.Elections))
			}
		}
		g = append(g, line)
	}
	return g
}
