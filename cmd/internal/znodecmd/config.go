package znodecmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"quoll/cmd/internal/cli"
	"quoll/internal/memory"
	"quoll/internal/properties"
	"quoll/transport/client"
	"quoll/transport/jute"
	"quoll/transport/wire"
)

// configCmd prints /zookeeper/config.
type configCmd struct {
	Clients bool `short:"c" help:"Print only the version and the servers' client addresses."`
	Stat    bool `short:"s" help:"Also print the metadata of /zookeeper/config."`
	watchFlag
}

func (cmd *configCmd) run(ctx context.Context, s *session) error {
	data, stat, err := s.config(ctx, cmd.Watch)
	if err != nil {
		return err
	}
	text := string(data)
	if cmd.Clients {
		text = clientAddresses(data, s.zk)
	}
	text += "\n" + s.statText(stat, cmd.Stat)
	return s.show(cli.NewZnode(cli.ConfigPath, stat).WithData(data), text, text)
}

// config reads the configuration. Like Java's client, it ignores the chroot.
func (s *session) config(ctx context.Context, watch bool) ([]byte, wire.Stat, error) {
	request := wire.PathWatchRequest{Path: []byte(cli.ConfigPath), Watch: watch}
	var response wire.DataResponse
	send := func(_ int, done func(client.Reply)) { s.conn.Do(wire.OpGetData, request.Append, done) }
	err := client.Pipeline(ctx, 1, 1, send, func(_ int, r client.Reply) error {
		if r.Err == nil && r.Code != wire.OK {
			return &client.Error{Op: wire.OpGetData, Path: cli.ConfigPath, Code: r.Code}
		}
		d := jute.NewDecoder(r.Body)
		response.Decode(&d)
		return cmp.Or(r.Err, d.Err())
	})
	if err == nil && watch {
		s.watched(cli.ConfigPath, dataWatch)
	}
	return response.Data, response.Stat, err
}

// clientAddresses returns the version of a configuration and its connection string.
func clientAddresses(config []byte, javaOrder bool) string {
	var version string
	var addresses []string
	entries, _ := properties.Parse(config)
	if javaOrder { // that of a Java hash table, which doubles when it is three-quarters full
		size := uint32(16)
		for len(entries) >= int(size/4*3) {
			size *= 2
		}
		slices.SortStableFunc(entries, func(a, b properties.Property) int { return cmp.Compare(javaHash(a.Key)%size, javaHash(b.Key)%size) })
	}
	for _, e := range entries {
		if e.Key == "version" {
			version = e.Value
		} else if strings.HasPrefix(e.Key, "server.") {
			_, address, _ := strings.Cut(e.Value, ";")
			addresses = append(addresses, address)
		}
	}
	return version + " " + strings.Join(addresses, ",")
}

func javaHash(key string) (h uint32) {
	for _, r := range key {
		h = 31*h + uint32(r)
	}
	return h ^ h>>16
}

// reconfigCmd changes the membership with a single request.
type reconfigCmd struct {
	Add     string `placeholder:"SERVERS" help:"Add or change these servers: server.N=HOST:PORT:PORT[:ROLE];CLIENTPORT,..."`
	Remove  string `placeholder:"N,..." help:"Remove these servers."`
	Members string `placeholder:"SERVERS" help:"Replace the membership with these servers."`
	File    string `placeholder:"FILE" help:"Replace the membership with the server.N lines in this file."`
	Version string `short:"v" placeholder:"HEX" help:"Fail unless the configuration has this version."`
	Stat    bool   `short:"s" help:"Also print the metadata of /zookeeper/config."`

	request wire.ReconfigRequest
}

func (cmd *reconfigCmd) prepare(*session) (err error) {
	list := func(text string) []byte {
		if text == "" {
			return nil
		}
		return []byte(strings.ToLower(text))
	}
	r := &cmd.request
	*r = wire.ReconfigRequest{Joining: list(cmd.Add), Leaving: list(cmd.Remove), NewMembers: list(cmd.Members), ConfigID: -1}
	if cmd.Add+cmd.Remove+cmd.Members+cmd.File == "" {
		return &zkError{error: errors.New("expected --add, --remove, --members or --file"), text: zkUsage("reconfig")}
	}
	if cmd.Version != "" {
		r.ConfigID, err = strconv.ParseInt(cmd.Version, 16, 64)
		if err != nil {
			return zkRefusal("-v must be followed by a long (configuration version)")
		}
	}
	switch {
	case cmd.File+cmd.Members != "" && cmd.Add+cmd.Remove != "":
		return zkRefusal("Can't use -file or -members together with -add or -remove (mixing incremental and non-incremental modes is not allowed)")
	case cmd.File != "" && cmd.Members != "":
		return zkRefusal("Can't use -file and -members together (conflicting non-incremental modes)")
	case cmd.File != "":
		r.NewMembers, err = readMembers(cmd.File)
	}
	return err
}

// readMembers reads a dynamic configuration file. The leader validates its entries.
func readMembers(name string) ([]byte, error) {
	text, err := memory.ReadFile(name)
	if err != nil {
		return nil, err
	}
	entries, errs := properties.Parse(text)
	if len(errs) > 0 {
		return nil, fmt.Errorf("%s:%d: %w", name, errs[0].Line, errs[0].Err)
	}
	var members []string
	for _, e := range entries {
		switch kind, _, _ := strings.Cut(e.Key, "."); kind {
		case "server", "group", "weight":
			members = append(members, e.Key+"="+e.Value)
		case "version":
		default:
			return nil, fmt.Errorf("%s:%d: %q does not belong in a dynamic configuration; expected server.N", name, e.Line, e.Key)
		}
	}
	if len(members) == 0 {
		return nil, fmt.Errorf("%s has no server.N lines", name)
	}
	return []byte(strings.Join(members, ",")), nil
}

func (cmd *reconfigCmd) run(ctx context.Context, s *session) error {
	data, stat, err := s.conn.Reconfig(ctx, cmd.request)
	if err != nil {
		return err
	}
	s.WarnUnresolved(strings.Split(string(cmd.request.Joining)+","+string(cmd.request.NewMembers), ","))
	text := string(data) + "\n" + s.statText(stat, cmd.Stat)
	return s.show(cli.NewZnode(cli.ConfigPath, stat).WithData(data), text, "Committed new configuration:\n"+text)
}
