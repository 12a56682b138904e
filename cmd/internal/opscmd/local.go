package opscmd

import (
	"cmp"
	"fmt"
	"log/slog"
	"net"
	"strings"
	"time"

	"quoll/cmd/internal/cli"
	"quoll/config"
	"quoll/internal/auth"
	"quoll/internal/source"
	"quoll/metrics"
	"quoll/secure"
)

// localServer is the server on this host that a zoo.cfg describes.
type localServer struct {
	host, port string
	tls        bool            // it has no plaintext port
	own        secure.Settings // its stores
}

// readLocal tolerates errors in a file that sets clientPort, so that a probe does not fail because
// of an edit that the running server has not read, or because its user may not read myid.
func readLocal(zooCfg string, flags cli.JVMFlags) (*localServer, error) {
	cfg, _, err := config.Read(zooCfg, flags.Defines())
	if err != nil {
		keys, _ := source.ReadProperties(zooCfg) // err has the reason
		if keys["clientPort"] == "" {
			return nil, err
		}
		cfg.ClientAddress = net.JoinHostPort(strings.Trim(keys["clientPortAddress"], "[] "), strings.TrimSpace(keys["clientPort"]))
	}
	cfg.SetDefaults()
	s := &localServer{own: cfg.ClientTLS, tls: cfg.ClientAddress == ""}
	s.host, s.port, err = net.SplitHostPort(cmp.Or(cfg.ClientAddress, cfg.SecureClientAddress))
	if s.host == "" || net.ParseIP(s.host).IsUnspecified() {
		s.host = "localhost"
	}
	return s, err
}

// credentials returns nil for a plaintext port. For a TLS port it returns what the flags name, or
// else the server's own certificate and CAs.
func (s *localServer) credentials(flags *cli.TLSFlags) (*secure.Credentials, error) {
	if !s.tls {
		return nil, nil
	}
	if given, err := flags.Credentials(); given != nil || err != nil {
		return given, err
	}
	s.own.Hostname = secure.No // a server's certificate rarely names localhost
	return secure.Open(s.own, secure.ForClient, secure.World{Now: time.Now})
}

// zkServerCmd is the part of zkServer.sh that has to parse zoo.cfg.
type zkServerCmd struct {
	Query  string `arg:"" enum:"status,data-dir,check" help:"What to print or check."`
	Config string `arg:"" type:"path" name:"zoo.cfg" help:"The server's configuration."`
	cli.TLSFlags
}

// checkConfig fails if a server would not start because of its zoo.cfg, or the certificates, JAAS
// file and keytabs that it names. It changes nothing, so it is safe beside a running server.
func checkConfig(zooCfg string, flags cli.JVMFlags) error {
	cfg, _, err := config.Read(zooCfg, flags.Defines())
	if err != nil {
		return err
	}
	if err = cfg.Validate(); err != nil {
		return err
	}
	cfg.SetDefaults()
	_, err = auth.Open(&cfg, new(metrics.Set), slog.New(slog.DiscardHandler))
	return err
}

// statusTimeout is that of ZooKeeper's script.
const statusTimeout = 5 * time.Second

// Run performs the command. Health checks search the output of status for ZooKeeper's phrases.
func (z *zkServerCmd) Run(c *cli.Console) error {
	if z.Query == "check" {
		return checkConfig(z.Config, z.JVM)
	}
	if z.Query == "data-dir" {
		keys, err := source.ReadProperties(z.Config)
		if keys["dataDir"] == "" {
			return cmp.Or(err, fmt.Errorf("%s does not set dataDir", z.Config))
		}
		return c.Printf("%s\n", strings.TrimSpace(keys["dataDir"]))
	}
	s, err := readLocal(z.Config, z.JVM)
	if err != nil {
		return err
	}
	if err = c.Printf("Client port found: %s. Client address: %s. Client SSL: %t.\n", s.port, s.host, s.tls); err != nil {
		return err
	}
	health := healthCmd{Timeout: statusTimeout, Config: z.Config, TLSFlags: z.TLSFlags}
	mode, err := health.mode(c)
	if err != nil {
		return cmp.Or(c.Printf("Error contacting service. It is probably not running.\n"), err)
	}
	return c.Printf("Mode: %s\n", mode)
}
