package check

import (
	"bytes"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"quoll/jepsen/history"
	"quoll/transport/wire"
	"quoll/zab"
)

// seconds formats a moment in seconds.
func seconds(m history.Moment) string {
	return strconv.FormatFloat(float64(m.At)/1e6, 'f', 6, 64) + " s"
}

func hex(zxid int64) string {
	if zxid < 0 {
		return strconv.FormatInt(zxid, 10)
	}
	return zab.Zxid(zxid).String()
}

func session(id zab.SessionID) string { return fmt.Sprintf("session %#x", int64(id)) }

// requestText describes a request, as in `setData "/a" version 3`.
func requestText(op *history.Op) string {
	text := op.Kind.String()
	if op.Path != "" {
		text += " " + strconv.Quote(op.Path)
	}
	switch op.Kind {
	case wire.OpDelete, wire.OpSetData, wire.OpSetACL, wire.OpCheck:
		if op.Version != wire.AnyVersion {
			text += " version " + strconv.Itoa(int(op.Version))
		}
	case wire.OpMulti, wire.OpMultiRead:
		var parts []string
		for i := range op.Ops {
			parts = append(parts, requestText(&op.Ops[i]))
		}
		text += " of [" + strings.Join(parts, ", ") + "]"
	default:
	}
	return text
}

// op describes an operation by its request, time and client.
func (s *analysis) op(i int) string {
	o := &s.h.Ops[i]
	return fmt.Sprintf("%s at %s by %s", requestText(&o.Op), seconds(o.Call), session(o.Session))
}

// difference describes how a response differs from the expected one, or returns "".
func difference(kind wire.Op, got, want *history.Result) string {
	if got.Code != want.Code {
		return fmt.Sprintf("%s instead of %s", got.Code.Name(), want.Code.Name())
	}
	if got.Code != wire.OK {
		return ""
	}
	switch kind {
	case wire.OpCreate, wire.OpSync:
		return unequal("path", strconv.Quote(got.Path), strconv.Quote(want.Path))
	case wire.OpCreate2, wire.OpCreateContainer, wire.OpCreateTTL:
		if got.Path != want.Path {
			return unequal("path", strconv.Quote(got.Path), strconv.Quote(want.Path))
		}
		return unequalStat(&got.Stat, &want.Stat)
	case wire.OpSetData, wire.OpSetACL, wire.OpExists:
		return unequalStat(&got.Stat, &want.Stat)
	case wire.OpGetData:
		if !bytes.Equal(got.Data, want.Data) || (got.Data == nil) != (want.Data == nil) {
			return unequal("data", data(got.Data), data(want.Data))
		}
		return unequalStat(&got.Stat, &want.Stat)
	case wire.OpGetACL:
		if !slices.Equal(got.ACL, want.ACL) {
			return unequal("ACL", fmt.Sprint(got.ACL), fmt.Sprint(want.ACL))
		}
		return unequalStat(&got.Stat, &want.Stat)
	case wire.OpGetChildren, wire.OpGetEphemerals:
		return unequalNames(got.Children, want.Children)
	case wire.OpGetChildren2:
		if text := unequalNames(got.Children, want.Children); text != "" {
			return text
		}
		return unequalStat(&got.Stat, &want.Stat)
	case wire.OpGetAllChildrenNumber:
		return unequal("count", strconv.Itoa(int(got.Count)), strconv.Itoa(int(want.Count)))
	case wire.OpMulti, wire.OpMultiRead:
		return unequalParts(got.Results, want.Results)
	default:
		return ""
	}
}

func unequal(what, got, want string) string {
	if got == want {
		return ""
	}
	return fmt.Sprintf("%s %s instead of %s", what, got, want)
}

func data(b []byte) string {
	if b == nil {
		return "null"
	}
	return strconv.Quote(string(b))
}

func unequalStat(got, want *wire.Stat) string {
	if *got == *want {
		return ""
	}
	fields := func(s *wire.Stat) []string {
		return []string{
			"czxid " + s.Czxid.String(), "mzxid " + s.Mzxid.String(), "pzxid " + s.Pzxid.String(),
			fmt.Sprint("ctime ", s.Ctime), fmt.Sprint("mtime ", s.Mtime), fmt.Sprint("version ", s.Version),
			fmt.Sprint("cversion ", s.Cversion), fmt.Sprint("aversion ", s.Aversion),
			fmt.Sprintf("ephemeralOwner %#x", int64(s.EphemeralOwner)),
			fmt.Sprint("dataLength ", s.DataLength), fmt.Sprint("numChildren ", s.NumChildren),
		}
	}
	var parts []string
	ours := fields(want)
	for i, text := range fields(got) {
		if text != ours[i] {
			_, value, _ := strings.Cut(ours[i], " ")
			parts = append(parts, text+" instead of "+value)
		}
	}
	return strings.Join(parts, ", ")
}

// unequalNames compares two lists, ignoring their order.
func unequalNames(got, want []string) string {
	got, want = slices.Sorted(slices.Values(got)), slices.Sorted(slices.Values(want))
	if slices.Equal(got, want) {
		return ""
	}
	const short = 8 // names that a reader can compare
	if max(len(got), len(want)) <= short {
		return unequal("children", fmt.Sprintf("%q", got), fmt.Sprintf("%q", want))
	}
	text := fmt.Sprintf("%d children where %d were expected", len(got), len(want))
	if missing := surplus(want, got); missing != nil {
		text += fmt.Sprintf(", without %q", missing)
	}
	if extra := surplus(got, want); extra != nil {
		text += fmt.Sprintf(", with %q in addition", extra)
	}
	return text
}

// surplus returns the names that one sorted list has more often than another.
func surplus(names, others []string) (all []string) {
	for _, name := range names {
		i, found := slices.BinarySearch(others, name)
		if found {
			others = others[i+1:]
		} else {
			all = append(all, name)
		}
	}
	return all
}

func unequalParts(got, want []history.Result) string {
	if len(got) != len(want) {
		return fmt.Sprintf("%d results instead of %d", len(got), len(want))
	}
	for i := range got {
		if got[i].Kind != want[i].Kind {
			return fmt.Sprintf("result %d has type %s instead of %s",
				i+1, got[i].Kind, want[i].Kind)
		}
		if text := difference(want[i].Kind, &got[i], &want[i]); text != "" {
			return fmt.Sprintf("result %d: %s", i+1, text)
		}
	}
	return ""
}
