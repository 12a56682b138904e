package server

import (
	"fmt"
	"os"
	"strings"

	"quoll/config"
	"quoll/sasl"
)

// loginFile is the file with names and passwords of clients and servers.
type loginFile struct {
	path     string
	sections []sasl.Section
}

// openLogins reads the login file, if there is one.
func (s *Server) openLogins() error {
	f := &loginFile{path: strings.TrimPrefix(strings.TrimPrefix(s.cfg.Login.File, "="), "file:")} // as Java takes it
	if f.path == "" {
		return nil
	}
	text, err := os.ReadFile(f.path)
	if err != nil {
		return &config.Error{Key: config.LoginKey, Text: err.Error()}
	}
	if f.sections, err = sasl.ParseFile(text); err != nil {
		return f.fault("%v", err)
	}
	if err = s.openClientLogins(f); err != nil {
		return err
	}
	return s.openLinkLogins(f)
}

// find returns the section with a name; nil: there is none.
func (f *loginFile) find(name string) *sasl.Section { return sasl.Find(f.sections, name) }

func (f *loginFile) names() []string {
	names := make([]string, len(f.sections))
	for i := range f.sections {
		names[i] = f.sections[i].Name
	}
	return names
}

// fault is what is wrong with the file. It tells no password.
func (f *loginFile) fault(format string, args ...any) error {
	return &config.Error{Key: config.LoginKey, Text: f.path + ": " + fmt.Sprintf(format, args...)}
}
