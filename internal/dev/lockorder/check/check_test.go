package check

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// parse builds a classified record from "held, held > wanted". A class may end in "/r" for a read
// lock, or in "/same" for the instance that is wanted.
func parse(text string) *record {
	newLock := func(class string) lock {
		l := lock{Kind: exclusive}
		class, l.IsWanted = strings.CutSuffix(class, "/same")
		class, isShared := strings.CutSuffix(class, "/r")
		if isShared {
			l.Kind = shared
		}
		l.class = strings.NewReplacer("TREE", treeLock, "WATCHES", watchesLock).Replace(class)
		return l
	}
	held, wanted, _ := strings.Cut(text, " > ")
	r := &record{Wanted: newLock(wanted)}
	for class := range strings.SplitSeq(held, ", ") {
		r.Held = append(r.Held, newLock(class))
	}
	return r
}

func TestAnalyze(t *testing.T) {
	const apply, reader = "TREE, WATCHES > conn", "TREE/r, conn > WATCHES"
	for name, c := range map[string]struct{ records, problems []string }{
		"one order":         {[]string{"a > b", "a, b > c", "a > c"}, nil},
		"inversion":         {[]string{"a > b", "b > a"}, []string{"cycle: a -> b -> a"}},
		"read locks":        {[]string{"a/r > b/r", "b/r > a/r"}, []string{"cycle: a -> b -> a"}},
		"three goroutines":  {[]string{"b > c", "c > a", "a > b", "c > d"}, []string{"cycle: a -> b -> c -> a"}},
		"two instances":     {[]string{"a > a"}, []string{"cycle: a -> a"}},
		"recursive":         {[]string{"a/r/same > a/r"}, []string{"recursive lock: a"}},
		"an outer held one": {[]string{"a, test > b", "b > a"}, []string{"cycle: a -> b -> a"}},
		"two cycles": {
			[]string{"a > b", "b > a", "b > c", "c > b"},
			[]string{"cycle: a -> b -> a", "cycle: b -> c -> b"},
		},

		"locks of tests": {[]string{"test > a", "a > test", "test/same > test"}, nil},
		"nested":         {[]string{"log/vfs.Overlay.mu > log/vfs.Overlay.mu"}, nil},
		"nested and recursive": {
			[]string{"log/vfs.Overlay.mu/same > log/vfs.Overlay.mu"},
			[]string{"recursive lock: log/vfs.Overlay.mu"},
		},
		"nested and inverted": {
			[]string{"log/vfs.Overlay.mu > a", "a > log/vfs.Overlay.mu"},
			[]string{"cycle: a -> log/vfs.Overlay.mu -> a"},
		},

		"watches under the tree lock": {[]string{apply, reader}, nil},
		"reader without the tree lock": {
			[]string{apply, "conn > WATCHES"},
			[]string{"cycle: conn -> " + watchesInApply + " -> conn"},
		},
		"apply under a read lock": {
			[]string{"TREE/r, WATCHES > conn", reader},
			[]string{"cycle: conn -> " + watchesLock + " -> conn"},
		},
	} {
		t.Run(name, func(t *testing.T) {
			var records []*record
			for _, text := range c.records {
				records = append(records, parse(text))
			}
			var report Report
			report.analyze(records)
			var titles []string
			for _, problem := range report.Problems {
				title, _, _ := strings.Cut(problem, "\n")
				titles = append(titles, title)
			}
			require.Equal(t, c.problems, titles)
		})
	}
}

// A site whose lock is in doubt fails the check, or is noted if it belongs to another module.
func TestDoubtfulSites(t *testing.T) {
	index := &siteIndex{ours: map[string]bool{"ours.go": true}, names: map[position][]lockName{
		{"ours.go", 1}:   {{name: "field"}},
		{"ours.go", 2}:   {{name: "pointer", indirect: true}},
		{"ours.go", 3}:   {{name: "first"}, {name: "second"}},
		{"ours.go", 5}:   {{name: "internal/server/clients.Manager.treeMu", indirect: true}},
		{"theirs.go", 1}: {{name: "foreign", indirect: true}},
	}}
	for at, want := range map[position]struct{ class, problem, note string }{
		{"ours.go", 1}:   {class: "field"},
		{"ours.go", 2}:   {class: "pointer", problem: "add it to the aliases"},
		{"ours.go", 3}:   {class: "the lock at f ours.go:3", problem: "several locks"},
		{"ours.go", 4}:   {class: "the lock at f ours.go:4", problem: "no field or variable"},
		{"ours.go", 5}:   {class: treeLock},
		{"theirs.go", 1}: {class: "foreign", note: "foreign may have other names"},
	} {
		l := &lock{Kind: exclusive, Site: []frame{{"f", at.file, at.line}}}
		var report Report
		report.lookUp(index, []*lock{l})
		require.Equal(t, want.class, l.class, at)
		requireOnly(t, want.problem, report.Problems)
		requireOnly(t, want.note, report.Notes)
	}
}

// requireOnly requires one message that contains want, or none if want is empty.
func requireOnly(t *testing.T, want string, messages []string) {
	t.Helper()
	if want == "" {
		require.Empty(t, messages)
		return
	}
	require.Len(t, messages, 1)
	require.Contains(t, messages[0], want)
}

func writeEdges(t *testing.T, lines ...string) string {
	file := filepath.Join(t.TempDir(), "edges")
	require.NoError(t, os.WriteFile(file, []byte(strings.Join(lines, "\n")), 0o644))
	return file
}

func TestFiles(t *testing.T) {
	const (
		forward  = `{"Wanted":{"Kind":"socket"},"Held":[{"Kind":"turn"}]}`
		backward = `{"Wanted":{"Kind":"turn"},"Held":[{"Kind":"socket"}]}`
		inTest   = `{"Wanted":{"Kind":"turn"},"Held":[{"Kind":"exclusive","Site":[{"File":"a_test.go"}]}]}`
	)
	t.Run("form one graph", func(t *testing.T) {
		report, err := Files(".", writeEdges(t, forward), writeEdges(t, backward))
		require.NoError(t, err)
		requireOnly(t, "cycle: socket -> turn -> socket", report.Problems)
	})
	t.Run("survive a killed writer", func(t *testing.T) {
		report, err := Files(".", writeEdges(t, backward[:4], backward[:30], forward))
		require.NoError(t, err)
		requireOnly(t, "turn -> socket", report.Edges)
		requireOnly(t, "2 incomplete records", report.Notes)
	})
	t.Run("must each have edges", func(t *testing.T) {
		for _, files := range [][]string{nil, {writeEdges(t, forward), writeEdges(t)}, {writeEdges(t, inTest)}} {
			_, err := Files(".", files...)
			require.ErrorIs(t, err, ErrNoEdges)
		}
	})
	t.Run("must exist", func(t *testing.T) {
		_, err := Files(".", filepath.Join(t.TempDir(), "missing"))
		require.ErrorIs(t, err, os.ErrNotExist)
	})
	t.Run("must hold records", func(t *testing.T) {
		_, err := Files(".", writeEdges(t, forward, "PASS"))
		require.ErrorContains(t, err, "edges:2 is not a record of locks")
	})
}
