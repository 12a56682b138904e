package server

import (
	"cmp"
	"crypto/rand"
	"crypto/x509"
	"slices"
	"sync/atomic"
	"time"

	"quoll/kerberos"
	"quoll/replica"
	"quoll/sasl"
	"quoll/secure"
	"quoll/transport/wire"
	"quoll/zab"
)

const (
	loginSection = "Server"
	superName    = "super"
)

// logins lets clients log in with SASL.
type logins struct {
	settings sasl.Settings
	users    *sasl.Users       // with passwords; nil: there are none
	service  *kerberos.Service // takes tickets of Kerberos; nil: none
	names    *sasl.Names       // of who has a ticket
	loggedAt atomic.Int64      // the second in which a failure was logged last
}

// openClientLogins reads who may log in as a client.
func (s *Server) openClientLogins(f *loginFile) error {
	s.logins.settings = s.cfg.Login
	section := f.find(cmp.Or(s.cfg.Login.Section, loginSection))
	switch {
	case section == nil && s.cfg.Login.Section != "":
		return f.fault("has no section %q, which sasl.serverconfig names, but %q", s.cfg.Login.Section, f.names())
	case section == nil && s.cfg.LinkLogin.Enabled && !slices.Contains(s.cfg.RequireAuth, zab.SchemeSASL): // the file is for servers
		return nil
	case section == nil:
		s.logger.Warn("clients cannot log in: the login file has no section for servers", "file", f.path, "section", loginSection, "sections", f.names())
		return nil
	}
	users, err := section.Users()
	if err != nil {
		return f.fault("%v", err)
	}
	if err = s.openKerberos(f, section); err != nil {
		return err
	}
	switch {
	case users.Len() > 0:
		if password := s.cfg.Login.SuperPassword; password != "" && users.Has(superName) {
			users.SetPassword(superName, string(password))
		}
		s.logins.users = users
		s.logger.Info("clients can log in", "file", f.path, "users", users.Len())
	case s.logins.service == nil:
		s.logger.Warn("clients cannot log in: the login file names no user", "file", f.path, "section", section.Name)
	}
	return nil
}

// failed tells of a client that goes on without its login, once a second at most. Of others the log says that they are sent away.
func (l *logins) failed(c *clientConn, err error) {
	now, last := time.Now().Unix(), l.loggedAt.Load()
	if l.settings.AllowFailed && now != last && l.loggedAt.CompareAndSwap(last, now) {
		c.s.logger.Warn("a login failed: the client goes on without it, as allowSaslFailedClients says", "address", c.remote.String(), "why", err)
	}
}

// login is that of one client.
type login struct {
	exchange // nil before the first token
	c        *clientConn
}

// exchange is a login in one of SASL's mechanisms.
type exchange interface {
	Next(token []byte) (answer []byte, user string, err error)
}

// prepareLogin gives c who judges its login, if frame is the first token of one. The caller holds c.mu.
func (c *clientConn) prepareLogin(frame []byte) {
	if l := &c.s.logins; (l.users != nil || l.service != nil) && c.Login == nil && replica.OpOf(frame) == wire.OpSASL {
		c.Login = &login{c: c}
	}
}

// begin chooses the mechanism by the client's first token: with a ticket it is GSSAPI, and without anything DIGEST-MD5.
func (l *logins) begin(first []byte) exchange {
	if l.service != nil && (len(first) > 0 || l.users == nil) {
		return sasl.BeginTicket(l.service.Begin(), l.names)
	}
	return l.users.Begin(sasl.ForClients, rand.Text())
}

// Next implements replica.Login.
func (l *login) Next(token []byte) (answer []byte, ids []zab.AuthID, err error) {
	if l.exchange == nil {
		l.exchange = l.c.s.logins.begin(token)
	}
	answer, user, err := l.exchange.Next(token)
	settings := &l.c.s.logins.settings
	switch {
	case err != nil:
		l.c.s.logins.failed(l.c, err)
		return nil, nil, err
	case user == "":
		return answer, nil, nil
	}
	ids = []zab.AuthID{{Scheme: zab.SchemeSASL, ID: user}}
	if slices.Contains(settings.SuperUsers, user) {
		ids = append(ids, zab.AuthID{Scheme: zab.SchemeSuper})
	}
	return answer, ids, nil
}

// addSubject gives the client the identity that its certificate proves, if it has shown one.
func (c *clientConn) addSubject() {
	cert := c.sock.certificate()
	if cert == nil {
		return
	}
	ids := c.s.subject(cert)
	c.mu.Lock()
	defer c.mu.Unlock()
	c.AddAuth(ids)
}

// subject returns the identities that a certificate proves.
func (s *Server) subject(cert *x509.Certificate) []zab.AuthID {
	subject := secure.Subject(cert)
	if subject == "" {
		return nil
	}
	ids := []zab.AuthID{{Scheme: zab.SchemeX509, ID: subject}}
	if subject == s.cfg.SuperSubject {
		ids = append(ids, zab.AuthID{Scheme: zab.SchemeSuper})
	}
	return ids
}
