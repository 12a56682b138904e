package servecmd

import (
	"context"
	"log/slog"
	"net"
	"os"
	"time"

	"quoll"
)

const (
	roleInterval   = 2 * time.Second // how often the role is looked at
	notifyPatience = time.Second     // for a listener that does not read
)

// announce tells the service manager that started this process how the server is: ready when clients are served, its
// role, and that it ends. It speaks the protocol of sd_notify(3), datagrams to the socket that $NOTIFY_SOCKET names, and
// does nothing when there is none. The caller ends it when the server has ended.
func announce(ctx context.Context, logger *slog.Logger, server *quoll.Server) (end func()) {
	name := os.Getenv("NOTIFY_SOCKET")
	if name == "" {
		return func() {}
	}
	conn, err := net.Dial("unixgram", name) // a name that begins with @ is an abstract one, for Go as for systemd
	if err != nil {
		logger.Warn("the service manager cannot be told how this server is", "err", err)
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

// announceTo returns when ctx or the server ends.
func announceTo(ctx context.Context, conn net.Conn, server *quoll.Server) {
	tell := func(text string) {
		_ = conn.SetWriteDeadline(time.Now().Add(notifyPatience))
		_, _ = conn.Write([]byte(text)) // whoever does not listen misses nothing that the log does not say
	}
	tell("STATUS=Starting, no clients are served yet")
	if server.AwaitServing(ctx) == nil {
		tell("READY=1")
	}
	look := time.NewTicker(roleInterval)
	defer look.Stop()
	for said := ""; ; {
		status := "STATUS=No clients are served: there is no leader"
		if mode := server.Status().Mode; mode != "" {
			status = "STATUS=Clients are served, mode " + string(mode)
		}
		if status != said {
			tell(status)
			said = status
		}
		select {
		case <-ctx.Done():
			tell("STOPPING=1\nSTATUS=Shutting down")
			return
		case <-server.Done():
			return
		case <-look.C:
		}
	}
}
