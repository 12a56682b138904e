//go:build linux

package main

import (
	"fmt"
	"hash/fnv"
	"maps"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"time"
)

// dimensions lists the values of each dimension. The first is the plain one.
var dimensions = map[string]string{
	// The ensemble.
	"voters":     "3 1 5",
	"observers":  "0 1",
	"sites":      "3 2",
	"tick":       "2s 500ms 3s",
	"purge":      "on off",
	"snap-count": "default 1000",
	"tls":        "off on", // between servers
	"memory":     "unlimited limited",
	"hosts":      "addresses short-names full-names",
	"past":       "new elections long-log",
	"fill":       "0 40 90", // percent of the data budget under the memory limit

	// The platform.
	"site-rtt":   "0s 10ms 80ms",
	"client-rtt": "0s 10ms 80ms",
	"link":       "clean narrow-clients narrow-sites lossy",
	"fsync":      "0s 5ms 50ms",

	// The fleet and the crowd.
	"sessions":   "6 30 100", // of each library
	"timeout":    "10s 40s 6s shortest",
	"churn":      "1 20", // new sessions per second
	"watches":    "0 100 2000",
	"watch-kind": "one-shot persistent",
	"value":      "100 100000 1000000",
	"burst":      "0 5000 50000", // writes during the events
	"idle":       "0 500 2000 5000",
	"mix":        "0", // or the seed of a crowd.Mix
	"crowd-at":   "all leader follower",

	// The events, and the roles that they hit.
	"process":     "none kill freeze rolling-restart new-disk",
	"process-at":  "leader follower",
	"process-for": "2s 6s 15s",
	"network": "none isolate partition site outage quorum-port election-port one-way " +
		"clients-cut clients-reset half-open",
	"network-at":  "leader follower",
	"network-for": "2s 6s 15s",
	"overlap":     "no yes", // of the process and network events
	"files": "none snapshot-corrupt snapshot-unreadable snapshot-gone " +
		"log-corrupt log-unreadable log-gone disk-full",
	"files-at": "leader follower",
	"names":    "answer silent slow fail",
}

// scales are the dimensions whose values are degrees of one thing. Their last value is the extreme.
var scales = strings.Fields("fill site-rtt client-rtt fsync sessions timeout watches value burst idle")

// scenario holds the dimensions that do not have their plain value.
type scenario map[string]string

// generate puts each scale at its extreme half of the time, and gives each other dimension an unusual
// value half of the time. Each has its own random source, so a new dimension does not change the
// values that a seed gives the others.
func generate(seed uint64) scenario {
	s := scenario{}
	for name, list := range dimensions {
		hash := fnv.New64a()
		hash.Write([]byte(name))
		random := rand.New(rand.NewPCG(seed, hash.Sum64()))
		values := strings.Fields(list)
		split := 1 // the values from here on share half of the seeds
		if slices.Contains(scales, name) {
			split = len(values) - 1
		}
		half := [][]string{values[:split], values[split:]}[random.IntN(2)]
		if len(half) == 0 { // mix, which takes any seed
			half = []string{strconv.Itoa(1 + random.IntN(1e6))}
		}
		if value := half[random.IntN(len(half))]; value != values[0] {
			s[name] = value
		}
	}
	return s
}

// parseScenario reads what String writes.
func parseScenario(text string) (scenario, error) {
	s := scenario{}
	for pair := range strings.SplitSeq(text, ",") {
		if pair == "plain" {
			continue
		}
		name, value, _ := strings.Cut(pair, "=")
		values := strings.Fields(dimensions[name])
		if name == "process-at" {
			values = append(values, "last") // which only a soak generates
		}
		_, notSeed := strconv.ParseUint(value, 10, 31)
		switch {
		case len(values) == 0:
			return nil, fmt.Errorf("%q is not a dimension; they are %v", name, slices.Sorted(maps.Keys(dimensions)))
		case strings.Count(","+text, ","+name+"=") > 1:
			return nil, fmt.Errorf("%s has more than one value", name)
		case name == "mix" && notSeed != nil:
			return nil, fmt.Errorf("mix is %q, but must be a seed", value)
		case name != "mix" && !slices.Contains(values, value):
			return nil, fmt.Errorf("%s is %q, but must be one of %v", name, value, values)
		case value != values[0]:
			s[name] = value
		}
	}
	return s, nil
}

func (s scenario) names() []string { return slices.Sorted(maps.Keys(s)) }

func (s scenario) String() string {
	if len(s) == 0 {
		return "plain"
	}
	var pairs []string
	for _, name := range s.names() {
		pairs = append(pairs, name+"="+s[name])
	}
	return strings.Join(pairs, ",")
}

func (s scenario) get(name string) string {
	if value, ok := s[name]; ok {
		return value
	}
	return strings.Fields(dimensions[name])[0]
}

func (s scenario) number(name string) int {
	n, _ := strconv.Atoi(s.get(name))
	return n
}

func (s scenario) duration(name string) time.Duration {
	if s.get(name) == "shortest" {
		return 2 * s.duration("tick")
	}
	d, _ := time.ParseDuration(s.get(name))
	return d
}

// destroysQuorum reports whether the events may destroy the files of a quorum, after which no server
// can promise to have every acknowledged write.
func (s scenario) destroysQuorum() bool {
	destroyed := 0
	if files := s.get("files"); files != "none" && files != "disk-full" {
		destroyed++
	}
	if s.get("process") == "new-disk" {
		destroyed++
	}
	return destroyed > s.number("voters")/2
}
