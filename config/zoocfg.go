package config

import (
	"cmp"
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"quoll/properties"
	"quoll/zab"
)

// Warning is something in a configuration that has no effect, or another one than its author may
// think. It is no reason not to start.
type Warning struct {
	File string // as in Error
	Line int
	Key  string
	Text string
}

// String returns the warning on one line.
func (w Warning) String() string {
	e := Error(w)
	return e.Error()
}

// fromCommandLine stands for the file of what was given as -Dname=value.
const fromCommandLine = "-D"

// Read reads the zoo.cfg at path as Apache ZooKeeper does, the files that it leads to (myid,
// the dynamicConfigFile) and the properties of the command line, each as "name=value" for what a
// JVM gets as -Dname=value.
//
// Which setting wins is as in ZooKeeper. A zoo.cfg key that ZooKeeper reads itself (dataDir,
// clientPort, tickTime, ...) cannot be given as a property. Any other key K is the property
// zookeeper.K, and a line of zoo.cfg overrides the command line. jute.maxbuffer,
// readonlymode.enabled and znode.container.* are properties that ZooKeeper takes from the command
// line only; here zoo.cfg may give them too, and the command line wins.
//
// A key that is unknown, or that asks for something Quoll does not have, is a Warning that names
// it. A value that cannot be meant is an error: all of them are returned, joined, each a
// *Error with its file and line. The Config is then not to be used. Read leaves FS,
// Network, Logger, SetLogLevel, SaveServers and RememberServers nil.
func Read(path string, defines []string) (Config, []Warning, error) {
	text, err := os.ReadFile(path)
	if err != nil {
		return Config{}, nil, fmt.Errorf("configuration: %w", err)
	}
	return read(path, text, defines, os.ReadFile)
}

// read is Read with the disk as an argument.
func read(path string, text []byte, defines []string,
	readFile func(string) ([]byte, error),
) (Config, []Warning, error) {
	z := zooCfg{
		path:       path,
		readFile:   readFile,
		settings:   map[string]setting{},
		refused:    map[string]bool{},
		standalone: true,
		servers:    map[zab.ServerID]ServerSpec{},
	}
	z.addFile(path, text)
	z.addDefines(defines)
	z.addDynamic()
	for _, name := range z.order {
		z.apply(z.settings[name])
	}
	if !z.noText { // or every key would be missing
		z.finish()
		z.validate()
		z.keepReady()
	}
	slices.SortStableFunc(z.warnings, func(a, b Warning) int { return cmp.Compare(a.Line, b.Line) })
	if err := errors.Join(z.faults...); err != nil {
		return Config{}, z.warnings, err
	}
	return z.cfg, z.warnings, nil
}

// setting is one key with the value that won and where it stands.
type setting struct {
	name, value string // name as in zoo.cfg
	given       string // name as written: a property of the command line may have a prefix
	file        string
	line        int
}

// zooCfg gathers a configuration. Settings are found first, then applied, then those that depend
// on each other are settled.
type zooCfg struct {
	path     string
	readFile func(string) ([]byte, error)

	settings map[string]setting // by the name of the key in zoo.cfg
	order    []string           // of settings, as found

	cfg      Config
	faults   []error
	warnings []Warning
	noText   bool            // a file cannot be read at all
	refused  map[string]bool // keys with a fault: what follows from their values is not judged

	clientHost  string // clientPortAddress
	clientPort  int
	hasPort     bool      // clientPort is given and not 0
	secureHost  string    // secureClientPortAddress
	securePort  int       // 0: none
	tls         []setting // ssl.*
	required    requiredAuth
	logDir      string // log.dir
	standalone  bool   // standaloneEnabled
	observer    bool   // peerType
	metrics     metricsCfg
	admin       adminCfg
	hasPeerType bool
	ready       bool // see keepReady
	servers     map[zab.ServerID]ServerSpec
}

func (z *zooCfg) fail(s setting, format string, args ...any) {
	z.refused[s.name] = true
	text := fmt.Sprintf(format, args...)
	if strings.ContainsAny(s.value, `"'`) && !strings.Contains(text, "quotes") {
		text += "; quotes are a part of the value: write it without them"
	}
	z.faults = append(z.faults, &Error{s.file, s.line, s.given, text})
}

func (z *zooCfg) warn(s setting, format string, args ...any) {
	z.warnings = append(z.warnings, Warning{s.file, s.line, s.given, fmt.Sprintf(format, args...)})
}

// at returns the setting of a key; without one, a place that names the file alone.
func (z *zooCfg) at(name string) setting {
	if s, ok := z.settings[name]; ok {
		return s
	}
	return setting{name: name, given: name, file: z.path}
}

// put makes s the setting of its key.
func (z *zooCfg) put(s setting) {
	if _, again := z.settings[s.name]; !again {
		z.order = append(z.order, s.name)
	}
	z.settings[s.name] = s
}

// addFile takes the lines of zoo.cfg. Of two lines with one key the later one counts.
func (z *zooCfg) addFile(path string, text []byte) {
	for _, s := range z.parse(path, text) {
		if old, again := z.settings[s.name]; again && old.value != s.value {
			z.warn(s, "is set twice: this line counts, line %d does not", old.line)
		}
		z.put(s)
	}
}

// parse returns the settings of a file and keeps the faults.
func (z *zooCfg) parse(path string, text []byte) []setting {
	lines, faults := properties.Parse(text)
	for _, fault := range faults {
		z.faults = append(z.faults, &Error{path, fault.Line, fault.Key, fault.Err.Error()})
		z.noText = z.noText || fault.Line == 0
		if fault.Key != "" {
			z.refused[fault.Key] = true
		}
	}
	settings := make([]setting, 0, len(lines))
	for _, p := range lines {
		settings = append(settings, setting{p.Key, p.Value, p.Key, path, p.Line})
	}
	return settings
}

// addDefines takes the properties of the command line that a zoo.cfg key stands for.
func (z *zooCfg) addDefines(defines []string) {
	for _, define := range defines {
		name, value, _ := strings.Cut(define, "=")
		name = strings.TrimSpace(name)
		s := setting{name: name, given: name, value: strings.TrimSpace(value), file: fromCommandLine}
		key, isOurs := strings.CutPrefix(s.name, "zookeeper.")
		protection, protects := protectionKey(s.name)
		switch rule := keyRules[s.name]; {
		case protects:
			z.define(protection, s)
		case rule.jvm:
			if old, both := z.settings[s.name]; both && old.value != s.value {
				z.warn(old, "is overridden by -D%s on the command line", s.name)
			}
			z.put(s)
		case !isOurs && isJVMProperty(s.name): // every start script passes some
		case isOurs && isLoggingKey(key) && keyRules[key].set == nil: // of the JVM's logging; every start script passes some
		case !isOurs:
			z.warn(s, "is not a property that ZooKeeper or Quoll knows: ignored")
		default:
			z.define(key, s)
		}
	}
}

// define takes the property zookeeper.key.
func (z *zooCfg) define(key string, s setting) {
	rule := keyRules[key]
	if rule.direct || rule.jvm || isServerKey(key) {
		z.warn(s, "is ignored, as by ZooKeeper: %s", directHint(key, rule))
		return
	}
	if old, both := z.settings[key]; both {
		if old.value != s.value && old.file != fromCommandLine {
			z.warn(s, "is overridden by the line %d of %s", old.line, old.file)
		}
		if old.file != fromCommandLine {
			return
		}
	}
	s.name = key
	z.put(s)
}

func directHint(key string, rule keyRule) string {
	if rule.jvm {
		return "the property is " + key
	}
	return "write " + key + " in zoo.cfg"
}

// addDynamic takes the server, group and weight lines of the dynamicConfigFile.
func (z *zooCfg) addDynamic() {
	at, ok := z.settings["dynamicConfigFile"]
	if !ok {
		return
	}
	for _, name := range z.order {
		if s := z.settings[name]; isServerKey(name) {
			z.fail(s, "must not be in zoo.cfg when line %d names a dynamicConfigFile", at.line)
		}
	}
	text, err := z.readFile(at.value)
	if err != nil {
		z.fail(at, "%v", err)
		return
	}
	z.cfg.Written = readWritten(text)
	z.ready = !z.cfg.Written.Changed && strings.Contains(string(text), readyMark)
	for _, s := range z.parse(at.value, text) {
		switch {
		case s.name == "version":
			z.fail(s, "the version is the end of the file's name, never a line in it")
		case !isServerKey(s.name):
			z.fail(s, "only server, group and weight lines may be in a dynamicConfigFile")
		default:
			z.put(s)
		}
	}
}

// apply carries out one setting.
func (z *zooCfg) apply(s setting) {
	if isServerKey(s.name) {
		z.applyServerKey(s)
		return
	}
	if key, ok := protectionKey(s.name); ok && (key != s.name || keyRules[key].set == nil) {
		if isDemand(s.value) {
			z.fail(s, "is not the name of the key: write %s, or remove this line", key)
		}
		return
	}
	if rule, ok := keyRules[s.name]; ok {
		switch err := rule.set(z, s.value); {
		case err == nil:
		case rule.instead == "":
			z.fail(s, "%v", err)
		default:
			z.warn(s, "%v: %s", err, rule.instead)
		}
		return
	}
	if strings.HasPrefix(s.name, metricsTLS) {
		z.metrics.tls = append(z.metrics.tls, s)
		return
	}
	if strings.HasPrefix(s.name, "ssl.") {
		z.tls = append(z.tls, s)
		return
	}
	if z.applyNumbered(s) {
		return
	}
	if rule, ok := ignoredRule(s.name); ok {
		if !strings.EqualFold(s.value, rule.inert) {
			z.warn(s, "%s", rule.text)
		}
		return
	}
	if key, ok := strings.CutPrefix(s.name, "zookeeper."); ok {
		z.warn(s, "is ignored, as by ZooKeeper, which puts the prefix itself: write %s", key)
		return
	}
	for name := range keyRules {
		if strings.EqualFold(name, s.name) {
			z.warn(s, "is not a key of zoo.cfg: ignored; did you mean %s?", name)
			return
		}
	}
	z.warn(s, "is not a key of zoo.cfg: ignored")
}

// finish decides what depends on several settings.
func (z *zooCfg) finish() {
	z.recallServers()
	if z.membershipRefused() {
		z.forgetMembership()
	} else {
		z.finishEnsemble()
	}
	z.finishClients()
	z.finishMetrics()
	z.finishAdmin()
	z.checkCertificates()
	z.finishTLS()
	z.finishRequiredAuth()
	z.finishAudit()
}

// finishClients decides where clients connect: at the client part of this server's line or at
// clientPort, which must agree when both are given.
func (z *zooCfg) finishClients() {
	cfg := &z.cfg
	if z.clientHost != "" && !z.hasPort {
		z.failUnlessRefused("clientPort", z.at("clientPortAddress"), "needs a clientPort")
		return
	}
	if z.hasPort {
		cfg.ClientAddress = joinHostPort(z.clientHost, z.clientPort)
	}
	if spec := z.ownSpec(); spec.ClientAddress != "" {
		z.matchClientAddress(spec)
		cfg.ClientAddress = spec.ClientAddress
	}
	z.finishSecureClients()
	// The port may stand in a server line that was refused.
	if cfg.ClientAddress != "" || cfg.SecureClientAddress != "" || z.refused["secureClientPort"] || z.membershipRefused() {
		return
	}
	z.failUnlessRefused("clientPort", z.at("clientPort"), "is not set, so no client could connect: write clientPort=2181")
}

// matchClientAddress compares clientPort and clientPortAddress with the client part of this server's line,
// which counts. A name may stand for the address there.
func (z *zooCfg) matchClientAddress(spec ServerSpec) {
	host, port, err := net.SplitHostPort(spec.ClientAddress)
	if err != nil || !z.hasPort { // Validate judges the address
		return
	}
	switch {
	case strconv.Itoa(z.clientPort) == port && (isWildcard(z.clientHost) || z.clientHost == host):
	case strconv.Itoa(z.clientPort) == port && (net.ParseIP(host) == nil || net.ParseIP(z.clientHost) == nil):
		z.warn(z.at("clientPortAddress"), "%s may differ from %s in server.%v: that line counts", z.clientHost, host, spec.ID)
	default:
		z.fail(z.at("clientPort"), "%s differs from %s in server.%v: leave one of them out",
			z.cfg.ClientAddress, spec.ClientAddress, spec.ID)
	}
}

// failUnlessRefused adds a fault that may only follow from that of a key.
func (z *zooCfg) failUnlessRefused(key string, s setting, text string) {
	if !z.refused[key] {
		z.fail(s, "%s", text)
	}
}

// validate checks what Validate checks and ties each fault to the line of its key.
func (z *zooCfg) validate() {
	err := z.cfg.Validate()
	if err == nil {
		return
	}
	for _, fault := range Faults(err) {
		e, ok := errors.AsType[*Error](fault)
		if !ok {
			panic("config: Validate returned " + fault.Error())
		}
		name := e.Key
		if z.impliedFault(e.Key) || e.Key == "" && z.membershipRefused() {
			continue
		}
		if name == "" { // a fault of the membership starts with the line that it is about
			name, _, _ = strings.Cut(e.Text, " ")
			name, _, _ = strings.Cut(strings.TrimSuffix(name, ":"), "=")
		}
		switch s, ok := z.settings[name]; {
		case ok && e.Key == "":
			e.File, e.Line = s.file, s.line
		case ok:
			e.File, e.Line, e.Key = s.file, s.line, s.given
		case name == "myid":
			e.File, e.Line, e.Key = filepath.Join(z.cfg.DataDir, "myid"), 1, ""
		default:
			e.File = z.path
		}
		z.faults = append(z.faults, e)
	}
}

// impliedFault reports whether what Validate says of a key may only follow from a value that was refused, since a
// default stands in its place.
func (z *zooCfg) impliedFault(key string) bool {
	if key != "minSessionTimeout" || z.refused[key] {
		return z.refused[key]
	}
	_, hasMin := z.settings["minSessionTimeout"] // without it, and without maxSessionTimeout, tickTime counts
	_, hasMax := z.settings["maxSessionTimeout"]
	return z.refused["maxSessionTimeout"] || z.refused["tickTime"] && (!hasMin || !hasMax)
}
