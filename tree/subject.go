package tree

import (
	"encoding/hex"
	"strings"
)

// subjectKeys are the attribute names that Java accepts in a certificate's subject, besides OIDs.
var subjectKeys = map[string]bool{
	"CN": true, "C": true, "L": true, "S": true, "ST": true, "O": true, "OU": true, "T": true, "IP": true, "STREET": true, "DC": true,
	"DNQUALIFIER": true, "DNQ": true, "SURNAME": true, "GIVENNAME": true, "INITIALS": true, "GENERATION": true, "EMAIL": true,
	"EMAILADDRESS": true, "UID": true, "SERIALNUMBER": true,
}

// validSubject reports whether id can be the subject of a certificate, such as CN=bob,O=example.
func validSubject(id string) bool {
	for {
		key, rest, ok := strings.Cut(id, "=")
		key = strings.ToUpper(strings.TrimSpace(key))
		if !ok || (!subjectKeys[key] && !isOID(strings.TrimPrefix(key, "OID."))) {
			return false
		}
		end, ok := subjectValue(strings.TrimLeft(rest, " "))
		if !ok {
			return false
		}
		if end == "" {
			return true
		}
		id = end[1:]
	}
}

// isOID reports whether s is an ASN.1 object identifier, such as 2.5.4.5.
func isOID(s string) bool {
	parts := strings.Split(s, ".")
	for _, part := range parts {
		if part == "" || strings.Trim(part, "0123456789") != "" {
			return false
		}
	}
	return len(parts) > 1
}

// subjectValue skips a value and returns the rest, which is empty or starts with a comma, semicolon
// or plus.
func subjectValue(s string) (rest string, ok bool) {
	quoted := strings.HasPrefix(s, `"`)
	first := 0
	if quoted {
		first = 1
	}
	for i := first; i < len(s); i++ {
		switch c := s[i]; {
		case c == '\\':
			i++
		case quoted && c == '"':
			rest = strings.TrimLeft(s[i+1:], " ")
			return rest, rest == "" || strings.IndexByte(",;+", rest[0]) >= 0
		case quoted: // separators are literal within quotes
		case c == '"':
			return "", false
		case c == ',' || c == ';' || c == '+':
			return s[i:], validHex(s[:i])
		}
	}
	return "", !quoted && validHex(s)
}

// validHex reports whether s, if it begins with #, continues with hexadecimal bytes.
func validHex(s string) bool {
	digits, isHex := strings.CutPrefix(s, "#")
	_, err := hex.DecodeString(strings.TrimRight(digits, " "))
	return !isHex || (err == nil && digits != "")
}
