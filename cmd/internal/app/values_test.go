package app

import (
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/alecthomas/kong"
	"github.com/stretchr/testify/require"

	"quoll/cmd/internal/cli"
)

// harmlessIfEmpty lists the flags and arguments that accept an empty value, with the reason.
var harmlessIfEmpty = map[string]string{
	"set data":          "data may be empty",
	"create data":       "data may be empty",
	"register data":     "data may be empty",
	"lock name":         "the name is only shown, and has a default",
	"elect name":        "the name is only shown, and has a default",
	"lock command":      "these are another program's arguments; an empty program cannot be run",
	"elect command":     "these are another program's arguments; an empty program cannot be run",
	"register command":  "these are another program's arguments; an empty program cannot be run",
	"watch command":     "these are another program's arguments; an empty program cannot be run",
	"intercept command": "these are another program's arguments; an empty program cannot be run",
	"zkcli command":     "the verb checks its own values",
	"backup auth":       "without credentials, the server grants less",
	"complete words":    "the word being completed may be empty",
	"jepsen matrix":     "it is one of the listed choices, and the default",
	"jepsen disk-cache": "it is one of the listed choices, and the default",
}

// readers lists the commands that accept a final slash in a znode's path. They write no znode.
var readers = []string{
	"ls", "tree", "du", "get", "stat", "getAcl", "getEphemerals", "getAllChildrenNumber", "watch", "dump",
	"listquota", "sync", "holders", "inspect",
}

// eachValue calls f for every flag and argument that takes a value. give parses a command line that
// ends with that value, and returns what it was decoded to.
func eachValue(f func(command string, v *kong.Value, give func(typed string) (string, error))) {
	parser := newParser(&commandLine{}, &cli.Console{})
	for _, command := range parser.Model.Leaves(false) {
		visit := func(v *kong.Value, before []string) {
			f(command.Name, v, func(typed string) (string, error) {
				traced, err := kong.Trace(parser, slices.Concat([]string{command.Name}, before, []string{typed}))
				if err != nil || traced.Error != nil {
					return "", fmt.Errorf("%w, %w", err, traced.Error)
				}
				return fmt.Sprint(reflect.Indirect(traced.Value(traced.Path[len(traced.Path)-1]))), nil
			})
		}
		for _, flag := range command.Flags {
			if !flag.IsBool() {
				visit(flag.Value, []string{"--" + flag.Name})
			}
		}
		for i, argument := range command.Positional {
			visit(argument, append(slices.Repeat([]string{"word"}, i), "--"))
		}
	}
}

func TestEveryEmptyValueIsRefusedOrHarmless(t *testing.T) {
	var accepted []string
	eachValue(func(command string, v *kong.Value, give func(string) (string, error)) {
		if _, err := give(""); err == nil {
			accepted = append(accepted, command+" "+v.Name)
		} else {
			require.ErrorContains(t, err, v.ShortSummary()+": the value is empty", command)
		}
	})
	require.ElementsMatch(t, slices.Collect(maps.Keys(harmlessIfEmpty)), accepted)
}

func TestEveryValueStaysAsTypedOrIsRefused(t *testing.T) {
	const latin1 = "Z\xfcrich"
	dir := filepath.Join(t.TempDir(), latin1)
	if os.Mkdir(dir, 0o700) != nil || os.WriteFile(filepath.Join(dir, "file"), nil, 0o600) != nil {
		t.Skip("this file system requires UTF-8")
	}
	eachValue(func(command string, v *kong.Value, give func(string) (string, error)) {
		typed := dir
		if v.Tag.Type == "existingfile" {
			typed = filepath.Join(dir, "file")
		}
		got, err := give(typed)
		if err == nil || v.Target.Type() == reflect.TypeFor[string]() || v.Name == "auth" {
			require.Contains(t, got, typed, "%s %s: %v", command, v.Name, err)
		}
	})
}

func TestOnlyReadersAcceptAFinalSlash(t *testing.T) {
	var accepting []string
	eachValue(func(command string, v *kong.Value, give func(string) (string, error)) {
		switch v.Target.Interface().(type) {
		case cli.ZnodePath, *cli.ZnodePath:
			if _, err := give("/tenants/"); err == nil {
				accepting = append(accepting, command)
			}
			root, err := give("/")
			require.NoError(t, err)
			require.Equal(t, "/", root)
		}
	})
	require.ElementsMatch(t, readers, accepting)
}

func TestFlagOverridesAnEmptyVariable(t *testing.T) {
	t.Setenv("QUOLL_SERVER", "")
	t.Setenv("QUOLL_JVM_FLAGS", "")
	_, err := parse([]string{"ls", "--server", "a:1"}, &cli.Console{})
	require.NoError(t, err)
	_, err = parse([]string{"ls"}, &cli.Console{})
	require.ErrorContains(t, err, "no server given")
}

// No password has to be an argument, which other users can read until it is overwritten.
func TestEveryAuthFlagDefaultsToTheEnvironment(t *testing.T) {
	const credentials = "digest:super:from-the-environment"
	t.Setenv("QUOLL_AUTH", credentials)
	t.Setenv("QUOLL_SERVER", "a:1")
	special := map[string]string{
		"setAcl": "/a world:anyone:r", "setquota": "/a -n 1", "reconfig": "--remove 1", "register": "/a name",
		"backup": "--server a:1 file", "restore": "--path /a file", "undo": "--path /a file",
		"jepsen": "--target a:1",
	}
	for _, command := range newParser(&commandLine{}, &cli.Console{}).Model.Leaves(false) {
		isAuth := func(f *kong.Flag) bool { return f.Name == "auth" }
		if !slices.ContainsFunc(command.Flags, isAuth) {
			continue
		}
		args := strings.Fields(special[command.Name])
		for _, argument := range command.Positional {
			if argument.Required && special[command.Name] == "" {
				args = append(args, "/a")
			}
		}
		t.Run(command.Name, func(t *testing.T) {
			parsed, err := parse(append([]string{command.Name}, args...), &cli.Console{})
			require.NoError(t, err)
			flags := parsed.Flags()
			require.Contains(t, fmt.Sprint(flags[slices.IndexFunc(flags, isAuth)].Target), credentials)
		})
	}
}
