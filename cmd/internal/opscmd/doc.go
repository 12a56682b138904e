// Package opscmd implements the commands that monitor a running ensemble and change its membership.
package opscmd
