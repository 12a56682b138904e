// Package certificates generates certificates for test ensembles that use TLS between servers.
package certificates

import (
	"errors"
	"os"
	"path/filepath"
	"time"

	"quoll/secure"
)

// Write generates a CA and one certificate for all hosts in dir. Both are valid for a year from
// now.
func Write(dir string, hosts []string, now time.Time) (secure.Settings, error) {
	s := secure.Settings{
		KeyStore:   secure.Store{Location: filepath.Join(dir, "server.pem")},
		TrustStore: secure.Store{Location: filepath.Join(dir, "ca.pem")},
	}
	from, until := now.Add(-time.Hour), now.AddDate(1, 0, 0)
	authority, err := secure.NewAuthority("test", from, until)
	if err != nil {
		return s, err
	}
	server, err := authority.Issue("server", hosts, from, until)
	if err != nil {
		return s, err
	}
	trusted, _, err := authority.PEM()
	if err != nil {
		return s, err
	}
	cert, key, err := server.PEM()
	if err != nil {
		return s, err
	}
	return s, errors.Join(os.MkdirAll(dir, 0o700),
		os.WriteFile(s.TrustStore.Location, trusted, 0o600), os.WriteFile(s.KeyStore.Location, append(cert, key...), 0o600))
}
