package steps

import (
	"iter"
	"regexp"
)

var (
	// uuid is one random part, although it has five words.
	uuid = regexp.MustCompile(`[[:xdigit:]]{8}(-[[:xdigit:]]{4}){3}-[[:xdigit:]]{12}`)
	// chain matches three or more variable parts in a row.
	chain = regexp.MustCompile(`\*([-_]\*){2,}`)
	// serial matches the parts of a file name that may be a counter or a hash.
	serial = regexp.MustCompile(`[[:alnum:]]*\d[[:alnum:]]*|\b[a-f]{3,}\b`)
	// checksum matches the extensions that only look like that.
	checksum = regexp.MustCompile(`^(md5|sha1|sha256|crc32)$`)
	// temporary matches the names that Python's and Rust's libraries give to temporary files.
	temporary = regexp.MustCompile(`\btmp\w{6,8}\b`)
	// longWord matches what may be random in any other name. mkstemp(3) generates six characters.
	longWord = regexp.MustCompile(`\w{6,}`)
)

// fold replaces the parts of a name that can be recognized as variable from that name alone.
func fold(name string) string {
	name = temporary.ReplaceAllString(uuid.ReplaceAllString(name, "*"), "tmp*")
	name = serial.ReplaceAllStringFunc(name, func(word string) string {
		if checksum.MatchString(word) {
			return word
		}
		return "*"
	})
	return chain.ReplaceAllString(name, "*")
}

// template is a file name with one of its words left open.
type template struct {
	prefix, suffix string
	length         int // of the word
}

// templates yields the templates that a name fits, each with the word that it leaves open.
func templates(name string) iter.Seq2[template, string] {
	name = uuid.ReplaceAllString(name, "*") // or its words would be left open one at a time
	return func(yield func(template, string) bool) {
		for _, at := range longWord.FindAllStringIndex(name, -1) {
			from, to := at[0], at[1]
			if !yield(template{fold(name[:from]), fold(name[to:]), to - from}, name[from:to]) {
				return
			}
		}
	}
}

// Classifier recognizes a step that recurs under different file names. The zero value knows serial
// numbers and common temporary names, but no other random ones.
type Classifier struct {
	random map[template]bool
	fixed  map[string]bool // names that are not random, whichever template they fit
}

// NewClassifier learns from traces which names are random: those that are renamed or deleted only
// once, and differ from another such name in a single word of the same length.
func NewClassifier(traces ...[]Step) Classifier {
	removals := map[string]int{} // has every name
	for _, trace := range traces {
		for _, step := range trace {
			removals[step.File] += 0
			if step.Call == Rename || step.Call == Delete {
				removals[step.File]++
			}
		}
	}

	c := Classifier{random: map[template]bool{}, fixed: map[string]bool{}}
	words := map[template]string{}
	for name, count := range removals {
		if count != 1 {
			continue
		}
		for t, word := range templates(name) {
			// Words that fold to the same text need no template, which would only hide their fixed
			// part.
			if other, seen := words[t]; seen && other != fold(word) {
				c.random[t] = true
			}
			words[t] = fold(word)
		}
	}

	// A trace may end between the fsync of a temporary file and its rename, so a name that was
	// never removed proves to be fixed only by recurring.
	uses := map[Step]int{}
	for _, trace := range traces {
		for _, step := range trace {
			use := Step{Call: step.Call, File: step.File}
			uses[use]++
			if uses[use] > 1 && removals[step.File] != 1 {
				c.fixed[step.File] = true
			}
		}
	}
	return c
}

// Class is like Step.String, but equal for steps on files that differ only in a serial number or a
// random string.
func (c Classifier) Class(s Step) string {
	name, random := c.fold(s.File)
	if random && s.To != "" { // only the new name says what the file is for
		to, _ := c.fold(s.To)
		name += " to " + to
	}
	return s.Call + " " + name
}

func (c Classifier) fold(name string) (folded string, random bool) {
	if len(c.random) > 0 && !c.fixed[name] {
		for t := range templates(name) {
			if c.random[t] {
				return t.prefix + "*" + t.suffix, true
			}
		}
	}
	return fold(name), temporary.MatchString(name)
}
