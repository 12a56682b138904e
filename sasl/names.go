package sasl

import (
	"fmt"
	"regexp"
	"strconv"
	"strings"
)

// Names maps Kerberos principals to user names as ZooKeeper does: the auth_to_local rules produce a
// short name, to which the principal's host and realm are appended unless configured otherwise.
type Names struct {
	// DefaultRealm is the realm to which the DEFAULT rule applies.
	DefaultRealm string
	// RemoveHost and RemoveRealm omit those parts from the user name.
	RemoveHost, RemoveRealm bool

	rules []nameRule
}

// nameRule maps matching principals to a short name.
type nameRule struct {
	isDefault bool
	parts     int
	format    string // $0 is the realm, and $1 and $2 are the parts
	match     *regexp.Regexp
	from      *regexp.Regexp
	to        string
	all       bool
}

var (
	// The grammars are ZooKeeper's.
	ruleSyntax      = regexp.MustCompile(`^\s*(?:(DEFAULT)|RULE:\[(\d+):([^\]]*)\](?:\(([^)]*)\))?(?:s/([^/]*)/([^/]*)/(g)?)?)`)
	principalSyntax = regexp.MustCompile(`^([^/@]*)(?:/([^/@]*))?@([^/@]*)$`)
	parameterSyntax = regexp.MustCompile(`\$\d*`)
)

// ParseNames parses rules such as "RULE:[2:$1](zk)s/zk/zookeeper/ DEFAULT". An empty string means
// DEFAULT.
func ParseNames(rules string) (*Names, error) {
	n := &Names{}
	rest := strings.TrimSpace(rules)
	if rest == "" {
		rest = "DEFAULT"
	}
	for rest != "" {
		m := ruleSyntax.FindStringSubmatch(rest)
		if m == nil {
			return nil, fmt.Errorf("%.60q is not a valid rule: use DEFAULT or RULE:[1:$1@$0](PATTERN)s/FROM/TO/", rest)
		}
		r := nameRule{isDefault: m[1] != "", format: m[3], to: replacement(m[6]), all: m[7] != ""}
		r.parts, _ = strconv.Atoi(m[2])
		for _, p := range parameterSyntax.FindAllString(r.format, -1) {
			if i, err := strconv.Atoi(p[1:]); err != nil || i > r.parts {
				return nil, fmt.Errorf("%q in the rule %.60q refers to no component of the principal", p, m[0])
			}
		}
		var err error
		r.match, err = pattern("^(?:"+m[4]+")$", m[4])
		if err == nil {
			r.from, err = pattern(m[5], m[5])
		}
		if err != nil {
			return nil, fmt.Errorf("in the rule %.60q: %w", m[0], err)
		}
		n.rules = append(n.rules, r)
		rest = strings.TrimSpace(rest[len(m[0]):])
	}
	return n, nil
}

// pattern compiles one, unless the rule has none.
func pattern(text, given string) (*regexp.Regexp, error) {
	if given == "" {
		return nil, nil
	}
	return regexp.Compile(text)
}

// replacement converts a Java replacement string, with $1 and \$, to Go's syntax.
func replacement(java string) string {
	var b strings.Builder
	for i := 0; i < len(java); i++ {
		switch c := java[i]; {
		case c == '\\' && i+1 < len(java):
			i++
			b.WriteString(strings.ReplaceAll(java[i:i+1], "$", "$$"))
		case c == '$' && i+1 < len(java) && java[i+1] >= '0' && java[i+1] <= '9':
			i++
			b.WriteString("${" + java[i:i+1] + "}")
		default:
			b.WriteString(strings.ReplaceAll(java[i:i+1], "$", "$$"))
		}
	}
	return b.String()
}

// user returns the name by which ACLs refer to a principal. A principal that matches no rule keeps
// its full name.
func (n *Names) user(principal string) (string, error) {
	m := principalSyntax.FindStringSubmatch(principal)
	if m == nil {
		return "", fmt.Errorf("the principal %.100q has more than two components", principal)
	}
	name := m[1]
	host := m[2]
	realm := m[3]
	parts := []string{realm, name}
	if host != "" {
		parts = append(parts, host)
	}
	user := n.short(parts)
	if user == "" {
		return principal, nil
	}
	if host != "" && !n.RemoveHost {
		user += "/" + host
	}
	if !n.RemoveRealm {
		user += "@" + realm
	}
	return user, nil
}

// short applies the first matching rule to a principal's realm and components. It returns "" if no
// rule matches or the result is not a short name.
func (n *Names) short(parts []string) string {
	for _, r := range n.rules {
		if name := r.apply(parts, n.DefaultRealm); name != "" {
			if strings.ContainsAny(name, "/@") {
				return ""
			}
			return name
		}
	}
	return ""
}

func (r *nameRule) apply(parts []string, defaultRealm string) string {
	switch {
	case r.isDefault && parts[0] == defaultRealm:
		return parts[1]
	case r.isDefault || len(parts)-1 != r.parts:
		return ""
	}
	base := parameterSyntax.ReplaceAllStringFunc(r.format, func(p string) string {
		i, _ := strconv.Atoi(p[1:])
		return parts[i]
	})
	switch {
	case r.match != nil && !r.match.MatchString(base):
		return ""
	case r.from == nil:
		return base
	case r.all:
		return r.from.ReplaceAllString(base, r.to)
	}
	at := r.from.FindStringSubmatchIndex(base)
	if at == nil {
		return base
	}
	return base[:at[0]] + string(r.from.ExpandString(nil, r.to, base, at)) + base[at[1]:]
}
