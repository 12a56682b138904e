package opscmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"strconv"
	"strings"
	"text/tabwriter"
	"time"

	"quoll/cmd/internal/cli"
	"quoll/config"
	"quoll/transport/client"
	"quoll/transport/fourletter"
	"quoll/transport/wire"
)

// memberCmd lists and changes the members of a running ensemble. Each change is a reconfig request;
// the command orders them so that a new server never costs the ensemble its quorum.
type memberCmd struct {
	cli.Target
	Wait    time.Duration `default:"10m" help:"How long to wait for a new server to sync."`
	Replace []string      `placeholder:"N" help:"With add: remove these servers in the same change that makes the new ones voters."`
	Action  string        `arg:"" enum:"list,add,remove,promote,demote" default:"list" help:"list, add, remove, promote (observer to voter) or demote (voter to observer)."`
	Servers []string      `arg:"" optional:"" help:"With add: N=HOST:PORT:PORT[:observer][;CLIENTPORT], as in a server.N line. Otherwise server IDs."`
}

// Validate is called by the command line's parser.
func (cmd *memberCmd) Validate() error {
	switch {
	case cmd.Action == "list" && len(cmd.Servers) > 0:
		return fmt.Errorf("list takes no servers; did you mean member add %s?", cmd.Servers[0])
	case cmd.Action != "list" && len(cmd.Servers) == 0:
		return errors.New("expected at least one server")
	case cmd.Action != "add" && len(cmd.Replace) > 0:
		return errors.New("--replace requires add")
	}
	for _, text := range cmd.Servers {
		var err error
		if cmd.Action == "add" {
			_, err = parseMember(text, defaultClientPort)
		} else {
			err = checkNumber(text)
		}
		if err != nil {
			return err
		}
	}
	for _, number := range cmd.Replace {
		if err := checkNumber(number); err != nil {
			return err
		}
	}
	return cmd.Target.Validate()
}

func checkNumber(text string) error {
	if _, err := strconv.ParseUint(text, 10, 63); err != nil {
		return fmt.Errorf("%q is not a server ID; quoll member list shows them", text)
	}
	return nil
}

// member is one server.N line of the membership.
type member struct {
	Number  string `json:"number"`
	Role    string `json:"role"`    // participant or observer
	Address string `json:"address"` // host:port:port
	Clients string `json:"clients"` // host:port; the host is optional
	State   string `json:"state"`   // the mode that the server reports

	PendingChange string `json:"pendingChange,omitempty"` // on the leader: what a change through zoo.cfg is waiting for
}

const (
	voter    = "participant"
	observer = "observer"
)

// parseMember parses N=HOST:PORT:PORT[:ROLE][;CLIENTS], with an optional "server." prefix.
func parseMember(text, clientPort string) (member, error) {
	number, value, ok := strings.Cut(strings.TrimPrefix(strings.TrimSpace(text), "server."), "=")
	if _, err := strconv.ParseUint(number, 10, 63); !ok || err != nil {
		return member{}, fmt.Errorf("%q: expected N=HOST:PORT:PORT, as in 4=zoo4:2888:3888", text)
	}
	address, clients, _ := strings.Cut(value, ";")
	spec, err := config.ParseServerAddress(address)
	if err != nil {
		return member{}, err
	}
	m := member{Number: number, Role: voter, Address: spec.LinkAddress() + ":" + strconv.Itoa(spec.ElectionPort), Clients: clients}
	if spec.Observer {
		m.Role = observer
	}
	m.Clients = cmp.Or(m.Clients, clientPort)
	return m, nil
}

// sharedClientPort returns the client port of server lines that name none. If the command has
// reached a member directly, the others probably use the same clientPort.
func sharedClientPort(lines, connected string) string {
	host, port, _ := net.SplitHostPort(connected)
	if strings.Contains(lines, "="+net.JoinHostPort(host, "")) {
		return port
	}
	return defaultClientPort
}

var defaultClientPort = strings.TrimPrefix(config.DefaultClientAddress, ":")

// line returns the server.N line.
func (m *member) line() string {
	return "server." + m.Number + "=" + m.Address + ":" + m.Role + ";" + m.Clients
}

// clientAddress returns the address for clients. Its host defaults to the server's.
func (m *member) clientAddress() string {
	host, port, err := net.SplitHostPort(m.Clients)
	if err != nil {
		host, port = "", m.Clients
	}
	if ip := net.ParseIP(host); host == "" || ip != nil && ip.IsUnspecified() {
		spec, _ := config.ParseServerAddress(m.Address) // validated by parseMember
		host = spec.Host
	}
	return net.JoinHostPort(host, port)
}

// members is the membership with its version, which makes a change fail if another one came first.
type members struct {
	list       []member
	version    int64
	clientPort string // for server lines without one
}

func loadMembers(ctx context.Context, s *client.Client) (*members, error) {
	text, _, err := s.Data(ctx, cli.ConfigPath)
	if err != nil {
		return nil, err
	}
	all := &members{version: -1, clientPort: sharedClientPort(string(text), s.Server())}
	for line := range strings.Lines(string(text)) {
		line = strings.TrimSpace(line)
		if version, ok := strings.CutPrefix(line, "version="); ok {
			all.version, _ = strconv.ParseInt(version, 16, 64)
		}
		if strings.HasPrefix(line, "server.") {
			m, err := parseMember(line, all.clientPort)
			if err != nil {
				return nil, fmt.Errorf("%s: %w", cli.ConfigPath, err)
			}
			all.list = append(all.list, m)
		}
	}
	if len(all.list) == 0 {
		return nil, errors.New("this server is standalone; to make it an ensemble that can grow, add standaloneEnabled=false and its own server.N line to zoo.cfg")
	}
	return all, nil
}

func (all *members) number(n string) (*member, error) {
	if i := slices.IndexFunc(all.list, func(m member) bool { return m.Number == n }); i >= 0 {
		return &all.list[i], nil
	}
	return nil, fmt.Errorf("server %s is not a member; quoll member list shows the members", n)
}

// Run performs the command.
func (cmd *memberCmd) Run(c *cli.Console) error {
	return cmd.Within(c, 0, func(ctx context.Context, s *client.Client) error {
		all, err := loadMembers(ctx, s)
		if err != nil {
			return err
		}
		switch cmd.Action {
		case "add":
			err = cmd.add(ctx, c, s, all)
		case "remove":
			err = cmd.remove(ctx, s, all)
		case "promote":
			err = cmd.give(ctx, s, all, voter)
		case "demote":
			err = cmd.give(ctx, s, all, observer)
		}
		if err != nil {
			return err
		}
		if all, err = loadMembers(ctx, s); err != nil {
			return err
		}
		return cmd.show(c, all)
	})
}

// show prints the members with the mode that each one reports, and any change that is waiting.
func (cmd *memberCmd) show(c *cli.Console, all *members) error {
	pending := ""
	for i := range all.list {
		m := &all.list[i]
		status := cmd.status(c, m)
		m.State, m.PendingChange = cmp.Or(status.Mode, "does not serve"), status.PendingChange
		pending = cmp.Or(pending, status.PendingChange)
	}
	if cmd.Output == "json" {
		return c.JSON(all.list)
	}
	w := tabwriter.NewWriter(c.Out, 0, 0, 2, ' ', 0)
	fmt.Fprintln(w, "SERVER\tROLE\tADDRESS\tCLIENTS\tSTATE")
	for i := range all.list {
		m := &all.list[i]
		fmt.Fprintf(w, "%s\t%s\t%s\t%s\t%s\n", m.Number, m.Role, m.Address, m.clientAddress(), m.State)
	}
	if pending != "" {
		fmt.Fprintf(w, "\nA membership change in zoo.cfg is waiting: %s\n", printable(pending))
	}
	return w.Flush()
}

// status returns a member's reply to srvr. Its Mode is empty if the member is not serving.
func (cmd *memberCmd) status(c *cli.Console, m *member) fourletter.Srvr {
	question := fourLetterCmd{Timeout: 2 * time.Second, Word: "srvr", Server: m.clientAddress(), TLSFlags: cmd.TLSFlags}
	answer, err := question.ask(c)
	if err != nil {
		return fourletter.Srvr{}
	}
	return fourletter.ReadSrvr(answer)
}

// add first lets new servers sync as observers, which does not affect the quorum. Once they serve,
// they get their final role.
func (cmd *memberCmd) add(ctx context.Context, c *cli.Console, s *client.Client, all *members) error {
	var learners, wanted []string
	var added []member
	for _, text := range cmd.Servers {
		m, err := parseMember(text, all.clientPort)
		if err != nil {
			return err
		}
		if old, _ := all.number(m.Number); old != nil {
			return fmt.Errorf("server %s is already a member, as %s; use promote or demote to change its role", m.Number, old.line())
		}
		wanted = append(wanted, m.line())
		m.Role = observer
		learners, added = append(learners, m.line()), append(added, m)
	}
	for _, n := range cmd.Replace {
		if _, err := all.number(n); err != nil {
			return err
		}
	}
	if err := cmd.change(ctx, s, all, learners, nil); err != nil {
		return err
	}
	if err := cmd.awaitServing(ctx, c, added); err != nil {
		return err
	}
	if slices.Equal(learners, wanted) && len(cmd.Replace) == 0 {
		return nil
	}
	all, err := loadMembers(ctx, s)
	if err != nil {
		return err
	}
	return cmd.change(ctx, s, all, wanted, cmd.Replace)
}

func (cmd *memberCmd) awaitServing(ctx context.Context, c *cli.Console, added []member) error {
	ctx, cancel := context.WithTimeout(ctx, cmd.Wait)
	defer cancel()
	for i := range added {
		m := &added[i]
		for told := false; cmd.status(c, m).Mode == ""; told = true {
			if !told {
				fmt.Fprintf(c.Err, "server %s added as an observer; waiting for it to serve clients at %s\n", m.Number, m.clientAddress())
			}
			select {
			case <-ctx.Done():
				return fmt.Errorf("server %s does not serve clients at %s. It remains an observer, which does not affect the quorum. Start it and run "+
					"quoll member promote %s, or remove it with quoll member remove %s", m.Number, m.clientAddress(), m.Number, m.Number)
			case <-time.After(200 * time.Millisecond): // polling interval
			}
		}
	}
	return nil
}

func (cmd *memberCmd) remove(ctx context.Context, s *client.Client, all *members) error {
	for _, n := range cmd.Servers {
		if _, err := all.number(n); err != nil {
			return err
		}
	}
	return cmd.change(ctx, s, all, nil, cmd.Servers)
}

// give changes the role of servers.
func (cmd *memberCmd) give(ctx context.Context, s *client.Client, all *members, role string) error {
	var lines []string
	for _, n := range cmd.Servers {
		m, err := all.number(n)
		if err != nil {
			return err
		}
		if m.Role == role {
			return fmt.Errorf("server %s is already %s", n, map[string]string{voter: "a participant", observer: "an observer"}[role])
		}
		m.Role = role
		lines = append(lines, m.line())
	}
	return cmd.change(ctx, s, all, lines, nil)
}

// change sends one reconfig request, conditional on the version of all.
func (cmd *memberCmd) change(ctx context.Context, s *client.Client, all *members, joining, leaving []string) error {
	r := wire.ReconfigRequest{ConfigID: all.version}
	if len(joining) > 0 {
		r.Joining = []byte(strings.Join(joining, ","))
	}
	if len(leaving) > 0 {
		r.Leaving = []byte(strings.Join(leaving, ","))
	}
	_, _, err := s.Reconfig(ctx, r)
	refusal, ok := errors.AsType[*client.Error](err)
	if !ok {
		return err
	}
	text, known := map[wire.Code]string{
		wire.NewConfigNoQuorum:  "too few of the new voters are running and in sync to form a quorum. Start them first; the leader's log names them",
		wire.ReconfigInProgress: "another membership change is in progress. Try again when it has finished",
		wire.ReconfigDisabled:   "dynamic reconfiguration is disabled. Set reconfigEnabled=true in zoo.cfg on all servers and restart them one at a time",
		wire.BadVersion:         "the membership has changed in the meantime. Check quoll member list and try again",
		wire.NoAuth:             "not allowed. Authenticate as the superuser, for example with --auth digest:super:PASSWORD",
		wire.BadArguments:       "the leader rejected the new membership; see its log for the reason",
	}[refusal.Code]
	if !known {
		return err
	}
	return cli.ExplainAs(text, err)
}
