package servecmd

import (
	"fmt"
	"regexp"
	"strings"
)

// homeDenied matches an error about a path that systemd's ProtectHome hides.
var homeDenied = regexp.MustCompile(`(^|\s)/(home|root|run/user)/.*permission denied`)

// explainSandbox adds the override to an error that the sandbox of quoll.service may have caused.
// It matches the text, because configuration errors do not wrap their causes.
func explainSandbox(err error) error {
	const advice = "%w; under systemd, quoll.service %s: run `systemctl edit quoll` and add %s under [Service]"
	switch text := err.Error(); {
	case homeDenied.MatchString(text):
		return fmt.Errorf(advice, err, "hides home directories", "ProtectHome=no")
	case strings.Contains(text, "read-only file system"):
		return fmt.Errorf(advice, err, "makes /usr and /etc read-only", "ReadWritePaths=DIRECTORY")
	}
	return err
}
