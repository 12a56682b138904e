package server

import (
	"context"
	"net/http"
	"sync"
	"time"

	"quoll/internal/storage"
	"quoll/log"
	"quoll/transport/admin"
	"quoll/zab"
)

// pace limits how often operators may ask for what costs as much as the tree is large.
type pace struct {
	mu   sync.Mutex
	next time.Time
}

// wait returns how long it takes until the next time is allowed; 0: this one is.
func (p *pace) wait(every time.Duration) time.Duration {
	p.mu.Lock()
	defer p.mu.Unlock()
	now := time.Now()
	if now.Before(p.next) {
		return p.next.Sub(now)
	}
	p.next = now.Add(every)
	return 0
}

// forget is for a time that has cost little, or must come again: it does not count.
func (p *pace) forget() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.next = time.Time{}
}

// tooSoon returns the answer to who has to wait.
func tooSoon(wait time.Duration) error {
	return admin.Refuse(http.StatusTooManyRequests, "the last one was a short time ago: ask again in %v, or lower admin.rateLimiterIntervalInMS",
		max(wait.Round(time.Second), time.Second))
}

// Snapshot implements admin.Saver.
func (v source) Snapshot(ctx context.Context) (*admin.Snapshot, error) {
	s := v.s
	if s.cfg.NoAdminSnapshot {
		return nil, admin.Refuse(http.StatusServiceUnavailable, "admin.snapshot.enabled=false is in zoo.cfg")
	}
	if !s.clients.Admits() {
		return nil, admin.Refuse(http.StatusServiceUnavailable, "this server does not serve, and may be behind the others: ask another one")
	}
	if wait := s.snapshotPace.wait(s.cfg.AdminSnapshotInterval); wait > 0 {
		s.metrics.SnapshotsTooSoon.Add(1)
		return nil, tooSoon(wait)
	}
	answer := make(chan *storage.Snapshot, 1)
	s.post(event{asksFor: answer})
	select {
	case done := <-answer:
		if done.Err != nil {
			return nil, done.Err
		}
		return openSnapshotFrom(s.log, done.Zxid)
	case <-ctx.Done():
		return nil, context.Cause(ctx)
	case <-s.stopped:
		return nil, s.cause()
	}
}

// openSnapshotFrom opens the snapshot of z, or a newer one: a server that writes many may have purged it already.
func openSnapshotFrom(l *log.Log, z zab.Zxid) (*admin.Snapshot, error) {
	for {
		file, size, err := l.OpenSnapshot(z)
		if err == nil {
			return &admin.Snapshot{Zxid: uint64(z), Size: size, File: file}, nil
		}
		all := l.Snapshots()
		if len(all) == 0 || all[len(all)-1] <= z {
			return nil, err
		}
		z = all[len(all)-1]
	}
}
