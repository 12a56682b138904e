package testcmd

import (
	"errors"

	"github.com/alecthomas/kong"
)

// checkList is the value of a --checks flag. Unlike the parser's own lists it may begin with a minus,
// as in --checks -REFINE, which would otherwise be read as short flags.
type checkList []string

// Decode implements kong.MapperValue.
func (l *checkList) Decode(ctx *kong.DecodeContext) error {
	token := ctx.Scan.Pop()
	if token.IsEOL() || token.InferredType() == kong.FlagToken {
		return errors.New("expected names of checks, separated by commas")
	}
	*l = append(*l, kong.SplitEscaped(token.String(), ',')...)
	return nil
}
