package doctor

import "quoll/transport/peers"

const loopbackFact = "the peer ports listen only on loopback, where members on other hosts cannot reach them"

func onLoopback(s *Server) bool { return diagnosed(s) && s.Diagnosis.Loopback }

// Loopback names the servers whose peer ports are bound to a loopback address. That alone is no
// finding, since a local proxy may forward to them.
func Loopback(servers []Server) []string {
	if bound := with(servers, onLoopback); len(bound) > 0 {
		return []string{names(bound) + ": " + loopbackFact + "; unless a proxy forwards to them, " + peers.LoopbackRemedy}
	}
	return nil
}
