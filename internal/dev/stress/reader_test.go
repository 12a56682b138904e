//go:build linux

package main

import (
	"bytes"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"quoll/transport/wire"
)

var (
	testValue = value{"/1/value", 10, 20}
	testList  = list{"/1/list", 3, 0}
)

// checkResults checks a multiRead of testValue and testList, whose response claims that both have
// version 5.
func checkResults(data []byte, names []string, floor map[string]int32) error {
	stat := wire.Stat{Version: 5, DataLength: int32(len(data))}
	body := (&wire.MultiResult{Op: wire.OpGetData, Data: data, Stat: stat}).Append(nil)
	body = wire.AppendStrings(wire.MultiHeader{Op: wire.OpFilteredList}.Append(body), names)
	body = (&wire.Stat{Version: 5, NumChildren: int32(len(names))}).Append(body)
	stream := reply(0, 1, wire.MultiEnd.Append(body))

	r := reader{
		dataset: &dataset{values: []value{testValue}, lists: []list{testList}},
		c:       &conn{Conn: recording{stream: bytes.NewReader(stream)}, tally: new(tally)},
		floor:   floor,
	}
	return r.checkMultiRead()
}

func TestWrongValueIsNoticed(t *testing.T) {
	data, names := testValue.at(5), testList.at(5)
	require.NoError(t, checkResults(data, names, nil))
	flipped := slices.Clone(data)
	flipped[len(data)-1] ^= 1
	for name, wrong := range map[string][]byte{
		"a flipped bit":   flipped,
		"a part":          data[:len(data)-1],
		"another version": testValue.at(4),
		"another znode":   value{"/1/other", 10, 20}.at(5),
	} {
		require.ErrorIs(t, checkResults(wrong, names, nil), errWrongByte, name)
	}
}

func TestWrongListIsNoticed(t *testing.T) {
	data, names := testValue.at(5), testList.at(5)
	require.NoError(t, checkResults(data, []string{names[2], names[0], names[1]}, nil))
	for name, wrong := range map[string][]string{
		"a missing child": names[:2],
		"a duplicate":     {names[0], names[1], names[1]},
		"another version": testList.at(4),
		"another znode":   list{"/1/other", 3, 0}.at(5),
	} {
		require.ErrorIs(t, checkResults(data, wrong, nil), errWrongByte, name)
	}
}

func TestStaleReadIsNoticed(t *testing.T) {
	data, names := testValue.at(5), testList.at(5)
	for _, path := range []string{testValue.path, testList.path} {
		require.NoError(t, checkResults(data, names, map[string]int32{path: 5}))
		err := checkResults(data, names, map[string]int32{path: 6})
		require.ErrorContains(t, err, "stale read: "+path)
		require.False(t, tolerated(err))
	}
}
