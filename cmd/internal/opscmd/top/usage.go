package top

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"quoll/transport/fourletter"
)

// Usage is the load between two readings. Rates are per second and times are in ms. Lists are
// sorted by descending load and omit unused subtrees and operations. A value that the servers do
// not report is nil.
type Usage struct {
	Servers    []Server    `json:"servers"`
	Clients    []Client    `json:"clients"`
	Subtrees   []Subtree   `json:"subtrees"`
	Operations []Operation `json:"operations"`
}

// Server is the load on one server. Servers keep the order in which they were given.
type Server struct {
	Name     string   `json:"server"`
	Mode     string   `json:"mode"`
	Requests float64  `json:"requests"`
	Answers  float64  `json:"answers"` // watch events included
	Waiting  float64  `json:"waiting"` // requests, now
	Clients  float64  `json:"clients"` // now
	Watches  *float64 `json:"watches"` // now
	Read     *float64 `json:"read_ms"`
	Write    *float64 `json:"write_ms"`
}

// Client is one connection.
type Client struct {
	Address  string   `json:"client"`
	Session  string   `json:"session"`
	Server   string   `json:"server"`
	Requests float64  `json:"requests"`
	Answers  float64  `json:"answers"`
	Waiting  float64  `json:"waiting"`
	Watches  *float64 `json:"watches,omitempty"`
	Average  float64  `json:"average_ms"` // since it has connected
	Longest  float64  `json:"longest_ms"`
	Last     string   `json:"last"`
}

// Subtree is a top-level znode and its descendants.
type Subtree struct {
	Name         string  `json:"subtree"`
	Reads        float64 `json:"reads"`
	ReadBytes    float64 `json:"read_bytes"`
	Writes       float64 `json:"writes"`
	WrittenBytes float64 `json:"written_bytes"`
}

// Operation is a kind of request.
type Operation struct {
	Name string  `json:"operation"`
	Rate float64 `json:"requests"`
}

// Compare returns the usage between two readings of the same servers.
func Compare(before, now []Reading) Usage {
	u := Usage{Servers: []Server{}, Clients: []Client{}, Subtrees: []Subtree{}, Operations: []Operation{}}
	subtrees, operations := map[string]Subtree{}, map[string]float64{}
	for i := range now {
		s := &span{now: &now[i]}
		if i < len(before) && before[i].Mode != "" {
			s.before = &before[i]
		} else {
			s.before = s.now // nothing is known to have happened
		}
		u.Servers = append(u.Servers, s.server())
		u.Clients = append(u.Clients, s.clients()...)
		s.subtrees(subtrees)
		s.operations(operations)
	}
	slices.SortFunc(u.Clients, func(a, b Client) int {
		return cmp.Or(cmp.Compare(b.Requests+b.Answers, a.Requests+a.Answers), cmp.Compare(value(b.Watches), value(a.Watches)),
			cmp.Compare(a.Address, b.Address), cmp.Compare(a.Server, b.Server))
	})
	maps.DeleteFunc(subtrees, func(_ string, t Subtree) bool { return t.Reads+t.Writes == 0 })
	u.Subtrees = slices.AppendSeq(u.Subtrees, maps.Values(subtrees))
	slices.SortFunc(u.Subtrees, func(a, b Subtree) int {
		return cmp.Or(cmp.Compare(b.Reads+b.Writes, a.Reads+a.Writes), cmp.Compare(a.Name, b.Name))
	})
	for name, rate := range operations {
		if rate > 0 {
			u.Operations = append(u.Operations, Operation{name, rate})
		}
	}
	slices.SortFunc(u.Operations, func(a, b Operation) int {
		return cmp.Or(cmp.Compare(b.Rate, a.Rate), cmp.Compare(a.Name, b.Name))
	})
	return u
}

func value(n *float64) float64 {
	if n == nil {
		return 0
	}
	return *n
}

// span is the time between two readings of one server.
type span struct{ before, now *Reading }

// grown returns the increase of a counter. A counter that is lower than before was reset in
// between.
func grown(before, now float64) float64 {
	if now < before {
		return now
	}
	return now - before
}

// rate returns the growth of a counter per second.
func (s *span) rate(before, now float64) float64 {
	const least = 0.001 // seconds; a shorter interval gives no meaningful rate
	seconds := s.now.At - s.before.At
	if seconds < least {
		return 0
	}
	return max(0, grown(before, now)/seconds)
}

// number returns the growth per second of a counter in mntr.
func (s *span) number(name string) float64 {
	if _, known := s.before.Numbers[name]; s.before.Numbers == nil || (s.before.Partial && !known) {
		return 0
	}
	return s.rate(s.before.Numbers[name], s.now.Numbers[name])
}

// latency returns the average of a mntr summary over the span, or nil if it has no new samples.
func (s *span) latency(name string) *float64 {
	n := s.number("cnt_" + name)
	if n == 0 {
		return nil
	}
	average := s.number("sum_"+name) / n
	return &average
}

func (s *span) server() Server {
	r := s.now
	out := Server{
		Name: r.Server, Mode: r.Mode, Waiting: r.Waiting, Clients: r.Clients,
		Requests: s.rate(s.before.Received, r.Received), Answers: s.rate(s.before.Sent, r.Sent),
		Read: s.latency("readlatency"), Write: s.latency("updatelatency"),
	}
	if n, ok := r.Numbers["watch_count"]; ok {
		out.Watches = &n
	}
	return out
}

func (s *span) clients() (all []Client) {
	for address, c := range s.now.Connections {
		if c.Session == "" {
			continue // a connection without a session, such as our own four-letter word
		}
		before, known := s.before.Connections[address]
		if s.before.Connections == nil || (s.before.Partial && !known) {
			before = c // cons was refused or cut in the earlier reading
		} else if known && before.Session != c.Session && before.Session != "" {
			before = Connection{} // another client has got the same port
		}
		one := Client{
			Address: address, Session: c.Session, Server: s.now.Server, Waiting: c.Waiting, Average: c.Average, Longest: c.Longest, Last: c.Last,
			Requests: s.rate(before.Received, c.Received), Answers: s.rate(before.Sent, c.Sent),
		}
		if s.now.Watches != nil {
			n := s.now.Watches[c.Session]
			one.Watches = &n
		}
		all = append(all, one)
	}
	return all
}

// subtrees adds the traffic of each subtree. Reads are those of a server's own clients. Writes are made on every server, so
// the server that has made the most of them counts.
func (s *span) subtrees(all map[string]Subtree) {
	for name := range s.now.Numbers {
		label, isRead := strings.CutSuffix(name, "_read_per_namespace")
		if !isRead {
			var isWrite bool
			label, isWrite = strings.CutSuffix(name, "_write_per_namespace")
			if !isWrite {
				continue
			}
		}
		label, ok := strings.CutPrefix(label, "cnt_")
		if !ok {
			continue
		}
		sum := "sum_" + strings.TrimPrefix(name, "cnt_")
		path := pathOf(label)
		t := all[path]
		t.Name = path
		if isRead {
			t.Reads += s.number(name)
			t.ReadBytes += s.number(sum)
		} else {
			t.Writes = max(t.Writes, s.number(name))
			t.WrittenBytes = max(t.WrittenBytes, s.number(sum))
		}
		all[path] = t
	}
}

// pathOf returns the path of a subtree whose name mntr has escaped. Other names begin with a slash already.
func pathOf(label string) string {
	label = fourletter.Label(label)
	if strings.HasPrefix(label, "/") {
		return label
	}
	return "/" + label
}

// operations adds the requests of each kind. A ZooKeeper before 3.10 counts reads and writes only.
func (s *span) operations(all map[string]float64) {
	detailed := false
	for name := range s.now.Numbers {
		if op, ok := strings.CutPrefix(name, "op_count_"); ok && op != "total" {
			all[op] += s.number(name)
			detailed = true
		}
	}
	if detailed {
		return
	}
	for op, name := range map[string]string{"read": "cnt_readlatency", "write": "cnt_updatelatency"} {
		if _, ok := s.now.Numbers[name]; ok {
			all[op] += s.number(name)
		}
	}
}
