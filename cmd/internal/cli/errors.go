package cli

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"path"
	"strings"
	"syscall"
	"time"

	"quoll/transport/client"
	"quoll/transport/wire"
)

// explained is an error in words for the person who typed the command.
type explained struct {
	text  string
	cause error
}

// ExplainAs returns an error that reads as text and wraps cause.
func ExplainAs(text string, cause error) error { return &explained{text: text, cause: cause} }

// Error implements error.
func (e *explained) Error() string { return e.text }

// Unwrap returns the error that was explained.
func (e *explained) Unwrap() error { return e.cause }

// Explain says what stopped a command in terms of what was typed, and what can be done.
func (c *Console) Explain(t *Target, err error) error {
	var done *explained
	var refusal *client.Error
	if !errors.As(err, &done) && errors.As(err, &refusal) {
		return &explained{text: c.Command + " " + refusal.Path + ": " + c.refused(refusal), cause: err}
	}
	return c.Unreached("--server", t.Server, t.Timeout, err)
}

// Unreached explains why no server did what it was asked for; flag is the one that names the servers.
func (c *Console) Unreached(flag string, servers []string, patience time.Duration, err error) error {
	var done *explained
	var lookup *net.DNSError
	var text string
	where := strings.Join(servers, ",")
	switch {
	case err == nil || errors.As(err, &done):
		return err
	case errors.As(err, &lookup):
		text = fmt.Sprintf("there is no host %s; %s HOST:PORT says where the servers are", lookup.Name, flag)
	case errors.Is(err, syscall.ECONNREFUSED):
		text = fmt.Sprintf("connect to %s: nobody listens there; %s HOST:PORT says where the servers are", where, flag)
	case errors.Is(err, client.ErrNotServing):
		text = fmt.Sprintf("%s: the server does not serve: it has no quorum, has just been started, has too many connections from here, "+
			"or this is its port for TLS (--tls-ca); "+
			"quoll 4lw srvr tells more", where)
	case errors.Is(err, context.DeadlineExceeded), errors.Is(err, os.ErrDeadlineExceeded):
		text = fmt.Sprintf("%s: no answer from %s in %v (--timeout)", c.Command, where, patience)
	default:
		return err
	}
	return &explained{text: text, cause: err}
}

// TooLarge explains a connection that was lost to a request that the server did not take.
func TooLarge(data []byte, err error) error {
	if len(data) < wire.MaxFrame-1024 || !errors.Is(err, client.ErrConnectionLoss) {
		return err
	}
	return &explained{cause: err, text: fmt.Sprintf("the server closed the connection instead of taking %d bytes of data; "+
		"it takes %d unless jute.maxbuffer there says more", len(data), wire.MaxFrame)}
}

// refused says why a server refused a request.
func (c *Console) refused(e *client.Error) string {
	creates := c.Command == "create"
	switch e.Code {
	case wire.NoNode:
		if creates {
			return "there is no " + path.Dir(e.Path) + " to create it in"
		}
		return "there is no such znode"
	case wire.NodeExists:
		return "it exists already"
	case wire.NotEmpty:
		return "it has children; delete --recursive deletes them, too"
	case wire.BadVersion:
		return "it has another version than --version says; stat prints it"
	case wire.NoAuth:
		return "not allowed: its ACL or its parent's forbids this to who we are; --auth SCHEME:AUTH proves an identity"
	case wire.NoChildrenForEphemerals:
		return path.Dir(e.Path) + " is ephemeral and cannot have children"
	case wire.InvalidACL:
		return "the server does not take this ACL: a scheme that it does not have, or an id that is none"
	case wire.Unimplemented:
		return "the server does not have this operation; a time to live wants zookeeper.extendedTypesEnabled=true there"
	case wire.BadArguments:
		if Undeletable(e.Path) {
			return "every server has it, and nobody can delete it"
		}
		return "the server does not take this path or these options"
	case wire.QuotaExceeded:
		return "the quota of a znode above it is used up"
	default:
		return e.Code.Error()
	}
}

// Undeletable reports whether a znode is one that every server has and nobody deletes.
func Undeletable(path string) bool {
	switch path {
	case "/", "/zookeeper", "/zookeeper/quota", "/zookeeper/config":
		return true
	default:
		return false
	}
}
