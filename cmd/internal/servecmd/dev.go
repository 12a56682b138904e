package servecmd

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"quoll"
	"quoll/cmd/internal/cli"
	"quoll/internal/freeport"
	"quoll/secure"
	"quoll/transport/backup"
	"quoll/zab"
)

// devTick is the tickTime of a local ensemble. It allows session timeouts from two seconds.
const devTick = time.Second

// devReady bounds the first election. It is generous, so that only a broken machine reaches it and
// not a busy one.
const devReady = 30 * time.Second

// devCmd runs a whole ensemble in this process, on the loopback interface, until interrupted.
type devCmd struct {
	Servers    int    `default:"3" help:"Number of servers, 1 to 9."`
	Dir        string `type:"path" help:"Data directory. Default: a temporary directory that is removed on exit."`
	ClientPort int    `default:"2181" help:"Client port of the first server; the others use the following ports. 0 picks free ports."`
	AdminPort  uint16 `help:"Port of the admin page, on 127.0.0.1. Default: a free port."`
	TLS        bool   `name:"tls" help:"Generate certificates and use TLS for client and quorum connections."`
	logging    `set:"log_level=error"`
}

// Validate refuses a number of servers that makes no sense on one machine.
func (d *devCmd) Validate() error {
	if d.Servers < 1 || d.Servers > 9 {
		return fmt.Errorf("--servers %d: must be 1 to 9", d.Servers)
	}
	if d.ClientPort < 0 || d.ClientPort+d.Servers > 65536 {
		return fmt.Errorf("--client-port %d: port out of range", d.ClientPort)
	}
	return nil
}

// Run performs the command.
func (d *devCmd) Run(c *cli.Console) (err error) {
	logger, end := outlive(c, d.logging)
	defer end()
	began, dir := time.Now(), d.Dir
	if dir == "" {
		var remove func()
		dir, remove, err = cli.Temporary()
		if err != nil {
			return fmt.Errorf("cannot set up a temporary directory (--dir names another): %w", err)
		}
		defer remove()
	}
	limit := cli.ServerMemory(logger.Logger)
	ports, release, err := d.takePorts()
	if err != nil {
		return err
	}
	defer release()
	configs := d.configs(dir, ports)
	if d.TLS {
		err = d.secure(filepath.Join(dir, "tls"), configs)
		if err != nil {
			return err
		}
	}
	for i := range configs {
		configs[i].MemoryLimit = limit / int64(len(configs)) // they share the process
		configs[i].Logger, configs[i].SetLogLevel = logger.With("server", configs[i].MyID), logger.command
	}
	ensemble := newDevEnsemble(c, configs)
	err = d.serve(c, ensemble, dir, began)
	if c.Ctx.Err() != nil {
		logger.Info("shutting down", "why", context.Cause(c.Ctx))
	}
	if failure := ensemble.close(); failure != nil {
		return errors.Join(err, failure)
	}
	return err
}

// serve starts the servers and the admin page, and returns when they should stop.
func (d *devCmd) serve(c *cli.Console, ensemble *devEnsemble, dir string, began time.Time) error {
	var hosts []string
	for i := range d.Servers {
		if err := ensemble.start(i); err != nil {
			return reportConfigErrors(c, err)
		}
		hosts = append(hosts, ensemble.servers[i].ClientAddr())
	}
	listener, err := net.Listen("tcp", fmt.Sprintf("127.0.0.1:%d", d.AdminPort))
	if err != nil {
		return fmt.Errorf("cannot serve the admin page: %w; choose another --admin-port", err)
	}
	page := &http.Server{Handler: ensemble.handler(), ReadHeaderTimeout: devReady}
	go func() { _ = page.Serve(listener) }() // ends with Close
	defer func() { _ = page.Close() }()
	if err := awaitAll(c.Ctx, ensemble.snapshot()); err != nil {
		return err
	}
	_ = c.Printf("%s\n", strings.Join(hosts, ",")) // keep serving even if nothing reads the output
	fmt.Fprintf(c.Err, "%s serving after %v, data in %s; press Ctrl-C to stop\n", cli.ServerCount(d.Servers), time.Since(began).Round(time.Millisecond), dir)
	fmt.Fprintf(c.Err, "admin page and znode browser: http://%s/\nto watch a failover, type %s\n", listener.Addr(), devCommands)
	if d.TLS {
		fmt.Fprintf(c.Err, devClients, hosts[0], filepath.Join(dir, "tls"))
	}
	return ensemble.run()
}

// devClients shows how to connect with TLS. Its arguments are the server and the certificate
// directory.
const devClients = `quoll ls / --server %[1]s --client-configuration %[2]s/client.properties
zkCli.sh -server %[1]s -client-configuration %[2]s/client.properties
KazooClient(hosts="%[1]s", use_ssl=True, ca="%[2]s/ca.pem", certfile="%[2]s/client.pem", keyfile="%[2]s/client.pem")
`

// secure generates certificates and configures the servers to use them.
func (d *devCmd) secure(dir string, configs []quoll.Config) error {
	certs := certsCmd{Dir: dir, Days: 365}
	if _, _, err := certs.make(); err != nil {
		return err
	}
	settings := secure.Settings{
		KeyStore: secure.Store{Location: certs.file("server.pem")}, TrustStore: secure.Store{Location: certs.file("ca.pem")},
	}
	for i := range configs {
		c := &configs[i]
		c.ClientAddress, c.SecureClientAddress = "", c.ClientAddress
		c.ClientTLS = settings
		c.LinkCertificates = settings
		c.LinkTLS = true
	}
	return nil
}

// configs describes the ensemble. A single server is standalone.
func (d *devCmd) configs(dir string, ports []int) []quoll.Config {
	specs := make([]quoll.ServerSpec, d.Servers)
	for i := range specs {
		clientPort := ports[3*i+2]
		if d.ClientPort != 0 {
			clientPort = d.ClientPort + i
		}
		specs[i] = quoll.ServerSpec{
			ID: zab.ServerID(i + 1), Host: "127.0.0.1", LinkPort: ports[3*i], ElectionPort: ports[3*i+1],
			ClientAddress: "127.0.0.1:" + strconv.Itoa(clientPort),
		}
	}
	configs := make([]quoll.Config, d.Servers)
	for i, spec := range specs {
		configs[i] = quoll.Config{
			DataDir:         filepath.Join(dir, "server."+strconv.Itoa(i+1)),
			MyID:            spec.ID,
			ClientAddress:   spec.ClientAddress,
			AdminAddress:    "127.0.0.1:0",
			ZnodeBrowser:    true,
			TickTime:        devTick,
			MaxClientCnxns:  -1,
			FourLetterWords: []string{"*", backup.Word},
			ExtendedTypes:   true,
			BindAttempts:    1, // fail fast: the command is interactive
		}
		if len(specs) > 1 {
			configs[i].Servers = specs
		}
	}
	return configs
}

// takePorts reserves three ports for each server. Ephemeral ports will not do, because the kernel
// could reassign one before the server listens on it.
func (d *devCmd) takePorts() (ports []int, release func(), err error) {
	ports, release, err = freeport.Take(3 * d.Servers)
	if err != nil {
		return nil, nil, fmt.Errorf("no free ports for the servers: %w", err)
	}
	if lock := ports[0] - 1; lock < d.ClientPort+d.Servers && d.ClientPort <= ports[len(ports)-1] { // they overlap the client ports
		defer release()
		return d.takePorts()
	}
	return ports, release, nil
}

func awaitAll(ctx context.Context, servers []*quoll.Server) error {
	ctx, cancel := context.WithTimeout(ctx, devReady)
	defer cancel()
	for _, s := range servers {
		if err := s.AwaitServing(ctx); err != nil {
			return fmt.Errorf("server on %s: %w", s.ClientAddr(), err)
		}
	}
	return nil
}
