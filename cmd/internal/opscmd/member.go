package opscmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"strconv"
	"strings"
	"text/tabwriter"
	"time"

	"quoll/cmd/internal/cli"
	"quoll/transport/client"
	"quoll/transport/fourletter"
	"quoll/transport/wire"
	"quoll/zab/membership"
)

// memberCmd lists and changes the members of a running ensemble. Each change is a reconfig request;
// the command orders them so that a new server never costs the ensemble its quorum.
type memberCmd struct {
	cli.Target
	configFlags
	Wait    time.Duration `default:"10m" help:"How long to wait for a new server to sync."`
	Replace []string      `placeholder:"N" help:"With add: remove these servers in the same change that makes the new ones voters."`
	Action  string        `arg:"" enum:"list,add,remove,promote,demote,lead" default:"list" help:"list, add, remove, promote (observer to voter), demote (voter to observer) or lead (transfer leadership)."`
	Servers []string      `arg:"" optional:"" help:"With add: N=HOST:PORT:PORT[:observer][;CLIENTPORT], as in a server.N line. Otherwise server IDs."`
}

// Validate is called by the command line's parser.
func (cmd *memberCmd) Validate() error {
	switch {
	case cmd.Action == "list" && len(cmd.Servers) > 0:
		return fmt.Errorf("list takes no servers; did you mean member add %s?", cmd.Servers[0])
	case cmd.Action != "list" && len(cmd.Servers) == 0:
		return errors.New("expected at least one server")
	case cmd.Action == "lead" && len(cmd.Servers) > 1:
		return errors.New("lead takes one server")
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

	HeldBack *heldBack `json:"heldBack,omitempty"` // on a preferred leader that does not get the leadership

	at string // where this command can query it; empty if that is unknown

	secure string // the TLS address of a joining server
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
	s, err := membership.ParseJoining(value)
	if s.Secure == "" {
		s.Client = cmp.Or(s.Client, clientPort)
	}
	return memberOf(number, s), err
}

func memberOf(number string, s membership.Server) member {
	m := member{Number: number, Role: voter, Address: s.Address, Clients: s.Client, secure: s.Secure}
	if s.Observer {
		m.Role = observer
	}
	return m
}

// line returns the server.N line.
func (m *member) line() string {
	return strings.TrimSuffix("server."+m.Number+"="+m.Address+":"+m.Role+";"+m.Clients+";"+m.secure, ";")
}

// load reads the membership through s. If that leaves members unlocated, it also asks the other
// servers that the user has named.
func (cmd *memberCmd) load(ctx context.Context, c *cli.Console, s *client.Client) (*members, error) {
	k, err := cmd.queries().contact(c, s.Server())
	if err != nil {
		return nil, err
	}
	all, err := k.discover(ctx, s)
	if err != nil {
		return nil, err
	}
	opts, err := cmd.Options()
	for _, server := range opts.Servers {
		if server == k.address || !slices.ContainsFunc(all.list, func(m member) bool { return m.at == "" }) || !k.responds(server) {
			continue
		}
		if theirs, failed := cmd.queries().members(c, server); failed == nil { // otherwise it stays unlocated
			all.adopt(theirs)
		}
	}
	return all, err
}

// listAll is the remedy for a member that could not be located.
const listAll = "list the addresses of all running members in --server"

// queries returns the settings for four-letter words.
func (cmd *memberCmd) queries() *severalServers {
	return &severalServers{Timeout: 2 * time.Second, AccessFlags: cmd.AccessFlags}
}

func (all *members) number(n string) (*member, error) {
	if i := slices.IndexFunc(all.list, func(m member) bool { return m.Number == n }); i >= 0 {
		return &all.list[i], nil
	}
	return nil, fmt.Errorf("server %s is not a member; quoll member list shows the members", n)
}

// applyConfig makes the server of --config the one to connect to, unless --server names others.
func (cmd *memberCmd) applyConfig() error {
	if cmd.Config == "" {
		return nil
	}
	local, err := cmd.UseConfig(cmd.Config, cmd.Properties)
	if err != nil {
		return err
	}
	if given := strings.Join(cmd.Server, ","); given == cli.DefaultServer || given == os.Getenv("QUOLL_SERVER") {
		cmd.Server = []string{local.Address()}
	}
	return nil
}

// Run performs the command.
func (cmd *memberCmd) Run(c *cli.Console) error {
	if err := cmd.applyConfig(); err != nil {
		return err
	}
	return cmd.Within(c, 0, func(ctx context.Context, s *client.Client) error {
		all, err := cmd.load(ctx, c, s)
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
		case "lead":
			err = cmd.lead(ctx, c, s, all)
		}
		if err != nil {
			return err
		}
		all, err = cmd.load(ctx, c, s)
		if err != nil {
			return err
		}
		return cmd.show(c, all)
	})
}

// show prints the members with the mode that each one reports, and any change that is waiting.
func (cmd *memberCmd) show(c *cli.Console, all *members) error {
	statuses, err := cmd.settledStatuses(c, all)
	if err != nil {
		return err
	}
	pending := ""
	for i, status := range statuses {
		m := &all.list[i]
		m.State, m.PendingChange = cmp.Or(status.Mode, "does not serve"), status.PendingChange
		pending = cmp.Or(pending, status.PendingChange)
		if m.at == "" {
			m.State = "unknown"
			fmt.Fprintln(c.Err, m.unlocated()+"; "+listAll)
		} else if status.err != nil {
			if cli.LookupFailure(status.err) != "" {
				m.State = "unknown"
			}
			fmt.Fprintf(c.Err, "server %s at %s: %s\n", m.Number, m.at, printable(cli.Plain(status.err)))
		}
	}
	held, err := cmd.heldBack(c, all, statuses)
	if err != nil {
		return err
	}
	if cmd.Output == "json" {
		return c.JSON(all.list)
	}
	w := tabwriter.NewWriter(c.Out, 0, 0, 2, ' ', 0)
	fmt.Fprintln(w, "SERVER\tROLE\tADDRESS\tCLIENTS\tSTATE")
	for i := range all.list {
		m := &all.list[i]
		fmt.Fprintf(w, "%s\t%s\t%s\t%s\t%s\n", m.Number, m.Role, m.Address, cmp.Or(m.at, "unknown"), printable(m.State))
	}
	if pending != "" {
		fmt.Fprintf(w, "\nA membership change in zoo.cfg is waiting: %s\n", printable(pending))
	}
	for i := range held {
		fmt.Fprintf(w, "\n%v\n", &held[i])
	}
	return w.Flush()
}

// settleTime is how long the members get to report the outcome of a change.
const settleTime = 3 * time.Second

// settledStatuses returns the members' replies to srvr. Right after a change they may be electing a
// leader, or report the lists that they had before, so it then waits for that to pass.
func (cmd *memberCmd) settledStatuses(c *cli.Console, all *members) ([]serverStatus, error) {
	for deadline := time.Now().Add(settleTime); ; {
		statuses, err := askAll(c, all.list, func(m member) serverStatus { return cmd.status(c, &m) })
		unsettled := slices.ContainsFunc(statuses, func(s serverStatus) bool { return s.idle || s.PendingChange != "" })
		if err != nil || !unsettled || cmd.Action == "list" || time.Now().After(deadline) {
			return statuses, err
		}
		select {
		case <-c.Ctx.Done():
		case <-time.After(200 * time.Millisecond): // polling interval
		}
	}
}

// heldBack returns the preferred leaders that are held back, and marks them in all. statuses are the
// members' replies to srvr.
func (cmd *memberCmd) heldBack(c *cli.Console, all *members, statuses []serverStatus) ([]heldBack, error) {
	leader := slices.IndexFunc(statuses, func(s serverStatus) bool { return s.Mode == "leader" })
	if leader < 0 || cmd.Action != "list" { // right after a change, the ranks may not be announced yet
		return nil, nil
	}
	diagnoses, err := askAll(c, all.list, func(m member) *fourletter.Diagnosis {
		i := slices.IndexFunc(all.list, func(other member) bool { return other.Number == m.Number })
		if !fourletter.IsQuoll(statuses[i].Version) {
			return nil
		}
		response, _ := cmd.queries().ask(c, m.at, "diag") // without it only the note is missing
		return fourletter.ReadDiag(response)
	})
	held := heldBackIn(diagnoses[leader], diagnoses, time.Now())
	for i := range held {
		if m, _ := all.number(strconv.FormatUint(held[i].id, 10)); m != nil {
			m.HeldBack = &held[i]
		}
	}
	return held, err
}

// status returns a member's reply to srvr. Its Mode is empty if the member is not serving.
func (cmd *memberCmd) status(c *cli.Console, m *member) serverStatus {
	if m.at == "" {
		return serverStatus{}
	}
	return cmd.queries().status(c, m.at)
}

// add first lets new servers sync as observers, which does not affect the quorum. Once they serve,
// they get their final role.
func (cmd *memberCmd) add(ctx context.Context, c *cli.Console, s *client.Client, all *members) error {
	var learners, wanted, added []string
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
		learners, added = append(learners, m.line()), append(added, m.Number)
	}
	for _, n := range cmd.Replace {
		if _, err := all.number(n); err != nil {
			return err
		}
	}
	if err := cmd.change(ctx, s, all, learners, nil); err != nil {
		return err
	}
	c.WarnUnresolved(learners)
	all, err := cmd.load(ctx, c, s)
	if err != nil {
		return err
	}
	err = cmd.awaitServing(ctx, c, all, added)
	if err != nil {
		return err
	}
	if slices.Equal(learners, wanted) && len(cmd.Replace) == 0 {
		return nil
	}
	all, err = cmd.load(ctx, c, s)
	if err != nil {
		return err
	}
	return cmd.change(ctx, s, all, wanted, cmd.Replace)
}

func (cmd *memberCmd) awaitServing(ctx context.Context, c *cli.Console, all *members, added []string) error {
	ctx, cancel := context.WithTimeout(ctx, cmd.Wait)
	defer cancel()
	for _, n := range added {
		m, err := all.number(n)
		if err != nil {
			return err
		}
		if m.at == "" {
			return fmt.Errorf("%s. It remains an observer; once it serves clients, run quoll member promote %s", m.unlocated(), n)
		}
		for reported := false; cmd.status(c, m).Mode == ""; reported = true {
			if !reported {
				fmt.Fprintf(c.Err, "server %s added as an observer; waiting for it to serve clients at %s\n", m.Number, m.at)
			}
			select {
			case <-ctx.Done():
				return fmt.Errorf("server %s does not serve clients at %s. It remains an observer, which does not affect the quorum. Start it and run "+
					"quoll member promote %s, or remove it with quoll member remove %s", m.Number, m.at, m.Number, m.Number)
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
	if slices.ContainsFunc(joining, func(line string) bool { return strings.HasSuffix(line, ";") }) {
		return errors.New("cannot tell which client port the members use: pass a member's own address to --server, or give add the port, as in '4=zoo4:2888:3888;2181'")
	}
	r := wire.ReconfigRequest{ConfigID: all.version}
	if len(joining) > 0 {
		r.Joining = []byte(strings.Join(joining, ","))
	}
	if len(leaving) > 0 {
		r.Leaving = []byte(strings.Join(leaving, ","))
	}
	_, _, err := s.Reconfig(ctx, r)
	return explainRefusal(err, map[wire.Code]string{
		wire.NewConfigNoQuorum: "too few of the new voters are running and in sync to form a quorum. Start them first; " +
			"the leader's log names them. An observer does not count yet, so remove a failed voter before you promote one",
		wire.ReconfigInProgress: "another membership change is in progress. Try again when it has finished",
		wire.ReconfigDisabled:   "dynamic reconfiguration is disabled. Set reconfigEnabled=true in zoo.cfg on all servers and restart them one at a time",
		wire.BadVersion:         "the membership has changed in the meantime. Check quoll member list and try again",
		wire.NoAuth:             needsSuperuser,
		wire.BadArguments:       "the leader rejected the new membership; see its log for the reason",
	})
}

const needsSuperuser = "not allowed. Authenticate as the superuser, for example with --auth digest:super:PASSWORD"

// explainRefusal replaces the text of a server's error with the one for its code, if there is one.
func explainRefusal(err error, texts map[wire.Code]string) error {
	if refusal, ok := errors.AsType[*client.Error](err); ok && texts[refusal.Code] != "" {
		return cli.ExplainAs(texts[refusal.Code], err)
	}
	return err
}
