// Lockload is the load generator of quoll compare for the lock rows:
//
//	lockload quoll|go-zookeeper PATH CONTENDERS SERVERS
//
// Each contender has its own session, on the servers in turn, and acquires and releases the lock
// at PATH without pause. For each line on standard input, the program prints the number of
// acquisitions so far. At the end of the input it closes its sessions, which would otherwise
// expire during the next run. LockLoad.java does the same with Curator.
package main

import (
	"bufio"
	"context"
	"fmt"
	"log"
	"os"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/go-zookeeper/zk"

	"quoll/client"
	"quoll/client/recipe"
)

const sessionTimeout = 30 * time.Second

// contender is a session.
type contender struct {
	cycle func() error // acquires and releases the lock
	close func()
}

// libraries connect a contender to a server.
var libraries = map[string]func(server, path string) (*contender, error){
	"quoll": func(server, path string) (*contender, error) {
		ctx := context.Background()
		c, err := client.Connect(ctx, server, client.WithSessionTimeout(sessionTimeout))
		if err != nil {
			return nil, err
		}
		mutex := recipe.NewMutex(c, path)
		cycle := func() error {
			lease, err := mutex.Lock(ctx)
			if err != nil {
				return err
			}
			return lease.Release(ctx)
		}
		return &contender{cycle, func() { _ = c.Close(ctx) }}, nil
	},
	"go-zookeeper": func(server, path string) (*contender, error) {
		c, _, err := zk.Connect([]string{server}, sessionTimeout, zk.WithLogInfo(false))
		if err == nil {
			_, _, err = c.Exists("/") // wait for the session
		}
		lock := zk.NewLock(c, path, zk.WorldACL(zk.PermAll))
		cycle := func() error {
			if err := lock.Lock(); err != nil {
				return err
			}
			return lock.Unlock()
		}
		return &contender{cycle, c.Close}, err
	},
}

func main() {
	if len(os.Args) != 5 || libraries[os.Args[1]] == nil {
		log.Fatal("usage: lockload quoll|go-zookeeper PATH CONTENDERS SERVERS")
	}
	n, err := strconv.Atoi(os.Args[3])
	if err != nil || n < 1 {
		log.Fatalf("invalid number of contenders %q", os.Args[3])
	}
	servers, contenders := strings.Split(os.Args[4], ","), make([]*contender, n)
	for i := range contenders {
		if contenders[i], err = libraries[os.Args[1]](servers[i%len(servers)], os.Args[2]); err != nil {
			log.Fatal(err)
		}
	}
	var handoffs atomic.Int64
	var closing atomic.Bool
	for _, c := range contenders {
		go func() {
			for ; !closing.Load(); handoffs.Add(1) {
				if err := c.cycle(); err != nil && !closing.Load() {
					log.Fatal(err)
				}
			}
		}()
	}
	for in := bufio.NewScanner(os.Stdin); in.Scan(); {
		fmt.Fprintln(os.Stdout, handoffs.Load())
	}
	closing.Store(true)
	var wg sync.WaitGroup
	for _, c := range contenders {
		wg.Go(c.close)
	}
	wg.Wait()
}
