package config

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"quoll/membership"
)

// LastServersName is the file in dataDir in which a member of an ensemble remembers its servers. Read takes them from there if the
// configuration names none. They are only a way to the ensemble: who votes is in the log.
const LastServersName = "lastservers"

// identityMark begins the first line of that file. The rest is as in a dynamicConfigFile.
const identityMark = "# For "

// identity is what has to be the same for the file to count. A copy of the directory must not take part in the ensemble under the number
// of its original, and a configuration that has lost more lines must not open the ports for servers with less protection.
func (c *Config) identity() string {
	d := *c
	d.SetDefaults()
	host, _ := os.Hostname()
	dir, _ := filepath.Abs(d.DataDir)
	return fmt.Sprintf("myid=%v host=%q dataDir=%q quoll.clusterName=%q sslQuorum=%t quorum.auth.serverRequireSasl=%t",
		d.MyID, host, dir, d.ClusterName, d.LinkTLS, d.LinkLogin.Required)
}

// Remember writes l into the file LastServersName of the server with the configuration c. If no other server votes, it removes the file.
func (l *DynamicList) Remember(c *Config) error {
	path := filepath.Join(c.DataDir, LastServersName)
	if !slices.ContainsFunc(l.Servers, func(s ServerSpec) bool { return !s.Observer && s.ID != l.Self }) {
		if err := os.Remove(path); !errors.Is(err, fs.ErrNotExist) {
			return err
		}
		return nil
	}
	text := append([]byte(identityMark+c.identity()+"\n"), l.text()...)
	if old, _ := os.ReadFile(path); bytes.Equal(old, text) {
		return nil
	}
	return replaceFile(path, text, 0o640)
}

// recallServers takes the servers from the file LastServersName if the configuration would let a member of an ensemble stand alone.
func (z *zooCfg) recallServers() {
	if z.cfg.DataDir == "" || z.membershipRefused() || len(z.servers) > 1 || len(z.servers) == 1 && !z.standalone {
		return
	}
	path, anew := filepath.Join(z.cfg.DataDir, LastServersName), filepath.Join(z.cfg.DataDir, membership.AnewName)
	text, err := z.readFile(path)
	if err != nil {
		return // the server finds out from its log whether it may stand alone
	}
	first, list, _ := strings.Cut(string(text), "\n")
	was, ours := strings.CutPrefix(strings.TrimSpace(first), identityMark)
	written := readWritten([]byte(list))
	if !ours || written.Version == 0 || written.Changed {
		z.warn(setting{file: path}, "is not as the server wrote it, and is not used: write the server.N lines into %s", z.path)
		return
	}
	if _, err = z.readFile(anew); err == nil {
		return
	}
	advice := "write the server.N lines of that ensemble; or, if this server is to go on alone with the data, whatever the others do, create the file " + anew
	z.readStandaloneID()
	if now := z.cfg.identity(); now != was {
		z.fail(setting{file: z.path}, "names no other servers, and the data belong to an ensemble, in which they were those of %s; this is %s: %s", was, now, advice)
		return
	}
	z.warn(setting{file: z.path}, "names no other servers, and the data belong to an ensemble: this server goes on in it, with the servers of %s; %s", path, advice)
	clear(z.servers)
	z.standalone, z.cfg.Written, z.ready = false, written, strings.Contains(list, readyMark)
	for _, s := range z.parse(path, text) {
		z.put(s)
		z.apply(s)
	}
}
