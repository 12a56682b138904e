//go:build linux

package main

import (
	"math/rand/v2"

	"quoll/transport/wire"
)

// pipeline is a series of requests, and a check for the response to each.
type pipeline struct {
	requests []byte
	checks   []func() error
}

// newPipeline returns reads, watches and writes of any size, and some bursts of small ones.
func newPipeline(random *rand.Rand, c *conn, znodes []*znode) *pipeline {
	p := new(pipeline)
	for n := 3 + random.IntN(14); n > 0; n-- {
		z := oneOf(random, znodes...)
		switch choice := random.IntN(10); {
		case choice < 5:
			p.get(c, z, random.IntN(2) == 0)
		case choice < 8:
			p.set(c, z, randomValue(random, randomSize(random)))
		default:
			for range 40 {
				p.exists(c, z)
				p.set(c, z, randomValue(random, random.IntN(200)))
				p.get(c, z, random.IntN(2) == 0)
			}
		}
	}
	return p
}

func (p *pipeline) get(c *conn, z *znode, watch bool) {
	p.requests = append(p.requests, c.request(wire.OpGetData, z.get(watch))...)
	xid := c.xid
	p.checks = append(p.checks, func() error { return z.checkGet(c, xid, watch) })
}

func (p *pipeline) exists(c *conn, z *znode) {
	p.requests = append(p.requests, c.request(wire.OpExists, z.get(false))...)
	xid := c.xid
	p.checks = append(p.checks, func() error { return z.checkExists(c, xid) })
}

func (p *pipeline) set(c *conn, z *znode, data []byte) {
	p.requests = append(p.requests, c.request(wire.OpSetData, z.set(data))...)
	xid := c.xid
	p.checks = append(p.checks, func() error { return z.checkSet(c, xid) })
}
