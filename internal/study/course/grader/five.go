package grader

import (
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"quoll/internal/study/course/node"
)

// With three servers, the leader and any one follower are a quorum, so a solution that never counts
// would pass. node.Servers is a constant, which solutions use as the length of arrays, so the searches
// with five servers run in a second build of the tests.

// fiveVariable names that build, made with "go test -c -tags five", if it exists already.
const fiveVariable = "ZAB_GRADER_FIVE"

// buildForFive returns the program, or the compiler's complaints about the solution.
func buildForFive(t *testing.T) (program string, f *failure) {
	t.Helper()
	if built := os.Getenv(fiveVariable); built != "" {
		return built, nil
	}
	program = filepath.Join(t.TempDir(), "five.exe")
	build := func(tags string) ([]byte, error) {
		return exec.CommandContext(t.Context(), "go", "test", "-c", "-vet=off", "-ldflags=-s", "-tags="+tags, "-o", program).
			CombinedOutput()
	}
	complaints, err := build("five")
	if err == nil {
		return program, nil
	}
	if output, err := build(""); err != nil { // that build is running now, so the solution is not at fault
		t.Fatalf("no verdict: the searches with five servers need the go command and the sources, or %s: %v\n%s",
			fiveVariable, err, output)
	}
	return "", fail(anySize, "`go test -c -tags five` failed:\n%s", complaints)
}

// onlyWithFive follows the report of a failure that three servers did not show.
const onlyWithFive = `
This stage passes with three servers, and fails only with five. Look for code that assumes three,
where it should use node.Servers and node.Quorum. If your handout does not mention five servers, it
is older than this grader: tell your teacher, who should grade with the release that generated it.
`

// keepUp returns the opening that takes down all but the first n servers.
func keepUp(n uint8) func(*opening) {
	return func(o *opening) {
		for i := n; i < node.Servers; i++ {
			o.stop(i)
		}
	}
}

// commitWithoutTwo commits x on A, B and C. Then A and B go down, so only C can tell the next leader.
func commitWithoutTwo(o *opening) {
	o.do(event{kind: write, server: a})
	o.settle(a, b)
	o.settle(a, c)
	o.stop(a, b)
}

// synchronizeTwo lets A, which alone has x, finish discovery with B and C, but synchronize only B.
// B reconnects and is synchronized again, which must not count twice. Then A and B go down, and the
// others are free to go on without x.
func synchronizeTwo(o *opening) {
	o.do(event{kind: write, server: a})
	o.do(event{kind: elect, server: a})
	o.do(event{kind: follow, server: b, other: a})
	o.do(event{kind: follow, server: c, other: a})
	for range longestQueue {
		for _, link := range [][2]uint8{{a, b}, {a, c}, {b, a}, {c, a}} {
			if o.roles[a].epoch == 0 && o.inbox[link[0]][link[1]] > empty {
				o.do(event{kind: receive, server: link[0], other: link[1]})
			}
		}
	}
	o.settle(a, b)
	if o.roles[a].leading { // it is free to resign
		o.join(b, a)
	}
	o.stop(a, b)
	o.cutOff(c, "%v loses its connection")
}
