package config

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"quoll/internal/memory"
	"quoll/log/datafiles"
)

// Need is the part of a configuration that a tool depends on.
type Need int

// The parts that a tool can require.
const (
	// NeedDirectories is dataDir and dataLogDir as written. The file may be ZooKeeper's, and myid
	// may be missing on a host that is being restored.
	NeedDirectories Need = iota
	// NeedClientAddress is a client port, with the TLS settings if there is no plaintext port.
	NeedClientAddress
	// NeedStartup is the settings that determine how a server opens its data: the directories, the
	// members, myid and the settings of the log.
	NeedStartup
	// NeedNewEnsemble is NeedStartup with the server list as written; see ReadAsWritten.
	NeedNewEnsemble
)

// Partial is a configuration in which only the required part is known to be valid.
type Partial struct {
	Config
	Keys     map[string]string // the settings of zoo.cfg itself, as written
	Warnings []Warning         // the errors in the other parts
}

// ReadFor is like Read, but for a tool. It fails only on errors in the part that need selects, so
// that a mistake elsewhere does not prevent a repair or fail a probe.
func ReadFor(path string, defines []string, need Need) (p Partial, err error) {
	readFile := memory.ReadFile
	if need == NeedNewEnsemble {
		readFile = withoutLastServers
	}
	z, err := load(path, defines, readFile)
	if err != nil {
		return p, err
	}
	p.Config = z.cfg
	p.Keys = z.written
	var fatal []error
	for i, part := range z.errs {
		if e, ok := errors.AsType[*Error](part); ok && !z.affects(e, i < z.syntaxErrors, need) {
			p.Warnings = append(p.Warnings, Warning(*e))
		} else {
			fatal = append(fatal, part)
		}
	}
	return p, errors.Join(fatal...)
}

var startupKeys = strings.Fields(
	"dataDir dataLogDir dynamicConfigFile standaloneEnabled reconfigEnabled db.autocreate preAllocSize",
)

// affects reports whether an error may concern what a tool needs. An error without a key is about
// myid, the membership as a whole, or an unreadable line.
func (z *zooCfg) affects(e *Error, syntax bool, need Need) bool {
	key := strings.TrimPrefix(e.Key, "zookeeper.")
	startup := key == "" || isServerKey(key) || slices.Contains(startupKeys, key)
	switch need {
	case NeedDirectories: // import takes the voters from Keys
		return (syntax && startup) || (key == "dataDir" && z.cfg.DataDir == "")
	case NeedClientAddress:
		tls := strings.HasPrefix(key, "ssl.") && !strings.HasPrefix(key, "ssl.quorum.")
		return z.cfg.ClientAddress == "" && (z.cfg.SecureClientAddress == "" || tls)
	default:
		return startup || e.File == z.written["dynamicConfigFile"]
	}
}

// withoutLastServers reads any file but datafiles.LastServers.
func withoutLastServers(name string) ([]byte, error) {
	if filepath.Base(name) == datafiles.LastServers {
		return nil, os.ErrNotExist
	}
	return memory.ReadFile(name)
}
