package linear

import (
	"bufio"
	"compress/gzip"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"regexp"
	"strings"
	"unicode/utf8"

	"quoll/internal/edn"
	"quoll/properties"
)

// maxBytes is the size limit of a history, after decompression.
const maxBytes = 256 << 20

// readText reads a history that may be gzipped, in UTF-8 or UTF-16.
func readText(r io.Reader) (string, error) {
	in := bufio.NewReader(r)
	r = in
	if magic, _ := in.Peek(2); string(magic) == "\x1f\x8b" {
		z, err := gzip.NewReader(in)
		if err != nil {
			return "", fmt.Errorf("invalid gzip header: %w", err)
		}
		r = z
	}
	data, err := io.ReadAll(io.LimitReader(r, maxBytes+1))
	switch {
	case errors.Is(err, io.ErrUnexpectedEOF):
		return "", errors.New("the gzip stream is truncated")
	case err != nil:
		return "", err
	case len(data) > maxBytes:
		return "", fmt.Errorf("the history is larger than %d MiB; split it by key", maxBytes>>20)
	}
	text, err := properties.Text(data)
	if err != nil {
		return "", errors.New("the input is binary; expected EDN, JSON or a Jepsen log (of a Jepsen run, use history.edn)")
	}
	return strings.ReplaceAll(strings.ReplaceAll(text, "\r\n", "\n"), "\r", "\n"), nil
}

// entryFunc receives each entry of a history as a map, with its offset.
type entryFunc = func(entry edn.Value, offset int) error

// eachEntry detects the format of text and parses it.
func eachEntry(text string, f entryFunc) error {
	r := edn.Reader{Text: text}
	skip := func(set string) bool {
		found := r.More() && strings.Contains(set, text[r.Offset:r.Offset+1])
		if found {
			r.Offset++
		}
		return found
	}
	sequence := skip("[(")
	switch object := skip("{"); {
	case object && skip(`"`):
		return eachJSON(text, f)
	case object || skip("#") || sequence && (skip("])") || !r.More()):
		r.Offset = 0
		return r.Each(f)
	default:
		return eachLogLine(text, f)
	}
}

// eachJSON parses an array of objects, or objects one after another.
func eachJSON(text string, f entryFunc) error {
	at := 0
	skip := func(token string) bool {
		rest, found := strings.CutPrefix(strings.TrimLeft(text[at:], " \t\n"), token)
		at = len(text) - len(rest)
		return found
	}
	array := skip("[")
	for skip(""); array || at < len(text); skip("") {
		entry, size, err := jsonEntry(text, at)
		if err == nil {
			err = f(entry, at)
		}
		if at += size; err != nil {
			return err
		}
		if array && !skip(",") {
			if !skip("]") {
				return edn.Errorf(at, "expected a comma or ]; the input may be truncated")
			}
			if skip(""); at < len(text) {
				return edn.Errorf(at, "unexpected text after the end of the history")
			}
			return nil
		}
	}
	return nil
}

func jsonEntry(text string, at int) (entry edn.Value, size int, err error) {
	d := json.NewDecoder(strings.NewReader(text[at:]))
	d.UseNumber()
	var decoded any
	if err = d.Decode(&decoded); err != nil {
		if syntax, ok := errors.AsType[*json.SyntaxError](err); ok {
			return entry, 0, edn.Errorf(at+int(syntax.Offset)-1, "%v", err)
		}
		return entry, 0, edn.Errorf(at, "this entry is incomplete; the input may be truncated")
	}
	entry, ok := fromJSON(decoded, 0)
	if !ok {
		return entry, 0, edn.Errorf(at, "values are nested more than %d deep", edn.MaxDepth)
	}
	return entry, int(d.InputOffset()), nil
}

func fromJSON(decoded any, depth int) (v edn.Value, ok bool) {
	var items []any
	switch x := decoded.(type) {
	case nil:
	case string:
		v = edn.Value{Kind: edn.String, Text: x}
	case []any:
		v.Kind, items = edn.Vector, x
	case map[string]any:
		v.Kind = edn.Map
		for key, value := range x {
			items = append(items, key, value)
		}
	default:
		v = edn.Value{Kind: edn.Atom, Text: strings.TrimSuffix(fmt.Sprint(x), ".0")} // JSON has one type of number
	}
	for _, item := range items {
		child, fits := fromJSON(item, depth+1)
		if !fits {
			return v, false
		}
		v.Items = append(v.Items, child)
	}
	return v, depth <= edn.MaxDepth
}

// logLine matches the start of an operation in jepsen.log or history.txt, up to its process.
var logLine = regexp.MustCompile(`^(?:.*\bjepsen\.(?:util|print)(?::| -)?)?\s*(\d+)(?:\s+:|\s*$)`)

// eachLogLine parses lines of the form "[prefix] process type f value [error]". Other lines, such as
// the nemesis's and stack traces, are skipped.
func eachLogLine(text string, f entryFunc) error {
	start, found := 0, false
	for line := range strings.Lines(text) {
		m, at := logLine.FindStringSubmatchIndex(line), start
		if start += len(line); m == nil {
			continue
		}
		r, entry := edn.Reader{Text: text[:at+len(strings.TrimSuffix(line, "\n"))], Offset: at + m[2]}, edn.Value{Kind: edn.Map}
		for _, name := range []string{"process", "type", "f", "value"} {
			v, err := r.Value()
			if err != nil {
				return err
			}
			entry.Items = append(entry.Items, edn.Value{Kind: edn.Keyword, Text: name}, v)
		}
		if err := f(entry, at+m[2]); err != nil {
			return err
		}
		found = true
	}
	if !found {
		return edn.Errorf(0, "found no operations; expected EDN maps, JSON objects or Jepsen log lines such as \"0 :invoke :read nil\"")
	}
	return nil
}

// locate prefixes an error with the file name and, if it has an offset, the line and column.
func locate(name, text string, err error) error {
	e, ok := errors.AsType[*edn.Error](err)
	if !ok {
		return fmt.Errorf("%s: %w", name, err)
	}
	before := text[:e.Offset]
	column := utf8.RuneCountInString(before[strings.LastIndexByte(before, '\n')+1:]) + 1
	return fmt.Errorf("%s:%d:%d: %w", name, strings.Count(before, "\n")+1, column, err)
}
