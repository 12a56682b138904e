package cli

import (
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"

	"quoll/sasl"
	"quoll/transport/client"
	"quoll/transport/wire"
	"quoll/zab"
)

// AccessFlags are the credentials of a command that opens sessions: certificates and identities.
type AccessFlags struct {
	Auth []string `sep:"none" placeholder:"SCHEME:AUTH" help:"Credentials, such as digest:user:password. Use sasl:user:password for SASL, or kerberos for the ticket from kinit. Repeatable."`
	TLSFlags
}

// EnvironmentAuth returns the credentials in QUOLL_AUTH.
func EnvironmentAuth() []string {
	return strings.FieldsFunc(os.Getenv("QUOLL_AUTH"), func(r rune) bool { return r == '\n' || r == '\r' })
}

// FromEnvironment fills in the credentials that no flag has set.
func (f *AccessFlags) FromEnvironment() (err error) {
	f.fromEnvironment()
	if len(f.Auth) > 0 {
		return nil
	}
	f.Auth = EnvironmentAuth()
	_, err = f.Identities()
	if err != nil { // its message may quote a password
		return errors.New("QUOLL_AUTH: expected one SCHEME:AUTH per line, such as digest:user:password, and at most one for SASL")
	}
	if len(f.Auth) == 0 {
		f.Auth, err = f.JVM.auth()
	}
	return err
}

// Identities returns the client options for --auth. It reads no files.
func (f *AccessFlags) Identities() (opts client.Options, err error) {
	for _, a := range f.Auth {
		scheme, auth, ok := strings.Cut(a, ":")
		switch {
		case a == kerberosLogin:
			opts.Login = logInWithTicket
		case !ok:
			return opts, fmt.Errorf("--auth %s: expected SCHEME:AUTH, such as digest:user:password", a)
		case scheme != zab.SchemeSASL:
			opts.Identities = append(opts.Identities, client.Identity{Scheme: scheme, Auth: []byte(auth)})
		default:
			name, password, _ := strings.Cut(auth, ":")
			err = sasl.Check(name, password)
			if err == nil && opts.User != nil {
				err = errors.New("only one SASL identity is allowed")
			}
			if err != nil {
				return opts, fmt.Errorf("--auth sasl:...: %w", err)
			}
			opts.User = &client.User{Name: name, Password: password}
		}
	}
	return opts, nil
}

// Access returns the client options for all of these flags.
func (f *AccessFlags) Access() (client.Options, error) {
	opts, err := f.Identities()
	if err == nil {
		opts.TLS, err = f.Credentials()
	}
	return opts, err
}

// Refused rewrites an authentication or TLS error to name the flag that caused it. It returns other
// errors unchanged.
func (f *AccessFlags) Refused(err error) error {
	if id, ok := errors.AsType[*client.IdentityError](err); ok {
		return &explained{text: fmt.Sprintf("--auth %s:...: the server rejected these credentials", id.Scheme), cause: err}
	}
	if refusal, ok := errors.AsType[*client.Error](err); !ok || refusal.Op != wire.OpSASL {
		return f.Named(err)
	}
	if slices.Contains(f.Auth, kerberosLogin) {
		return &explained{text: "--auth kerberos: the server rejected the ticket; see its log for the reason", cause: err}
	}
	return &explained{text: "--auth sasl:...: authentication failed: wrong user name or password, or SASL is not configured on the server", cause: err}
}
