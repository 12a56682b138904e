package replica

import (
	"slices"
	"strings"

	"quoll/transport/jute"
	"quoll/transport/wire"
	"quoll/zab"
)

// Login is the login of one client with SASL. The shell has one for each client that asks.
type Login interface {
	// Next takes the client's next token and returns what to answer. With identities the client has them, and is logged in; an
	// error is why it is not.
	Next(token []byte) (answer []byte, ids []zab.AuthID, err error)
}

// isEnsemble reports whether name is one of this ensemble. Without a name the client does not care.
func (p *Replica) isEnsemble(name string) bool {
	return name == "" || p.cfg.EnsembleNames == nil || slices.Contains(p.cfg.EnsembleNames, name)
}

// login takes a token of c. A client that fails is sent away, unless it may go on without a login.
func (p *Replica) login(c *Conn, xid zab.Xid, d jute.Decoder) Handled {
	var req wire.TokenRecord
	req.Decode(&d)
	refusal := refusedSASL
	if c.Login != nil && d.Err() == nil {
		answer, ids, err := c.Login.Next(req.Token)
		if len(ids) > 0 || err != nil {
			c.Login = nil
		}
		if err == nil && (len(ids) == 0 || c.AddAuth(ids)) {
			c.answerToken(xid, wire.OK, answer)
			p.replayWithheld(c)
			return Handled{}
		}
		refusal = refusedLogin
		if err != nil {
			refusal = refusal.With("%v", err)
		}
	}
	required := slices.Contains(p.cfg.RequireAuth, zab.SchemeSASL)
	switch {
	case p.cfg.LoginOptional && !required:
		c.answerToken(xid, wire.OK, nil)
	case required:
		c.End(refusal)
		c.answerToken(xid, wire.SessionClosedNoAuth, nil)
	default:
		c.End(refusal)
		c.answerToken(xid, wire.AuthFailed, nil)
	}
	return Handled{AuthFailed: true}
}

// answerToken answers sasl. A refusal has a token, too, a null one: the Java client cannot read it otherwise, and tries for ever.
func (c *Conn) answerToken(xid zab.Xid, code wire.Code, token []byte) {
	start := c.begin(xid, 0, code)
	c.Out = jute.AppendBuffer(c.Out, token)
	c.end(start)
}

// unauthenticated reports whether c has to authenticate before it may ask for anything else.
func (p *Replica) unauthenticated(c *Conn) bool {
	if len(p.cfg.RequireAuth) == 0 {
		return false
	}
	return !slices.ContainsFunc(c.Auth, func(id zab.AuthID) bool { return slices.Contains(p.cfg.RequireAuth, id.Scheme) })
}

// refuseUnauthenticated ends c.
func (p *Replica) refuseUnauthenticated(c *Conn, xid zab.Xid) Handled {
	c.End(refusedUnauthenticated.With("schemes %s", strings.Join(p.cfg.RequireAuth, ", ")))
	c.answer(xid, 0, wire.SessionClosedNoAuth)
	return Handled{AuthFailed: true}
}
