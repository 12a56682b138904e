package tree

import (
	"quoll/transport/jute"
	"quoll/transport/wire"
)

// appendMulti prepares a multi: all of its ops or none. Each op sees what the earlier ones did, in
// the overlay; the first that fails takes all of it back and the txn carries a code for each op.
// It fails as a whole if the body is malformed, or as soon as b grows beyond limit: auth entries
// can expand a request a thousandfold.
func (p *Pending) appendMulti(body, b []byte, limit int) ([]byte, wire.Code) {
	defer p.forgetOps()
	if !p.decodeMulti(body) {
		return b, wire.MarshallingError
	}

	start := len(b)
	b = jute.AppendInt(b, 0)
	logged := 0
	grower := 0 // the op after which the net growth stays positive
	for i := range p.ops {
		if p.current.growth <= 0 {
			grower = i
		}
		var n int
		var code wire.Code
		b, n, code = p.appendOps(&p.ops[i], b)
		if code != wire.OK {
			p.rollback()
			return appendFailedMulti(b[:start], len(p.ops), i, code), wire.OK
		}
		logged += n
		if len(b) > limit {
			return b, wire.SystemError
		}
	}

	if code := p.checkBudget(); code != wire.OK {
		p.rollback()
		return appendFailedMulti(b[:start], len(p.ops), grower, code), wire.OK
	}
	jute.AppendInt(b[:start], int32(logged))
	return b, wire.OK
}

// decodeMulti reads all ops of a multi before the first is checked, as ZooKeeper does: an op that
// may not be there, a null path, or flags that no create of its kind has fail the whole request.
func (p *Pending) decodeMulti(body []byte) bool {
	d := jute.NewDecoder(body)
	ops := wire.NewMultiReader(&d, wire.OpMulti).WithExtensions(p.extended)
	var q request
	for ops.Next(&q) {
		if q.Path == nil || (q.Op != wire.OpCreateTTL && (!q.Flags.Valid() || q.Flags.TTL())) {
			return false
		}
		p.ops = append(p.ops, q)
	}
	return d.Err() == nil
}

// forgetOps drops the references to the body, and the memory of an unusually long multi.
func (p *Pending) forgetOps() {
	const keep = 1024
	clear(p.ops)
	p.ops = p.ops[:0]
	if cap(p.ops) > keep {
		p.ops = nil
	}
}

func appendFailedMulti(b []byte, ops, failed int, code wire.Code) []byte {
	b = jute.AppendInt(b, int32(ops))
	for i := range ops {
		result := wire.OK
		if i == failed {
			result = code
		} else if i > failed {
			result = wire.RuntimeInconsistency
		}
		b = jute.AppendInt(b, int32(wire.OpError))
		b = jute.AppendInt(b, int32(result))
	}
	return b
}
