package auth

import (
	"cmp"
	"crypto/fips140"
	"crypto/rand"
	"log/slog"
	"net/netip"
	"slices"
	"sync/atomic"
	"time"

	"quoll/config"
	"quoll/kerberos"
	"quoll/replica"
	"quoll/sasl"
	"quoll/zab"
)

// clientSection is the default JAAS section that lists clients.
const clientSection = "Server"

// SuperName is the user whose password SASLAuthenticationProvider.superPassword overrides.
const SuperName = "super"

// clientSASL authenticates clients with passwords, Kerberos tickets or both.
type clientSASL struct {
	settings sasl.Settings
	logger   *slog.Logger
	users    *sasl.Users       // nil without passwords
	service  *kerberos.Service // nil without Kerberos
	names    *sasl.Names       // maps Kerberos principals to user names
	loggedAt atomic.Int64      // Unix second of the last logged failure
}

// openClientSASL reads the clients' section of the JAAS file. It returns nil if no client can
// authenticate.
func openClientSASL(cfg *config.Config, f *jaasFile, logger *slog.Logger) (*clientSASL, error) {
	section := f.find(cmp.Or(cfg.Login.Section, clientSection))
	switch {
	case section == nil && cfg.Login.Section != "":
		return nil, f.errorf("has no section %q, which sasl.serverconfig names; it has %q", cfg.Login.Section, f.names())
	case section == nil && cfg.LinkLogin.Enabled && !slices.Contains(cfg.RequireAuth, zab.SchemeSASL): // the file is only for peers
		return nil, nil
	case section == nil:
		logger.Warn("clients cannot authenticate: the JAAS file has no server section", "file", f.path, "section", clientSection, "sections", f.names())
		return nil, nil
	}

	users, err := section.Users()
	if err != nil {
		return nil, f.errorf("%v", err)
	}
	c := &clientSASL{settings: cfg.Login, logger: logger}
	if err := c.openKerberos(f, section); err != nil {
		return nil, err
	}

	switch {
	case users.Len() > 0:
		if password := cfg.Login.SuperPassword; password != "" && users.Has(SuperName) {
			users.SetPassword(SuperName, string(password))
		}
		c.users = users
		logger.Info("password authentication enabled for clients", "file", f.path, "users", users.Len())
		if fips140.Enforced() {
			logger.Error("the JAAS file's users cannot authenticate: GODEBUG=fips140=only forbids the MD5 in DIGEST-MD5")
		}
	case c.service == nil:
		logger.Warn("clients cannot authenticate: the JAAS file defines no users", "file", f.path, "section", section.Name)
		return nil, nil
	}
	return c, nil
}

// NewLogin starts a SASL exchange with the client at remote. It returns nil if SASL is not
// configured for clients.
func (a *Authenticator) NewLogin(remote netip.AddrPort) replica.Login {
	if a.clients == nil {
		return nil
	}
	return &clientLogin{server: a.clients, remote: remote}
}

// begin picks the mechanism from the client's first token: GSSAPI starts with a ticket, DIGEST-MD5
// with an empty token.
func (c *clientSASL) begin(first []byte) exchange {
	if c.service != nil && (len(first) > 0 || c.users == nil) {
		return sasl.BeginTicket(c.service.Begin(), c.names)
	}
	return c.users.Begin(sasl.ForClients, rand.Text())
}

// logFailure logs, at most once a second, a client that stays connected after failing to
// authenticate. Other failures are logged when the client is disconnected.
func (c *clientSASL) logFailure(remote netip.AddrPort, err error) {
	now, last := time.Now().Unix(), c.loggedAt.Load()
	if c.settings.AllowFailed && now != last && c.loggedAt.CompareAndSwap(last, now) {
		c.logger.Warn("authentication failed; the client stays connected because allowSaslFailedClients is set", "address", remote.String(), "why", err)
	}
}

// exchange is the server side of one SASL mechanism.
type exchange interface {
	Next(token []byte) (reply []byte, user string, err error)
}

// clientLogin is the SASL exchange of one connection.
type clientLogin struct {
	server   *clientSASL
	remote   netip.AddrPort
	exchange exchange // nil until the first token
}

// Next implements replica.Login.
func (l *clientLogin) Next(token []byte) (reply []byte, ids []zab.AuthID, err error) {
	if l.exchange == nil {
		l.exchange = l.server.begin(token)
	}
	reply, user, err := l.exchange.Next(token)
	switch {
	case err != nil:
		l.server.logFailure(l.remote, err)
		return nil, nil, err
	case user == "":
		return reply, nil, nil
	}
	ids = []zab.AuthID{{Scheme: zab.SchemeSASL, ID: user}}
	if slices.Contains(l.server.settings.SuperUsers, user) {
		ids = append(ids, zab.AuthID{Scheme: zab.SchemeSuper})
	}
	return reply, ids, nil
}
