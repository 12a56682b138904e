package cli

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"quoll/sasl"
	"quoll/transport/client"
	"quoll/transport/wire"
	"quoll/zab"
)

// AccessFlags say how a command that opens sessions gets in: with which certificates, and as whom.
type AccessFlags struct {
	Auth []string `sep:"none" placeholder:"SCHEME:AUTH" help:"Credentials, such as digest:user:password. Use sasl:user:password for SASL, or kerberos for the ticket from kinit. Repeatable."`
	TLSFlags
}

// Identities returns the options of a client for --auth. It reads no file.
func (f *AccessFlags) Identities() (opts client.Options, err error) {
	for _, a := range f.Auth {
		scheme, auth, ok := strings.Cut(a, ":")
		switch {
		case a == kerberosLogin:
			opts.Login = logInWithTicket
		case !ok:
			return opts, fmt.Errorf("--auth %s: want SCHEME:AUTH, such as digest:user:password", a)
		case scheme != zab.SchemeSASL:
			opts.Identities = append(opts.Identities, client.Identity{Scheme: scheme, Auth: []byte(auth)})
		default:
			name, password, _ := strings.Cut(auth, ":")
			if err = sasl.Check(name, password); err == nil && opts.User != nil {
				err = errors.New("a client logs in once")
			}
			if err != nil {
				return opts, fmt.Errorf("--auth sasl:...: %w", err)
			}
			opts.User = &client.User{Name: name, Password: password}
		}
	}
	return opts, nil
}

// Access returns the options of a client for all of these flags.
func (f *AccessFlags) Access() (client.Options, error) {
	opts, err := f.Identities()
	if err == nil {
		opts.TLS, err = f.Credentials()
	}
	return opts, err
}

// Refused names the flag that a server did not take. Other errors stay as they are.
func (f *AccessFlags) Refused(err error) error {
	if id, ok := errors.AsType[*client.IdentityError](err); ok {
		return &explained{text: fmt.Sprintf("--auth %s:...: the server does not take this identity", id.Scheme), cause: err}
	}
	if refusal, ok := errors.AsType[*client.Error](err); !ok || refusal.Op != wire.OpSASL {
		return f.Named(err)
	}
	if slices.Contains(f.Auth, kerberosLogin) {
		return &explained{text: "--auth kerberos: the server does not take the ticket: its log says why", cause: err}
	}
	return &explained{text: "--auth sasl:...: the server does not know this name with this password, or has no logins", cause: err}
}

// WithoutSecrets returns a command line for a report: of each --auth only the scheme is left.
func WithoutSecrets(args []string) []string {
	shown := slices.Clone(args)
	for i, arg := range args {
		if scheme, _, secret := strings.Cut(arg, ":"); secret && (strings.HasPrefix(arg, "--auth=") || i > 0 && args[i-1] == "--auth") {
			shown[i] = scheme + ":..."
		}
	}
	return shown
}
