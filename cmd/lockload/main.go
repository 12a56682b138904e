// Lockload is the load generator of quoll compare for the lock rows:
//
//	lockload quoll|go-zookeeper PATH CONTENDERS SERVERS
//
// Each contender has its own session, on the servers in turn, and acquires and releases the lock
// at PATH without pause. For each byte on standard input, the program prints the number of
// acquisitions so far. It exits at the end of the input. LockLoad.java does the same with Curator.
package main

import (
	"context"
	"fmt"
	"log"
	"os"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"github.com/go-zookeeper/zk"

	"quoll/client"
	"quoll/client/recipe"
)

const sessionTimeout = 30 * time.Second

// contenders connect to a server and return a function that acquires and releases the lock.
var contenders = map[string]func(server, path string) (func() error, error){
	"quoll": func(server, path string) (func() error, error) {
		ctx := context.Background()
		c, err := client.Connect(ctx, server, client.WithSessionTimeout(sessionTimeout))
		if err != nil {
			return nil, err
		}
		mutex := recipe.NewMutex(c, path)
		return func() error {
			lease, err := mutex.Lock(ctx)
			if err != nil {
				return err
			}
			return lease.Release(ctx)
		}, nil
	},
	"go-zookeeper": func(server, path string) (func() error, error) {
		c, _, err := zk.Connect([]string{server}, sessionTimeout, zk.WithLogInfo(false))
		if err == nil {
			_, _, err = c.Exists("/") // wait for the session
		}
		lock := zk.NewLock(c, path, zk.WorldACL(zk.PermAll))
		return func() error {
			if err := lock.Lock(); err != nil {
				return err
			}
			return lock.Unlock()
		}, err
	},
}

func main() {
	if len(os.Args) != 5 || contenders[os.Args[1]] == nil {
		log.Fatal("usage: lockload quoll|go-zookeeper PATH CONTENDERS SERVERS")
	}
	n, err := strconv.Atoi(os.Args[3])
	if err != nil || n < 1 {
		log.Fatalf("invalid number of contenders %q", os.Args[3])
	}
	servers, cycles := strings.Split(os.Args[4], ","), make([]func() error, n)
	for i := range cycles {
		if cycles[i], err = contenders[os.Args[1]](servers[i%len(servers)], os.Args[2]); err != nil {
			log.Fatal(err)
		}
	}
	var handoffs atomic.Int64
	for _, cycle := range cycles {
		go func() {
			for ; ; handoffs.Add(1) {
				if err := cycle(); err != nil {
					log.Fatal(err)
				}
			}
		}()
	}
	for request := make([]byte, 1); ; fmt.Fprintln(os.Stdout, handoffs.Load()) {
		if _, err := os.Stdin.Read(request); err != nil {
			return
		}
	}
}
