package server

import (
	"cmp"
	"context"
	"crypto/rand"

	"quoll/sasl"
	"quoll/transport"
	"quoll/zab"
)

const (
	linkSection     = "QuorumServer"
	linkUserSection = "QuorumLearner"
)

// openLinkLogins lets the servers of an ensemble log in to each other. It reads both halves of the login file. ZooKeeper wants both, too,
// before any server has to log in: what is missing is found in time.
func (s *Server) openLinkLogins(f *loginFile) error {
	settings := &s.cfg.LinkLogin
	if !settings.Enabled || len(s.cfg.Servers) == 0 {
		return nil
	}
	others, err := f.need(cmp.Or(settings.Section, linkSection), "quorum.auth.server.saslLoginContext")
	if err != nil {
		return err
	}
	own, err := f.need(cmp.Or(settings.UserSection, linkUserSection), "quorum.auth.learner.saslLoginContext")
	if err != nil {
		return err
	}
	open := s.openLinkPasswords
	if _, _, ok := own.Kerberos(); ok {
		open = s.openLinkTickets
	}
	if err = open(f, others, own); err != nil {
		return err
	}
	if !settings.LogIn {
		s.linkLogins.LogIn = nil
	}
	s.linkLogins.Required = settings.Required
	s.linkLogins.Judged = func(accepted bool) {
		if accepted {
			s.metrics.ServerLogins.Add(1)
		} else {
			s.metrics.RefusedServers.Add(1)
		}
	}
	s.logger.Info("servers can log in to each other", "file", f.path, "with", s.linkLogins.Mechanism, "this_one_does", settings.LogIn, "others_must", settings.Required)
	return nil
}

// need returns a section for servers. key is that of zoo.cfg that names another one.
func (f *loginFile) need(name, key string) (*sasl.Section, error) {
	section := f.find(name)
	if section == nil {
		return nil, f.fault("has no section %q for logins between servers, but %q: write it, or name another one as %s", name, f.names(), key)
	}
	return section, nil
}

// linkPasswords are the names and passwords of servers.
type linkPasswords struct {
	users          *sasl.Users // who may log in here
	user, password string      // of this server, at others
}

// openLinkPasswords reads the users whom this server takes, and its own.
func (s *Server) openLinkPasswords(f *loginFile, others, own *sasl.Section) error {
	var l linkPasswords
	var err error
	if l.users, err = others.Users(); err != nil {
		return f.fault("%v", err)
	}
	if l.user, l.password, err = own.User(); err != nil {
		return f.fault("%v", err)
	}
	_, _, tickets := others.Kerberos()
	switch {
	case l.users.Len() == 0 && tickets:
		return f.fault("the section %q takes servers with Kerberos, and %q has a name and a password: write Krb5LoginModule in both, or DigestLoginModule",
			others.Name, own.Name)
	case l.users.Len() == 0:
		return f.fault("the section %q names no user, so no server could log in here: write user_NAME=\"PASSWORD\"", others.Name)
	case !l.users.Knows(l.user, l.password):
		s.logger.Warn("this server logs in to others with a name and a password that it would not take itself: are the two sections of the login file right?",
			"file", f.path, "user", l.user)
	}
	s.linkLogins = transport.Logins{
		Mechanism: sasl.DigestMD5, Accept: l.accept, LogIn: l.logIn,
		Advice: "its name and password must be among those for servers in the login file there",
	}
	return nil
}

func (l *linkPasswords) accept(connection string) transport.Login {
	return dialedLogin{l.users.Begin(sasl.ForServers(connection), rand.Text())}
}

func (l *linkPasswords) logIn(_ context.Context, _ zab.ServerID, connection string) (transport.Login, error) {
	return dialerLogin{sasl.NewLogin(sasl.ForServers(connection), l.user, l.password, rand.Text())}, nil
}

// dialedLogin is a login as the server sees it that was dialed, dialerLogin as the other one does.
type (
	dialedLogin struct{ exchange }
	dialerLogin struct {
		login interface {
			Next(answer []byte) (token []byte, err error)
			Done() bool
		}
	}
)

func (l dialedLogin) Next(token []byte) (answer []byte, done bool, err error) {
	answer, user, err := l.exchange.Next(token)
	return answer, user != "", err
}

func (l dialerLogin) Next(token []byte) (answer []byte, done bool, err error) {
	answer, err = l.login.Next(token)
	return answer, l.login.Done(), err
}
