package secure

import (
	"errors"
	"fmt"
	"strings"

	"quoll/internal/properties"
)

// clientPrefix is the prefix of the TLS keys in a ZooKeeper client's properties.
const clientPrefix = "zookeeper.ssl."

// ParseClientFile parses a ZooKeeper client's properties file, as passed to zkCli.sh
// -client-configuration. use is the value of zookeeper.client.secure. Keys unrelated to TLS are
// ignored.
func ParseClientFile(text []byte) (s Settings, use bool, err error) {
	s.Prefix = clientPrefix
	lines, syntaxErrs := properties.Parse(text)
	var errs []error
	for _, f := range syntaxErrs {
		errs = append(errs, fmt.Errorf("line %d: %w", f.Line, f.Err))
	}
	for _, p := range lines {
		var valueErr error
		if key, ours := strings.CutPrefix(p.Key, clientPrefix); ours && !strings.HasPrefix(key, "quorum.") {
			_, valueErr = s.Set(key, p.Value)
		} else if p.Key == "zookeeper.client.secure" {
			use, valueErr = properties.Bool(p.Value)
		}
		if valueErr != nil && strings.ContainsAny(p.Value, `"'`) {
			valueErr = fmt.Errorf("%w; quotes are part of the value: remove them", valueErr)
		}
		if valueErr != nil {
			errs = append(errs, fmt.Errorf("line %d: %s: %w", p.Line, p.Key, valueErr))
		}
	}
	return s, use, errors.Join(errs...)
}
