package opscmd

import (
	"context"
	"errors"
	"fmt"
	"net"
	"strings"
	"time"
	"unicode/utf8"

	"quoll/cmd/internal/cli"
	"quoll/internal/human"
	"quoll/secure"
	"quoll/transport/client"
	"quoll/transport/fourletter"
	"quoll/transport/words"
)

// fourLetterCmd sends a four-letter word to a server.
type fourLetterCmd struct {
	Timeout time.Duration `default:"10s" help:"Timeout for connecting, and for each wait for more of the response."`
	Word    string        `arg:"" help:"Word to send: ruok, srvr, stat, mntr, conf, cons, dump, envi, wchs, isro and others."`
	Server  string        `arg:"" optional:"" default:"127.0.0.1:2181" placeholder:"HOST:PORT" help:"Server to query, as HOST:PORT."`
	At      string        `name:"server" placeholder:"HOST:PORT" help:"Same as the argument."`
	Config  string        `type:"path" placeholder:"ZOO.CFG" help:"Query the local server on the client port that this file sets. If that requires TLS, the server's own certificate is the default."`
	cli.TLSFlags
	cli.Properties
}

// server returns the address of the server to query.
func (f *fourLetterCmd) server() (string, error) {
	text := f.Server
	if f.At != "" {
		text = f.At
	}
	servers, _, err := client.ParseServers(text)
	if err == nil && len(servers) > 1 {
		err = fmt.Errorf("%s: expected a single server", text)
	}
	if err != nil {
		return "", err
	}
	return servers[0], nil
}

// Validate is called by the command line's parser.
func (f *fourLetterCmd) Validate() error {
	if len(f.Word) != 4 {
		return fmt.Errorf("%q is not a four-letter word; try srvr, mntr or ruok", f.Word)
	}
	if f.Config != "" && (f.At != "" || f.Server != cli.DefaultServer) {
		return errors.New("--config already names the server; omit its address")
	}
	_, err := f.server()
	return err
}

// Help is shown by the command-line parser.
func (*fourLetterCmd) Help() string {
	return "It prints a response of any size. " +
		"If the response is cut short, it says so and exits with 1."
}

// Run performs the command.
func (f *fourLetterCmd) Run(c *cli.Console) error {
	server, credentials, err := f.target()
	if err != nil {
		return err
	}
	c.AwaitLookup(server, f.Timeout)
	ctx, cancel := context.WithTimeout(c.Ctx, f.Timeout)
	defer cancel()
	conn, err := (&client.Options{TLS: credentials, Dial: c.Dialer()}).Connect(ctx, server)
	if err != nil {
		return f.explain(c, server, fmt.Errorf("%s: connect to %s: %w", f.Word, server, err))
	}

	out := responsePrinter{console: c}
	received := spool{out: &out} // a server cuts a slow reader, which meanwhile delays other listings
	err = words.Copy(c.Ctx, &received, idleConn{conn, f.Timeout}, f.Word)
	conn.Close()
	if failure := received.flush(); failure != nil {
		return failure
	}
	response := strings.TrimSuffix(string(out.held), "\n")
	switch {
	case out.err != nil:
		return out.err
	case err != nil:
		if len(out.held) > 0 && c.Terminal() { // the error starts on its own line
			out.held = []byte(response + "\n")
		}
		_ = c.Printf("%s", out.held) // err matters more
		return f.explain(c, server, fmt.Errorf("%s to %s: %w", f.Word, server, err))
	case !out.begun && fourletter.Refused(response):
		return fmt.Errorf("%s: %s %w", server, response, errWordRefused)
	default:
		return c.Printf("%s\n", response)
	}
}

// idleConn limits each read to timeout. The time that the output takes between reads is not limited.
type idleConn struct {
	net.Conn
	timeout time.Duration
}

// Read implements io.Reader.
func (c idleConn) Read(b []byte) (int, error) {
	_ = c.SetReadDeadline(time.Now().Add(c.timeout)) // an error surfaces in the read
	return c.Conn.Read(b)
}

// shortResponse is how much of a response is held back in case it is a refusal, in bytes.
const shortResponse = 256

// responsePrinter prints a response in pieces. It always holds back the last character, and never
// splits a character or a CRLF, which a cli.Screen would show as escapes.
type responsePrinter struct {
	console *cli.Console
	held    []byte
	begun   bool  // something has been printed
	err     error // from printing
}

// Write implements io.Writer.
func (p *responsePrinter) Write(b []byte) (int, error) {
	if p.begun && p.console.Ctx.Err() != nil {
		p.err = p.console.Ctx.Err()
		return 0, p.err
	}
	p.held = append(p.held, b...)
	if len(p.held) <= shortResponse {
		return len(b), nil
	}
	n := len(p.held) - 1
	for n > len(p.held)-utf8.UTFMax && !utf8.RuneStart(p.held[n]) {
		n--
	}
	if p.held[n-1] == '\r' {
		n--
	}
	p.begun, p.err = true, p.console.Printf("%s", p.held[:n])
	p.held = append(p.held[:0], p.held[n:]...)
	return len(b), p.err
}

// explain rewords a failed query in terms of the command line.
func (f *fourLetterCmd) explain(c *cli.Console, server string, err error) error {
	if cut, ok := errors.AsType[*words.IncompleteError](err); ok && cut.Timeout() {
		return cli.ExplainAs(fmt.Sprintf("%s to %s: the response is incomplete after %s: "+
			"the rest did not arrive within %v; raise --timeout", f.Word, server, human.Bytes(cut.Bytes), f.Timeout), err)
	}
	return c.Unreached("--server", []string{server}, f.Timeout, f.Named(err))
}

// target returns the server to query and the credentials for it.
func (f *fourLetterCmd) target() (server string, credentials *secure.Credentials, err error) {
	if f.Config != "" {
		var local *cli.LocalServer
		local, err = f.UseConfig(f.Config, f.Properties)
		if err != nil {
			return "", nil, err
		}
		f.At = local.Address()
	}
	server, err = f.server()
	if err == nil {
		credentials, err = f.CredentialsFor(server)
	}
	return server, credentials, err
}

// ask returns the server's whole response, which must arrive within the timeout.
func (f *fourLetterCmd) ask(c *cli.Console) (string, error) {
	server, credentials, err := f.target()
	if err != nil {
		return "", err
	}
	c.AwaitLookup(server, f.Timeout)
	ctx, cancel := context.WithTimeout(c.Ctx, f.Timeout)
	defer cancel()
	response, err := (&client.Options{TLS: credentials, Dial: c.Dialer()}).FourLetterWord(ctx, server, f.Word)
	if err != nil {
		return "", f.explain(c, server, err)
	}
	response = strings.TrimSuffix(response, "\n")
	if fourletter.Refused(response) {
		return "", fmt.Errorf("%s: %s %w", server, response, errWordRefused)
	}
	return response, nil
}

// errWordRefused reports a word that is not in the server's whitelist.
var errWordRefused = errors.New("Add it to 4lw.commands.whitelist in the server's zoo.cfg.") //nolint:staticcheck // the end of two sentences
