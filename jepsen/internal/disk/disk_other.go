//go:build !linux

package disk

import "errors"

// Mount fails: only Linux has loop devices.
func Mount(_, _ string, _ int64) (*Disk, error) { return nil, errors.New("it needs root on Linux") }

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
