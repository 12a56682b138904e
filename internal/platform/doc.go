// Package platform wraps the signals and process calls that Windows lacks, so that their callers
// compile everywhere. A feature that depends on them checks RequireUnix first. It also has the
// non-blocking socket calls that servers and the client share, and the server's timer tuning.
package platform
