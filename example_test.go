package quoll_test

import (
	"context"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"log"
	"os"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"quoll"
	"quoll/client"
)

// A server within a program, and a session with it.
func Example() {
	dir, err := os.MkdirTemp("", "quoll-example-")
	if err != nil {
		log.Fatal(err)
	}
	defer os.RemoveAll(dir)

	ctx := context.Background()
	server, err := quoll.Start(ctx, quoll.Config{DataDir: dir, ClientAddress: "127.0.0.1:0"}) // 0: any free port
	if err != nil {
		log.Fatal(err)
	}
	defer server.Shutdown(ctx)
	if err = server.AwaitServing(ctx); err != nil {
		log.Fatal(err)
	}

	c, err := client.Connect(ctx, server.ClientAddr())
	if err != nil {
		log.Fatal(err)
	}
	defer c.Close(ctx)
	if _, err = c.Create(ctx, "/greeting", []byte("hello")); err != nil {
		log.Fatal(err)
	}
	data, _, err := c.Get(ctx, "/greeting")
	fmt.Printf("%s %v\n", data, err)
	// Output: hello <nil>
}

// The Go code that README shows is a part of the example above, which is run.
func TestReadmeCode(t *testing.T) {
	readme, err := os.ReadFile("README.md")
	require.NoError(t, err)
	source, err := os.ReadFile("example_test.go")
	require.NoError(t, err)
	files := token.NewFileSet()
	file, err := parser.ParseFile(files, "", source, parser.SkipObjectResolution)
	require.NoError(t, err)
	body := ""
	for _, d := range file.Decls {
		if f, ok := d.(*ast.FuncDecl); ok && f.Name.Name == "Example" {
			body = string(source[files.Position(f.Body.Lbrace).Offset:files.Position(f.Body.Rbrace).Offset])
		}
	}
	blocks := strings.Split(string(readme), "```go\n")[1:]
	require.NotEmpty(t, blocks)
	for _, block := range blocks {
		if strings.Contains(block[:strings.IndexByte(block, '\n')], "recipe.") {
			continue // checked by client/recipe
		}
		code, _, closed := strings.Cut(block, "```")
		require.True(t, closed)
		require.Contains(t, strings.ReplaceAll(body, "\n\t", "\n"), code)
	}
}
