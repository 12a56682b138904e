//go:build !linux || race

package platform

// TrySendRecord is TrySend.
func TrySendRecord(fd uintptr, b []byte) (int, error) { return TrySend(fd, b) }

// LimitUnsent does nothing.
func LimitUnsent(uintptr, int) {}
