package app

import (
	"slices"
	"strings"

	"github.com/alecthomas/kong"

	"quoll/cmd/internal/cli"
)

// completeCmd backs the shell completion functions in packaging/completions. It prints the
// candidates for the last word of a command line, one per line, each followed by a tab and a
// description. Empty output tells the shell to complete a file name.
type completeCmd struct {
	Words []string `arg:"" optional:"" allowempty:"" help:"Arguments after the program name, up to and including the word being completed."`
}

// Run performs the command.
func (cmd completeCmd) Run(c *cli.Console, parsed *kong.Context) error {
	var text strings.Builder
	for _, word := range completions(parsed.Model.Node, cmd.Words) {
		text.WriteString(word.text + "\t" + word.help + "\n")
	}
	return c.Printf("%s", text.String())
}

// completion is a word that the shell offers.
type completion struct{ text, help string }

// completions returns the candidates for the last of words. As in arrange, flags may precede the
// command.
func completions(root *kong.Node, words []string) (found []completion) {
	if len(words) == 0 {
		words = []string{""}
	}
	node, last := root, words[len(words)-1]
	var open *kong.Flag // a flag whose value is the next word
	for _, word := range words[:len(words)-1] {
		switch {
		case word == "=" && open != nil: // bash splits there
		case open != nil:
			open = nil
		case word == "--":
			return nil
		case strings.HasPrefix(word, "-"):
			open = takesNext(node, word)
		case node == root:
			if child := childNamed(root, word); child != nil {
				node = child
			}
		}
	}
	switch {
	case open != nil && open.Enum != "":
		for _, value := range open.EnumSlice() {
			found = append(found, completion{value, ""})
		}
	case open != nil:
	case strings.HasPrefix(last, "-"):
		for _, flag := range flagsOf(node) {
			found = append(found, completion{"--" + flag.Name, flag.Help})
		}
	case node == root || node.Name == "help":
		for _, child := range root.Leaves(true) {
			found = append(found, completion{child.Name, child.Help})
		}
	}
	return startingWith(found, strings.TrimPrefix(last, "="))
}

func startingWith(all []completion, prefix string) (some []completion) {
	for _, c := range all {
		if strings.HasPrefix(c.text, prefix) {
			some = append(some, c)
		}
	}
	return some
}

// childNamed finds a child by its name or one of its aliases.
func childNamed(root *kong.Node, name string) *kong.Node {
	for _, child := range root.Children {
		if child.Name == name || slices.Contains(child.Aliases, name) {
			return child
		}
	}
	return nil
}

// flagsOf returns the visible flags of a command, including the global ones.
func flagsOf(node *kong.Node) (flags []*kong.Flag) {
	for _, group := range node.AllFlags(true) {
		flags = append(flags, group...)
	}
	return flags
}

// takesNext returns the flag that word names if its value is another word.
func takesNext(node *kong.Node, word string) *kong.Flag {
	if strings.Contains(word, "=") {
		return nil
	}
	for _, flag := range flagsOf(node) {
		if (word == "--"+flag.Name || word == "-"+string(flag.Short)) && !flag.IsBool() && !flag.IsCounter() {
			return flag
		}
	}
	return nil
}
