package server

import "math"

// A server that cannot open its next file has to stop. Most file descriptors of a server are used by clients, whose
// number is not limited. So the last file descriptors are reserved for the server itself.

const (
	ownFiles    = 64 // for the log, snapshots, listeners, name look-ups and the Go runtime
	serverFiles = 8  // for each server of the ensemble: its links, and the files that it is sent
	wordFiles   = 16 // a part of ownFiles that four-letter words may use
	nameLookups = 16 // host names that are looked up at the same time; each needs a file descriptor

	fewClients = 1000 // if fewer can connect, the server warns at the start
)

// files knows how many file descriptors clients may use.
type files struct {
	reserve int
	limit   func() int64 // limit of the process; 0 or less if it has none or it is not known
}

func (f *files) init(servers int) { f.reserve, f.limit = ownFiles+servers*serverFiles, maxOpenFiles }

// left returns how many more file descriptors clients may use, when fd is the newest one. Nothing has to be counted:
// the system always gives out the lowest free number, so all below fd are in use.
func (f *files) left(fd int) int {
	limit := int(f.limit())
	if limit <= 0 || fd < 0 {
		return math.MaxInt
	}
	return limit - min(f.reserve, limit/2) - fd
}
