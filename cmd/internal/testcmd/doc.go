// Package testcmd implements the commands that benchmark and test servers.
package testcmd
