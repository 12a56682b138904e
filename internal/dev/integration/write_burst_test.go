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

// One disk pauses, so that its next batch is as large as the backlog allows, and hangs within that.
func TestDiskThatHangsInALargeBatchReleasesItsClients(t *testing.T) {
	if testing.Short() {
		t.Skip("writes hundreds of megabytes")
	}
	for _, role := range []string{"leader", "follower"} {
		var victim atomic.Int64 // its ID
		var hung chan time.Time
		var release chan struct{}
		adjust := func(c *quoll.Config) {
			id := int64(c.MyID)
			c.TickTime = 2 * time.Second
			c.FS = pacedDisk{c.FS, func(bytes int) {
				switch {
				case victim.Load() != id:
				case bytes < 28<<20:
					time.Sleep(400 * time.Millisecond)
				default:
					victim.Store(0)
					hung <- time.Now()
					<-release
				}
			}}
		}
		inEnsemble(t, 3, 0, adjust, func(e *ensemble) {
			hung, release = make(chan time.Time, 1), make(chan struct{}) // channels of the bubble
			defer close(release)
			e.settle()
			slow, other := e.leader(), e.follower()
			if role == "follower" {
				slow, other = other, slow
			}
			idle := e.sessionOf(slow, time.Minute)
			victim.Store(int64(slow + 1))
			wait := e.burst(48, other)

			closed := idle.untilClosed()
			began := <-hung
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
	var victim atomic.Int64 // its ID
	var hung chan time.Time
	var release chan struct{}
	adjust := func(c *quoll.Config) {
		id := int64(c.MyID)
		c.TickTime, c.MaxBuffer = 2*time.Second, 64<<20
		c.FS = pacedDisk{c.FS, func(int) {
			if victim.CompareAndSwap(id, 0) {
				hung <- time.Now()
				<-release
			}
		}}
	}
	inEnsemble(t, 3, 0, adjust, func(e *ensemble) {
		hung, release = make(chan time.Time, 1), make(chan struct{}) // channels of the bubble
		defer close(release)
		e.settle()
		slow := e.follower()
		idle := e.sessionOf(slow, time.Minute)
		victim.Store(int64(slow + 1))
		e.sessionOf(e.leader(), time.Minute).requireOK(1, wire.OpSetData, setData("/", strings.Repeat("x", 50<<20), -1))

		closed := idle.untilClosed()
		began := <-hung
		require.WithinRange(t, closed, began.Add(4500*time.Millisecond), began.Add(5*time.Second))
	})
}
