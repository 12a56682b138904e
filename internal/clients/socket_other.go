//go:build !unix

package clients

import "net"

func (k *socket) init(nc net.Conn) { k.Conn = nc }
