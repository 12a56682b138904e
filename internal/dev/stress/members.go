//go:build linux

package main

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"time"

	"quoll/jepsen/certificates"
)

// The servers of an ensemble are numbered from 0, and the voters come first.
const voters, observers = 3, 2

// memberCfg omits fsync, like standaloneCfg. Its snapshots are frequent, so that a server that has
// been away may need one.
const memberCfg = `dataDir=%s
clientPortAddress=%s
clientPort=%d
observerMasterPort=%d
sslQuorum=true
ssl.quorum.keyStore.location=%s
ssl.quorum.trustStore.location=%s
tickTime=500
initLimit=20
syncLimit=6
maxSessionTimeout=60000
snapCount=1000
maxClientCnxns=0
admin.enableServer=false
forceSync=no
quoll.keeperExtensions=true
`

// memberPorts are the same for all servers, as observerMasterPort must be. Their hosts differ.
type memberPorts struct {
	client  int
	channel map[channel]int
}

// memberHost returns the loopback address at which one server reaches another. For itself that is
// where it listens, and for any other where their proxies do.
func memberHost(from, to int) string { return fmt.Sprintf("127.0.%d.%d", from+1, to+1) }

// configure writes the files of all servers, and starts the proxies between them.
func (r *ensemble) configure(ports memberPorts) error {
	hosts := []string{host} // the source of all connections
	for from := range r.servers {
		for to := range r.servers {
			hosts = append(hosts, memberHost(from, to))
			if err := r.startProxies(from, to, ports); err != nil {
				return err
			}
		}
	}
	settings, err := certificates.Write(filepath.Join(r.dir, "certificates"), hosts, time.Now())
	if err != nil {
		return err
	}

	for i := range r.servers {
		s := &r.servers[i]
		s.plain = fmt.Sprint(memberHost(i, i), ":", ports.client)
		zooCfg := fmt.Sprintf(memberCfg, r.dataDir(i), memberHost(i, i), ports.client, ports.channel[relayChannel],
			settings.KeyStore.Location, settings.TrustStore.Location)
		err = errors.Join(s.configure(r.round, filepath.Dir(r.dataDir(i)), zooCfg+serverLines(i, ports)), r.wipe(i))
		if err != nil {
			return err
		}
	}
	return nil
}

func (r *ensemble) startProxies(from, to int, ports memberPorts) error {
	if from == to {
		return nil
	}
	for c, port := range ports.channel {
		listen, address := fmt.Sprint(memberHost(from, to), ":", port), fmt.Sprint(memberHost(to, to), ":", port)
		if _, err := r.links.forward(from, to, c, listen, address); err != nil {
			return err
		}
	}
	return nil
}

// serverLines returns the members as one of them reaches them.
func serverLines(from int, ports memberPorts) string {
	var lines strings.Builder
	for to := range voters + observers {
		role := "participant"
		if to >= voters {
			role = "observer"
		}
		fmt.Fprintf(&lines, "server.%d=%s:%d:%d:%s\n",
			to+1, memberHost(from, to), ports.channel[leaderChannel], ports.channel[electionChannel], role)
	}
	return lines.String()
}

func (r *ensemble) dataDir(i int) string {
	return filepath.Join(r.dir, fmt.Sprint("server-", i+1), "data")
}

// wipe gives a server that is not running an empty data directory.
func (r *ensemble) wipe(i int) error {
	dir := r.dataDir(i)
	return errors.Join(os.RemoveAll(dir), os.MkdirAll(dir, 0o700),
		os.WriteFile(filepath.Join(dir, "myid"), fmt.Append(nil, i+1), 0o600))
}
