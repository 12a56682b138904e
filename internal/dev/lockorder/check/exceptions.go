package check

// This file holds what the check assumes instead of observing it. Each entry says why it is safe.

import (
	"slices"
	"strings"
)

const (
	treeLock    = "internal/server/clients.Shared.TreeMu"
	watchesLock = "internal/server/clients.Watches.mu"

	// watchesInApply stands for watchesLock while its holder has locked the tree for writing.
	watchesInApply = watchesLock + " (tree locked for writing)"
)

// aliases gives the class of each lock that is reached through a pointer.
var aliases = map[string]string{
	// New sets it to the address of that field.
	"internal/server/clients.Manager.treeMu": treeLock,
	// Only the clones of a handler share it, and all of them through this field.
	"log/slog.commonHandler.mu": "log/slog.commonHandler.mu",
}

// tlsHalfLock is embedded in both halves of a tls.Conn, and forms one class for each. Package tls
// takes it only through the fields in and out, so no lock gets two names.
const tlsHalfLock = "crypto/tls.halfConn.Mutex"

// standIns gives the class of the only lock that a function in a test file takes, where that
// function does the work of the server.
var standIns = map[string]string{
	// Like server.host.Apply, it locks the tree around Replica.Apply.
	"quoll/internal/server/clients.(*rigHost).Apply": treeLock,
}

// nested lists the classes whose instances form a tree, and are always locked in one direction.
// Only an edge between two instances is excused, and not a second lock of the same one.
var nested = []string{
	// A context cancels its children, and releases its own lock before it leaves its parent.
	"context.cancelCtx.mu",
	// A test that logs locks its ancestors to find their helpers, and never its subtests.
	"testing.common.mu",
	// An overlay calls only the file system below it, which existed before it.
	"log/vfs.Overlay.mu",
}

// jsonEncoderOnce begins the class of the sync.OnceValue that builds the encoder of a type. It
// nests for the types of fields. A type that is already being built is not waited for, because
// encoding/json uses a placeholder for it.
const jsonEncoderOnce = "encoding/json.typeEncoder.OnceValue"

// countsAsHeld reports whether edges may start at a lock.
func countsAsHeld(held *lock) bool {
	if held.class == testClass {
		// No server runs this code. The locks that it holds before and after still get their edge.
		return false
	}
	if held.class == "syscall.ForkLock" {
		// The first of several concurrent forks takes it, and goes on while the last one releases
		// it. The forks that really hold it run no code of ours.
		return false
	}
	return true
}

// edgesOf returns the edges from one of a record's held locks to the wanted one.
func edgesOf(r *record, held *lock) []edge {
	from, to := held.class, r.Wanted.class
	if to == testClass {
		return nil // no edge starts there, so this one is part of no cycle
	}
	if from == to && (slices.Contains(nested, from) || strings.HasPrefix(from, jsonEncoderOnce)) {
		return nil
	}

	// Apply locks the watches before a connection, and readers lock them after it. The two cannot
	// meet, because both hold the tree lock, and Apply for writing. Instead of trusting that, the
	// graph gives Apply its own class, for which only goroutines without the tree lock can wait.
	if from == watchesLock && r.holds(treeLock, exclusive) {
		from = watchesInApply
	}
	if to == watchesLock && !r.holds(treeLock, exclusive) && !r.holds(treeLock, shared) {
		return []edge{{from, watchesLock}, {from, watchesInApply}}
	}
	return []edge{{from, to}}
}
