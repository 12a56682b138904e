package cli

import (
	"os"
	"slices"
	"strings"

	"quoll/internal/platform"
)

// hideSecrets overwrites passwords in the process list, and leaves copies of them in os.Args.
func hideSecrets() {
	for i, original := range os.Args {
		os.Args[i] = strings.Clone(original)
		if i == 0 {
			continue
		}
		if original == "--" {
			return // the rest is data, or belongs to another program
		}
		platform.OverwriteArgument(secretIn(original, os.Args[i-1]))
	}
}

// secretIn returns the part of an argument that may be a password. The value of any system property
// may be one, because a JAAS file can refer to it.
func secretIn(arg, previous string) (secret string) {
	switch {
	case isAuth(arg, previous):
		_, secret, _ = strings.Cut(arg, ":")
	case previous == "-D", previous == "--define", strings.HasPrefix(arg, "-D"), strings.HasPrefix(arg, "--define="):
		_, secret, _ = strings.Cut(strings.TrimPrefix(arg, "--define="), "=")
	}
	return secret
}

// isAuth reports whether an argument holds the value of --auth.
func isAuth(arg, previous string) bool {
	return previous == "--auth" || strings.HasPrefix(arg, "--auth=")
}

// WithoutSecrets returns a command line that is safe to put in a report: each --auth value is
// reduced to its scheme.
func WithoutSecrets(args []string) []string {
	shown, previous := slices.Clone(args), ""
	for i, arg := range args {
		if scheme, _, secret := strings.Cut(arg, ":"); secret && isAuth(arg, previous) {
			shown[i] = scheme + ":..."
		}
		previous = arg
	}
	return shown
}
