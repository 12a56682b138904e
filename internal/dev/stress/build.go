//go:build linux

package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"

	"quoll/internal/dev/lockorder/overlay"
)

// tinyQueue is a further file of the program. It has a leader feed its learners from the log as soon
// as they are one large value behind.
const tinyQueue = `package main

import "quoll/transport"

func init() { transport.TinyQueue.Store(256 << 10) }
`

// addTinyQueue adds that file to an overlay.
func addTinyQueue(into, dir string) error {
	source, index := filepath.Join(dir, "tiny_queue.go.txt"), filepath.Join(dir, "tiny_queue.json")
	text, err := json.Marshal(overlayIndex{map[string]string{"cmd/quoll/tiny_queue.go": source}})
	if err != nil {
		return err
	}
	err = errors.Join(os.WriteFile(source, []byte(tinyQueue), 0o600), os.WriteFile(index, text, 0o600))
	if err != nil {
		return err
	}
	return mergeOverlay(into, index)
}

// buildServer builds quoll with instrumented locks in dir. changes is a further overlay, or "".
func buildServer(ctx context.Context, dir, changes string) (program string, err error) {
	file, err := overlay.Write(".", filepath.Join(dir, "overlay"))
	if err == nil {
		err = addTinyQueue(file, dir)
	}
	if err != nil {
		return "", err
	}
	if changes != "" {
		err = mergeOverlay(file, changes)
		if err != nil {
			return "", err
		}
	}

	program = filepath.Join(dir, "quoll")
	build := exec.CommandContext(ctx, "go", "build", "-pgo=off", "-overlay", file, "-o", program, "./cmd/quoll")
	build.Env = append(os.Environ(), "GOGC=400") // makes the compiler faster
	if out, err := build.CombinedOutput(); err != nil {
		return "", fmt.Errorf("cannot build the server: %w\n%s", err, out)
	}
	return program, nil
}

// overlayIndex is the file that go build -overlay reads.
type overlayIndex struct{ Replace map[string]string }

// mergeOverlay adds the replacements of one overlay to another.
func mergeOverlay(into, from string) error {
	merged := overlayIndex{map[string]string{}}
	for _, file := range []string{into, from} {
		text, err := os.ReadFile(file)
		if err != nil {
			return err
		}
		var part overlayIndex
		err = json.Unmarshal(text, &part)
		if err != nil {
			return fmt.Errorf("%s is not an overlay: %w", file, err)
		}
		for source, replacement := range part.Replace {
			source, err = filepath.Abs(source)
			if err != nil {
				return err
			}
			if merged.Replace[source] != "" {
				return fmt.Errorf("%s replaces %s, which the instrumentation replaces too", file, source)
			}
			merged.Replace[source] = replacement
		}
	}

	text, err := json.Marshal(merged)
	if err != nil {
		return err
	}
	return os.WriteFile(into, text, 0o600)
}
