package ops

import (
	"context"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"quoll/config"
	"quoll/internal/server/auditlog"
	"quoll/internal/server/auth"
	"quoll/internal/server/clients"
	"quoll/internal/server/storage"
	"quoll/internal/stamp"
	"quoll/log"
	"quoll/replica"
	"quoll/transport"
	"quoll/transport/admin"
	"quoll/transport/fourletter"
	"quoll/transport/metrics"
	"quoll/transport/web"
	"quoll/transport/wire"
	"quoll/tree"
	"quoll/zab"
)

// Role is the replication state that the event loop publishes. A published Role is immutable.
type Role struct {
	Serving    bool
	Diverged   []zab.ServerID // see replica.Diverged
	Mismatches int64          // see replica.DigestMismatches

	FollowerCommits int64 // see zab.Peer.FollowerCommits
	Diagnosis       fourletter.Diagnosis
	DiskBehind      bool      // it turns clients away although it is Serving; see replica.DiskBehind
	Since           time.Time // when serving began
	State           zab.Role
	Phase           zab.Phase
	Sync            string    // how this server is being synchronized
	Left            zab.Cause // why it left its previous role
	Incarnation     uint64    // see zab.Peer.Incarnation
	Leader          zab.ServerID
	Learners        []zab.LearnerStatus
	Members         zab.Membership
	Awaits          string   // what a membership change through zoo.cfg is waiting for, on the leader
	Logged          zab.Zxid // the last transaction in the log

	Outstanding   int // requests in flight
	PendingSyncs  int // on the leader
	LocalSessions int
}

// Loop is what a Service needs from the event loop. Its functions are safe for concurrent use.
type Loop struct {
	// Role returns the last published role, without blocking.
	Role func() *Role
	// Stuck reports whether the loop has stopped making progress, which makes Role out of date.
	Stuck func() bool
	// Expiries returns when each session expires. Only a running leader knows; otherwise it is nil.
	Expiries func() map[zab.SessionID]time.Time
	// Snapshot waits for a snapshot of everything applied so far, and returns its zxid.
	Snapshot func(ctx context.Context) (zab.Zxid, error)
	// ReadTree calls read with the tree locked for reading.
	ReadTree func(read func(*tree.Tree))
	// Inspect is Replica.Inspect. It may be called only inside ReadTree.
	Inspect func(ids []zab.AuthID, path []byte) (replica.Inspection, wire.Code)
}

// Options are the dependencies and settings of a Service.
type Options struct {
	Config   config.Config // with FS and Network set
	Ensemble *zab.Ensemble // as configured; Role.Members supersedes it
	Tree     tree.Options
	Tick     time.Duration // the Replica's unit of time

	Loop    Loop
	Clients *clients.Manager
	Views   *clients.Views
	Auth    *auth.Authenticator
	Audit   *auditlog.Log // may be nil
	Log     *log.Log
	Store   *storage.Store
	Links   *transport.Links // nil on a standalone server
	Mesh    *transport.Mesh  // likewise
	Meter   *Meter
	Logger  *slog.Logger
}

// Service serves the operators of one server. It is safe for concurrent use after Start.
type Service struct {
	cfg         config.Config
	ensemble    *zab.Ensemble
	treeOptions tree.Options
	tick        time.Duration
	release     string

	loop    Loop
	clients *clients.Manager
	ports   clients.Ports
	views   *clients.Views
	auth    *auth.Authenticator
	audit   *auditlog.Log
	log     *log.Log
	store   *storage.Store
	links   *transport.Links
	mesh    *transport.Mesh
	meter   *Meter
	logger  *slog.Logger

	words        *admin.Words
	disclosure   *disclosure
	refreshed    atomic.Pointer[[]metrics.Metric] // written by refreshMetrics
	quarantined  atomic.Pointer[[]string]         // likewise
	loopback     atomic.Bool                      // written by checkLoopback
	lastHour     lastHour
	snapshotPace pace
	restorer     restorer

	metricsPort, secureMetricsPort, adminPort *web.Port // nil if not configured

	ctx context.Context // ends when the server stops
	wg  sync.WaitGroup
}

// The admin server finds its optional commands by type assertion.
var _ interface {
	admin.Source
	admin.Measurer
	admin.Diagnoser
	admin.Neighbour
	admin.Inquirer
	admin.Discloser
	admin.Leveler
	admin.Guard
	admin.Saver
	admin.Restorer
} = (*Service)(nil)

var _ admin.SessionOpener = (*viewer)(nil)

// New returns a Service that has not been started.
func New(o Options) *Service {
	s := &Service{
		cfg:         o.Config,
		ensemble:    o.Ensemble,
		treeOptions: o.Tree,
		tick:        o.Tick,
		release:     stamp.Release(),
		loop:        o.Loop,
		clients:     o.Clients,
		ports:       o.Clients.Ports(),
		views:       o.Views,
		auth:        o.Auth,
		audit:       o.Audit,
		log:         o.Log,
		store:       o.Store,
		links:       o.Links,
		mesh:        o.Mesh,
		meter:       o.Meter,
		logger:      o.Logger,
		restorer:    restorer{jobs: make(chan *restoreJob)},
	}
	s.meter.Memory.largest = o.Clients.LargestHolder
	s.disclosure = newDisclosure(&s.cfg, o.Tree, o.Clients.DerivesPasswords())
	s.words = admin.NewWords(s, admin.CurrentVersion(), s.cfg.FourLetterWords)
	return s
}

// Start opens the HTTP ports and starts the background goroutines, which run until ctx ends.
func (s *Service) Start(ctx context.Context) {
	s.ctx = ctx
	s.wg.Go(func() { s.refreshMetrics(ctx) })
	s.wg.Go(func() { s.runRestores(ctx) })
	if s.links != nil {
		s.wg.Go(func() { s.probePeers(ctx) })
		s.wg.Go(func() { s.checkLoopback(ctx) })
	}
	s.openPorts(ctx)
}

// Wait blocks until all goroutines have exited.
func (s *Service) Wait() { s.wg.Wait() }
