//go:build !linux

package disk

import "errors"

type device struct{}

// Mount fails: only Linux has loop devices.
func Mount(string, Options) (*Disk, error) { return nil, errNeedsRoot }

// Name returns "".
func Name(string) string { return "" }

// Mounted returns false.
func (*Disk) Mounted() bool { return false }

// Sync is not supported.
func (*Disk) Sync() error { return errors.ErrUnsupported }

// LosePower is not supported.
func (*Disk) LosePower() error { return errors.ErrUnsupported }

// Close does nothing.
func (*Disk) Close() error { return nil }
