//go:build !linux

package platform

// CoalesceTimers does nothing: timer slack is a feature of Linux.
func CoalesceTimers() {}
