package sim

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"quoll/tree"
)

// Play replays a scenario: a script with one command per line, each followed by its outcome on
// indented lines. It returns the script with the actual outcomes, for tests to compare with the
// stored ones. The error is a violation or an invalid command.
//
// A scenario is a World without randomness: the only faults are those in the script, and
// latencies are fixed. Servers are letters, zxids are epoch:counter, and times look like 200ms.
//
//	each n=1..30            repeats the script for each n, substituted for $n
//	ensemble voters=3 [observers= spares= maxcounter= session= init= sync= segment= retain= pieces= window=]
//	start A B C             starts processes; a crashed one stays down until started
//	run 500ms               time passes
//	await A synchronization time passes until A reaches this phase of its role
//	show                    every server's history
//	tree                    what every server's clients would see
//	sessions                the ids of the clients' sessions
//	files A                 lists its directory
//	converge                heals all faults, restarts stopped servers, and checks liveness
//	                        and the whole history; must end every script
//
// Servers, disks and the network:
//
//	crash A [power]         kills the process; with power, unsynced data may be lost
//	                        and its connections are not closed
//	crash A after=9 [power] crashes after that many disk and link operations
//	hang A / unhang A       its disk syncs nothing
//	fill A / free A         its disk is full
//	fail A [n=1]            the n-th fsync from now fails
//	snapshot A [begin|end]  begin freezes the tree, end writes it; else both
//	rot A snapshot|log|directories [oldest|all]  flips a bit in the newest, oldest or every file
//	empty A snapshot [all]  truncates files to length 0
//	remove A log [oldest]
//	quarantine A            moves a refused log aside, as an operator would, then starts
//	wipe A                  a new disk
//	pause A 500ms           suspends the process
//	clock A +1h             steps the wall clock
//	isolate A / heal        from the other servers; clients are unaffected
//	hold A B / release A B  holds back messages from A to B
//	break A B               closes the link between them
//	oracle A                servers that are looking now follow A; a bare oracle ends this
//	slow A B 20ms           delays messages from A to B by up to this much
//
// Members (scenario_members.go):
//
//	list D voters=ABCD [observers=E]      its configuration from the next start on; a spare has none before
//	reconfig A voters=ABCD [observers=E]  an operator asks A, which must have a client
//	members                               the voters in effect on each server
//
// Clients (scenario_clients.go):
//
//	client c1 at A [session=c2] connects, with a new session or another client's
//	c1 create /a [x] [ephemeral] [sequential] [container] [acl=auth|read] [n=100] [pad=1000]
//	c1 set|delete|get|exists|children|acl|ephemerals|sync|close [/a] [x] [version=3] [watch] [n=]
//	c1 multi create /a x; set /b y; check /c version=1
//	c1 watch /a [recursive]   a persistent watch
//	c1 auth                 authenticates
//	c1 wait                 waits for outstanding requests
//	c1 to B                 disconnects and resumes its session on B
//	c1 away / c1 back       goes idle; its session may expire
//	c1 gone                 disappears without closing its session
//
// A client command waits up to three seconds for its reply, unless it ends with &.
func Play(script string, tracer Tracer) (transcript string, err error) {
	var lines []string
	last, lo, hi := "", 0, 0
	for line := range strings.Lines(script) {
		if strings.HasPrefix(line, "  ") {
			continue
		}
		lines = append(lines, strings.TrimSpace(line))
		if _, scanned := fmt.Sscanf(line, "each n=%d..%d", &lo, &hi); scanned == nil && (lo < 1 || hi < lo) {
			return "", fmt.Errorf("%s: the range must be ascending and start at 1 or higher", line)
		}
		if line = lines[len(lines)-1]; line != "" && line[0] != '#' {
			last = line
		}
	}
	if last != "converge" {
		return "", errors.New("a scenario must end with converge")
	}
	var plays [][]string
	for n := lo; n <= hi && err == nil; n++ {
		var outcome []string
		if outcome, err = play(lines, n, tracer); err != nil && lo < hi {
			err = fmt.Errorf("n=%d: %w", n, err)
		}
		if err != nil {
			plays, lo = nil, n // only this one is of interest
		}
		plays = append(plays, outcome)
	}
	return interleave(lines, plays, lo), err
}

// play carries out all lines, with $n replaced, and returns the outcome of each.
func play(lines []string, n int, tracer Tracer) (outcomes []string, err error) {
	defer func() {
		if x := recover(); x != nil {
			err = fmt.Errorf("panic: %v\n%s", x, stack())
		}
	}()
	p := &scenario{tracer: tracer, clients: map[string]*scriptClient{}, frozen: map[*server]*tree.View{}}
	outcomes = make([]string, len(lines))
	for i, line := range lines {
		if line == "" || line[0] == '#' || strings.HasPrefix(line, "each ") {
			continue
		}
		err = p.do(strings.ReplaceAll(line, "$n", strconv.Itoa(n)))
		outcomes[i] = strings.Join(p.output, "\n")
		if err != nil {
			return outcomes, fmt.Errorf("%s: %w", line, err)
		}
	}
	return outcomes, nil
}

// interleave writes the outcomes below their lines. Where they are not alike for all n it says which
// is that of which, for n from lo on.
func interleave(lines []string, plays [][]string, lo int) string {
	var b strings.Builder
	show := func(prefix, outcome string) {
		if outcome != "" {
			margin := "\n  " + strings.Repeat(" ", len(prefix))
			b.WriteString("  " + prefix + strings.ReplaceAll(outcome, "\n", margin) + "\n")
		}
	}
	for i, line := range lines {
		b.WriteString(line + "\n")
		same := func(play []string) bool { return play[i] == plays[0][i] }
		if !slices.ContainsFunc(plays, func(play []string) bool { return !same(play) }) {
			show("", plays[0][i])
			continue
		}
		for from, to := 0, 0; from < len(plays); from = to {
			for to = from; to < len(plays) && plays[to][i] == plays[from][i]; {
				to++
			}
			what := fmt.Sprintf("n=%d", lo+from)
			if to > from+1 {
				what += fmt.Sprintf("..%d", lo+to-1)
			}
			if plays[from][i] == "" {
				show(what+": ", "nothing")
			} else {
				show(what+": ", plays[from][i])
			}
		}
	}
	return b.String()
}
