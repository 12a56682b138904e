package zabtest

import (
	"fmt"

	"quoll/zab"
)

// Broken is the error for a violated invariant.
type Broken struct {
	Name   string       // as in docs/study/RULES.md, such as I-ACK
	Server zab.ServerID // the server that violated or exposed it; 0 if there is no single one
	Text   string
}

func (b *Broken) Error() string {
	if b.Server == 0 {
		return b.Name + ": " + b.Text
	}
	return b.Name + ": " + Name(b.Server) + " " + b.Text
}

func broken(name, format string, args ...any) *Broken {
	return &Broken{Name: name, Text: InNotation(fmt.Sprintf(format, args...))}
}

// countCheck records that the named invariants are being evaluated.
func (c *Checker) countCheck(names ...string) {
	if c.Examined == nil {
		return
	}
	for _, name := range names {
		c.Examined[name]++
	}
}

// fail records the first violation. Later ones are ignored, because they may be mere consequences.
func (c *Checker) fail(s *server, b *Broken) {
	if c.err != nil || (c.Heeds != nil && !c.Heeds(b.Name)) {
		return
	}
	if s != nil {
		b.Server = s.ID
	}
	c.err = b
}

// failf is like fail, with a message whose subject is the server's name.
func (c *Checker) failf(s *server, name, format string, args ...any) {
	if c.err == nil {
		c.fail(s, broken(name, format, args...))
	}
}
