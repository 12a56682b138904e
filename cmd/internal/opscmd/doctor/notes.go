package doctor

import (
	"slices"
	"strings"

	"quoll/transport/fourletter"
)

// This file has the notes: what the operator should know, but what does not make an ensemble fail.

// Skip is a group of checks that could not be made.
type Skip struct {
	Server string `json:"server"` // one name, or several separated by commas
	Checks string `json:"checks"`
	Why    string `json:"why"`
	Remedy string `json:"remedy,omitempty"`
}

func (s Skip) String() string {
	return strings.TrimSpace(s.Server + ": " + s.Why + ", so " + s.Checks + " were not examined. " + s.Remedy)
}

// Skipped returns the checks that could not be made, except on servers that a finding reports as
// out of service.
func Skipped(servers []Server, findings []Finding) (all []Skip) {
	add := func(skip Skip, applies func(*Server) bool) {
		skip.Server = names(with(servers, applies))
		if skip.Server != "" {
			all = append(all, skip)
		}
	}
	add(Skip{Checks: "its health and settings", Why: "it was not serving clients", Remedy: "Run doctor again."}, func(s *Server) bool {
		return !s.serves() && !slices.ContainsFunc(findings, func(f Finding) bool {
			return f.Problem == NoQuorum || slices.Contains(strings.Split(f.Server, ", "), s.Name)
		})
	})
	unmatched := uncounted(servers)
	servers = with(servers, (*Server).serves)
	const allow = "To allow it, set 4lw.commands.whitelist=srvr,mntr,conf in zoo.cfg and restart."
	add(Skip{
		Checks: "disks, memory, certificates, clocks, clients and settings", Why: "mntr is not in the whitelist", Remedy: allow,
	}, func(s *Server) bool { return s.Numbers == nil })
	var cuts []string
	for i := range servers {
		if why := servers[i].NumbersCut; why != "" && !slices.Contains(cuts, why) {
			cuts = append(cuts, why)
			add(Skip{Checks: "the remaining metrics", Why: why}, func(s *Server) bool { return s.NumbersCut == why })
		}
	}
	add(Skip{
		Checks: "individual settings", Why: "conf is not in the whitelist", Remedy: allow,
	}, func(s *Server) bool { return s.Numbers != nil && s.Settings == nil })
	add(Skip{
		Checks: "free disk space, certificates, clocks, the network and recent errors", Why: "Apache ZooKeeper reports less than Quoll",
	}, func(s *Server) bool { return !fourletter.IsQuoll(s.Version) })
	add(Skip{
		Checks: "znode counts", Why: "no other server of the same release was seen at the same zxid",
		Remedy: "Run doctor again when writes are rare, or after one write if there is none.",
	}, func(s *Server) bool {
		return slices.ContainsFunc(unmatched, func(u Server) bool { return u.Name == s.Name })
	})
	return all
}

// Release returns the server's release of Quoll, or "" if it has not responded to diag.
func (s *Server) Release() string {
	if !diagnosed(s) {
		return ""
	}
	return s.Diagnosis.Release
}

// Releases says which servers run which release.
func Releases(servers []Server) []string {
	return grouped(servers, func(s *Server) []string {
		if s.Release() == "" {
			return nil
		}
		return []string{"Quoll " + s.Release()}
	})
}

// Ineffective names the keys that have no effect without a second one.
func Ineffective(servers []Server) []string {
	return grouped(servers, func(s *Server) []string {
		if !diagnosed(s) {
			return nil
		}
		return s.Diagnosis.Ineffective
	})
}

// grouped returns each text once, after the names of the servers that have it.
func grouped(servers []Server, textsOf func(*Server) []string) (notes []string) {
	var texts []string
	having := map[string][]Server{}
	for i := range servers {
		for _, text := range textsOf(&servers[i]) {
			if having[text] == nil {
				texts = append(texts, text)
			}
			having[text] = append(having[text], servers[i])
		}
	}
	for _, text := range texts {
		notes = append(notes, names(having[text])+": "+text)
	}
	return notes
}
