package auth

import (
	"fmt"
	"os"

	"quoll/config"
	"quoll/sasl"
)

// jaasFile is a parsed JAAS file, which holds the credentials of clients and peers.
type jaasFile struct {
	path     string
	sections []sasl.Section
}

func readJAAS(path string, properties map[string]sasl.Secret) (*jaasFile, error) {
	f := &jaasFile{path: path}
	text, err := os.ReadFile(f.path)
	if err != nil {
		return nil, &config.Error{Key: config.LoginKey, Text: err.Error()}
	}
	if f.sections, err = sasl.ParseFileWith(text, properties); err != nil {
		return nil, f.errorf("%v", err)
	}
	return f, nil
}

// find returns the named section, or nil.
func (f *jaasFile) find(name string) *sasl.Section { return sasl.Find(f.sections, name) }

func (f *jaasFile) names() []string {
	names := make([]string, len(f.sections))
	for i := range f.sections {
		names[i] = f.sections[i].Name
	}
	return names
}

// errorf reports an error in the file. Callers must not pass it a password.
func (f *jaasFile) errorf(format string, args ...any) error {
	return &config.Error{Key: config.LoginKey, Text: f.path + ": " + fmt.Sprintf(format, args...)}
}
