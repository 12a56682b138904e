package testcmd

import (
	"fmt"
	"io"
	"os"
	"path/filepath"
	"regexp"
)

// outputKind is what a flag writes. A flag replaces only an earlier file of its kind, because any
// other may be an input whose name is in the wrong place.
type outputKind struct {
	flag, noun string
	start      *regexp.Regexp // matches the first outputHead bytes, as any release has written them
}

const outputHead = 1 << 20 // a linearization starts with a key, which may be long

var (
	pageOutput = outputKind{"--html", "page", regexp.MustCompile(
		`^<!DOCTYPE html>\n<html lang="en">.*\n<meta name="viewport".*\n<title>(valid|invalid|inconclusive)\b`)}
	junitOutput = outputKind{"--junit", "JUnit report", regexp.MustCompile(
		`^<\?xml version="1\.0" encoding="UTF-8"\?>\n<testsuites>`)}
	linearizationOutput = outputKind{"--linearization", "linearization", regexp.MustCompile(
		`^\{("key":"([^"\\]|\\.)*",)?"entry":\d+,("line":\d+,)?"process":"([^"\\]|\\.)*","text":"`)}
)

// discard empties the file if it is an earlier output of this kind, and fails if it has any other
// content. A pipe or device holds no earlier result.
func (k outputKind) discard(name string) error {
	if info, err := os.Stat(name); err == nil && name != "-" && info.Mode().IsRegular() && info.Size() > 0 {
		return k.discardFile(name)
	}
	return nil
}

func (k outputKind) discardFile(name string) error {
	f, err := os.Open(name)
	if err != nil {
		return err
	}
	defer func() { _ = f.Close() }()
	head, err := io.ReadAll(io.LimitReader(f, outputHead))
	if err != nil {
		return err
	}
	if !k.start.Match(head) {
		return fmt.Errorf("%s would overwrite %s, which is not an earlier %s; "+
			"check the order of the arguments, or remove the file", k.flag, name, k.noun)
	}
	return os.Truncate(name, 0)
}

// sameOutput reports whether two flags name one regular file, which need not exist yet.
func sameOutput(a, b string) bool {
	if a == "" || b == "" || a == "-" || b == "-" {
		return false
	}
	return samePlace(a, b, func(info os.FileInfo) bool { return info.Mode().IsRegular() })
}

// samePlace reports whether two paths lead to one file that counts or, if neither exists, to one
// name in one directory.
func samePlace(a, b string, counts func(os.FileInfo) bool) bool {
	x, errA := os.Stat(a)
	y, errB := os.Stat(b)
	switch {
	case errA == nil && errB == nil:
		return os.SameFile(x, y) && counts(x)
	case errA == nil || errB == nil || filepath.Base(a) != filepath.Base(b):
		return false
	}
	return filepath.Clean(a) == filepath.Clean(b) || samePlace(filepath.Dir(a), filepath.Dir(b), os.FileInfo.IsDir)
}
