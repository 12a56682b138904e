package server

import (
	"cmp"
	"context"
	"time"

	"quoll/config"
	"quoll/kerberos"
	"quoll/sasl"
)

// keytabCheck is how often the keytab is read again, if it has changed.
const keytabCheck = 10 * time.Second

// openKerberos reads the keytab with which clients' tickets open, if the section for clients names one.
func (s *Server) openKerberos(f *loginFile, section *sasl.Section) error {
	keytab, principal, wanted := section.Kerberos()
	if !wanted {
		return nil
	}
	if keytab == "" {
		return f.fault("the section %q wants clients to log in with Kerberos and names no keytab: write useKeyTab=true keyTab=\"/PATH\" principal=\"zookeeper/HOST@REALM\"", section.Name)
	}
	service, err := kerberos.Open(keytab, principal, time.Now)
	if err != nil {
		return f.fault("the keytab for clients cannot be used: %v", err)
	}
	settings := &s.cfg.Login
	names, err := sasl.ParseNames(settings.NameRules)
	if err != nil {
		return &config.Error{Key: "security.auth_to_local", Text: err.Error()}
	}
	names.RemoveHost, names.RemoveRealm = settings.RemoveHost, settings.RemoveRealm
	path := cmp.Or(settings.KerberosFile, sasl.DefaultKerberosFile)
	if names.DefaultRealm, err = kerberos.DefaultRealm(path); err != nil || names.DefaultRealm == "" {
		names.DefaultRealm = service.Realm()
		s.logger.Info("no default_realm in the configuration of Kerberos: that of this server is used", "file", path, "realm", names.DefaultRealm)
	}
	s.logins.service, s.logins.names = service, names
	s.logger.Info("clients can log in with Kerberos", "file", f.path, "keytab", keytab, "principal", principal)
	return nil
}

// watchKeytab reads the keytab of a service again when it changes.
func (s *Server) watchKeytab(ctx context.Context, service *kerberos.Service) {
	check := time.NewTicker(keytabCheck)
	defer check.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-check.C:
		}
		changed, err := service.Refresh()
		if err != nil {
			s.logger.Error("a new keytab cannot be used: the old keys stay in force", "err", err)
		}
		if changed {
			s.logger.Info("a new keytab is in force")
		}
	}
}
