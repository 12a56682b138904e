package source

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"quoll/config"
	"quoll/internal/properties"
	"quoll/internal/textfile"
)

// Config is a zoo.cfg as the data tools read it; see config.NeedDirectories.
type Config struct {
	Path       string
	DataDir    string
	DataLogDir string            // empty: DataDir
	Keys       map[string]string // every setting in the file
}

// maxConfig bounds the size of a file that is taken for a zoo.cfg, in bytes.
const maxConfig = 1 << 20

// errNoConfig reports that a file is not a zoo.cfg.
var errNoConfig = errors.New("not a directory, nor a zoo.cfg that sets dataDir")

func readConfig(name string) (*Config, error) {
	if info, err := os.Stat(name); err == nil && info.Size() > maxConfig {
		return nil, fmt.Errorf("%s: %w", name, errNoConfig)
	}
	p, err := config.ReadFor(name, nil, config.NeedDirectories) // no property sets a directory
	c := &Config{Path: name, DataDir: p.Keys["dataDir"], DataLogDir: p.Keys["dataLogDir"], Keys: p.Keys}
	if _, unreadable := errors.AsType[*os.PathError](err); c.DataDir == "" && !unreadable {
		if e, ok := errors.AsType[*config.Error](err); ok && e.Text == textfile.ErrBinary.Error() {
			return nil, fmt.Errorf("%s: %w: %w", name, errNoConfig, textfile.ErrBinary)
		}
		return nil, fmt.Errorf("%s: %w", name, errNoConfig)
	}
	return c, err
}

// ReadProperties returns the settings of a Java properties file. The last one of each key counts.
func ReadProperties(name string) (map[string]string, error) {
	f, err := os.Open(name)
	if err != nil {
		return nil, err
	}
	defer func() { _ = f.Close() }()
	text, err := io.ReadAll(io.LimitReader(f, maxConfig+1))
	if err != nil {
		return nil, err
	}
	if len(text) > maxConfig {
		return nil, fmt.Errorf("%s is too large for a configuration file", name)
	}
	lines, errs := properties.Parse(text)
	keys := map[string]string{}
	for _, line := range lines {
		keys[line.Key] = line.Value
	}
	if len(errs) > 0 {
		err = fmt.Errorf("%s:%d: %w", name, errs[0].Line, errs[0].Err)
	}
	return keys, err
}

// checkPaths refuses a missing directory that the server might not mean: it resolves a relative
// path against its own working directory, and does not expand quotes, variables or comments.
func (c *Config) checkPaths() error {
	for _, key := range []string{"dataDir", "dataLogDir"} {
		dir := c.Keys[key]
		if _, err := os.Stat(dir); dir != "" && err != nil && (!filepath.IsAbs(dir) || strings.ContainsAny(dir, `$#;"'`)) {
			return fmt.Errorf("%s: %s=%s does not exist and is not a plain absolute path: quotes, variables and comments are not expanded, "+
				"and a relative path must exist in the working directory", c.Path, key, dir)
		}
	}
	return nil
}

// Members returns the settings that hold the server, group and weight lines: those of the
// dynamicConfigFile, if there is one. It fails while ZooKeeper is changing them.
func (c *Config) Members(votersOf func(map[string]string) string) (keys map[string]string, err error) {
	keys = c.Keys
	if keys["dynamicConfigFile"] != "" {
		keys, err = ReadProperties(keys["dynamicConfigFile"])
		if err != nil {
			return nil, err
		}
	}
	// ZooKeeper also leaves this file behind without a reconfig, with the voters that it already has.
	next, err := ReadProperties(c.Path + ".dynamic.next")
	if errors.Is(err, fs.ErrNotExist) || (err == nil && len(next) > 0 && votersOf(next) == votersOf(keys)) {
		return keys, nil
	}
	return nil, errors.Join(err, fmt.Errorf("%s.dynamic.next shows that a reconfiguration is in progress, so the hosts may disagree on the voters: "+
		"let ZooKeeper finish it, then stop ZooKeeper again", c.Path))
}
