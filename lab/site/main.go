// Site builds the lab into a directory that any web host can serve. Run it from the module's root:
//
//	go run ./lab/site build/lab
//
// With -native FILE it builds only the engine, for this machine.
package main

import (
	"bytes"
	"compress/gzip"
	"errors"
	"fmt"
	"log"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
)

func main() {
	log.SetFlags(0)
	var err error
	switch args := os.Args[1:]; {
	case len(args) == 1:
		err = build(args[0])
	case len(args) == 2 && args[0] == "-native":
		err = compileTo(args[1])
	default:
		log.Fatal("usage: go run ./lab/site DIR, or go run ./lab/site -native FILE")
	}
	if err != nil {
		log.Fatal("build the lab: ", err)
	}
}

func build(out string) error {
	if entries, _ := os.ReadDir(out); len(entries) > 0 {
		return fmt.Errorf("%s is not empty", out)
	}
	engine, err := compile()
	if err != nil {
		return err
	}
	goroot, err := exec.Command("go", "env", "GOROOT").Output()
	if err != nil {
		return err
	}
	loader, err := os.ReadFile(filepath.Join(strings.TrimSpace(string(goroot)), "lib", "wasm", "wasm_exec.js"))
	if err != nil {
		return err
	}
	if err := os.CopyFS(out, os.DirFS("lab/page")); err != nil {
		return err
	}
	return errors.Join(
		os.CopyFS(filepath.Join(out, "lessons"), os.DirFS("lab/lessons")),
		os.WriteFile(filepath.Join(out, "wasm_exec.js"), loader, 0o644),
		os.WriteFile(filepath.Join(out, "engine.wasm.gz"), engine, 0o644),
	)
}

// compileTo builds the engine with its switches.
func compileTo(file string, env ...string) error {
	root, err := os.Getwd()
	if err != nil {
		return err
	}
	scratch, err := os.MkdirTemp("", "quoll-lab")
	if err != nil {
		return err
	}
	defer func() { _ = os.RemoveAll(scratch) }()
	overlay, err := writeOverlay(root, scratch)
	if err != nil {
		return err
	}
	cmd := exec.Command("go", "build", "-trimpath", "-buildvcs=false", "-ldflags=-s", "-overlay", overlay, "-o", file, "./lab/engine")
	cmd.Env, cmd.Stderr = append(os.Environ(), env...), os.Stderr
	return cmd.Run()
}

// compile returns the engine as WebAssembly. It is compressed here because many hosts would send it
// as it is.
func compile() ([]byte, error) {
	scratch, err := os.MkdirTemp("", "quoll-lab")
	if err != nil {
		return nil, err
	}
	defer func() { _ = os.RemoveAll(scratch) }()
	file := filepath.Join(scratch, "engine.wasm")
	err = compileTo(file, "GOOS=js", "GOARCH=wasm")
	if err != nil {
		return nil, err
	}
	wasm, err := os.ReadFile(file)
	if err != nil {
		return nil, err
	}
	var packed bytes.Buffer
	w, _ := gzip.NewWriterLevel(&packed, gzip.BestCompression) // the level is valid
	_, err = w.Write(wasm)
	err = errors.Join(err, w.Close())
	return packed.Bytes(), err
}
