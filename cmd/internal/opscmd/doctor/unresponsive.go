package doctor

import "slices"

// This file explains servers that give no usable response. That shows only what doctor can reach
// from its own machine, so they may still be serving other clients.

// Obstacle is why an Unreachable server could not be examined, although it may be healthy.
type Obstacle uint8

// The obstacles.
const (
	NoObstacle       Obstacle = iota // the connection was refused, or timed out
	NameUnresolved                   // its host name did not resolve
	ConnectionClosed                 // the connection was accepted, and closed without a response
	HandshakeFailed                  // TLS failed
	OtherProtocol                    // the response was not ZooKeeper's
	ResponseCut                      // the connection ended within the response
)

var obstacles = map[Obstacle]struct{ meaning, remedy string }{
	NameUnresolved: {
		"Its host name could not be resolved here, so its state is unknown.",
		"check the spelling, the DNS record and this machine's name servers, or pass doctor IP addresses.",
	},
	ResponseCut: {
		"It began to respond, so it was running. It may have stopped since, or a proxy may have ended the connection.",
		"run doctor again, on its host if there is a proxy.",
	},
	ConnectionClosed: {
		"It may be serving other clients. This machine's address, or that of a proxy, may have reached " +
			"maxClientCnxns, or doctor and the port may disagree about TLS. Behind a proxy, it may also be down.",
		`search its log for "client sent away" (ZooKeeper: "Too many connections"), or run doctor on its host, ` +
			"with --config zoo.cfg.",
	},
	HandshakeFailed: {
		"Something is running there, and may be serving other clients.",
		"check that this is its secureClientPort, and the files given to --tls-ca and --tls-cert. " +
			"If its own certificate has expired, replace that file; the server reloads it without a restart.",
	},
	OtherProtocol: {
		"Another service has this address, so the server's state is unknown.",
		"pass doctor the clientPort or secureClientPort of its zoo.cfg. If this is that port, " +
			"find out which program has taken it (ss -ltnp).",
	},
}

func unexamined(s *Server) bool { return s.Obstacle != NoObstacle }

// stateOfOthers says what the loss of one server means for clients, as far as that was seen.
func stateOfOthers(servers []Server) string {
	serving := with(servers, (*Server).serves)
	votes, n := len(with(serving, func(s *Server) bool { return s.Mode != "observer" })), voters(servers)
	weighted := slices.ContainsFunc(servers, func(s Server) bool { return diagnosed(&s) && s.Diagnosis.Weights != nil })
	switch {
	case votes > n/2+1:
		return "The other servers are serving clients."
	case len(with(servers, unexamined)) > 0:
		return "The state of some other servers is unknown."
	case len(serving) > 0 && (len(servers) < n || weighted):
		return "Other servers are serving clients, but their quorum may not survive another failure."
	case len(serving) > 0 && votes <= n/2:
		return "A server is serving clients, which takes a quorum, so some may only be out of this machine's reach."
	case len(serving) > 0:
		return "The other servers are serving clients, but one more failure would lose the quorum."
	case len(servers) == 1:
		return "Clients on this machine cannot use it."
	case len(with(servers, func(s *Server) bool { return s.State > Idle })) > 1:
		return "No other server is serving this machine either."
	default:
		return "No other server is serving clients either."
	}
}

// unreachable explains a server whose connection failed.
func unreachable(s *Server, servers []Server, meaning string) Finding {
	if o, ok := obstacles[s.Obstacle]; ok {
		return Finding{ServerUnreachable, s.Name, "was not examined: " + s.Why, o.meaning, o.remedy}
	}
	return Finding{
		ServerUnreachable, s.Name, "cannot be reached: " + s.Why, meaning + leadersView(servers),
		"start it (systemctl start quoll); if it exits, its log says why. " +
			"If it is running, check clientPort or secureClientPort in its zoo.cfg, and the firewall." + ifMoved(servers),
	}
}

// leadersView qualifies the report of a missing server if the leader misses none.
func leadersView(servers []Server) string {
	for _, s := range with(servers, leads) {
		if synced := s.Numbers["synced_followers"]; synced > 0 && synced == s.Numbers["quorum_size"]-1 {
			return " But the leader still has all its followers, so this server may only be out of this machine's reach."
		}
	}
	return ""
}

// silent explains a server that accepts connections but does not respond.
func silent(s *Server, servers []Server, meaning string) Finding {
	remedy := "check the machine for memory pressure, disk errors (dmesg) and a stopped process (kill -CONT PID), " +
		"then restart the server. If its log says that the event loop is stuck, " + whenRestartIsSafe
	if slices.ContainsFunc(servers, func(other Server) bool { return other.State != Silent }) {
		meaning += leadersView(servers) + " If this is its client port, and no proxy holds the connection back, " +
			"the process or its machine is stalled."
	} else {
		meaning = "No server responded, so a proxy that waits to detect the protocol, such as Istio's, may be in " +
			"front of healthy servers. Without one, the process or its machine is stalled, or this is no client port."
		remedy = "before any restart, run doctor on the server's own host or in its pod. If it responds there, declare " +
			"the port as plain TCP in the proxy (appProtocol: tcp in a Kubernetes Service). If not, " + remedy
	}
	if s.Plaintext {
		meaning = "The port may expect TLS. If it does not: " + meaning
		remedy = "if this is its secureClientPort, pass doctor --config, or --tls-ca and --tls-cert. Otherwise " + remedy
	}
	return Finding{Unresponsive, s.Name, "accepts connections but does not respond: " + s.Why, meaning, remedy}
}
