//go:build !linux

package network

import "errors"

// NewSwitch fails, because network namespaces require Linux.
func NewSwitch(int) (*Proxies, error) {
	return nil, errors.New("network: namespaces need Linux")
}
