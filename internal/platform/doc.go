// Package platform wraps the signals and process calls that Windows lacks, so that their callers
// compile everywhere. A feature that depends on them checks RequireUnix first. It also has the
// non-blocking socket calls that client connections and peer links share.
package platform
