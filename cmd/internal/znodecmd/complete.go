package znodecmd

import (
	"context"
	"fmt"
	"path"
	"slices"
	"strings"
	"time"
	"unicode/utf8"

	"quoll/cmd/internal/cli"
)

const (
	maxChoices     = 100
	completionWait = 2 * time.Second
)

// complete extends the word before the cursor as far as it is unambiguous. If that adds nothing, it
// returns the choices to show.
func (s *session) complete(line string, cursor int) (newLine string, newCursor int, choices string) {
	words, _, start, open := shellWords(line[:cursor])
	word := ""
	if start < cursor {
		words, word = words[:len(words)-1], words[len(words)-1]
	}
	found := s.candidates(words, word)
	if len(found) == 1 && found[0] == word && word[0] == '/' { // a complete path: descend
		found = s.candidates(words, word+"/")
	}
	if len(found) == 0 {
		return line, cursor, ""
	}
	common := found[0]
	for !strings.HasPrefix(found[len(found)-1], common) || !utf8.ValidString(common) {
		common = common[:len(common)-1]
	}
	if common == word && len(found) > 1 {
		return line, cursor, listChoices(found)
	}
	rest := line[cursor:]
	if open != 0 {
		rest = strings.TrimPrefix(rest, string(open))
	}
	switch {
	case strings.ContainsAny(common, ` '"\`): // the cursor stays inside the quotes
		quote := "'"
		if strings.Contains(common, quote) {
			quote = `"`
			if !s.zk {
				common = strings.NewReplacer(`"`, `\"`, `\`, `\\`).Replace(common)
			}
		}
		common, rest = quote+common, quote+rest
	case len(found) == 1 && common[0] != '/':
		common += " "
	}
	return line[:start] + common + rest, start + len(common), ""
}

// candidates returns, in order, the verbs, flags or paths that start with word.
func (s *session) candidates(before []string, word string) (found []string) {
	switch {
	case len(before) == 0 || before[0] == "help":
		for _, e := range verbs() {
			found = append(found, e.Name)
		}
	case strings.HasPrefix(word, "-"):
		if e, ok := findVerb(before[0]); ok {
			_, parser := e.parser(&cli.OutputFlags{})
			for _, f := range parser.Model.Flags {
				found = append(found, "--"+f.Name)
			}
		}
	case s.conn != nil && (word == "" || word[0] == '/'):
		ctx, cancel := context.WithTimeout(s.Ctx, completionWait)
		defer cancel()
		parent := path.Dir("/" + word)
		names, _, _ := s.conn.Children(ctx, parent) // nothing to offer after an error
		for _, name := range names {
			if cli.Printable(name) == name { // the editor echoes it verbatim
				found = append(found, path.Join(parent, name))
			}
		}
	}
	found = slices.DeleteFunc(found, func(c string) bool { return !strings.HasPrefix(c, word) })
	slices.Sort(found)
	return found
}

func listChoices(found []string) string {
	var names []string
	for _, c := range found[:min(len(found), maxChoices)] {
		names = append(names, path.Base(c))
	}
	if len(found) > maxChoices {
		names = append(names, fmt.Sprintf("(and %d more)", len(found)-maxChoices))
	}
	return strings.Join(names, "  ")
}
