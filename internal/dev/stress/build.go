//go:build linux

package main

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"

	"quoll/internal/dev/lockorder/overlay"
)

// buildServer builds quoll with instrumented locks in dir. changes is a further overlay, or "".
func buildServer(ctx context.Context, dir, changes string) (program string, err error) {
	file, err := overlay.Write(".", filepath.Join(dir, "overlay"))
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

// mergeOverlay adds the replacements of one overlay to another.
func mergeOverlay(into, from string) error {
	type index struct{ Replace map[string]string }
	merged := index{map[string]string{}}
	for _, file := range []string{into, from} {
		text, err := os.ReadFile(file)
		if err != nil {
			return err
		}
		var part index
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
