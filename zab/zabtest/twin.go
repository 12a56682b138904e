package zabtest

import (
	"errors"
	"reflect"
	"slices"
	"strings"

	"github.com/cockroachdb/datadriven"

	"quoll/internal/study/deep"
	"quoll/zab"
)

// One server may have a twin: a second machine with a copy of its disk, and so with its ID. Scripts
// name the twin of C as c. It comes last among the servers.

var sharedByHosts = deep.Shared{reflect.TypeFor[*setup](), reflect.TypeFor[*zab.Ensemble]()}

func (h *host) name() string {
	if h.isTwin {
		return strings.ToLower(Name(h.id))
	}
	return Name(h.id)
}

func (s *Server) name() string { return s.host.name() }

// image returns a twin that is down, with what is durable on the disk of h.
func (h *host) image() *host {
	twin := deep.Copy(h, sharedByHosts)
	twin.crash(0)
	twin.isTwin = true
	return twin
}

// twin returns the twin, or nil.
func (e *Env) twin() *Server {
	if last := e.servers[len(e.servers)-1]; len(e.servers) > len(e.ensemble.Members()) {
		return last
	}
	return nil
}

func (s *Script) copyDisk(_ *datadriven.TestData, on []*Server) error {
	e, from := s.env, on[0]
	if e.twin() != nil {
		return errors.New("a script can copy only one disk, once")
	}
	twin := &Server{env: e, host: *from.host.image(), records: slices.Clone(from.records[:from.Disk.synced])}
	e.checker.Copy(&from.Subject, &twin.Subject)
	e.servers = append(e.servers, twin)
	e.logf("%s is a copy of the disk of %s, at %s", twin.name(), from.name(), Z(twin.Position()))
	return nil
}

// id returns the ID of the server with index i.
func (sp *Space) id(i int) zab.ServerID {
	if i == sp.twin {
		return sp.twinID
	}
	return zab.ServerID(i + 1)
}

func (sp *Space) name(i int) string { return (&host{id: sp.id(i), isTwin: i == sp.twin}).name() }

// linked returns the index of the machine at the other end of the link that i has under an ID.
func (sp *Space) linked(i int, id zab.ServerID) int {
	if id == sp.twinID && sp.to.inbox[i][sp.twin] != noLink {
		return sp.twin
	}
	return int(id - 1)
}

// displacesCopy reports whether i would take the place of its other copy at the leader j.
func (sp *Space) displacesCopy(i, j int) bool {
	other := sp.twin + int(sp.twinID-1) - i
	return sp.id(i) == sp.twinID && sp.from.inbox[j][other] != noLink
}

// The arguments of doCopy.
const (
	copyDisk = iota
	startCopy
)

// expandTwin copies the disk, or starts the copy, if the twin is still down.
func (sp *Space) expandTwin() {
	switch twin := sp.summary(sp.twin); {
	case twin.up:
	case twin.position == 0:
		if !sp.summary(int(sp.twinID - 1)).lost {
			sp.try(doCopy, sp.twin, copyDisk)
		}
	case sp.coversCopy(twin.position):
		sp.try(doCopy, sp.twin, startCopy)
	}
}

// coversCopy reports whether the guarantee covers starting a copy at this position: the informed
// others are a quorum of every list in force, and no uninformed server has an epoch that it leads.
func (sp *Space) coversCopy(position zab.Zxid) bool {
	isInformed := func(s *summary) bool { return !s.lost && s.watermarks.Of(sp.twinID) > position }
	informed := sp.serversThat(isInformed)
	informed.Remove(sp.twinID)
	unaware := sp.serversThat(func(s *summary) bool { return s.role == zab.Leading && s.epoch != 0 && !isInformed(s) })
	lacksQuorum := func(l voterList) bool { return !Quorum(l.voters, informed) }
	return unaware.Len() == 0 && !slices.ContainsFunc(sp.outcomes.Values[sp.from.outcome].inForce, lacksQuorum)
}

// addTwin gives the Space the twin of the script, or room for that of Bounds.Copy.
func (sp *Space) addTwin(s *Script) error {
	twin, original := s.env.twin(), s.named(sp.bounds.Copy)
	switch {
	case twin != nil && sp.bounds.Copy != "" && sp.bounds.Copy != Name(twin.ID):
		return errors.New("the script has copied another disk, and there can be only one copy")
	case twin != nil:
		sp.twin, sp.twinID = sp.n-1, twin.ID
	case sp.bounds.Copy == "":
	case original == nil:
		return errors.New("copy must name a server of the ensemble, as in copy=C")
	case sp.n == maxServers:
		return errors.New("a search has no room for a copy beside so many servers")
	default:
		sp.twin, sp.twinID = sp.n, original.ID
		sp.n++
	}
	return nil
}
