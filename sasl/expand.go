package sasl

import "regexp"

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
		value, ok := p.properties[ref[2:len(ref)-1]]
		if !ok {
			fail("not set") // without the name, which may be part of a password
		}
		return string(value)
	})
	if expanded == "" && o.Value != "" {
		fail("empty")
	}
	return expanded
}
