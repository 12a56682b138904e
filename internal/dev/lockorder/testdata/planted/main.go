// Planted plays the scenario that its argument names. No scenario hangs: each takes the steps of a
// possible deadlock one after the other.
package main

import (
	"fmt"
	"log"
	"net"
	"os"
	"runtime"
	"strings"
	"sync"
	"syscall"
	"time"
)

type connection struct {
	mu      sync.Mutex
	aheadMu sync.Mutex
}

type table struct{ sync.RWMutex }

var (
	conn  connection
	other connection
	tab   table
	once  sync.Once
)

var scenarios = map[string]func(){
	"ordered":   ordered,
	"inversion": inversion,
	"recursive": recursive,
	"socket":    socket,
	"cond":      cond,
	"once":      doOnce,
	"pointer":   pointer,
	"alone":     alone,
	"delays":    delays,
}

func main() { scenarios[os.Args[1]]() }

func connThenTable() {
	conn.mu.Lock()
	defer conn.mu.Unlock()
	tab.RLock()
	defer tab.RUnlock()
}

// ordered does what resembles an inversion, but cannot deadlock.
func ordered() {
	connThenTable()

	tab.Lock()
	if conn.mu.TryLock() { // does not wait
		conn.mu.Unlock()
	}
	var unlocker sync.WaitGroup
	unlocker.Go(tab.Unlock)
	unlocker.Wait()

	connThenTable() // this goroutine no longer holds the table
}

// inversion uses two connections, because the order is one of classes.
func inversion() {
	connThenTable()

	tab.Lock()
	defer tab.Unlock()
	other.mu.Lock()
	defer other.mu.Unlock()
}

func recursive() {
	tab.RLock()
	defer tab.RUnlock()
	tab.RLock()
	defer tab.RUnlock()
}

// socket has a cycle only because Close waits for the callback of a reader.
func socket() {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	exitOn(err)
	sock, err := net.Dial("tcp", listener.Addr().String())
	exitOn(err)
	raw, err := sock.(syscall.Conn).SyscallConn()
	exitOn(err)
	exitOn(raw.Read(func(uintptr) bool {
		conn.aheadMu.Lock()
		defer conn.aheadMu.Unlock()
		return true
	}))

	conn.aheadMu.Lock()
	conn.mu.Lock()
	conn.mu.Unlock()
	conn.aheadMu.Unlock()

	conn.mu.Lock()
	defer conn.mu.Unlock()
	exitOn(sock.Close())
}

// cond has an inversion only because Wait takes the connection's lock again.
func cond() {
	changed := sync.NewCond(&conn.mu)
	conn.mu.Lock()
	defer conn.mu.Unlock()
	tab.RLock()
	defer tab.RUnlock()
	go func() {
		conn.mu.Lock()
		defer conn.mu.Unlock()
		changed.Signal()
	}()
	changed.Wait()
}

// doOnce calls Do under the lock only when that no longer waits.
func doOnce() {
	once.Do(connThenTable)

	conn.mu.Lock()
	defer conn.mu.Unlock()
	once.Do(connThenTable)
}

// pointer has an inversion that the second name of the connection's lock hides.
func pointer() {
	connThenTable()

	tab.Lock()
	defer tab.Unlock()
	alias := &conn.mu
	alias.Lock()
	defer alias.Unlock()
}

// alone never holds two locks.
func alone() {
	conn.mu.Lock()
	defer conn.mu.Unlock()
}

// delays prints the hooks in which it finds a goroutine asleep that takes a lock now and then. It
// gives up after the duration in the second argument.
func delays() {
	limit, err := time.ParseDuration(os.Args[2])
	exitOn(err)
	go func() {
		for range time.Tick(15 * time.Millisecond) {
			alone()
		}
	}()
	seen := map[string]bool{}
	hooks := []string{"LockOrderWait", "LockOrderHold"}
	stacks := make([]byte, 1<<16)
	for start := time.Now(); len(seen) < len(hooks) && time.Since(start) < limit; time.Sleep(time.Millisecond) {
		for stack := range strings.SplitSeq(string(stacks[:runtime.Stack(stacks, true)]), "\n\n") {
			for _, hook := range hooks {
				if strings.Contains(stack, "[sleep") && strings.Contains(stack, hook) {
					seen[hook] = true
				}
			}
		}
	}
	fmt.Printf("before: %t, holding: %t", seen[hooks[0]], seen[hooks[1]])
}

func exitOn(err error) {
	if err != nil {
		log.Fatal(err)
	}
}
