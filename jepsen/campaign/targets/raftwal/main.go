// Raftwal is a key-value server on hashicorp/raft and raft-wal, for raftwal.yaml.
//
//	raftwal ID DIR SNAPSHOT-ENTRIES PEER,CLIENT...
//
// A connection carries one request, such as "cas KEY FROM TO", and one response: "ok", "ok VALUE",
// or an error code and its text. Every request goes through the log, and none is retried.
package main

import (
	"bufio"
	"errors"
	"fmt"
	"log"
	"net"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"github.com/hashicorp/raft"
	wal "github.com/hashicorp/raft-wal"
)

const (
	// segmentSize holds about a dozen entries, so that most updates of the log's metadata are
	// rotations. The default is 64 MiB.
	segmentSize = 1 << 10

	timeout = 2 * time.Second

	// forwarded marks a request that a follower has passed on, so that it cannot circulate.
	forwarded = "forwarded "

	unavailable = "11 " // the request has no effect
	unknown     = "13 " // it may have one
)

type server struct {
	id      raft.ServerID
	clients map[raft.ServerID]string // each server's address for clients
	node    *raft.Raft
}

func main() {
	if len(os.Args) < 5 {
		log.Fatal("usage: raftwal ID DIR SNAPSHOT-ENTRIES PEER,CLIENT...")
	}
	snapshotEntries, err := strconv.ParseUint(os.Args[3], 10, 64)
	if err != nil {
		log.Fatal(err)
	}
	s := &server{id: raft.ServerID(os.Args[1]), clients: map[raft.ServerID]string{}}
	if err := s.start(os.Args[2], snapshotEntries, os.Args[4:]); err != nil {
		log.Fatal(err)
	}
	log.Fatal(s.serve())
}

func (s *server) start(dir string, snapshotEntries uint64, addresses []string) error {
	var members raft.Configuration
	var ownAddress string
	for i, pair := range addresses {
		id := raft.ServerID(strconv.Itoa(i + 1))
		peer, client, _ := strings.Cut(pair, ",")
		members.Servers = append(members.Servers, raft.Server{ID: id, Address: raft.ServerAddress(peer)})
		s.clients[id] = client
		if id == s.id {
			ownAddress = peer
		}
	}
	config := raft.DefaultConfig()
	config.LocalID, config.LogLevel = s.id, "INFO"
	config.SnapshotInterval = time.Second
	config.SnapshotThreshold, config.TrailingLogs = snapshotEntries, snapshotEntries

	logDir := filepath.Join(dir, "wal")
	if err := os.MkdirAll(logDir, 0o750); err != nil {
		return err
	}
	entries, err := wal.Open(logDir, wal.WithSegmentSize(segmentSize))
	if err != nil {
		return err
	}
	snapshots, err := raft.NewFileSnapshotStore(dir, 2, os.Stderr)
	if err != nil {
		return err
	}
	transport, err := raft.NewTCPTransport(ownAddress, nil, 3, timeout, os.Stderr)
	if err != nil {
		return err
	}
	err = raft.BootstrapCluster(config, entries, entries, snapshots, transport, members)
	if err != nil && !errors.Is(err, raft.ErrCantBootstrap) { // which every restart gets
		return err
	}
	s.node, err = raft.NewRaft(config, store{}, entries, entries, snapshots, transport)
	return err
}

func (s *server) serve() error {
	listener, err := net.Listen("tcp", s.clients[s.id])
	if err != nil {
		return err
	}
	for {
		conn, err := listener.Accept()
		if err != nil {
			return err
		}
		go func() {
			defer conn.Close()
			if request, err := readLine(conn); err == nil {
				fmt.Fprintln(conn, s.respond(request))
			}
		}()
	}
}

func (s *server) respond(line string) string {
	request, wasForwarded := strings.CutPrefix(line, forwarded)
	if _, leader := s.node.LeaderWithID(); leader != "" && leader != s.id && !wasForwarded {
		return forward(s.clients[leader], request)
	}
	applied := s.node.Apply([]byte(request), timeout)
	switch err := applied.Error(); {
	case errors.Is(err, raft.ErrNotLeader):
		return unavailable + err.Error()
	case err != nil:
		return unknown + err.Error()
	}
	return fmt.Sprint(applied.Response())
}

func forward(address, request string) string {
	conn, err := net.DialTimeout("tcp", address, timeout)
	if err != nil {
		return unavailable + err.Error()
	}
	defer conn.Close()
	if err = conn.SetDeadline(time.Now().Add(timeout)); err != nil {
		return unavailable + err.Error()
	}
	if _, err = fmt.Fprintln(conn, forwarded+request); err != nil {
		return unknown + err.Error()
	}
	response, err := readLine(conn)
	if err != nil {
		return unknown + err.Error()
	}
	return response
}

func readLine(conn net.Conn) (string, error) {
	line, err := bufio.NewReader(conn).ReadString('\n')
	return strings.TrimSpace(line), err
}
