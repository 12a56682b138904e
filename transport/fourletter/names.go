package fourletter

import (
	"encoding/hex"
	"fmt"
	"regexp"
	"strings"
)

// escapeMark and two hexadecimal digits stand for one byte of a name in mntr.
const escapeMark = "__x"

var escaped = regexp.MustCompile(escapeMark + `[0-9A-F]{2}`)

// EscapeName returns a metric's name as mntr prints it. Telegraf drops the whole reply unless every
// name matches \w[\w.-]*, so any other byte is escaped. ReadMntr restores the name.
func EscapeName(name string) string {
	var b strings.Builder
	for i := range len(name) {
		switch c := name[i]; {
		case 'a' <= c && c <= 'z', 'A' <= c && c <= 'Z', '0' <= c && c <= '9', i > 0 && (c == '.' || c == '-'), c == '_' && !startsEscape(name[i:]):
			b.WriteByte(c)
		default:
			fmt.Fprintf(&b, "%s%02X", escapeMark, c)
		}
	}
	return b.String()
}

func startsEscape(s string) bool {
	return strings.HasPrefix(s, escapeMark) && escaped.MatchString(s[:min(len(s), len(escapeMark)+2)])
}

func unescapeName(name string) string {
	return escaped.ReplaceAllStringFunc(name, func(s string) string {
		c, _ := hex.DecodeString(s[len(escapeMark):])
		return string(c)
	})
}
