package auth

import (
	"cmp"
	"context"
	"errors"
	"io/fs"
	"log/slog"
	"time"

	"quoll/config"
	"quoll/kerberos"
	"quoll/sasl"
)

// openKerberos loads the keytab that decrypts clients' tickets, if the section enables Kerberos.
func (c *clientSASL) openKerberos(f *jaasFile, section *sasl.Section) error {
	keytab, principal, enabled := section.Kerberos()
	if !enabled {
		return nil
	}
	if keytab == "" {
		return f.errorf("section %q enables Kerberos but names no keytab: add useKeyTab=true keyTab=\"/PATH\" principal=\"zookeeper/HOST@REALM\"", section.Name)
	}

	service, err := kerberos.Open(keytab, principal, time.Now)
	if err != nil {
		return f.errorf("cannot load the keytab for clients: %v", err)
	}

	names, err := sasl.ParseNames(c.settings.NameRules)
	if err != nil {
		return &config.Error{Key: "security.auth_to_local", Text: err.Error()}
	}
	names.RemoveHost, names.RemoveRealm = c.settings.RemoveHost, c.settings.RemoveRealm
	path := cmp.Or(c.settings.KerberosFile, sasl.DefaultKerberosFile)
	// Guessing the realm of a file that exists could change user names.
	names.DefaultRealm, err = kerberos.DefaultRealm(path)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return &config.Error{Key: "java.security.krb5.conf", Text: err.Error()}
	}
	if names.DefaultRealm == "" {
		names.DefaultRealm = service.Realm()
		c.logger.Info("no default_realm in the Kerberos configuration; using this server's realm", "file", path, "realm", names.DefaultRealm)
	}

	c.service, c.names = service, names
	c.logger.Info("Kerberos authentication enabled for clients", "file", f.path, "keytab", keytab, "principal", principal)
	return nil
}

// watchKeytab reloads a service's keytab when the file changes.
func watchKeytab(ctx context.Context, service *kerberos.Service, logger *slog.Logger) {
	ticker := time.NewTicker(reloadInterval)
	defer ticker.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-ticker.C:
		}
		changed, err := service.Refresh()
		if err != nil {
			logger.Error("failed to reload the keytab; the previous keys stay in effect", "err", err)
		}
		if changed {
			logger.Info("reloaded the keytab")
		}
	}
}
