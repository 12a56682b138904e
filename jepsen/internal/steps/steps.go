// Package steps observes the steps by which a running server changes its data directory: fsyncs,
// renames, truncations and deletions. It attaches strace, which can also hold a thread at each
// step, so that the caller has time to crash the server there.
//
// It knows nothing about any server or file name.
package steps

import (
	"bytes"
	"encoding/hex"
	"maps"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
)

// Step is a system call that has succeeded on a file in the data directory.
type Step struct {
	Call string // fsync, rename, truncate or delete
	File string // its last path element; for a rename, that of the old name
	// Preceding is the number of steps that were complete when this one began.
	Preceding int
}

// String returns a description such as "rename state.tmp".
func (s Step) String() string { return s.Call + " " + s.File }

// serial matches the parts of a file name that may be a counter, a hash or a random string.
var serial = regexp.MustCompile(`[[:alnum:]]*\d[[:alnum:]]*|\b[a-f]{3,}\b`)

// Class is like String, but equal for steps on files that differ only in a serial number.
func (s Step) Class() string { return s.Call + " " + serial.ReplaceAllString(s.File, "*") }

// calls maps the system calls to Step.Call.
var calls = map[string]string{
	"fsync": "fsync", "fdatasync": "fsync",
	"rename": "rename", "renameat": "rename", "renameat2": "rename",
	"truncate": "truncate", "truncate64": "truncate", "ftruncate": "truncate", "ftruncate64": "truncate",
	"unlink": "delete", "unlinkat": "delete", "rmdir": "delete",
}

// parser reads the output of strace -f -y -xx, in which every byte of a path is escaped:
//
//	71 fsync(5<\x2f\x64\x2f\x61>) = 0
//	71 rename("\x61", "\x62" <unfinished ...>
//	71 <... rename resumed>) = 0 (DELAYED)
//
// The start of a line appears as the call begins, and its end as the call returns.
type parser struct {
	dirs []string                   // the names of the data directory
	cwd  func(thread string) string // for relative paths

	line       []byte          // incomplete
	unfinished map[string]Step // by thread
	done       []Step
}

var (
	callStart = regexp.MustCompile(`^(\d+) +(\w+)\(`)
	callEnd   = regexp.MustCompile(`^(\d+) .*\) += (\S+)`)
	argument  = regexp.MustCompile(`([<"])((?:\\x[0-9a-f]{2})+)[>"]`)
)

func (p *parser) feed(b []byte) {
	p.line = append(p.line, b...)
	for {
		line, rest, complete := bytes.Cut(p.line, []byte("\n"))
		if !complete {
			return
		}
		p.parseLine(string(line))
		p.line = rest
	}
}

func (p *parser) parseLine(line string) {
	if thread, step, ok := p.parseStart(line); ok {
		p.unfinished[thread] = step
	}
	end := callEnd.FindStringSubmatch(line)
	if end == nil {
		return
	}
	thread, result := end[1], end[2]
	if step, ok := p.unfinished[thread]; ok && result == "0" {
		p.done = append(p.done, step)
	}
	delete(p.unfinished, thread)
}

// parseStart returns the step that begins in a line, if there is one.
func (p *parser) parseStart(line string) (thread string, step Step, ok bool) {
	start := callStart.FindStringSubmatch(line)
	if start == nil || calls[start[2]] == "" {
		return "", Step{}, false
	}
	thread = start[1]
	paths := p.paths(thread, line)
	if !slices.ContainsFunc(paths, p.inside) {
		return "", Step{}, false
	}
	return thread, Step{Call: calls[start[2]], File: filepath.Base(paths[0]), Preceding: len(p.done)}, true
}

// paths returns the files that a call names. A descriptor that precedes a name is its directory.
func (p *parser) paths(thread, line string) (all []string) {
	descriptor := ""
	for _, arg := range argument.FindAllStringSubmatch(line, -1) {
		text, _ := hex.DecodeString(strings.ReplaceAll(arg[2], `\x`, "")) // the pattern has checked it
		switch name := string(text); {
		case arg[1] == "<":
			descriptor = name
			continue
		case filepath.IsAbs(name):
			all = append(all, filepath.Clean(name))
		case descriptor != "":
			all = append(all, filepath.Join(descriptor, name))
		default:
			all = append(all, filepath.Join(p.cwd(thread), name))
		}
		descriptor = ""
	}
	if all == nil && descriptor != "" {
		return []string{descriptor}
	}
	return all
}

func (p *parser) inside(path string) bool {
	return slices.ContainsFunc(p.dirs, func(dir string) bool { return strings.HasPrefix(path+"/", dir+"/") })
}

// inProgress returns the steps that have begun but not ended.
func (p *parser) inProgress() []Step {
	all := slices.Collect(maps.Values(p.unfinished))
	if _, step, ok := p.parseStart(string(p.line)); ok {
		all = append(all, step)
	}
	return all
}
