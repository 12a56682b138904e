package zabtest

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/cockroachdb/datadriven"

	"quoll/zab"
)

// Step is an executed script command.
type Step struct {
	Command string
	Events  []string // its transcript
	// Delay is the number of commands since the message that it delivered last was sent.
	Delay int
}

// syntax describes the arguments of each command. A stands for a server, and a for one that is
// running; ... allows more of them. A key that ends in # takes a number, and one in = any text.
var syntax = map[string]string{
	"ensemble": "voters# observers# list= init# sync# ping# maxcounter# window# catchup# tree# election# commit# " +
		"groups= weights= guarded assisting watermarks#",
	"start": "A... silent", "establish": "A...", "lead": "a...", "follow": "aA", "elect": "", "abdicate": "a...",
	"connect": "a...", "deliver": "Aa n#", "hangup": "aA", "break": "AA", "cut": "AA", "heal": "AA",
	"hold": "AA", "release": "AA", "forge": "Aa kind= zxid= epoch#",
	"sync": "A... n#", "fsync": "instant manual", "block": "A...", "unblock": "A...", "snapshot": "a... purge",
	"crash": "A... kill keep#", "wipe": "A...", "list": "A... voters=", "reconfig": "a voters=",
	"propose": "a for=", "barrier": "a id#", "tick": "... n# run idle", "run": "", "show": "", "log": "A...", "converge": "",
	"copy": "A", "store": "a...", "zookeeper": "", "convert": "a...",
}

// maxArgument bounds the numbers in a line, and with them its cost.
const maxArgument = 10000

// Run validates and executes one line of a script. Unlike Handle, it accepts untrusted input. The
// error is a *Broken if this or an earlier line has violated an invariant, or if a Peer panics.
func (s *Script) Run(line string) (step Step, err error) {
	step.Command = line
	d := parseLine(line)
	err = s.validate(d)
	if err != nil {
		return step, err
	}
	defer func() {
		if b := panicked(recover()); b != nil {
			err = b
		}
	}()
	text, err := s.Handle(d)
	step.Events = strings.FieldsFunc(text, func(r rune) bool { return r == '\n' })
	if d.Cmd == "deliver" && strings.Contains(text, "→") {
		step.Delay = s.env.commands - s.env.sentIn
	}
	return step, err
}

// panicked converts the result of recover.
func panicked(r any) *Broken {
	if r == nil {
		return nil
	}
	first, _, _ := strings.Cut(fmt.Sprint(r), "\n")
	return broken("panic", "%s", first)
}

func parseLine(line string) *datadriven.TestData {
	d := new(datadriven.TestData)
	for i, word := range strings.Fields(line) {
		if parts := strings.SplitN(word, "=", 2); i > 0 {
			d.CmdArgs = append(d.CmdArgs, datadriven.CmdArg{Key: parts[0], Vals: parts[1:]})
		} else {
			d.Cmd = word
		}
	}
	return d
}

func (s *Script) validate(d *datadriven.TestData) error {
	usage, known := syntax[d.Cmd]
	switch {
	case !known:
		all := slices.Sorted(maps.Keys(syntax))
		return fmt.Errorf("unknown command %q; the commands are %s", d.Cmd, strings.Join(all, ", "))
	case s.env == nil && d.Cmd != "ensemble":
		return errors.New("a script must begin with a line such as: ensemble voters=3 list=ABC")
	}
	keys, servers := strings.Fields(usage+" quiet"), ""
	if strings.Trim(keys[0], "Aa.") == "" {
		servers, keys = keys[0], keys[1:]
	}
	for i, arg := range d.CmdArgs {
		text := strings.Join(arg.Vals, "")
		switch flag := len(arg.Vals) == 0; {
		case flag && servers != "" && s.named(arg.Key) != nil:
		case flag && ((d.Cmd == "propose" && i > 0) || slices.Contains(keys, arg.Key)):
		case !flag && slices.Contains(keys, arg.Key+"="):
		case slices.Contains(keys, arg.Key+"#"):
			if n, err := strconv.Atoi(text); err != nil || n < 0 || n > maxArgument {
				return fmt.Errorf("%s needs a number from 0 to %d, not %q", arg.Key, maxArgument, text)
			}
		default:
			return fmt.Errorf("%q is neither a server nor an argument of %s, which takes: %s",
				arg.Key, d.Cmd, strings.ReplaceAll(strings.Join(keys, " "), "#", "=N"))
		}
	}
	if d.Cmd != "ensemble" {
		return validateServers(d.Cmd, servers, s.servers(d))
	}
	if voters := number(d, "voters", 3); voters == 0 || voters+number(d, "observers", 0) > 26 {
		return errors.New("an ensemble needs a voter, and has at most 26 servers")
	}
	return nil
}

func validateServers(command, pattern string, on []*Server) error {
	pattern, variadic := strings.CutSuffix(pattern, "...")
	if len(on) < len(pattern) || (len(on) > len(pattern) && !variadic) {
		return fmt.Errorf("%s names %d servers but needs %d", command, len(on), len(pattern))
	}
	for i, s := range on {
		switch {
		case slices.Index(on, s) != i:
			return fmt.Errorf("%s is named twice", s.name())
		case i > 0 && s.ID == on[0].ID && (command == "follow" || command == "establish"):
			return fmt.Errorf("%s and %s have the same ID, so neither can follow the other", on[0].name(), s.name())
		case s.Peer == nil && pattern != "" && pattern[min(i, len(pattern)-1)] == 'a':
			return fmt.Errorf("%[1]s is down: add `start %[1]s` first", s.name())
		case s.Peer != nil && command == "start":
			return fmt.Errorf("%s is already running", s.name())
		case command == "propose" && s.Peer.Role() != zab.Leading:
			return fmt.Errorf("%s does not lead, and only a leader proposes", s.name())
		case command == "lead" && !s.Peer.MayLead():
			return errMayNotLead(s)
		}
	}
	return nil
}

// IsCommand reports whether word is a script command.
func IsCommand(word string) bool {
	_, ok := syntax[word]
	return ok
}

func errMayNotLead(s *Server) error {
	return fmt.Errorf("%s may not lead: it is recovering, or is not a voter", s.name())
}
