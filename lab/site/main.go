// Site builds the lab into a directory that any web host can serve. Run it from the module's root:
//
//	go run ./lab/site build/lab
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
	if len(os.Args) != 2 {
		log.Fatal("usage: go run ./lab/site DIR")
	}
	if err := build(os.Args[1]); err != nil {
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
	if err = os.CopyFS(out, os.DirFS("lab/page")); err != nil {
		return err
	}
	return errors.Join(
		os.CopyFS(filepath.Join(out, "lessons"), os.DirFS("lab/lessons")),
		os.WriteFile(filepath.Join(out, "wasm_exec.js"), loader, 0o644),
		os.WriteFile(filepath.Join(out, "engine.wasm.gz"), engine, 0o644),
	)
}

// compile returns the engine with its switches. It is compressed here because many hosts would
// send WebAssembly as it is.
func compile() ([]byte, error) {
	root, err := os.Getwd()
	if err != nil {
		return nil, err
	}
	scratch, err := os.MkdirTemp("", "quoll-lab")
	if err != nil {
		return nil, err
	}
	defer func() { _ = os.RemoveAll(scratch) }()
	overlay, err := writeOverlay(root, scratch)
	if err != nil {
		return nil, err
	}
	file := filepath.Join(scratch, "engine.wasm")
	cmd := exec.Command("go", "build", "-trimpath", "-buildvcs=false", "-ldflags=-s", "-overlay", overlay, "-o", file, "./lab/engine")
	cmd.Env, cmd.Stderr = append(os.Environ(), "GOOS=js", "GOARCH=wasm"), os.Stderr
	if err = cmd.Run(); err != nil {
		return nil, err
	}
	wasm, err := os.ReadFile(file)
	if err != nil {
		return nil, err
	}
	var packed bytes.Buffer
	w := gzip.NewWriter(&packed)
	_, err = w.Write(wasm)
	err = errors.Join(err, w.Close())
	return packed.Bytes(), err
}
