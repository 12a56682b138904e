package audit

import (
	"strconv"
	"time"
	"unicode"
	"unicode/utf8"
)

// Event is one line of the audit log. Empty fields are omitted.
type Event struct {
	Session   uint64
	User      string // the client's identities, comma-separated
	IP        string
	Operation string // such as OpCreate
	Path      string
	Type      string // type of the znode to create, such as persistent
	ACL       string
	Result    string // Success, Failure or Invoked
}

// The operations, under ZooKeeper's names. OpRestore is specific to Quoll.
const (
	OpStart           = "serverStart"
	OpStop            = "serverStop"
	OpCreate          = "create"
	OpDelete          = "delete"
	OpSetData         = "setData"
	OpSetACL          = "setAcl"
	OpMulti           = "multiOperation"
	OpReconfig        = "reconfig"
	OpRestore         = "restore"
	OpDeleteEphemeral = "ephemeralZNodeDeletionOnSessionCloseOrExpire"
)

// The results.
const (
	Success = "success"
	Failure = "failure"
	Invoked = "invoked" // requested, but the outcome is unknown
)

// head follows the timestamp on each line, as in ZooKeeper's default logging configuration.
const head = " INFO audit.Slf4jAuditLogger: "

// Append appends the event's line to b.
func (e *Event) Append(b []byte, at time.Time) []byte {
	b = append(at.AppendFormat(b, "2006-01-02 15:04:05,000"), head...)
	if e.Session != 0 {
		b = append(strconv.AppendUint(append(b, "session=0x"...), e.Session, 16), '\t')
	}
	for _, field := range [...]struct{ name, value string }{
		{"user=", e.User},
		{"ip=", e.IP},
		{"operation=", e.Operation},
		{"znode=", e.Path},
		{"znode_type=", e.Type},
		{"acl=", e.ACL},
	} {
		if field.value != "" {
			b = append(appendText(append(b, field.name...), field.value), '\t')
		}
	}
	return append(append(append(b, "result="...), e.Result...), '\n')
}

// appendText appends s, escaping backslashes and unprintable characters as in a Go string literal.
func appendText(b []byte, s string) []byte {
	for i := 0; i < len(s); {
		if c := s[i]; c >= ' ' && c < 0x7f && c != '\\' { // the common case
			b = append(b, c)
			i++
			continue
		}
		r, size := utf8.DecodeRuneInString(s[i:])
		if r != utf8.RuneError && unicode.IsPrint(r) && r != '\\' {
			b = append(b, s[i:i+size]...)
		} else {
			quoted := strconv.AppendQuoteToASCII(nil, s[i:i+size])
			b = append(b, quoted[1:len(quoted)-1]...)
		}
		i += size
	}
	return b
}
