package sasl

import (
	"fmt"
	"strings"
)

const (
	userPrefix     = "user_" // followed by the user name in an option's key
	kerberosModule = "Krb5LoginModule"
)

// Users is a set of users and their passwords.
type Users struct{ passwords map[string]string }

// String returns only the number of users, to keep passwords out of logs.
func (u *Users) String() string { return fmt.Sprintf("%d users", len(u.passwords)) }

// Len returns the number of users.
func (u *Users) Len() int { return len(u.passwords) }

// Has reports whether the user exists.
func (u *Users) Has(name string) bool {
	_, ok := u.passwords[name]
	return ok
}

// Knows reports whether the user exists and has this password.
func (u *Users) Knows(name, password string) bool {
	return u.Has(name) && u.passwords[name] == password
}

// SetPassword replaces the password of a user.
func (u *Users) SetPassword(name, password string) { u.passwords[name] = password }

// Users returns the users that the section defines with options such as user_bob="secret". If a
// name is repeated, the last definition wins.
func (s *Section) Users() (*Users, error) {
	u := &Users{map[string]string{}}
	for _, m := range s.Modules {
		for _, o := range m.Options {
			name, isUser := strings.CutPrefix(o.Key, userPrefix)
			switch {
			case !isUser:
			case name == "":
				return nil, &fileError{o.Line, `"user_" is not followed by a user name: write it as user_bob="secret"`}
			case o.Value == "":
				return nil, &fileError{o.Line, fmt.Sprintf("%q has no password, so anyone could authenticate as %q", o.Key, name)}
			default:
				u.passwords[name] = o.Value
			}
		}
	}
	return u, nil
}

// User returns the credentials with which this process authenticates to others.
func (s *Section) User() (name, password string, err error) {
	for _, m := range s.Modules {
		for _, o := range m.Options {
			switch o.Key {
			case "username":
				name = o.Value
			case "password":
				password = o.Value
			}
		}
	}
	if name == "" || password == "" {
		return "", "", &fileError{Text: fmt.Sprintf("the section %q has no user name and password: add username=\"NAME\" password=\"PASSWORD\"", s.Name)}
	}
	return name, password, Check(name, password)
}

// Kerberos returns the section's keytab and principal, and whether it uses Kerberos.
func (s *Section) Kerberos() (keytab, principal string, ok bool) {
	for _, m := range s.Modules {
		if !strings.HasSuffix(m.Class, kerberosModule) {
			continue
		}
		for _, o := range m.Options {
			switch o.Key {
			case "keyTab":
				keytab = strings.TrimPrefix(o.Value, "file:")
			case "principal":
				principal = o.Value
			}
		}
		return keytab, principal, true
	}
	return "", "", false
}

// Find returns the named section, or nil.
func Find(sections []Section, name string) *Section {
	for i := range sections {
		if sections[i].Name == name {
			return &sections[i]
		}
	}
	return nil
}
