package admin

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"time"

	"quoll/internal/stamp"
	"quoll/transport/fourletter"
	"quoll/transport/metrics"
	"quoll/transport/peers"
)

// Neighbour is a Source that can query the other servers of its ensemble.
type Neighbour interface {
	member
	// Ask sends srvr to a server's client port and returns the response.
	Ask(ctx context.Context, m *MemberStatus) (string, error)
}

// Inquirer is a Neighbour that can also send diag, which names a server's release.
type Inquirer interface {
	AskDiag(ctx context.Context, m *MemberStatus) (string, error)
}

// ErrNoClientPort is returned by Ask if the server's client port is unknown.
var ErrNoClientPort = errors.New("client port unknown: append it to the server.N line in zoo.cfg, for example ;2181")

const (
	overviewTTL  = time.Second            // how long a response is cached
	queryTimeout = 800 * time.Millisecond // timeout for querying another server
)

// health is the overall state shown at the top of the page.
type health string

const (
	healthy     health = "good" // all servers serve clients
	degraded    health = "poor" // some do not
	unavailable health = "bad"  // this one does not
)

// Server states other than a Mode.
const (
	stateLooking     = "looking" // it responds, but has no leader or a slow disk
	stateUnreachable = "gone"    // it does not respond
	stateUnknown     = "unknown" // it cannot be queried
)

// overview is what the page shows: the ensemble as this server sees it now.
type overview struct {
	At       int64        `json:"at"` // ms since 1970
	Self     int64        `json:"self"`
	Health   health       `json:"health"`
	Text     string       `json:"text"`
	Servers  []serverView `json:"servers"`
	Here     localView    `json:"here"`
	Subtrees []subtree    `json:"subtrees"` // the largest first

	Peers []fourletter.Peer `json:"peers,omitempty"`
}

// serverView is one server.
type serverView struct {
	ID       int64  `json:"id"`
	Host     string `json:"host"`
	Port     int    `json:"client_port,omitempty"`
	Observer bool   `json:"observer"`
	State    string `json:"state"` // a Mode, looking, gone or unknown
	Why      string `json:"why,omitempty"`

	Zxid     string  `json:"zxid,omitempty"`
	Behind   int64   `json:"behind"` // txns; -1: an epoch or more
	Clients  int64   `json:"clients"`
	Waiting  int64   `json:"waiting"`
	Received int64   `json:"received"` // requests since the start
	Average  float64 `json:"average"`  // ms
	Longest  int64   `json:"longest"`  // ms
	Znodes   int64   `json:"znodes"`
	Version  string  `json:"version,omitempty"`
	Release  string  `json:"release,omitempty"` // empty for ZooKeeper

	zxid      uint64
	diagnosis fourletter.Diagnosis // empty unless it is Quoll, and serves clients or this page
}

func (s *serverView) responds() bool { return s.State != stateUnreachable && s.State != stateUnknown }

func (s *serverView) serves() bool { return s.responds() && s.State != stateLooking }

// localView holds the details that are available only for this server.
type localView struct {
	UptimeMs   int64   `json:"uptime"`
	Sessions   int     `json:"sessions"`
	Ephemerals int     `json:"ephemerals"`
	Watches    int     `json:"watches"`
	Bytes      int64   `json:"bytes"`
	DiskFree   float64 `json:"disk_free"` // the minimum over its disks; 0 if unknown
	Reads      float64 `json:"reads"`     // p99 read latency in ms over the last minute or two; -1 without reads
	Writes     float64 `json:"writes"`
}

// subtree is a top-level znode. Clients have chosen the name.
type subtree struct {
	Name   string  `json:"name"`
	Znodes float64 `json:"znodes"`
	Bytes  float64 `json:"bytes"`
}

// overviewCache shares the other servers' responses among all browsers, and the text among viewers
// with the same key.
type overviewCache struct {
	mu       sync.Mutex
	at       time.Time
	ensemble *overview // before measure
	key      string
	text     []byte // nil if it is older than ensemble
}

func (w *Words) overview(out http.ResponseWriter, r *http.Request) {
	viewer, c := w.viewerOf(r), &w.overviews
	c.mu.Lock()
	defer c.mu.Unlock()
	if time.Since(c.at) >= overviewTTL {
		c.ensemble, c.text = w.buildOverview(), nil
		c.at = time.Now()
	}
	if c.text == nil || c.key != viewer.Key() {
		o := *c.ensemble
		o.measure(viewer.Metrics())
		text, err := json.Marshal(o)
		if err != nil {
			http.Error(out, err.Error(), http.StatusInternalServerError)
			return
		}
		c.key, c.text = viewer.Key(), text
	}
	out.Header().Set("Content-Type", "application/json")
	out.Header().Set("X-Content-Type-Options", "nosniff")
	out.Header().Set("Cache-Control", "no-store")
	_, _ = out.Write(c.text) // an error means that the client is gone
}

// buildOverview queries all servers.
func (w *Words) buildOverview() *overview {
	status := w.source.Status()
	o := &overview{At: time.Now().UnixMilli(), Self: int64(status.Config.ServerID), Here: localViewOf(&status)}

	var members []MemberStatus
	neighbour, asks := w.source.(Neighbour)
	if asks {
		members = neighbour.Members()
	}
	if !slices.ContainsFunc(members, func(m MemberStatus) bool { return m.ID == o.Self }) {
		members = append([]MemberStatus{{ID: o.Self, Observer: status.Config.Observer}}, members...)
	}

	o.Servers = make([]serverView, len(members))
	ctx, cancel := context.WithTimeout(context.Background(), queryTimeout)
	defer cancel()
	var asked sync.WaitGroup
	for i := range members {
		m := &members[i]
		if m.ID == o.Self {
			o.Servers[i] = w.ownView(&status)
			o.Peers = o.Servers[i].diagnosis.Peers
		} else {
			asked.Go(func() {
				response, err := neighbour.Ask(ctx, m)
				o.Servers[i] = parseView(response, err)
				o.Servers[i].diagnosis = w.diagnosisOf(ctx, m, o.Servers[i].Version)
				o.Servers[i].Release = o.Servers[i].diagnosis.Release
			})
		}
	}
	asked.Wait()

	for i := range members {
		s := &o.Servers[i]
		s.ID = members[i].ID
		s.Observer = members[i].Observer
		s.Host, _, _ = net.SplitHostPort(members[i].QuorumAddress)
		s.Port = clientPortOf(&members[i], s, &status)
	}

	o.computeLag()
	o.assessHealth()
	o.assessNetwork()
	return o
}

// clientPortOf returns a member's client port, or 0 if it is unknown. If its server line names
// none, it was queried at this server's port.
func clientPortOf(m *MemberStatus, view *serverView, here *Status) int {
	_, text, _ := net.SplitHostPort(m.ClientAddress)
	if port, _ := strconv.Atoi(text); port > 0 {
		return port
	}
	if !view.responds() {
		return 0
	}
	return cmp.Or(max(0, here.Config.ClientPort), max(0, here.Config.SecureClientPort))
}

func localViewOf(s *Status) localView {
	return localView{
		UptimeMs:   s.Uptime.Milliseconds(),
		Sessions:   s.Sessions,
		Ephemerals: s.Ephemerals,
		Watches:    s.WatchCount,
		Bytes:      s.DataSize,
		Reads:      -1,
		Writes:     -1,
	}
}

// ownView describes this server as parseView does the others.
func (w *Words) ownView(s *Status) serverView {
	v := serverView{
		State:    string(s.Mode),
		Clients:  int64(s.Connections),
		Waiting:  s.Outstanding,
		Received: s.Received,
		Average:  s.Latency.Avg,
		Longest:  s.Latency.Max,
		Znodes:   int64(s.NodeCount),
		zxid:     s.Zxid,
	}
	v.Version, _, _ = strings.Cut(w.version, ",")
	v.Release = stamp.Release()
	if !s.Serving {
		v.State = stateLooking
	}
	v.Why = s.whyNotServing()
	if d, ok := w.source.(Diagnoser); ok {
		v.diagnosis = d.Diagnosis()
	}
	return v
}

// diagnosisOf returns the response to diag of another server with this version, if it has one.
func (w *Words) diagnosisOf(ctx context.Context, m *MemberStatus, version string) fourletter.Diagnosis {
	if inquirer, ok := w.source.(Inquirer); ok && fourletter.IsQuoll(version) {
		response, _ := inquirer.AskDiag(ctx, m) // without it the page shows the version
		if d := fourletter.ReadDiag(response); d != nil {
			return *d
		}
	}
	return fourletter.Diagnosis{}
}

// parseView parses a Quoll or ZooKeeper server's response to srvr.
func parseView(response string, err error) (v serverView) {
	if errors.Is(err, ErrNoClientPort) {
		return serverView{State: stateUnknown, Why: err.Error()}
	}
	if err != nil {
		return serverView{State: stateUnreachable, Why: explainFailure(err)}
	}

	s := fourletter.ReadSrvr(response)
	v = serverView{
		State:    s.Mode,
		Clients:  max(0, s.Connections-1), // excluding this request's connection
		Waiting:  s.Outstanding,
		Received: s.Received,
		Average:  s.Average,
		Longest:  int64(s.Longest),
		Znodes:   s.Znodes,
		Version:  s.Version,
		zxid:     s.Zxid,
	}
	switch {
	case v.State != "":
		return v
	case fourletter.Idle(response) && strings.Contains(response, fourletter.DiskBehind):
		return serverView{State: stateLooking, Why: fourletter.DiskBehind}
	case fourletter.Idle(response) && strings.Contains(response, fourletter.LeaseRefuses):
		return serverView{State: stateLooking, Why: fourletter.LeaseRefuses}
	case fourletter.Idle(response) && strings.Contains(response, fourletter.LoopStuck):
		return serverView{State: stateLooking, Why: fourletter.LoopStuck}
	case fourletter.Idle(response):
		return serverView{State: stateLooking}
	default:
		return serverView{State: stateUnreachable, Why: fmt.Sprintf("unexpected response %.80q", response)}
	}
}

// explainFailure explains to an operator why a server did not respond.
func explainFailure(err error) string {
	if timeout, ok := errors.AsType[net.Error](err); (ok && timeout.Timeout()) || errors.Is(err, context.DeadlineExceeded) {
		return fmt.Sprintf("no response within %v", queryTimeout)
	}
	if errors.Is(err, syscall.ECONNREFUSED) {
		return "connection refused: the process is not running or not accepting clients"
	}
	return err.Error()
}

// computeLag computes each server's lag behind the most advanced one. The servers respond at
// slightly different times, so under heavy write load all of them appear to lag a little.
func (o *overview) computeLag() {
	last := uint64(0)
	for i := range o.Servers {
		last = max(last, o.Servers[i].zxid)
	}
	const epoch = 1 << 32 // the zxids of an epoch span at least this range
	for i := range o.Servers {
		s := &o.Servers[i]
		if !s.serves() {
			continue
		}
		s.Zxid = "0x" + strconv.FormatUint(s.zxid, 16)
		s.Behind = -1
		if last-s.zxid < epoch {
			s.Behind = int64(last - s.zxid)
		}
	}
}

// assessHealth summarizes the ensemble's health from this server's point of view. Other servers may
// be able to reach members that this one cannot.
func (o *overview) assessHealth() {
	serving := 0
	least := ""
	var without []string
	var here *serverView
	for i := range o.Servers {
		s := &o.Servers[i]
		if s.ID == o.Self {
			here = s
		}

		switch {
		case s.serves():
			serving++
		case s.State == stateUnreachable:
			without = append(without, fmt.Sprintf("Server %d is not responding.", s.ID))
		case s.State == stateUnknown:
			least = "At least "
			without = append(without, fmt.Sprintf("Server %d cannot be queried.", s.ID))
		case s.Why == fourletter.DiskBehind:
			without = append(without, fmt.Sprintf("Server %d has a slow disk.", s.ID))
		case s.Why == fourletter.LeaseRefuses:
			without = append(without, fmt.Sprintf("Server %d cannot renew its lease in time.", s.ID))
		case s.Why == fourletter.LoopStuck:
			without = append(without, fmt.Sprintf("Server %d is stuck.", s.ID))
		default:
			without = append(without, fmt.Sprintf("Server %d has no leader.", s.ID))
		}
	}

	all := len(o.Servers)
	switch {
	case here.Why == fourletter.DiskBehind:
		o.Health = unavailable
		o.Text = "This server's disk is behind the quorum's, so it turns clients away until the disk recovers."
	case here.Why == fourletter.LeaseRefuses, here.Why == fourletter.LoopStuck:
		o.Health = unavailable
		o.Text = "This server turns clients away. " + here.Why + "."
	case here.State == string(ModeReadOnly) || !here.serves():
		o.Health = unavailable
		o.Text = "This server has no leader, so it accepts no writes. " + o.describeReach(here)
	case all == 1:
		o.Health = healthy
		o.Text = "This server is serving clients."
	case serving == all:
		o.Health = healthy
		o.Text = fmt.Sprintf("All %d servers are serving clients.", all)
	default:
		o.Health = degraded
		o.Text = fmt.Sprintf("%s%d of %d servers are serving clients. %s", least, serving, all, strings.Join(without, " "))
	}
}

// describeReach says how many voters this server can form a quorum with. That takes their peer
// ports, about which a response on the client port says nothing.
func (o *overview) describeReach(here *serverView) string {
	voters, reached := 0, 0
	var cutOff strings.Builder
	for i := range o.Servers {
		s := &o.Servers[i]
		if s.Observer {
			continue
		}
		voters++
		id := uint64(s.ID)
		peer := slices.IndexFunc(o.Peers, func(p fourletter.Peer) bool { return p.ID == id })
		failed := slices.Contains(here.diagnosis.Unreachable, id) ||
			(peer >= 0 && o.Peers[peer].Quorum.State == fourletter.ChannelBlocked)
		switch {
		case failed && s.responds():
			fmt.Fprintf(&cutOff, " Server %d is running, but its peer ports cannot be reached.", s.ID)
		case s.responds(), !failed && peer >= 0 && s.State == stateUnknown:
			reached++
		}
	}
	return fmt.Sprintf("It can reach %d of %d voters, including itself.%s", reached, voters, cutOff.String())
}

// assessNetwork warns, as quoll status does, of failed connections that clients do not notice yet.
func (o *overview) assessNetwork() {
	for i := range o.Servers {
		from := &o.Servers[i]
		matters := func(id uint64) bool {
			return slices.ContainsFunc(o.Servers, func(to serverView) bool {
				return uint64(to.ID) == id && to.serves() && (!from.Observer || !to.Observer)
			})
		}
		failed := fourletter.FailedPeers(from.diagnosis.Peers, peers.LastingFailureMs, matters)
		if o.Health == unavailable || !from.serves() || failed == nil {
			continue
		}
		o.Health = degraded
		o.Text += fmt.Sprintf(" Server %d has failed connections to servers %v.", from.ID, failed)
	}
}

// p99Millis returns the 99th percentile in ms, or -1 if there were no recent observations.
func p99Millis(m *metrics.Metric) float64 {
	for _, s := range m.Samples {
		if s.Spread == nil || s.Spread.Idle {
			continue
		}
		for _, q := range s.Spread.Quantiles {
			if q.Share == 0.99 {
				return float64(q.Value) / 1000
			}
		}
	}
	return -1
}

// shownSubtrees limits the top-level znodes on the page.
const shownSubtrees = 12

// measure takes the sizes of subtrees and disks.
func (o *overview) measure(all []metrics.Metric) {
	sizes := map[string]*subtree{}
	at := func(name string) *subtree {
		if sizes[name] == nil {
			sizes[name] = &subtree{Name: name}
		}
		return sizes[name]
	}

	for i := range all {
		switch all[i].Name {
		case "readlatency":
			o.Here.Reads = p99Millis(&all[i])
		case "updatelatency":
			o.Here.Writes = p99Millis(&all[i])
		}
		for _, s := range all[i].Samples {
			switch all[i].Name {
			case "quoll_subtree_bytes":
				at(s.Label).Bytes = s.Value
			case "quoll_subtree_znodes":
				at(s.Label).Znodes = s.Value
			case "quoll_disk_free_bytes":
				if o.Here.DiskFree == 0 || s.Value < o.Here.DiskFree {
					o.Here.DiskFree = s.Value
				}
			}
		}
	}

	o.Subtrees = make([]subtree, 0, len(sizes))
	for _, s := range sizes {
		o.Subtrees = append(o.Subtrees, *s)
	}
	slices.SortFunc(o.Subtrees, func(a, b subtree) int { return cmp.Or(cmp.Compare(b.Bytes, a.Bytes), cmp.Compare(a.Name, b.Name)) })
	o.Subtrees = o.Subtrees[:min(len(o.Subtrees), shownSubtrees)]
}
