package sim

import (
	"cmp"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"quoll/zab/zabtest"
)

// The grammar of scenarios. Each statement has a usage string, which both validates a line and
// explains a mistake. Its items are separated by spaces and may be [optional]:
//
//	begin|end   one of these words
//	TIME        a value of a kind (see accepts)
//	n=1..9      a key with a value of a kind, here a number in this range

// statement is one kind of line in a scenario.
type statement struct {
	usage string
	do    func(*scenario, *command) error
}

// statements holds every statement except param, plan and those of clients.
var statements = map[string]statement{
	"ensemble": {
		"[voters=1..26] [observers=0..100] [spares=0..9] [session=200..60000] [init=10..100000] [sync=10..100000] " +
			"[tick=100..2000] [suspect=0..100000] [weights=WEIGHTS] [election=1..26] [commit=1..26] " +
			"[maxcounter=N] [segment=1024..100000000] [retain=1..100] [pieces=0..100000] [window=N] [waitdisk=0..1] " +
			"[followercommit=0..1] [checks=CHECKS]",
		(*scenario).build,
	},
	"start":    {"SERVERS", each((*scenario).start)},
	"run":      {"TIME", (*scenario).run},
	"await":    {"SERVER discovery|synchronization|broadcast", (*scenario).await},
	"disable":  {"WORD", (*scenario).disable},
	"converge": {"", (*scenario).converge},

	"region":    {"NAME SERVERS", (*scenario).region},
	"latency":   {"GROUP GROUP TIME [jitter=TIME] [oneway]", (*scenario).latency},
	"bandwidth": {"GROUP [GROUP] RATE", (*scenario).bandwidth},
	"fsync":     {"SERVERS TIME [jitter=TIME]", (*scenario).fsync},
	"leader":    {"SERVER", (*scenario).leader},
	"load":      {"SERVERS [rate=1..100000] [inflight=1..1000] [size=0..100000] [sync]", (*scenario).load},
	"measure":   {"TIME", (*scenario).measure},
	"failover":  {"[isolate]", (*scenario).failover},

	"show":     {"", (*scenario).show},
	"tree":     {"", (*scenario).trees},
	"sessions": {"", (*scenario).sessions},
	"members":  {"", (*scenario).members},
	"files":    {"SERVERS", each((*scenario).files)},

	"crash":  {"SERVERS [power] [after=1..1000000]", (*scenario).crash},
	"pause":  {"SERVERS TIME", (*scenario).pause},
	"clock":  {"SERVERS OFFSET", (*scenario).clock},
	"oracle": {"[SERVER]", (*scenario).decide},

	"hang":       {"SERVERS", each(func(_ *scenario, s *server) error { s.faults.hungDisk = true; return nil })},
	"unhang":     {"SERVERS", each(func(_ *scenario, s *server) error { s.unhang(); return nil })},
	"fill":       {"SERVERS", each(func(_ *scenario, s *server) error { s.faults.full = true; return nil })},
	"free":       {"SERVERS", each(func(_ *scenario, s *server) error { s.faults.full = false; return nil })},
	"fail":       {"SERVERS [n=1..1000000]", (*scenario).failSync},
	"snapshot":   {"SERVERS [begin|end]", (*scenario).snapshot},
	"rot":        {corruptUsage, (*scenario).corruptFiles},
	"empty":      {corruptUsage, (*scenario).corruptFiles},
	"remove":     {corruptUsage, (*scenario).corruptFiles},
	"quarantine": {"SERVERS", each((*scenario).quarantine)},
	"wipe":       {"SERVERS", each((*scenario).wipe)},
	"image":      {"SERVER", (*scenario).image},
	"rollback":   {"SERVER", (*scenario).rollback},

	"isolate":   {"SERVERS", each((*scenario).isolate)},
	"partition": {"SERVERS", (*scenario).partition},
	"delay":     {"SERVER SERVER WORD [n=N] TIME", (*scenario).postpone},
	"drop":      {"SERVER SERVER WORD [n=N]", (*scenario).drop},
	"heal":      {"", func(p *scenario, _ *command) error { p.heal(); return nil }},
	"hold":      {"SERVER SERVER", (*scenario).hold},
	"release":   {"SERVER SERVER", (*scenario).hold},
	"break":     {"SERVER SERVER", (*scenario).breakLink},
	"slow":      {"SERVER SERVER TIME", (*scenario).slow},

	"list":     {"SERVERS voters=LETTERS [observers=LETTERS]", (*scenario).list},
	"reconfig": {"SERVER voters=LETTERS [observers=LETTERS]", (*scenario).reconfig},
	"client":   {"NAME at SERVER [session=NAME] [&]", (*scenario).client},
}

const (
	corruptUsage = "SERVERS snapshot|log|directories [oldest|all]"
	repeatUsage  = " [n=1..100000] [pad=0..100000]"
)

// clientSyntax holds the usage of what can follow a client's name.
var clientSyntax = map[string]string{
	"create":     "PATH [WORD] [ephemeral] [sequential] [container] [acl=auth|read]" + repeatUsage,
	"set":        "PATH [WORD] [version=N]" + repeatUsage,
	"delete":     "PATH [version=N]" + repeatUsage,
	"check":      "PATH [version=N]",
	"get":        "PATH [watch]" + repeatUsage,
	"exists":     "PATH [watch]" + repeatUsage,
	"children":   "PATH [watch]" + repeatUsage,
	"acl":        "PATH",
	"ephemerals": "PATH",
	"watch":      "PATH [recursive]",
	"sync":       "[PATH]",
	"to":         "SERVER",
	"lock":       "PATH",
	"close":      "", "auth": "", "wait": "", "away": "", "back": "", "gone": "", "unlock": "",
}

// command is a parsed line.
type command struct {
	name    string
	servers []*server         // all that the line names, in order
	groups  [][]*server       // the same, by word
	words   []string          // the other words without a key, in order
	values  map[string]string // by key; a word without a key is stored under its kind
}

func (c *command) has(word string) bool { return c.values[word] == word }

// number returns the value of a key, or otherwise if it is absent.
func (c *command) number(key string, otherwise int) int {
	if n, err := strconv.Atoi(c.values[key]); err == nil {
		return n
	}
	return otherwise
}

// micros returns the duration stored under a key or kind in µs, or 0 if it is absent.
func (c *command) micros(key string) int64 {
	d, _ := time.ParseDuration(c.values[key]) // validated by parse
	return d.Microseconds()
}

// slot is an item of a usage string.
type slot struct {
	key, kind        string
	optional, filled bool
}

// literal reports whether the slot takes one of a list of words.
func (s *slot) literal() bool { return s.kind[0] >= 'a' || s.kind == "&" }

// parse matches the words of a line against its usage.
func (p *scenario) parse(words []string, usage string) (*command, error) {
	c := &command{name: words[0], values: map[string]string{}}
	var slots []*slot
	for item := range strings.FieldsSeq(usage) {
		s := &slot{kind: strings.Trim(item, "[]"), optional: item[0] == '['}
		if key, kind, ok := strings.Cut(s.kind, "="); ok {
			s.key, s.kind = key, kind
		}
		slots = append(slots, s)
	}
	wrong := func(err error) (*command, error) {
		return nil, fmt.Errorf("%w\nusage: %s", err, strings.TrimSpace(c.name+" "+usage))
	}
	for _, word := range words[1:] {
		if err := p.place(c, slots, word); err != nil {
			return wrong(err)
		}
	}
	for _, s := range slots {
		if !s.filled && !s.optional {
			return wrong(errors.New("expected " + cmp.Or(s.key, describeKind(s.kind))))
		}
	}
	return c, nil
}

// place stores a word in the first free slot that accepts it. Literal words take precedence.
func (p *scenario) place(c *command, slots []*slot, word string) error {
	if key, value, ok := strings.Cut(word, "="); ok {
		i := slices.IndexFunc(slots, func(s *slot) bool { return s.key == key && key != "" })
		switch {
		case i < 0:
			return fmt.Errorf("unknown option %q", key)
		case slots[i].filled:
			return fmt.Errorf("%s is given twice", key)
		case !p.accepts(slots[i].kind, value):
			return fmt.Errorf("%s must be %s, not %q", key, describeKind(slots[i].kind), value)
		}
		slots[i].filled, c.values[key] = true, value
		return nil
	}
	free := func(s *slot) bool {
		return s.key == "" && (!s.filled || s.kind == "SERVERS") && p.accepts(s.kind, word)
	}
	i := slices.IndexFunc(slots, func(s *slot) bool { return s.literal() && free(s) })
	if i < 0 {
		i = slices.IndexFunc(slots, free)
	}
	if i < 0 {
		return p.misplaced(slots, word)
	}
	s := slots[i]
	s.filled = true
	switch {
	case strings.HasPrefix(s.kind, "SERVER"), s.kind == "GROUP":
		c.groups = append(c.groups, p.named(word))
		for _, server := range p.named(word) {
			if s.kind != "SERVERS" || !slices.Contains(c.servers, server) {
				c.servers = append(c.servers, server)
			}
		}
	case s.literal():
		c.words, c.values[word] = append(c.words, word), word
	default:
		c.words, c.values[s.kind] = append(c.words, word), word
	}
	return nil
}

// misplaced explains a word that no slot accepts.
func (p *scenario) misplaced(slots []*slot, word string) error {
	if word == "leader" && p.w != nil && p.w.leader() == nil {
		return errors.New("there is no leader now")
	}
	for _, s := range slots {
		if !s.filled && !s.optional && s.key == "" {
			return fmt.Errorf("expected %s, not %q", describeKind(s.kind), word)
		}
	}
	return fmt.Errorf("unknown word %q", word)
}

// named returns the servers that a word stands for.
func (p *scenario) named(word string) []*server {
	if p.w == nil {
		return nil
	}
	if word == "all" {
		return p.w.servers
	}
	for _, r := range p.regions {
		if r.name == word {
			return r.servers
		}
	}
	return slices.DeleteFunc(slices.Clone(p.w.servers), func(s *server) bool {
		return word != zabtest.Name(s.id) && (word != "leader" || s != p.w.leader())
	})
}

// The longest TIME and OFFSET.
const (
	maxTime   = time.Hour
	maxOffset = 1_000_000 * time.Hour
)

var identifier = regexp.MustCompile(`^[a-z][\w-]*$`)

// accepts reports whether a word is a value of a kind.
func (p *scenario) accepts(kind, word string) bool {
	switch kind {
	case "SERVER":
		return len(p.named(word)) == 1
	case "RATE":
		return ratePattern.MatchString(word)
	case "WEIGHTS":
		return !slices.ContainsFunc(strings.Split(word, ":"), func(w string) bool { return !p.accepts("N", w) })
	case "SERVERS", "GROUP":
		return len(p.named(word)) > 0
	case "LETTERS":
		return word != "" && !strings.ContainsFunc(word, func(r rune) bool { return !p.accepts("SERVER", string(r)) })
	case "TIME":
		d, err := time.ParseDuration(word)
		return err == nil && d >= 0 && d <= maxTime
	case "OFFSET":
		d, err := time.ParseDuration(word)
		return err == nil && d.Abs() <= maxOffset
	case "NAME":
		return identifier.MatchString(word)
	case "PATH":
		return strings.HasPrefix(word, "/")
	case "WORD", "CHECKS": // SelectChecks has the better message for a misspelled name
		return true
	case "N":
		return p.accepts("0..2000000000", word)
	}
	var least, most int
	if _, err := fmt.Sscanf(kind, "%d..%d", &least, &most); err == nil {
		n, bad := strconv.Atoi(word)
		return bad == nil && n >= least && n <= most
	}
	return slices.Contains(strings.Split(kind, "|"), word)
}

var kindDescriptions = map[string]string{
	"SERVER": "a server of this ensemble", "SERVERS": "a server of this ensemble", "LETTERS": "a list of servers such as ABC",
	"TIME": "a duration such as 200ms, up to 1h", "OFFSET": "a duration such as +1h or -30s",
	"NAME": "a name that starts with a lowercase letter", "PATH": "a path that starts with /", "WORD": "a word", "N": "a number",
	"GROUP": "a server, a region or all", "RATE": "a rate such as 100Mbit or 1Gbit", "WEIGHTS": "one number per voter, such as 2:1:1",
}

func describeKind(kind string) string {
	if least, most, ok := strings.Cut(kind, ".."); ok {
		return "a number from " + least + " to " + most
	}
	return cmp.Or(kindDescriptions[kind], strings.ReplaceAll(kind, "|", " or "))
}

var (
	reference  = regexp.MustCompile(`\$(?:[a-z]+|\{[a-z]+\})`)
	definition = regexp.MustCompile(`^param\s+([a-z]+)=(\S+)$`)
	comment    = regexp.MustCompile(`(^|\s)#.*`)
)

// uncommented returns a line without its comment and surrounding space.
func uncommented(line string) string { return strings.TrimSpace(comment.ReplaceAllString(line, "")) }

// substitute replaces $name and ${name} by the values of parameters.
func (p *scenario) substitute(line string) (text string, err error) {
	text = reference.ReplaceAllStringFunc(line, func(ref string) string {
		name := strings.Trim(ref, "${}")
		value, ok := p.params[name]
		if !ok {
			err = fmt.Errorf("unknown parameter %s: declare it first with param %s=VALUE", ref, name)
		}
		return value
	})
	return text, err
}

// define declares a parameter.
func (p *scenario) define(line string) error {
	m := definition.FindStringSubmatch(line)
	switch {
	case m == nil:
		return errors.New("usage: param name=VALUE, with a name of lowercase letters")
	case p.params[m[1]] != "":
		return fmt.Errorf("parameter %s is declared twice", m[1])
	}
	p.params[m[1]] = m[2]
	return nil
}
