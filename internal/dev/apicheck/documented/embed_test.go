// Package documented uses Quoll from another module, as the manual shows. These programs stand for
// those of users: if one breaks under make api, restore the API instead of adapting the program.
package documented

import (
	"context"
	"fmt"
	"io"
	"log/slog"
	"net"
	"os"
	"path/filepath"
	"sync/atomic"
	"testing"

	"quoll"
	"quoll/client"
	"quoll/config"
	"quoll/log/vfs"
	"quoll/sasl"
	"quoll/secure"
	"quoll/transport"
	"quoll/zab"
)

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// README.md, "Run it in place of ZooKeeper".
func TestEmbed(t *testing.T) {
	ctx := context.Background()
	server, err := quoll.Start(ctx, quoll.Config{DataDir: t.TempDir(), ClientAddress: "127.0.0.1:0"})
	check(t, err)
	defer server.Shutdown(ctx)
	check(t, server.AwaitServing(ctx))

	c, err := client.Connect(ctx, server.ClientAddr())
	check(t, err)
	defer c.Close(ctx)
	_, err = c.Create(ctx, "/greeting", []byte("hello"))
	check(t, err)
	data, _, err := c.Get(ctx, "/greeting")
	check(t, err)
	if string(data) != "hello" {
		t.Errorf("read %q", data)
	}

	// The packages of these results are not promised, so a program uses them without an import.
	if mode := server.Status().Mode; mode != "standalone" {
		t.Errorf("mode %q", mode)
	}
	values := map[string]float64{}
	for _, metric := range server.Metrics() {
		for _, sample := range metric.Samples {
			values[metric.Name] = sample.Value
		}
	}
	if values["znode_count"] == 0 {
		t.Errorf("no znode_count in %v", values)
	}
	_ = []string{server.SecureClientAddr(), server.AdminAddr(), server.MetricsAddr()}
}

// countingFS and countingNetwork are a test's own file system and network.
type countingFS struct {
	vfs.FS
	created *atomic.Int32
}

func (f countingFS) Create(name string) (vfs.File, error) {
	f.created.Add(1)
	return f.FS.Create(name)
}

type countingNetwork struct {
	transport.Network
	bound *atomic.Int32
}

func (n countingNetwork) Listen(address string) (net.Listener, error) {
	n.bound.Add(1)
	return n.Network.Listen(address)
}

// INSTALL.md, "Embedding in a Go program". Canceling the context of Start imitates a crash.
func TestReadConfigWithOwnDiskNetworkAndLogger(t *testing.T) {
	dir := t.TempDir()
	file := filepath.Join(dir, "zoo.cfg")
	text := fmt.Appendf(nil, "dataDir=%s\nclientPort=2181\nadmin.enableServer=false\n", dir)
	check(t, os.WriteFile(file, text, 0o600))
	cfg, warnings, err := quoll.ReadConfig(file, []string{"jute.maxbuffer=2000000"})
	check(t, err)
	if len(warnings) > 0 {
		t.Errorf("warnings: %v", warnings)
	}

	var created, bound atomic.Int32
	cfg.ClientAddress = "127.0.0.1:0"
	cfg.FS = countingFS{vfs.OS(), &created}
	cfg.Network = countingNetwork{transport.TCP{}, &bound}
	cfg.Logger = slog.New(slog.DiscardHandler)

	ctx, crash := context.WithCancel(context.Background())
	defer crash()
	server, err := quoll.Start(ctx, cfg)
	check(t, err)
	check(t, server.AwaitServing(ctx))
	crash()
	<-server.Done()
	if server.Err() == nil || created.Load() == 0 || bound.Load() == 0 {
		t.Errorf("error %v, %d files, %d ports", server.Err(), created.Load(), bound.Load())
	}
}

// An implementation from scratch, which fails to compile if one of the interfaces gains a method.
var (
	_ vfs.FS = interface {
		Create(string) (vfs.File, error)
		Open(string) (vfs.File, error)
		OpenReadWrite(string) (vfs.File, error)
		Stat(string) (int64, error)
		Rename(string, string) error
		Remove(string) error
		List(string) ([]string, error)
		MkdirAll(string) error
		SyncDir(string) error
		Lock(string) (io.Closer, error)
		Free(string) (uint64, error)
	}(nil)
	_ vfs.File = interface {
		io.ReaderAt
		io.WriterAt
		io.Closer
		Size() (int64, error)
		Truncate(int64) error
		Preallocate(int64) error
		Sync() error
	}(nil)
	_ transport.Network = interface {
		Listen(string) (net.Listener, error)
		Dial(context.Context, string) (net.Conn, error)
	}(nil)
	_ vfs.FS = vfs.NewMem()
)

// RELEASES.md: the types that Config refers to.
var _ = quoll.Config{
	TickTime:         config.DefaultTickTime,
	MyID:             zab.ServerZero,
	Servers:          []quoll.ServerSpec{{ID: zab.ServerID(1), Host: "a", LinkPort: 2888, ElectionPort: 3888}},
	Groups:           map[int][]zab.ServerID{1: {1}},
	Weights:          map[zab.ServerID]int{1: 1},
	PreferredLeaders: [][]zab.ServerID{{1}},
	ClientTLS: secure.Settings{
		KeyStore:   secure.Store{Location: "server.p12", Password: "secret"},
		TrustStore: secure.Store{Location: "ca.pem"},
		Hostname:   secure.Yes,
	},
	Login:       sasl.Settings{File: "jaas.conf", SuperPassword: sasl.Secret("secret")},
	LinkLogin:   sasl.ServerSettings{Enabled: true},
	SaveServers: func(l config.DynamicList) error { return l.Save("zoo.cfg", nil) },
	Written:     config.Written{},
}

var _ = []secure.Choice{secure.Default, secure.Yes, secure.No}

// The types of the root package are aliases, so a program may mix both spellings.
var _ func(string, []string) (config.Config, []config.Warning, error) = quoll.ReadConfig

var _ func(string, []string) (quoll.Config, []quoll.Warning, error) = config.Read

var _ = []error{quoll.ErrClosed, quoll.ErrDataAside, &quoll.ConfigError{}}
