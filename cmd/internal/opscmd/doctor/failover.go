package doctor

import (
	"fmt"

	"quoll/internal/human"
)

// failoverCapacity finds servers whose clients would not fit on the others. It says nothing unless
// all voters were examined and report their spare capacity.
func failoverCapacity(members []Server) (all []Finding) {
	var bytes, connections float64
	for i := range members {
		n := members[i].Numbers
		free, reported := n["client_room_bytes"]
		if !reported || float64(len(members)) < max(2, n["quorum_size"]) {
			return nil
		}
		bytes, connections = bytes+free, connections+n["client_room_connections"]
	}
	for i := range members {
		n := members[i].Numbers
		f := Finding{
			Problem: FailoverCapacity, Server: members[i].Name,
			Meaning: "If it fails or restarts, some of its clients cannot move, and their sessions expire.",
		}
		switch free, slots := bytes-n["client_room_bytes"], connections-n["client_room_connections"]; {
		case n["client_state_bytes"] > free:
			f.Fact = fmt.Sprintf("its clients and their watches take %s, but the other servers have only %s free for them",
				human.Bytes(n["client_state_bytes"]), human.Bytes(free))
			f.Remedy = "raise the memory limit of every server, add observers, or set fewer watches."
		case n["num_alive_connections"] > slots:
			f.Fact = fmt.Sprintf("it has %s, but the other servers accept only %s more",
				plural(n["num_alive_connections"], "connection"), human.Number(slots))
			f.Remedy = "raise maxCnxns and the file descriptor limit (LimitNOFILE) of every server, or add observers."
		default:
			continue
		}
		all = append(all, f)
	}
	return all
}
