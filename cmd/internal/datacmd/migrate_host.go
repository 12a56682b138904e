package datacmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"quoll/cmd/internal/cli"
	"quoll/config"
	"quoll/internal/data/migrate"
	"quoll/internal/data/source"
	"quoll/internal/data/startup"
	"quoll/internal/dns"
	"quoll/internal/properties"
	"quoll/internal/textfile"
	"quoll/log/datafiles"
	"quoll/log/vfs"
	"quoll/transport/client"
)

// movingHost is a migrate.Host with what ZooKeeper's zoo.cfg says about the network.
type movingHost struct {
	migrate.Host
	zooKeeper *source.Config
	quoll     *source.Config               // nil if only a directory was named
	servers   map[string]config.ServerSpec // by ID
}

// openHost reads the configuration. It does not validate ZooKeeper's, which Quoll may never run with.
// On the way back, ZooKeeper's myid may have been lost with its disk.
func openHost(zooCfg, quoll string, back bool) (*movingHost, error) {
	from, err := source.Destination(zooCfg, "")
	if err != nil {
		return nil, err
	} else if from.Config == nil {
		return nil, fmt.Errorf("%s is not ZooKeeper's zoo.cfg, which names the voters and the ports", zooCfg)
	}
	to, err := source.Destination(quoll, "")
	if err != nil {
		return nil, err
	}
	members, err := from.Config.Members(startup.VotersOf)
	if err != nil {
		return nil, err
	}
	h := &movingHost{
		zooKeeper: from.Config, quoll: to.Config, servers: map[string]config.ServerSpec{},
		Disk: migrate.OS{FS: vfs.OS()}, ZooKeeper: slices.Compact([]string{from.Dir, from.LogDir}), Voters: startup.VotersOf(members),
	}
	h.DataDir, err = filepath.Abs(to.Dir)
	if err == nil {
		h.LogDir, err = filepath.Abs(to.LogDir)
	}
	err = cmp.Or(err, h.CheckPaths())
	if err != nil {
		return nil, err
	}
	for key, value := range members {
		if id, ok := strings.CutPrefix(key, "server."); ok { // a malformed line has no addresses
			h.servers[migrate.ParseID([]byte(id))], _, _ = config.ParseServerLine(value)
		}
	}
	myid := filepath.Join(from.Dir, datafiles.MyID)
	text, err := os.ReadFile(myid)
	if back && errors.Is(err, os.ErrNotExist) {
		myid = filepath.Join(h.DataDir, "myid")
		text, err = os.ReadFile(myid)
		if errors.Is(err, os.ErrNotExist) {
			return h, nil // such a host can only move without data
		}
	}
	h.MyID = migrate.ParseID(text)
	if _, listed := h.servers[h.MyID]; !listed && len(h.servers) > 1 {
		if errors.Is(err, os.ErrNotExist) {
			return nil, fmt.Errorf("%s is missing: check dataDir in %s or, if the disk was replaced, "+
				"write this server's ID into that file", myid, zooCfg)
		}
		decoded, binary := textfile.Decode(text)
		cause := cmp.Or(err, binary, textfile.Explain(fmt.Errorf("it holds %.20q", decoded), decoded))
		return nil, fmt.Errorf("%s does not name a server of %s: %w", myid, zooCfg, cause)
	}
	return h, nil
}

// addresses returns those on which ZooKeeper listens on this host.
func (h *movingHost) addresses() []string {
	all := clientAddresses(h.zooKeeper)
	self := h.servers[h.MyID]
	if len(all) == 0 && self.ClientAddress != "" {
		all = append(all, self.ClientAddress)
	}
	if self.Host != "" {
		all = append(all, self.LinkAddress(), self.ElectionAddress())
	}
	return all
}

const (
	// portWait is how long a port may stay in use. A ZooKeeper that was killed holds it until its
	// process is gone, and a sealed one binds it briefly each time a supervisor restarts it.
	portWait = 2 * time.Second
	// turnAwayAfter slows down clients that reconnect in a tight loop while no server has a leader.
	// They and the servers that reject them would otherwise take the processors from the conversion.
	turnAwayAfter = 50 * time.Millisecond
	// shortQueryTimeout and longQueryTimeout bound network queries while writes are paused and
	// before that, respectively.
	shortQueryTimeout, longQueryTimeout = 300 * time.Millisecond, 5 * time.Second
)

// excludeZooKeeper fails if ZooKeeper is running, and holds its ports so that it cannot start until
// release is called.
func (h *movingHost) excludeZooKeeper(ctx context.Context) (release func(), err error) {
	running := func(evidence string) error {
		return fmt.Errorf("ZooKeeper is running on %s (%s): stop it on this host first; nothing was changed", h.ZooKeeper[0], evidence)
	}
	if files, failed := h.Files(""); failed == nil && !h.Sealed() {
		if evidence, _ := runningOn(files, nil); evidence != "" {
			return nil, running(evidence)
		}
	}
	var held []net.Listener
	release = func() {
		for _, l := range held {
			l.Close()
		}
	}
	for _, address := range h.addresses() {
		l, failed := holdPort(ctx, address)
		if errors.Is(failed, syscall.EADDRINUSE) {
			release()
			return nil, running("its address " + address + " is in use")
		} else if failed == nil { // otherwise the address is not this host's, or does not resolve yet
			held = append(held, l)
		}
	}
	return release, nil
}

// holdPort binds an address, and turns away whoever connects so that they try another server.
func holdPort(ctx context.Context, address string) (net.Listener, error) {
	for began := time.Now(); ; time.Sleep(portWait / 40) {
		lookup, cancel := context.WithTimeout(ctx, shortQueryTimeout)
		l, err := dns.Listen(lookup, new(net.ListenConfig), address)
		cancel()
		if err == nil {
			go func() {
				for conn, failed := l.Accept(); failed == nil; conn, failed = l.Accept() {
					time.AfterFunc(turnAwayAfter, func() { conn.Close() })
				}
			}()
		}
		if !errors.Is(err, syscall.EADDRINUSE) || time.Since(began) > portWait || ctx.Err() != nil {
			return l, err
		}
	}
}

// peerSurvey is what the other servers say about the voters.
type peerSurvey struct {
	asking  sync.WaitGroup
	mu      sync.Mutex
	unknown []string // the servers that did not say, and where they were asked
	differ  []error
}

// askPeers starts to ask the other servers for their voters.
func (h *movingHost) askPeers(ctx context.Context, timeout time.Duration) *peerSurvey {
	s := &peerSurvey{}
	for id, line := range h.servers {
		if id == h.MyID {
			continue
		}
		s.asking.Go(func() {
			address := h.clientAddress(line)
			voters, version := votersAt(ctx, timeout, id, line, address)
			s.mu.Lock()
			defer s.mu.Unlock()
			if voters == "" {
				s.unknown = append(s.unknown, "server "+id+" at "+cmp.Or(address, "an unknown client port"))
			} else if err := h.CheckVoters(fmt.Sprintf("server %s (configuration version %.16q)", id, version), voters); err != nil {
				s.differ = append(s.differ, err)
			}
		})
	}
	return s
}

// clientAddress returns where another server accepts clients, or "". Unless its line has a client
// port, that is assumed to be the same as this host's.
func (h *movingHost) clientAddress(line config.ServerSpec) string {
	_, port, _ := net.SplitHostPort(line.ClientAddress)
	port = cmp.Or(port, h.zooKeeper.Keys["clientPort"])
	if port == "" || line.Host == "" {
		return ""
	}
	return net.JoinHostPort(line.Host, port)
}

// votersAt returns the voters that a server runs with, or "" if it does not say, as ZooKeeper 3.4
// never does. The client port may be a guess, so the response must prove who sent it.
func votersAt(ctx context.Context, timeout time.Duration, id string, line config.ServerSpec, address string) (voters, version string) {
	if address == "" {
		return "", ""
	}
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	text, _ := client.FourLetterWord(ctx, address, "conf")
	if !strings.Contains(text, "\nserverId="+id+"\n") { // conf is not whitelisted by default
		text = configZnode(ctx, address, id)
	}
	lines, _ := properties.Parse([]byte(text))
	keys := map[string]string{}
	for _, l := range lines {
		keys[l.Key] = l.Value
	}
	if own, _, _ := config.ParseServerLine(keys["server."+id]); own.ElectionPort != line.ElectionPort {
		return "", ""
	}
	return startup.VotersOf(keys), keys["version"]
}

// configZnode returns the data of /zookeeper/config on ZooKeeper server id, or "". Anyone may read
// it, and each server fills it in from the configuration that it runs with.
func configZnode(ctx context.Context, address, id string) string {
	var dialed atomic.Bool
	c, err := client.Dial(ctx, client.Options{
		Servers:        []string{address},
		SessionTimeout: time.Hour, // a check on another host must not find it the shortest
		Dial: func(ctx context.Context, address string) (net.Conn, error) {
			if dialed.Swap(true) { // do not wait for a server that has no leader
				return nil, net.ErrClosed
			}
			return dns.Dial(ctx, new(net.Dialer), address)
		},
	})
	if err != nil {
		return ""
	}
	defer func() { _ = c.Close(ctx) }()
	// A session ID starts with the low byte of the ID of the server that created it.
	if n, _ := strconv.ParseUint(id, 10, 64); byte(n) != byte(c.SessionID()>>56) {
		return ""
	}
	if _, err := c.Sync(ctx, cli.ConfigPath); err != nil { // it may not have applied a reconfig yet
		return ""
	}
	data, _, _ := c.Data(ctx, cli.ConfigPath)
	return string(data)
}

// disagreement waits for the responses, and returns an error if a server has other voters.
func (s *peerSurvey) disagreement() error {
	s.asking.Wait()
	slices.Sort(s.unknown)
	return errors.Join(s.differ...)
}
