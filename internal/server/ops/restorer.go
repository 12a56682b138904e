package ops

import (
	"context"
	"errors"
	"net"
	"net/http"
	"sync/atomic"
	"time"

	"quoll/internal/data/restore"
	"quoll/internal/server/audit"
	"quoll/internal/server/auth"
	"quoll/transport/admin"
	"quoll/transport/client"
	"quoll/tree"
	"quoll/zab"
)

// restorer runs one restore at a time. It is an in-process client of this server, so its writes go
// through the leader like any others.
type restorer struct {
	busy atomic.Bool // from the first byte of an upload to the end of its restore
	pace pace
	jobs chan *restoreJob
}

type restoreJob struct {
	tree   *tree.Tree
	client *admin.Client
	done   chan restoreResult // buffered
}

type restoreResult struct {
	restored *admin.Restored
	err      error // an admin.Refusal
}

const (
	restoreSession = 30 * time.Second // the longest loss of the leader that a restore survives
	restoreWait    = 3 * time.Second  // for a leader, before the restore begins
)

// runRestores executes restore jobs until ctx ends.
func (s *Service) runRestores(ctx context.Context) {
	for {
		select {
		case <-ctx.Done():
			return
		case job := <-s.restorer.jobs:
			restored, err := s.restoreTree(ctx, job)
			if err != nil {
				s.restoreFailed(job.client, err)
			}
			s.restorer.busy.Store(false) // first, because the client may retry as soon as it has the result
			job.done <- restoreResult{restored, err}
		}
	}
}

// restoreFailed records a failed restore, which does not count against the rate limit.
func (s *Service) restoreFailed(who *admin.Client, err error) {
	s.restorer.pace.forget()
	s.meter.Set.RestoreErrors.Add(1)
	s.logger.Warn("restore failed", "client", who.Address, "user", who.User(), "err", err)
	s.audit.Restored(who.Address.Addr(), s.identities(who), audit.Failure)
}

// restoreTree makes the ensemble's tree equal to the one in job.
func (s *Service) restoreTree(ctx context.Context, job *restoreJob) (*admin.Restored, error) {
	who, began := job.client, time.Now()
	s.logger.Info("restore begins", "client", who.Address, "user", who.User(), "of", job.tree.Applied(), "znodes", job.tree.NodeCount()-1)

	soon, cancel := context.WithTimeout(ctx, restoreWait)
	defer cancel()
	c, err := client.Dial(soon, client.Options{
		Servers:        []string{"this server"},
		SessionTimeout: restoreSession,
		MaxFrame:       1 << 30,
		Dial:           func(context.Context, string) (net.Conn, error) { return s.connectInside(who), nil },
	})
	if err != nil {
		return nil, admin.Refuse(http.StatusServiceUnavailable, "nothing was changed: %v", err)
	}
	defer c.Abandon()

	result, err := restore.Whole(ctx, c, job.tree)
	if _, lags := errors.AsType[*restore.LagError](err); lags {
		return nil, admin.Refuse(http.StatusServiceUnavailable, "%v; upgrade the leader, and send the same file again", err)
	}
	if err != nil {
		code := http.StatusInternalServerError
		if errors.Is(err, client.ErrNotSent) || errors.Is(err, client.ErrConnectionLoss) || errors.Is(err, client.ErrSessionExpired) {
			code = http.StatusServiceUnavailable
		}
		return nil, admin.Refuse(code, "%v; the restore may be incomplete: send the same file again to finish it", err)
	}

	restored := &admin.Restored{
		Zxid:        uint64(c.LastZxid()),
		Created:     result.Created,
		Overwritten: result.Overwritten,
		Deleted:     result.Deleted,
		Notes:       result.Notes(),
	}
	_ = c.Close(ctx) // otherwise the session expires

	took := time.Since(began)
	s.meter.Set.Restores.Time(took, 1)
	s.logger.Info("restore ended", "client", who.Address, "user", who.User(), "of", job.tree.Applied(), "created", result.Created,
		"overwritten", result.Overwritten, "deleted", result.Deleted, "notes", restored.Notes, "took", took)
	s.audit.Restored(who.Address.Addr(), s.identities(who), audit.Success)
	return restored, nil
}

// connectInside opens an in-process connection with the address and identities of an operator.
func (s *Service) connectInside(who *admin.Client) net.Conn {
	ids := s.identities(who)
	for _, scheme := range s.cfg.RequireAuth { // the admin server has already authenticated the operator
		ids = append(ids, zab.AuthID{Scheme: scheme, ID: auth.SuperName})
	}
	return s.clients.Connect(who.Address, ids)
}
