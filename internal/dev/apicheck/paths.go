package main

import (
	"errors"
	"fmt"
	"io/fs"
	"path"
	"regexp"
)

// checkPaths reports the paths in list that source lacks, and the words that they no longer
// contain. The comment in paths.txt explains the format.
func checkPaths(source fs.FS, list string) error {
	var lost []error
	for name, words := range records(list) {
		text, err := contents(source, name)
		if err != nil {
			lost = append(lost, fmt.Errorf("paths.txt: %w", err))
			continue
		}
		for _, word := range words {
			if !regexp.MustCompile(`(^|\W)` + regexp.QuoteMeta(word) + `(\W|$)`).Match(text) {
				lost = append(lost, fmt.Errorf("paths.txt: %s no longer contains %s", name, word))
			}
		}
	}
	return errors.Join(lost...)
}

// contents returns the text of a file, or that of the Go files in a directory.
func contents(source fs.FS, name string) ([]byte, error) {
	info, err := fs.Stat(source, name)
	if err != nil {
		return nil, err
	}
	if !info.IsDir() {
		return fs.ReadFile(source, name)
	}
	files, err := fs.Glob(source, path.Join(name, "*.go"))
	if err != nil {
		return nil, err
	}
	var all []byte
	for _, file := range files {
		var text []byte
		if text, err = fs.ReadFile(source, file); err != nil {
			return nil, err
		}
		all = append(all, text...)
	}
	return all, nil
}
