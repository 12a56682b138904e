package main

import (
	"testing"
	"testing/fstest"

	"github.com/stretchr/testify/require"
)

func TestCheckPaths(t *testing.T) {
	source := fstest.MapFS{
		"Makefile":     {Data: []byte("quick: build\n")},
		"p/a.go":       {Data: []byte("func sendAll()\n")},
		"p/b.go":       {Data: []byte("func check()\n")},
		"p/notes.txt":  {Data: []byte("deliver\n")},
		"p/inner/c.go": {Data: []byte("func deliver()\n")},
	}
	require.NoError(t, checkPaths(source, "# gone\n\nMakefile quick:\np/inner\np/a.go sendAll\np sendAll check\n"))
	for list, want := range map[string]string{
		"p/gone.go":       "p/gone.go",
		"p/a.go send":     "p/a.go no longer contains send",
		"p/a.go All":      "p/a.go no longer contains All",
		"p/a.go check":    "p/a.go no longer contains check",
		"p check deliver": "p no longer contains deliver",
		"Makefile build:": "Makefile no longer contains build:",
	} {
		require.ErrorContains(t, checkPaths(source, list), want, list)
	}
}
