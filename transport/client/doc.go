// Package client is a pipelined ZooKeeper client, used by this project's command line, load
// generator and test harness. It works with any server that speaks the protocol. Applications
// should use package quoll/client, which is built on this one.
//
// A [Client] is one session, served by two goroutines however many requests are in flight. One runs
// the session: it dials, performs the handshake, dispatches replies and reconnects. The other
// writes, batching whatever accumulated during its last write. [Client.Do] is the core and does not
// allocate: it appends the request to the output buffer and its callback to a queue. The other
// methods are thin wrappers around it.
//
// Guarantees:
//
//   - Requests are sent in call order, and their callbacks run in that order, exactly once each.
//     Only auth replies may overtake others.
//   - When a connection breaks, its requests fail with ErrConnectionLoss and may or may not have
//     taken effect. The session continues on the next server. With Options.Goodbye, a server's
//     planned stop fails them with ErrNotSent instead.
//   - Requests made while disconnected wait for a connection, for at most the session timeout. They
//     then fail with ErrNotSent and have certainly not taken effect.
//   - Once a server reports that the session has expired, all requests fail with ErrSessionExpired.
//     With Options.ExpireLocally, the client also reaches that conclusion by itself.
//   - Credentials added with Auth are resent on each new connection, before any request. Watches
//     are not: an event signals the new connection, and the caller must read and watch again.
//
// Callbacks run in the session's goroutine. They must not block or call a method that waits, but
// may call Do. The caller limits its requests in flight, up to Options.MaxPending.
//
// The package imports nothing from the server.
package client
