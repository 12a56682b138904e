package metrics

import "time"

// Role is the current role of an ensemble member.
type Role struct {
	Looking  bool // for a leader
	Leads    bool
	Observes bool
	Serves   bool   // clients
	Number   uint64 // changes whenever the server enters a new role
}

// Roles times elections, synchronization and unavailability. It is not safe for concurrent use.
type Roles struct {
	set       *Set
	role      Role
	looking   time.Time // since when this server has looked for a leader
	unserved  time.Time // since when it does not serve
	following time.Time // since when it has known a leader
}

// Start records that the server has started and is looking for a leader.
func (r *Roles) Start(set *Set, now time.Time) {
	*r = Roles{set: set, role: Role{Looking: true}, looking: now, unserved: now}
	set.Lookings.Add(1)
	set.Causes.Add("start")
}

// Change records a new role. cause says why the server left the previous one.
func (r *Roles) Change(to Role, cause string, now time.Time) {
	if to.Number != r.role.Number && !to.Looking && !r.role.Looking { // the election was too short to be observed
		r.Change(Role{Looking: true, Number: to.Number}, cause, now)
	}
	from := r.role
	r.role = to
	switch {
	case to.Looking && !from.Looking:
		r.looking = now
		r.set.Lookings.Add(1)
		r.set.Causes.Add(cause)
	case !to.Looking && from.Looking:
		r.following = now
		r.set.Elections.Time(now.Sub(r.looking), 1)
	}
	switch {
	case to.Serves && !from.Serves:
		r.set.Unavailable.Time(now.Sub(r.unserved), 1)
		switch {
		case to.Leads:
		case to.Observes:
			r.set.ObserverSynced.Time(now.Sub(r.following), 1)
		default:
			r.set.Synced.Time(now.Sub(r.following), 1)
		}
	case from.Serves && !to.Serves:
		r.unserved = now
	}
}
