package draw

import (
	_ "embed"
	"strings"
)

// equivalent has a paragraph for each mutant that is no bug: its title, and in the next line the reason.
//
//go:embed equivalent.txt
var equivalent string

// verdicts are the reasons by the titles. A survivor that is not here shows that a check is missing.
var verdicts = func() map[string]string {
	all := map[string]string{}
	for paragraph := range strings.SplitSeq(strings.TrimSpace(equivalent), "\n\n") {
		if title, reason, _ := strings.Cut(paragraph, "\n"); !strings.HasPrefix(title, "#") {
			all[title] = strings.TrimSpace(reason)
		}
	}
	return all
}()
