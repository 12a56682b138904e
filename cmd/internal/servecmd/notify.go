package servecmd

import (
	"context"
	"fmt"
	"log/slog"
	"net"
	"os"
	"time"

	"quoll"
)

const (
	roleInterval  = 2 * time.Second // how often the role is polled
	notifyTimeout = time.Second     // write timeout, in case the listener does not read
	stopExtension = time.Minute     // how much more time a stop asks for at once
)

// announce reports the server's state to the service manager: readiness once it serves clients, its
// role, and shutdown. It sends sd_notify(3) datagrams to $NOTIFY_SOCKET and does nothing if that is
// unset. The caller calls end after the server has stopped.
func announce(ctx context.Context, logger *slog.Logger, server *quoll.Server) (end func()) {
	conn, err := dialManager()
	if err != nil {
		logger.Warn("cannot notify the service manager", "err", err)
	}
	if conn == nil {
		return func() {}
	}
	done := make(chan struct{})
	go func() {
		defer close(done)
		defer conn.Close()
		announceTo(ctx, conn, server)
	}()
	return func() { <-done }
}

// dialManager connects to the service manager. It returns nil if there is none.
func dialManager() (net.Conn, error) {
	name := os.Getenv("NOTIFY_SOCKET")
	if name == "" {
		return nil, nil
	}
	return net.Dial("unixgram", name) // a leading @ means an abstract socket, in Go as in systemd
}

func notify(conn net.Conn, text string) {
	_ = conn.SetWriteDeadline(time.Now().Add(notifyTimeout))
	_, _ = conn.Write([]byte(text)) // the log has the same information
}

// postponeKill waits until done is closed, and keeps the service manager from killing the process
// meanwhile.
func postponeKill(done <-chan struct{}) {
	for {
		if conn, _ := dialManager(); conn != nil { // announce has logged any error
			notify(conn, fmt.Sprintf("EXTEND_TIMEOUT_USEC=%d\nSTATUS=Stopping, but the tree is not saved yet: see the log",
				stopExtension.Microseconds()))
			_ = conn.Close() // a datagram is sent whole or not at all
		}
		select {
		case <-done:
			return
		case <-time.After(stopExtension / 3):
		}
	}
}

// announceTo returns when ctx or the server ends.
func announceTo(ctx context.Context, conn net.Conn, server *quoll.Server) {
	send := func(text string) { notify(conn, text) }
	send("STATUS=Starting, not serving clients yet")
	if server.AwaitServing(ctx) == nil {
		send("READY=1")
	}
	look := time.NewTicker(roleInterval)
	defer look.Stop()
	for said := ""; ; {
		status := "STATUS=Not serving clients: no leader, or a slow disk"
		if mode := server.Status().Mode; mode != "" {
			status = "STATUS=Serving clients, mode " + string(mode)
		}
		if status != said {
			send(status)
			said = status
		}
		select {
		case <-ctx.Done():
		case <-server.Done():
		case <-look.C:
			continue
		}
		if ctx.Err() != nil { // even if the server has already stopped
			send("STOPPING=1\nSTATUS=Shutting down")
		}
		return
	}
}
