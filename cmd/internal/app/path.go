package app

import (
	"errors"
	"os"
	"reflect"
	"strings"

	"github.com/alecthomas/kong"
)

// decodePath makes a file name absolute. Unlike the parser's own mapper, it does not take an empty
// name, which is usually an unset shell variable, for the working directory. It also keeps the
// trailing slash of a directory that does not exist, so that no file is created in its place.
func decodePath(ctx *kong.DecodeContext, target reflect.Value) error {
	var typed string
	if err := ctx.Scan.PopValueInto("file", &typed); err != nil {
		return err
	}
	switch {
	case typed == "" && ctx.Value.HasDefault:
	case typed == "":
		return errors.New("the file name is empty; the working directory is \".\"")
	case typed == "-":
		target.SetString(typed)
	default:
		name := kong.ExpandPath(typed)
		if _, err := os.Stat(name + "/"); err != nil && strings.HasSuffix(typed, "/") {
			name = strings.TrimSuffix(name, "/") + "/"
		}
		target.SetString(name)
	}
	return nil
}
