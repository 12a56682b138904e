package auth

import (
	"cmp"
	"context"
	"crypto/fips140"
	"crypto/rand"
	"errors"

	"quoll/config"
	"quoll/sasl"
	"quoll/transport"
	"quoll/transport/metrics"
	"quoll/zab"
)

// The default JAAS sections for authentication between servers.
const (
	inboundSection  = "QuorumServer"  // the peers that this server accepts
	outboundSection = "QuorumLearner" // this server's own credentials
)

// openPeerSASL sets up authentication between servers. Like ZooKeeper, it requires both JAAS
// sections before authentication is enforced, so that a missing one is noticed early in a rollout.
func (a *Authenticator) openPeerSASL(cfg *config.Config, f *jaasFile, counters *metrics.Set) error {
	settings := &cfg.LinkLogin
	if !settings.Enabled || len(cfg.Servers) == 0 {
		return nil
	}
	if fips140.Enforced() && (settings.LogIn || settings.Required) {
		return errors.New("SASL between servers needs MD5, which GODEBUG=fips140=only forbids: " +
			"replace quorum.auth.* by sslQuorum=true, or use GODEBUG=fips140=on")
	}

	inbound, err := f.peerSection(cmp.Or(settings.Section, inboundSection), "quorum.auth.server.saslLoginContext")
	if err != nil {
		return err
	}
	outbound, err := f.peerSection(cmp.Or(settings.UserSection, outboundSection), "quorum.auth.learner.saslLoginContext")
	if err != nil {
		return err
	}

	if _, _, ok := outbound.Kerberos(); ok {
		err = a.openPeerKerberos(cfg, f, inbound, outbound)
	} else {
		err = a.openPeerPasswords(f, inbound, outbound)
	}
	if err != nil {
		return err
	}

	if !settings.LogIn {
		a.peers.LogIn = nil
	}
	a.peers.Required = settings.Required
	a.peers.OnResult = func(accepted bool) {
		if accepted {
			counters.ServerLogins.Add(1)
		} else {
			counters.RefusedServers.Add(1)
		}
	}

	a.logger.Info("peer authentication enabled", "file", f.path, "with", a.peers.Mechanism, "this_one_does", settings.LogIn, "others_must", settings.Required)
	return nil
}

// peerSection returns a required section. key is the zoo.cfg key that selects a different one.
func (f *jaasFile) peerSection(name, key string) (*sasl.Section, error) {
	section := f.find(name)
	if section == nil {
		return nil, f.errorf("has no section %q for peer authentication, only %q: add it, or select another with %s", name, f.names(), key)
	}
	return section, nil
}

// peerPasswords authenticates servers with DIGEST-MD5.
type peerPasswords struct {
	users          *sasl.Users // the peers that this server accepts
	user, password string      // this server's own credentials
}

func (a *Authenticator) openPeerPasswords(f *jaasFile, inbound, outbound *sasl.Section) error {
	var p peerPasswords
	var err error
	p.users, err = inbound.Users()
	if err != nil {
		return f.errorf("%v", err)
	}
	p.user, p.password, err = outbound.User()
	if err != nil {
		return f.errorf("%v", err)
	}
	_, _, usesKerberos := inbound.Kerberos()
	switch {
	case p.users.Len() == 0 && usesKerberos:
		return f.mixedModules(inbound, outbound)
	case p.users.Len() == 0:
		return f.errorf("section %q defines no users, so no peer could authenticate: add user_NAME=\"PASSWORD\"", inbound.Name)
	case !p.users.Knows(p.user, p.password):
		a.logger.Warn("this server would reject its own peer credentials: check that the two JAAS sections match", "file", f.path, "user", p.user)
	}
	a.peers = transport.Logins{
		Mechanism: sasl.DigestMD5,
		Accept:    p.accept,
		LogIn:     p.logIn,
		Advice:    "its user name and password must be listed for peers in the accepting server's JAAS file",
	}
	return nil
}

func (f *jaasFile) mixedModules(withKerberos, withPasswords *sasl.Section) error {
	return f.errorf("section %q uses Kerberos but %q uses passwords: use Krb5LoginModule in both, or DigestLoginModule in both",
		withKerberos.Name, withPasswords.Name)
}

func (p *peerPasswords) accept(connection string) transport.Login {
	return inboundLogin{p.users.Begin(sasl.ForServers(connection), rand.Text())}
}

func (p *peerPasswords) logIn(_ context.Context, _ zab.ServerID, connection string) (transport.Login, error) {
	return outboundLogin{sasl.NewLogin(sasl.ForServers(connection), p.user, p.password, rand.Text())}, nil
}

// inboundLogin and outboundLogin adapt the accepting and the dialing side of a SASL exchange to
// transport.Login.
type (
	inboundLogin  struct{ exchange }
	outboundLogin struct {
		login interface {
			Next(reply []byte) (token []byte, err error)
			Done() bool
		}
	}
)

func (l inboundLogin) Next(token []byte) (reply []byte, done bool, err error) {
	reply, user, err := l.exchange.Next(token)
	return reply, user != "", err
}

func (l outboundLogin) Next(token []byte) (reply []byte, done bool, err error) {
	reply, err = l.login.Next(token)
	return reply, l.login.Done(), err
}
