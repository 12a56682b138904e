package server

import (
	"context"
	"errors"
	"net"
	"net/http"
	"sync/atomic"
	"time"

	"quoll/audit"
	"quoll/internal/auth"
	"quoll/restore"
	"quoll/transport/admin"
	"quoll/transport/client"
	"quoll/tree"
	"quoll/zab"
)

// restorer makes the tree what operators send, one restore at a time. It is a client of this server without a socket, so all that
// it writes goes the way of other writes, through the leader.
type restorer struct {
	busy atomic.Bool // from the first byte of a file to the end of its restore
	pace pace
	jobs chan *restoreJob
}

type restoreJob struct {
	tree   *tree.Tree
	client *admin.Client
	done   chan restoreResult // has room for one
}

type restoreResult struct {
	restored *admin.Restored
	err      error // a Refusal
}

const (
	restoreSession = 30 * time.Second // the longest time without a leader that a restore lives through
	restoreWait    = 3 * time.Second  // for a leader, before it begins
)

// run is the goroutine of the restorer.
func (r *restorer) run(ctx context.Context, s *Server) {
	for {
		select {
		case <-ctx.Done():
			return
		case job := <-r.jobs:
			restored, err := s.restoreTree(ctx, job)
			if err != nil {
				r.failed(s, job.client, err)
			}
			job.done <- restoreResult{restored, err}
			r.busy.Store(false)
		}
	}
}

// failed notes a restore that has failed. It does not count for the pace.
func (r *restorer) failed(s *Server, who *admin.Client, err error) {
	r.pace.forget()
	s.metrics.RestoreErrors.Add(1)
	s.logger.Warn("restore failed", "client", who.Address, "user", who.User(), "err", err)
	s.audit.Restored(who.Address.Addr(), s.provedBy(who), audit.Failure)
}

// restoreTree makes the tree of the ensemble that of a file.
func (s *Server) restoreTree(ctx context.Context, job *restoreJob) (*admin.Restored, error) {
	who, began := job.client, time.Now()
	s.logger.Info("restore begins", "client", who.Address, "user", who.User(), "of", job.tree.Applied(), "znodes", job.tree.NodeCount()-1)
	soon, cancel := context.WithTimeout(ctx, restoreWait)
	defer cancel()
	c, err := client.Dial(soon, client.Options{
		Servers: []string{"this server"}, SessionTimeout: restoreSession, MaxFrame: 1 << 30,
		Dial: func(context.Context, string) (net.Conn, error) { return s.connectInside(who), nil },
	})
	if err != nil {
		return nil, admin.Refuse(http.StatusServiceUnavailable, "nothing was changed: %v", err)
	}
	defer c.Abandon()
	result, err := restore.Whole(ctx, c, job.tree)
	if err != nil {
		code := http.StatusInternalServerError
		if errors.Is(err, client.ErrNotSent) || errors.Is(err, client.ErrConnectionLoss) || errors.Is(err, client.ErrSessionExpired) {
			code = http.StatusServiceUnavailable
		}
		return nil, admin.Refuse(code, "%v; a part may be restored, and the next restore of this file does the rest", err)
	}
	restored := &admin.Restored{
		Zxid: uint64(c.LastZxid()), Created: result.Created, Overwritten: result.Overwritten, Deleted: result.Deleted, Notes: result.Notes(),
	}
	_ = c.Close(ctx) // else the session expires
	took := time.Since(began)
	s.metrics.Restores.Time(took, 1)
	s.logger.Info("restore ended", "client", who.Address, "user", who.User(), "of", job.tree.Applied(), "created", result.Created,
		"overwritten", result.Overwritten, "deleted", result.Deleted, "notes", restored.Notes, "took", took)
	s.audit.Restored(who.Address.Addr(), s.provedBy(who), audit.Success)
	return restored, nil
}

// provedBy returns the identities of an operator.
func (s *Server) provedBy(who *admin.Client) []zab.AuthID {
	options := treeOptions(&s.cfg, 0)
	return s.identities(tree.NewRules(options), who)
}

// connectInside opens an in-process connection with the address and identities of an operator.
func (s *Server) connectInside(who *admin.Client) net.Conn {
	ids := s.provedBy(who)
	for _, scheme := range s.cfg.RequireAuth { // the admin server has already authenticated the operator
		ids = append(ids, zab.AuthID{Scheme: scheme, ID: auth.SuperName})
	}
	return s.clients.Connect(who.Address, ids)
}
