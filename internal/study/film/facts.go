package film

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
)

// LostWrite is the claim that holds if a frame has a lost write.
const LostWrite = "lost write"

// Facts returns what is true in frame to, and what has happened since frame from. Lessons and
// scenarios make their claims about these.
func (f *Film) Facts(from, to int) (all []string) {
	add := func(format string, args ...any) { all = append(all, strings.TrimSpace(fmt.Sprintf(format, args...))) }
	for _, i := range f.Frames[to].Servers {
		s := &f.Servers[i]
		add("%s is %s %s", s.Name, s.Role, s.Leader)
		add("%s phase %s", s.Name, s.Phase)
		add("%s vote %s", s.Name, s.Vote)
		add("%s accepted %d", s.Name, s.Accepted)
		add("%s current %d", s.Name, s.Current)
		add("%s voters %s", s.Name, s.Voters)
		add("%s snapshot %s", s.Name, s.Snapshot)
		for _, e := range s.Log {
			add("%s has %s %s %s", s.Name, e.Zxid, e.State, e.Text)
		}
		for _, znode := range s.Znodes {
			add("%s shows %s", s.Name, znode)
		}
	}
	for _, i := range f.Frames[to].Clients {
		c := &f.Clients[i]
		add("%s is %s %s", c.Name, c.State, c.Server)
		for _, op := range c.Waiting {
			add("%s awaits %s", c.Name, op)
		}
		if c.Lock != "" {
			add("%s holds %s", c.Name, c.Lock)
		}
	}
	for _, frame := range f.Frames[from+1 : to+1] {
		for _, e := range frame.Events {
			add("%s %s %s", e.Who, e.Kind, strings.Join(e.Args, " "))
		}
	}
	for _, m := range f.Messages {
		if m.Sent > from && m.Sent <= to {
			add("%s sent %s %s", m.From, m.To, m.Text)
		}
	}
	for _, v := range f.Violations {
		if v.Frame <= to {
			add("violated %s", v.Check)
		}
	}
	if f.Frames[to].LostWrite != "" {
		add(LostWrite)
	}
	return all
}

// Implied returns what follows from the facts of a frame. Those name only the furthest state
// of a log entry, and a znode only together with its data.
func (f *Film) Implied(frame int) (all []string) {
	for _, i := range f.Frames[frame].Servers {
		s := &f.Servers[i]
		for _, e := range s.Log {
			add := func(state string) { all = append(all, fmt.Sprintf("%s has %s %s %s", s.Name, e.Zxid, state, e.Text)) }
			add("appended")
			if e.State != "appended" && !e.Unsynced {
				add("durable")
			}
			if e.State == "applied" {
				add("committed")
			}
		}
		for _, znode := range s.Znodes {
			path, _, _ := strings.Cut(znode, "=")
			all = append(all, s.Name+" shows "+path)
		}
	}
	return all
}

// verbs are the second words of all facts about servers and clients: those of Facts, and the kinds
// of Event.
var verbs = strings.Fields(`is phase vote accepted current voters snapshot has shows awaits holds sent
	starts stops votes elected follows promised syncs truncates installs entered established serves proposes
	appends durable commits applies lostQuorum lostLeader leaves
	got unknown notified connected connecting away ended locked`)

// objects match the words that can follow some of the verbs.
var objects = map[string]*regexp.Regexp{
	"is":       regexp.MustCompile(`^(down|looking|following|observing|leading|connected|connecting|away|ended)( |$)`),
	"phase":    regexp.MustCompile(`^(election|discovery|synchronization|broadcast)$`),
	"accepted": regexp.MustCompile(`^\d+$`),
	"current":  regexp.MustCompile(`^\d+$`),
	"has":      regexp.MustCompile(`^\d+:\d+($| (appended|durable|committed|applied)( |$))`),
	"shows":    regexp.MustCompile(`^/\S*($| [^=])`),
}

// Misspelled reports whether a claim has an unknown name, verb or object. It would match no fact, so
// its negation would always hold.
func (f *Film) Misspelled(claim string) bool {
	subject, rest, _ := strings.Cut(claim, " ")
	verb, object, _ := strings.Cut(rest, " ")
	if form := objects[verb]; form != nil && object != "" && !form.MatchString(object) {
		return true
	}
	named := slices.ContainsFunc(f.Servers, func(s Server) bool { return s.Name == subject }) ||
		slices.ContainsFunc(f.Clients, func(c Client) bool { return c.Name == subject })
	return subject != "violated" && claim != LostWrite && (!named || !slices.Contains(verbs, verb))
}

// Holds reports whether some fact starts with the words of a claim.
func Holds(claim string, facts []string) bool {
	return slices.ContainsFunc(facts, func(fact string) bool { return strings.HasPrefix(fact+" ", claim+" ") })
}
