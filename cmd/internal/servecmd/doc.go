// Package servecmd implements the commands that run servers: serve, dev and certs.
package servecmd
