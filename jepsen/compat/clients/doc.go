// Package clients runs one scenario through kazoo, the C client, the Java client and go-zookeeper,
// on plaintext, TLS and SASL. The tests need the zookeeper tag; `jepsen/compat/run clients` builds
// the drivers and runs them.
//
// A driver is a small program around one client. It reads one call from each line of its input and
// starts it without waiting for earlier ones, so calls that arrive together are pipelined. It
// prints a line when a call ends or a watch fires:
//
//	get PATH         get PATH SIZE, or get PATH corrupt
//	watch PATH       the same, and later: changed PATH
//	set PATH SIZE    set PATH ok
//	session          session ID
//
// A call that fails prints "error" and the client's reason. Byte i of every value is i mod 251.
// At the end of its input, the driver closes the session, prints "closed" and exits.
//
// Its arguments are the connection string, the session timeout in milliseconds and, for TLS, a
// directory that quoll certs has filled. Java takes TLS and SASL from system properties instead,
// and kazoo takes its SASL options as JSON in a fourth argument.
package clients
