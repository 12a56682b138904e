package datacmd

import (
	"context"
	"errors"
	"log/slog"
	"net"
	"sync"

	"quoll"
	"quoll/datadir"
)

// rehearse starts the server of a configuration on a copy of its data in memory, without a network, and returns why it does not
// start. So fsck says what the server says, also where more than the log decides.
func rehearse(ctx context.Context, cfg quoll.Config, place datadir.Place) error {
	disk, err := datadir.Copy(place)
	if err != nil {
		return err
	}
	defer disk.Close()
	cfg.FS, cfg.Network, cfg.Logger = disk, nowhere{}, slog.New(slog.DiscardHandler)
	server, err := quoll.Start(ctx, cfg)
	if err != nil {
		return err
	}
	return server.Shutdown(ctx)
}

// nowhere is a network on which nobody is.
type nowhere struct{}

// Listen implements transport.Network.
func (nowhere) Listen(string) (net.Listener, error) {
	return &deaf{closed: make(chan struct{})}, nil
}

// Dial implements transport.Network.
func (nowhere) Dial(context.Context, string) (net.Conn, error) {
	return nil, errors.New("this is a rehearsal")
}

// deaf is a port to which nobody comes.
type deaf struct {
	once   sync.Once
	closed chan struct{}
}

// Accept implements net.Listener.
func (d *deaf) Accept() (net.Conn, error) {
	<-d.closed
	return nil, net.ErrClosed
}

// Close implements net.Listener.
func (d *deaf) Close() error {
	d.once.Do(func() { close(d.closed) })
	return nil
}

// Addr implements net.Listener.
func (d *deaf) Addr() net.Addr { return &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1)} }
