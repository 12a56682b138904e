package sasl

import (
	"os"
	"os/user"
	"regexp"
)

// reference matches ${name}, and ${{text}}, which Java leaves as it is.
var reference = regexp.MustCompile(`(?s)\$\{\{.*?(\}\}|$)|\$\{[^}]*\}`)

// expand replaces each ${name} in the value of o with that system property, as Java does.
func (p *parser) expand(o Option) string {
	fail := func(problem string) {
		p.is.line = o.Line
		p.fail("%q refers to a Java system property with ${...} that is %s: pass it as -DNAME=VALUE, or write the value itself", o, problem)
	}
	expanded := reference.ReplaceAllStringFunc(o.Value, func(ref string) string {
		if ref[2] == '{' {
			return ref
		}
		name := ref[2 : len(ref)-1]
		if value, ok := p.properties[name]; ok {
			return string(value)
		}
		value := standardProperty(name)
		if value == "" {
			fail("not set") // without the name, which may be part of a password
		}
		return value
	})
	if expanded == "" && o.Value != "" {
		fail("empty")
	}
	return expanded
}

// standardProperty returns a property that every JVM defines, or "".
func standardProperty(name string) string {
	switch name {
	case "/", "file.separator":
		return string(os.PathSeparator)
	case "user.dir":
		dir, _ := os.Getwd()
		return dir
	case "user.home", "user.name":
		if u, err := user.Current(); err == nil {
			return map[string]string{"user.home": u.HomeDir, "user.name": u.Username}[name]
		}
	}
	return ""
}
