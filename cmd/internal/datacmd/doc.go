// Package datacmd implements the commands that back up, restore, import, inspect and repair data.
package datacmd
