// Package film is a simulated run as the lab shows it: one frame for each instant at which
// something visible happened. The simulator records it, and lab/page/types.js mirrors it.
package film

// Film is a recorded run. Times are microseconds of virtual time.
type Film struct {
	Script     []string    `json:"script"` // the statements, without comments and outcomes
	Frames     []Frame     `json:"frames"`
	Servers    []Server    `json:"servers"` // every state that a server had; frames refer to them
	Clients    []Client    `json:"clients"` // likewise
	Messages   []Message   `json:"messages"`
	Violations []Violation `json:"violations"`
	Disabled   []string    `json:"disabled"`            // the rules that the script turns off
	Unchecked  []string    `json:"unchecked,omitempty"` // the checks that the script has turned off
	Trace      bool        `json:"trace,omitempty"`     // it shows a .trace file: a frame is a command, and there is no clock
	Hash       string      `json:"hash"`                // of all events; equal on every platform
}

// Frame is the state after an instant, or after a statement.
type Frame struct {
	At      int64    `json:"at"`
	Servers []int    `json:"servers"` // indices into Film.Servers
	Clients []int    `json:"clients"` // indices into Film.Clients
	Blocked []string `json:"blocked"` // "AB" means that nothing from A reaches B
	Events  []Event  `json:"events"`
	Checked int      `json:"checked"` // invariant evaluations so far

	// The first Done statements, followed by Resume, lead to exactly this frame, so a run can
	// branch here. Fixed means that it cannot: the run is over, or within an indivisible statement.
	Done   int      `json:"done"`
	Resume []string `json:"resume"`
	Fixed  bool     `json:"fixed"`

	// LostWrite describes a write that a client saw succeed and that a later leader lacks. It is set
	// only at the end of a statement.
	LostWrite string `json:"-"`
}

// Server is the state of a server. One that is down keeps what its disk holds.
type Server struct {
	Name     string   `json:"name"`
	Role     string   `json:"role"` // down, looking, following, observing or leading
	Phase    string   `json:"phase"`
	Leader   string   `json:"leader"`
	Vote     string   `json:"vote"` // the candidate in its last notification
	Accepted uint32   `json:"accepted"`
	Current  uint32   `json:"current"`
	Voters   string   `json:"voters"` // "ABC", or "ABC+ABCD" during a change
	Paused   bool     `json:"paused"`
	Held     bool     `json:"held"`     // its fsync does not return
	Snapshot string   `json:"snapshot"` // the zxid up to which a snapshot has replaced the log
	Earlier  int      `json:"earlier"`  // entries before those in Log
	Log      []Entry  `json:"log"`
	Znodes   []string `json:"znodes"`
}

// Entry is a transaction in a log.
type Entry struct {
	Zxid  string `json:"zxid"`
	Text  string `json:"text"`
	State string `json:"state"` // appended, durable, committed or applied
	// Unsynced is true if the entry is committed, but not durable on this server.
	Unsynced bool `json:"unsynced,omitempty"`
}

// Client is the state of a client.
type Client struct {
	Name    string   `json:"name"`
	Server  string   `json:"server"`
	State   string   `json:"state"` // connected, connecting, away or ended
	Waiting []string `json:"waiting"`
	Lock    string   `json:"lock"`             // the znode with which it believes that it holds a lock
	Queued  bool     `json:"queued,omitempty"` // it waits for a lock
	Last    string   `json:"last"`             // the last response or watch event
}

// Message is in flight from frame Sent until frame Ended, which is -1 if the run ends first.
type Message struct {
	From  string `json:"from"`
	To    string `json:"to"`
	Kind  string `json:"kind"`
	N     int    `json:"n"` // its number among those of this kind from From to To; 0 for a client's
	Label string `json:"label"`
	Text  string `json:"text"`
	Sent  int    `json:"sent"`
	Ended int    `json:"ended"`
	Late  bool   `json:"late"` // a partition or a delay held it up
	Lost  bool   `json:"lost"`
}

// Event is something that happened in a frame. The page has a sentence for each Kind, in which
// Args fill the placeholders.
type Event struct {
	Who  string   `json:"who"`
	Kind string   `json:"kind"`
	Rule string   `json:"rule"` // of docs/study/RULES.md, if one governs it
	Args []string `json:"args"`
}

// Violation is a check that failed.
type Violation struct {
	Frame int    `json:"frame"`
	Check string `json:"check"`
	Text  string `json:"text"`
}
