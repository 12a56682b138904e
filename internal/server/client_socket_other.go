//go:build !unix

package server

import "net"

func (k *socket) init(nc net.Conn) { k.Conn = nc }
