package campaign_test

import (
	"bytes"
	"context"
	"encoding/binary"
	"fmt"
	"io"
	"log"
	"net"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"quoll"
	"quoll/jepsen/campaign"
	"quoll/jepsen/verdict"
	"quoll/jepsen/workload"
	"quoll/transport/jute"
	"quoll/transport/wire"
)

// The test binary doubles as a server: `BINARY serve DEFECT ADDRESS DIR` runs Quoll behind a proxy
// that has the defect.
func TestMain(m *testing.M) {
	if len(os.Args) == 5 && os.Args[1] == "serve" {
		log.Fatal(serveBroken(os.Args[2], os.Args[3], os.Args[4]))
	}
	if len(os.Args) == 4 && os.Args[1] == "node" {
		serveNode(os.Args[2], os.Args[3])
		return
	}
	if len(os.Args) == 3 && os.Args[1] == "store" {
		serveStore(os.Args[2])
		return
	}
	os.Exit(m.Run())
}

func serveBroken(defect, address, dir string) error {
	s, err := quoll.Start(context.Background(), quoll.Config{DataDir: dir, ClientAddress: "127.0.0.1:0", NoSync: true, MaxClientCnxns: -1})
	if err != nil {
		return err
	}
	l, err := net.Listen("tcp", address)
	if err != nil {
		return err
	}
	b := &broken{defect: defect, cache: map[string][]byte{}}
	for {
		front, err := l.Accept()
		if err != nil {
			return err
		}
		back, err := net.Dial("tcp", s.ClientAddr())
		if err != nil {
			return err
		}
		asked := map[int32][]byte{}
		go b.relay(front, back, func(frame []byte) []byte { return b.request(frame, asked) })
		go b.relay(back, front, func(frame []byte) []byte { return b.reply(frame, asked) })
	}
}

type broken struct {
	defect string

	mu     sync.Mutex
	count  int
	cache  map[string][]byte // reply bodies by request
	multis []byte            // the body of the last reply to a multi
}

// relay passes the handshake unchanged and every later frame through edit. Nil drops the frame.
func (b *broken) relay(from, to net.Conn, edit func([]byte) []byte) {
	defer to.Close()
	for first := true; ; first = false {
		var size uint32
		if binary.Read(from, binary.BigEndian, &size) != nil || size > wire.MaxFrame {
			return
		}
		frame := make([]byte, size)
		if _, err := io.ReadFull(from, frame); err != nil {
			return
		}
		if !first {
			b.mu.Lock()
			frame = edit(frame)
			b.mu.Unlock()
		}
		if frame != nil {
			_, _ = to.Write(jute.AppendBuffer(nil, frame))
		}
	}
}

func (b *broken) everyThird() bool { b.count++; return b.count%3 == 0 }

// request replaces a write that is to be dropped with a read whose reply looks like its own. It
// notes in asked the requests whose replies need editing.
func (b *broken) request(frame []byte, asked map[int32][]byte) []byte {
	d := jute.NewDecoder(frame)
	var h wire.RequestHeader
	h.Decode(&d)
	instead := func(op wire.Op, path []byte) []byte {
		return jute.AppendBuffer(wire.RequestHeader{Xid: h.Xid, Op: op}.Append(nil), path)
	}
	switch {
	case b.defect == "never-answers":
		return nil
	case h.Xid < 0:
	case b.defect == "old" && h.Op > wire.OpMulti && h.Op != wire.OpSetWatches: // like ZooKeeper 3.4
		asked[int32(h.Xid)] = []byte("unimplemented")
		return instead(wire.OpSync, []byte("/"))
	case b.defect == "stops-writing" && h.Op == wire.OpCreate && bytes.Contains(frame, []byte("/final")):
		return nil
	case b.defect == "errors-only":
		return instead(wire.OpSync, []byte("/"))
	case b.defect == "stale-cache" && slices.Contains([]wire.Op{wire.OpGetData, wire.OpExists, wire.OpGetChildren, wire.OpGetChildren2, wire.OpMultiRead}, h.Op):
		asked[int32(h.Xid)] = frame[4:]
	case b.defect != "drops-writes":
	case h.Op == wire.OpCreate && b.everyThird():
		return instead(wire.OpSync, d.Buffer())
	case h.Op == wire.OpSetData && b.everyThird():
		return jute.AppendBool(instead(wire.OpExists, d.Buffer()), false)
	case h.Op == wire.OpMulti:
		if asked[int32(h.Xid)] = []byte("applied"); b.multis != nil && b.everyThird() {
			asked[int32(h.Xid)] = []byte("dropped")
			return instead(wire.OpSync, []byte("/"))
		}
	}
	return frame
}

func (b *broken) reply(frame []byte, asked map[int32][]byte) []byte {
	d := jute.NewDecoder(frame)
	var h wire.ReplyHeader
	h.Decode(&d)
	body, request := frame[len(h.Append(nil)):], string(asked[int32(h.Xid)])
	switch {
	case h.Xid == wire.XidNotification && (b.defect == "drops-events" || b.defect == "drops-some-events" && b.everyThird()):
		return nil
	case h.Xid >= 0 && b.defect == "errors-only":
		h.Code, body = wire.SystemError, nil
	case request == "unimplemented":
		h.Code, body = wire.Unimplemented, nil
	case request == "applied":
		b.multis = body
	case request == "dropped":
		body = b.multis
	case b.cache[request] != nil:
		h.Code, body = wire.OK, b.cache[request]
	case request != "" && h.Code == wire.OK:
		b.cache[request] = body
	}
	return append(h.Append(nil), body...)
}

// brokenTarget describes the test binary in a target file. The shell stays as the server's parent.
func brokenTarget(t *testing.T, defect string) campaign.Target {
	t.Helper()
	self, err := os.Executable()
	require.NoError(t, err)
	file := filepath.Join(t.TempDir(), defect+".yaml")
	text := fmt.Sprintf("start: '{{.Binary}} serve %s {{.Host}}:{{.ClientPort}} {{.DataDir}}; exit'\nstart_timeout: 5m\n", defect)
	require.NoError(t, os.WriteFile(file, []byte(text), 0o600))
	target, err := campaign.ReadTarget(file, self)
	require.NoError(t, err)
	return target
}

// untilDecided repeats a run, for longer each time, while it is inconclusive or no watch was due to
// fire in a run that is about watches. Either may happen on a loaded machine.
func untilDecided(t *testing.T, o campaign.Options) *campaign.Result {
	t.Helper()
	for limit := 8 * o.For; ; o.For *= 2 {
		res, err := run(t, o)
		require.NoError(t, err)
		untouched := o.Target.Name == "drops-events" && slices.ContainsFunc(res.Verdicts, func(v campaign.Verdict) bool {
			return v.Check == "C-WATCH3" && v.Outcome == campaign.NotExercised
		})
		if res.Verdict != verdict.Inconclusive && !untouched || o.For >= limit {
			return res
		}
	}
}

func run(t *testing.T, o campaign.Options) (*campaign.Result, error) {
	t.Helper()
	o.Dir, o.Servers, o.Clients, o.Rate, o.Seed, o.Session = filepath.Join(t.TempDir(), "it's here"), 1, 4, 200, 1, 20*time.Second
	o.Network = campaign.NetworkNone
	return campaign.Run(t.Context(), o, nil)
}

// No workload that touches a defect finds the server valid, and the same proxy without one is valid.
func TestBrokenServers(t *testing.T) {
	if testing.Short() {
		t.Skip("runs real processes in real time")
	}
	var runs sync.WaitGroup
	defer runs.Wait()
	slots := make(chan struct{}, 12) // more than t.Parallel allows: the runs mostly wait
	for _, row := range []struct {
		defect    string
		workloads []string
		want      verdict.Verdict // "": anything but valid
	}{
		{"never-answers", workload.Names(), ""},
		{"stops-writing", []string{"register"}, verdict.Invalid},
		{"errors-only", workload.Names(), ""},
		{"drops-events", []string{"watch", "mixed", "lock", "election", "queue", "ephemeral", workload.Recipes}, verdict.Invalid},
		{"drops-some-events", []string{"watch"}, verdict.Invalid},
		{"drops-writes", workload.Names(), verdict.Invalid},
		{"stale-cache", workload.Names(), verdict.Invalid},
		{"none", workload.Names(), verdict.Valid},
	} {
		for _, name := range row.workloads {
			runs.Go(func() {
				t.Run(row.defect+"/"+name, func(t *testing.T) {
					o := campaign.Options{Target: brokenTarget(t, row.defect), Workload: name, For: 3 * time.Second}
					if row.want == "" || name == workload.Recipes && row.want != verdict.Valid { // mostly waits for timeouts
						if res, err := run(t, o); err == nil {
							require.NotEqual(t, verdict.Valid, res.Verdict)
						} else {
							require.True(t, name == workload.Recipes || row.defect == "never-answers",
								"setup failed: %v", err)
						}
						return
					}
					slots <- struct{}{}
					defer func() { <-slots }()
					res := untilDecided(t, o)
					require.Equal(t, row.want, res.Verdict, "%s\n%+v", res.Reason, res.Violations)
				})
			})
		}
	}
}
