// Package course generates the directory in which a student implements Zab.
//
// The directory is a Go module without dependencies. It is made from the packages below this one:
// textbook, with its handlers emptied; node, the interface that they implement; and grader, together
// with copies of the packages search and deep.
package course

import (
	"embed"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"quoll/internal/study/deep"
	"quoll/internal/study/search"
)

//go:embed handouts/*.md node/*.go textbook/*.go grader/*.go
var source embed.FS

// stageFiles are the files of package textbook that students write, in the order of the stages.
var stageFiles = []string{"broadcast.go", "discovery.go", "synchronization.go", "crashes.go"}

// relocate adapts a source file to the student's module.
var relocate = strings.NewReplacer(
	`"quoll/internal/study/course/node"`, `"zab/node"`,
	`"quoll/internal/study/course/grader"`, `"zab/internal/grader"`,
	`"quoll/internal/study/`, `"zab/internal/`,
	"ackage textbook", "ackage zab",
)

// Files returns the directory's files by path. With solution, the handlers keep their bodies.
func Files(solution bool) map[string]string {
	files := map[string]string{"go.mod": "module zab\n\ngo 1.27\n"}
	for _, from := range []struct {
		source  fs.FS
		dir, to string
	}{
		{source, "textbook", "."},
		{source, "node", "node"},
		{source, "handouts", "handouts"},
		{source, "grader", "internal/grader"},
		{search.Source, ".", "internal/search"},
		{deep.Source, ".", "internal/deep"},
	} {
		entries, _ := fs.ReadDir(from.source, from.dir) // embedded files are always readable
		for _, e := range entries {
			text, _ := fs.ReadFile(from.source, path.Join(from.dir, e.Name()))
			files[path.Join(from.to, e.Name())] = relocate.Replace(string(text))
		}
	}
	files["README.md"] = strings.NewReplacer("](1", "](handouts/1", "](2", "](handouts/2",
		"](3", "](handouts/3", "](4", "](handouts/4").Replace(files["handouts/README.md"])
	delete(files, "handouts/README.md")
	delete(files, "short_test.go")
	if !solution {
		emptyHandlers(files)
	}
	return files
}

// function matches a formatted function: its comment and signature, and within that its name.
var function = regexp.MustCompile(`(?m)^((?://.*\n)*func (?:\(.*?\) )?(\w+)\(.*\{\n)(?:.*\n)*?\}\n`)

// emptyHandlers leaves the handlers in the stage files without bodies, and removes the other
// functions. The handlers are synchronize and the methods whose names begin with "on".
func emptyHandlers(files map[string]string) {
	for i, name := range stageFiles {
		var handlers []string
		for _, m := range function.FindAllStringSubmatch(files[name], -1) {
			if strings.HasPrefix(m[2], "on") || m[2] == "synchronize" {
				handlers = append(handlers, fmt.Sprintf("%s\t// TODO: stage %d\n}\n", m[1], i+1))
			}
		}
		text := strings.Join(handlers, "\n")
		if strings.Contains(text, "node.") {
			text = "import \"zab/node\"\n\n" + text
		}
		files[name] = "package zab\n\n" + text
	}
}

// Write creates the files in dir, which must be empty or missing, so that no work is overwritten.
func Write(dir string, files map[string]string) error {
	entries, err := os.ReadDir(dir)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	if slices.ContainsFunc(entries, func(e fs.DirEntry) bool { return e.Name() != ".git" }) {
		return fmt.Errorf("%s is not empty; name a new directory, so that no work is overwritten", dir)
	}
	for name, text := range files {
		file := filepath.Join(dir, filepath.FromSlash(name))
		err = os.MkdirAll(filepath.Dir(file), 0o777)
		if err != nil {
			return err
		}
		err = os.WriteFile(file, []byte(text), 0o666)
		if err != nil {
			return err
		}
	}
	return nil
}
