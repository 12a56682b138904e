package node_test

import (
	"errors"
	"fmt"
	"io"
	"log"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/go-zookeeper/zk"
	"github.com/stretchr/testify/require"
)

// writer is a client that creates znodes through the Service until the test ends.
type writer struct {
	*ensemble
	conn *zk.Conn

	mu    sync.Mutex
	acked []string
}

func (e *ensemble) startWriter() *writer {
	address := e.must("kubectl get service quoll -o jsonpath={.spec.clusterIP}") + ":2181"
	conn, _, err := zk.Connect([]string{address}, 40*time.Second, zk.WithLogger(log.New(io.Discard, "", 0)))
	require.NoError(e, err)
	w := &writer{ensemble: e, conn: conn}

	var running sync.WaitGroup
	running.Go(func() {
		for n := 0; e.Context().Err() == nil; n++ {
			w.create(fmt.Sprint("w", n))
			time.Sleep(100 * time.Millisecond)
		}
	})
	e.Cleanup(func() {
		conn.Close()
		running.Wait()
	})
	w.awaitWrite()
	return w
}

func (w *writer) create(name string) {
	if _, err := w.conn.Create("/"+name, nil, 0, zk.WorldACL(zk.PermAll)); err != nil {
		return // its outcome is unknown
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	w.acked = append(w.acked, name)
}

func (w *writer) written() []string {
	w.mu.Lock()
	defer w.mu.Unlock()
	return slices.Clone(w.acked)
}

// awaitWrite waits for another write to be acknowledged.
func (w *writer) awaitWrite() {
	w.Helper()
	before := len(w.written())
	w.await(func() error {
		if len(w.written()) == before {
			return errors.New("no write succeeds through the Service")
		}
		return nil
	})
}

// check requires that servers 1 to voters are the voters, that writes succeed, and that each voter
// is ready and has every write that was acknowledged.
func (w *writer) check(voters int) {
	w.Helper()
	w.awaitOutput(1, "get /zookeeper/config", ":participant", voters)
	w.awaitWrite()
	acked := w.written()
	for id := 1; id <= voters; id++ {
		var listing string
		w.await(func() (err error) {
			if _, err = w.quoll(id, "sync /"); err == nil {
				listing, err = w.quoll(id, "ls /")
			}
			return err
		})
		stored := strings.Fields(listing)
		lost := slices.DeleteFunc(slices.Clone(acked), func(name string) bool { return slices.Contains(stored, name) })
		require.Empty(w, lost, "server %d has lost writes", id)
		w.awaitReady(id)
	}
	w.requireNoCrash()
	w.Logf("%d voters have all %d acknowledged writes", voters, len(acked))
}
