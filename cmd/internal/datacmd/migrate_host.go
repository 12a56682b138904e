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
	"syscall"
	"time"

	"quoll/config"
	"quoll/internal/layout"
	"quoll/internal/migrate"
	"quoll/internal/source"
	"quoll/internal/startup"
	"quoll/log/vfs"
	"quoll/transport/client"
)

// movingHost is a migrate.Host with what ZooKeeper's zoo.cfg says about the network.
type movingHost struct {
	migrate.Host
	zooKeeper *source.Config
	quoll     *source.Config // nil if only a directory was named
	servers   map[string]serverLine
}

// serverLine is a server.N line.
type serverLine struct {
	config.ServerSpec
	client string // the part after the semicolon, as host:port; may be empty
}

// openHost reads the configuration. It does not validate ZooKeeper's, which Quoll may never run with.
func openHost(zooCfg, quoll string) (*movingHost, error) {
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
	if _, failed := os.Lstat(filepath.Join(to.Dir, "version-2")); failed == nil && lacksVersion2(from.Dir) {
		return nil, fmt.Errorf("ZooKeeper's version-2 is in %s, not in %s: the two arguments seem to be swapped; "+
			"name the system that you are leaving first", to.Dir, from.Dir)
	}
	members, err := from.Config.Members()
	if err != nil {
		return nil, err
	}
	h := &movingHost{zooKeeper: from.Config, quoll: to.Config, servers: parseServers(members), Host: migrate.Host{
		Disk: migrate.OS{FS: vfs.OS()}, ZooKeeper: slices.Compact([]string{from.Dir, from.LogDir}), Voters: startup.VotersOf(members),
	}}
	if h.DataDir, err = filepath.Abs(to.Dir); err == nil {
		h.LogDir, err = filepath.Abs(to.LogDir)
	}
	if err != nil {
		return nil, err
	}
	for _, dir := range h.ZooKeeper {
		for _, ours := range []string{h.DataDir, h.LogDir} {
			if strings.HasPrefix(filepath.Base(ours), "version-2") && layout.Same(vfs.OS(), filepath.Dir(ours), dir) {
				return nil, fmt.Errorf("%s holds ZooKeeper's own files: name %s, or another directory", ours, dir)
			}
		}
	}
	myid := filepath.Join(from.Dir, "myid")
	text, err := os.ReadFile(myid)
	h.MyID = migrate.ParseID(text)
	if _, listed := h.servers[h.MyID]; !listed && len(h.servers) > 1 {
		return nil, fmt.Errorf("%s does not name a server of %s: %w", myid, zooCfg, cmp.Or(err, fmt.Errorf("it holds %.20q", text)))
	}
	return h, nil
}

// lacksVersion2 reports whether dir is known to hold neither ZooKeeper's files nor their seal.
func lacksVersion2(dir string) bool {
	_, err := os.Lstat(filepath.Join(dir, "version-2"))
	return errors.Is(err, os.ErrNotExist)
}

// parseServers returns the server lines by ID. A malformed one has no addresses.
func parseServers(keys map[string]string) map[string]serverLine {
	servers := map[string]serverLine{}
	for key, value := range keys {
		id, ok := strings.CutPrefix(key, "server.")
		if !ok {
			continue
		}
		addresses, clients, _ := strings.Cut(value, ";")
		first, _, _ := strings.Cut(addresses, "|")
		var s serverLine
		s.ServerSpec, _ = config.ParseServerAddress(strings.TrimRight(first, ": \t"))
		s.client, _, _ = strings.Cut(strings.TrimSpace(clients), ";")
		if s.client != "" && !strings.Contains(s.client, ":") {
			s.client = ":" + s.client
		}
		servers[migrate.ParseID([]byte(id))] = s
	}
	return servers
}

// addresses returns those on which ZooKeeper listens on this host.
func (h *movingHost) addresses() []string {
	all := clientAddresses(h.zooKeeper)
	self := h.servers[h.MyID]
	if len(all) == 0 && self.client != "" {
		all = append(all, self.client)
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
	// hurriedAnswer and patientAnswer bound network queries during the pause and before it.
	hurriedAnswer, patientAnswer = 300 * time.Millisecond, 5 * time.Second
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
		lookup, cancel := context.WithTimeout(ctx, hurriedAnswer)
		l, err := new(net.ListenConfig).Listen(lookup, "tcp", address)
		cancel()
		if err == nil {
			go func() {
				for conn, failed := l.Accept(); failed == nil; conn, failed = l.Accept() {
					conn.Close()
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
	unknown []string // IDs of the servers that did not say
	differ  []error
}

// askPeers starts to send conf to the other servers. ZooKeeper 3.4 does not list its voters in the
// response, and later releases respond only if conf is in their whitelist.
func (h *movingHost) askPeers(ctx context.Context, timeout time.Duration) *peerSurvey {
	s := &peerSurvey{}
	for id, line := range h.servers {
		if id == h.MyID {
			continue
		}
		s.asking.Go(func() {
			voters := h.votersAt(ctx, timeout, id, line)
			s.mu.Lock()
			defer s.mu.Unlock()
			if voters == "" {
				s.unknown = append(s.unknown, id)
			} else if err := h.CheckVoters("server "+id, voters); err != nil {
				s.differ = append(s.differ, err)
			}
		})
	}
	return s
}

// votersAt returns the voters that a server runs with, or "" if it does not say.
func (h *movingHost) votersAt(ctx context.Context, timeout time.Duration, id string, line serverLine) string {
	_, port, _ := net.SplitHostPort(line.client)
	if port = cmp.Or(port, h.zooKeeper.Keys["clientPort"]); port == "" || line.Host == "" {
		return ""
	}
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	conf, _ := client.FourLetterWord(ctx, net.JoinHostPort(line.Host, port), "conf")
	if !strings.Contains(conf, "\nserverId="+id+"\n") || !strings.Contains(conf, "\nelectionPort="+strconv.Itoa(line.ElectionPort)+"\n") {
		return "" // the port was a guess, and belongs to another server
	}
	return startup.VotersIn([]byte(conf))
}

// disagreement waits for the responses, and returns an error if a server has other voters.
func (s *peerSurvey) disagreement() error {
	s.asking.Wait()
	slices.Sort(s.unknown)
	return errors.Join(s.differ...)
}
