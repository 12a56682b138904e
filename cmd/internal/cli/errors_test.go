package cli

import (
	"testing"

	"github.com/stretchr/testify/require"

	"quoll/transport/client"
	"quoll/transport/wire"
)

// These refusals come from other servers, or from a race with another client.
func TestRefusalGetsNoOtherErrorsAdvice(t *testing.T) {
	for _, c := range []struct {
		command string
		refusal client.Error
		want    string
	}{
		{"whoami", client.Error{Op: wire.OpWhoAmI, Code: wire.Unimplemented}, "does not support this operation"},
		{"setAcl", client.Error{Op: wire.OpSetACL, Path: "/", Code: wire.BadArguments}, "the path or the options"},
		{"setquota", client.Error{Op: wire.OpSetData, Code: wire.BadVersion}, "at the same time; try again"},
		{"delquota", client.Error{Op: wire.OpSetData, Code: wire.BadVersion}, "at the same time; try again"},
	} {
		err := (&Console{Command: c.command}).Explain(&Target{}, &c.refusal)
		require.Regexp(t, c.want+"$", err.Error())
	}
}
