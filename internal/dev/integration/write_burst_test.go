package integration

import (
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"quoll"
	"quoll/log/vfs"
	"quoll/transport/wire"
)

// largeWrite is the size of a burst's values. The log makes some smaller writes under a mutex, and
// the bubble's clock stands still while a goroutine waits for one.
const largeWrite = 500_000

// pacedDisk calls pace with the length of each large write, before it performs it.
type pacedDisk struct {
	vfs.FS
	pace func(bytes int)
}

type pacedFile struct {
	vfs.File
	pace func(bytes int)
}

func (d pacedDisk) Create(name string) (vfs.File, error) { return d.paced(d.FS.Create(name)) }

func (d pacedDisk) OpenReadWrite(name string) (vfs.File, error) {
	return d.paced(d.FS.OpenReadWrite(name))
}

func (d pacedDisk) paced(f vfs.File, err error) (vfs.File, error) {
	if err != nil {
		return nil, err
	}
	return pacedFile{f, d.pace}, nil
}

func (f pacedFile) WriteAt(b []byte, offset int64) (int, error) {
	if len(b) >= largeWrite {
		f.pace(len(b))
	}
	return f.File.WriteAt(b, offset)
}

// burst sends writes of 500 KB on 24 connections to the given servers. wait returns how many of
// those were closed before their last response.
func (e *ensemble) burst(megabytes int, servers ...int) (wait func() (closed int64)) {
	const writers = 24
	each, write := 2*megabytes/writers, request(1, wire.OpSetData, setData("/", strings.Repeat("x", largeWrite), -1))
	var conns []*rawConn
	for i := range writers {
		conns = append(conns, e.sessionOf(servers[i%len(servers)], time.Minute))
	}

	var wg sync.WaitGroup
	var closed atomic.Int64
	for _, c := range conns {
		wg.Go(func() {
			for range each {
				_, _ = c.nc.Write(write) // the reader notices a closed connection
			}
		})
		wg.Go(func() {
			for range each {
				if _, err := c.read(); err != nil {
					closed.Add(1)
					return
				}
			}
		})
		time.Sleep(10 * time.Millisecond)
	}
	return func() int64 {
		wg.Wait()
		return closed.Load()
	}
}

// The disks are equal, but their batches begin at different times, so each trails the quorum in turn.
func TestBurstOnEqualDisksDropsNobody(t *testing.T) {
	if testing.Short() {
		t.Skip("writes hundreds of megabytes")
	}
	for _, bytesPerSecond := range []time.Duration{12e6, 20e6} {
		adjust := func(c *quoll.Config) {
			c.TickTime = 2 * time.Second
			c.FS = pacedDisk{c.FS, func(bytes int) { time.Sleep(time.Duration(bytes) * time.Second / bytesPerSecond) }}
		}
		inEnsemble(t, 3, 0, adjust, func(e *ensemble) {
			e.settle()
			epoch := e.diagnosisOf(0).Epoch
			idle := []*rawConn{e.sessionOf(0, time.Minute), e.sessionOf(1, time.Minute), e.sessionOf(2, time.Minute)}
			require.Zero(t, e.burst(96, 0, 1, 2)())
			for _, c := range idle {
				c.requireOK(1, wire.OpExists, plain("/"))
			}
			require.Equal(t, epoch, e.diagnosisOf(0).Epoch)
		})
	}
}

// hangingDisk makes one server's disk hang in its first write of at least minBytes. Smaller writes
// are slow, so that the next batch is as large as the backlog allows.
type hangingDisk struct {
	minBytes int
	victim   atomic.Int64   // its ID
	hung     chan time.Time // when it began to hang
	release  chan struct{}
}

func (d *hangingDisk) configure(c *quoll.Config) {
	id := int64(c.MyID)
	c.TickTime = 2 * time.Second
	c.FS = pacedDisk{c.FS, func(bytes int) {
		switch {
		case d.victim.Load() != id:
		case bytes < d.minBytes:
			time.Sleep(400 * time.Millisecond)
		default:
			d.victim.Store(0)
			d.hung <- time.Now()
			<-d.release
		}
	}}
}

// arm selects the server. It must be called in the bubble, and the caller must close release.
func (d *hangingDisk) arm(server int) {
	d.hung, d.release = make(chan time.Time, 1), make(chan struct{})
	d.victim.Store(int64(server + 1))
}

func TestDiskThatHangsInALargeBatchReleasesItsClients(t *testing.T) {
	if testing.Short() {
		t.Skip("writes hundreds of megabytes")
	}
	for _, role := range []string{"leader", "follower"} {
		disk := hangingDisk{minBytes: 28 << 20}
		inEnsemble(t, 3, 0, disk.configure, func(e *ensemble) {
			e.settle()
			slow, other := e.leader(), e.follower()
			if role == "follower" {
				slow, other = other, slow
			}
			idle := e.sessionOf(slow, time.Minute)
			disk.arm(slow)
			defer close(disk.release)
			wait := e.burst(48, other)

			closed := idle.untilClosed()
			began := <-disk.hung
			require.WithinRange(t, closed, began.Add(3*time.Second), began.Add(5*time.Second), role)
			wait()
		})
	}
}

// A raised jute.maxbuffer allows batches beyond the size that earns time.
func TestTimeForABatchIsLimited(t *testing.T) {
	if testing.Short() {
		t.Skip("writes hundreds of megabytes")
	}
	var disk hangingDisk
	adjust := func(c *quoll.Config) {
		disk.configure(c)
		c.MaxBuffer = 64 << 20
	}
	inEnsemble(t, 3, 0, adjust, func(e *ensemble) {
		e.settle()
		slow := e.follower()
		idle := e.sessionOf(slow, time.Minute)
		disk.arm(slow)
		defer close(disk.release)
		e.sessionOf(e.leader(), time.Minute).requireOK(1, wire.OpSetData, setData("/", strings.Repeat("x", 50<<20), -1))

		closed := idle.untilClosed()
		began := <-disk.hung
		require.WithinRange(t, closed, began.Add(4500*time.Millisecond), began.Add(5*time.Second))
	})
}
