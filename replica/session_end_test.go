package replica_test

import (
	"encoding/binary"
	"testing"

	"github.com/stretchr/testify/require"

	"quoll/election"
	"quoll/replica"
	"quoll/session"
	"quoll/transport/jute"
	"quoll/transport/wire"
	"quoll/zab"
)

// hello opens a session, or goes on with the one of another connection.
func (s *bareServer) hello(id session.ConnID, of *replica.Conn) *replica.Conn {
	c := s.connect(id)
	req := wire.ConnectRequest{TimeoutMs: 400}
	if of != nil {
		req.SessionID, req.Password = of.Session, of.Password[:]
	}
	s.frame(c, req.Append(nil))
	return c
}

// A write is a sign of life where the leader sees it, whether or not its server has reported yet (R25):
// a session whose writes are acknowledged must not expire between two reports.
func TestWriteIsASignOfLife(t *testing.T) {
	s := serveAlone(t)
	c := s.hello(1, nil)
	s.advance()
	require.True(t, c.Open())
	for n := range 10 {
		for range 30 { // of the 40 ticks that the session lives
			s.peer.Tick(&s.act)
			s.turn()
			s.advance()
		}
		require.False(t, c.Close, "expired after write %d", n)
		s.frame(c, request(1, wire.OpSetData, setData("/", "alive", -1))[wire.LengthSize:])
		s.advance()
	}
	for range 100 {
		s.peer.Tick(&s.act)
		s.turn()
		s.advance()
	}
	require.True(t, c.Close, "who says nothing at all expires")
}

// A closeSession that is only proposed may be lost with its leader, so "expired" would be a word too
// early (R25): whoever comes back with the session waits until its end is applied.
func TestSessionIsNotOverBeforeItsEndIsCommitted(t *testing.T) {
	s := serveAlone(t)
	c := s.hello(1, nil)
	s.advance()
	s.frame(c, request(1, wire.OpCloseSession, nil)[wire.LengthSize:])
	s.turn() // proposed, and not on the disk yet

	back := s.hello(2, c)
	s.turn()
	require.True(t, back.Joining())
	require.Empty(t, back.Out)

	s.advance()
	require.True(t, back.Close)
	var resp wire.ConnectResponse
	d := firstFrame(t, back.Out)
	resp.Decode(&d)
	require.NoError(t, d.Err())
	require.Zero(t, resp.SessionID)
}

// A connection whose session is over hears of no change any more, so it must not see one either (R29):
// the reads that waited for this server to serve again stay without an answer.
func TestNoReadAfterTheEndOfTheSession(t *testing.T) {
	s := serveAlone(t)
	c := s.hello(1, nil)
	s.advance()
	for range 100 {
		s.peer.Tick(&s.act)
		s.turn()
		s.advance()
	}
	require.True(t, c.Close)
	c.Out = nil
	s.frame(c, request(1, wire.OpGetData, plain("/"))[wire.LengthSize:])
	require.Empty(t, c.Out)
}

// A client may hang up right behind its last write, or its closeSession. What the server has read it does, in order, and
// a closeSession never without what came before it, whatever becomes of the leader.
func TestLastWords(t *testing.T) {
	last := func(s *bareServer, c *replica.Conn, path string, closes bool) {
		s.frame(c, request(1, wire.OpCreate, create(path, "", wire.Persistent))[wire.LengthSize:])
		if closes {
			s.frame(c, request(2, wire.OpCloseSession, nil)[wire.LengthSize:])
		}
		s.peer.Drop(c)
		s.peer.Gone(c.ID)
	}
	s := serveAlone(t)
	var conns []*replica.Conn
	for id := range session.ConnID(4) {
		conns = append(conns, s.hello(id+1, nil))
		s.advance()
	}
	last(s, conns[0], "/written", false)
	last(s, conns[1], "/closed", true)
	s.advance()
	exists := func(path string) bool {
		_, ok := s.peer.Tree().Lookup([]byte(path))
		return ok
	}
	require.True(t, exists("/written"))
	require.True(t, exists("/closed"))
	require.Equal(t, 3, s.peer.Tree().SessionCount())

	t.Log("without a leader: what is not sent is dropped, since its client may go on elsewhere")
	s.peer.Abdicate(&s.act)
	last(s, conns[2], "/dropped", false)
	last(s, conns[3], "/kept", true)
	s.turn()
	for range 200 {
		s.peer.Tick(&s.act)
		s.turn()
		s.advance()
	}
	require.True(t, s.peer.Serving())
	require.False(t, exists("/dropped"))
	require.True(t, exists("/kept"), "it comes before a closeSession that counts")
}

// firstFrame returns what the first frame of out holds.
func firstFrame(t *testing.T, out []byte) jute.Decoder {
	t.Helper()
	require.Greater(t, len(out), wire.LengthSize)
	n := int(binary.BigEndian.Uint32(out))
	require.GreaterOrEqual(t, len(out)-wire.LengthSize, n)
	return jute.NewDecoder(out[wire.LengthSize : wire.LengthSize+n])
}

// A connection that ends while its session is being made: the txn finds nobody, and that is all.
func TestConnectionEndsWhileItsSessionIsMade(t *testing.T) {
	ensembleOfOne, err := zab.NewEnsemble(zab.EnsembleConfig{Voters: []zab.ServerID{1}})
	require.NoError(t, err)
	s := &bareServer{
		send: func(zab.Envelope) {}, close: func(zab.LinkID) {}, dial: func(zab.ServerID) {}, vote: func(election.Send) {},
	}
	s.start(barePeerConfig(1, ensembleOfOne, 7))
	for range 50 {
		s.peer.Tick(&s.act)
		s.turn()
		s.sync()
		s.turn()
	}
	require.True(t, s.peer.Serving())
	c := s.connect(1)
	s.frame(c, (&wire.ConnectRequest{TimeoutMs: 5000}).Append(nil))
	s.turn()
	s.peer.Drop(c)
	s.sync()
	s.turn()
	require.Empty(t, c.Out)
	require.Equal(t, 1, s.peer.Tree().SessionCount(), "it lives until it expires")
}

// A new leader counts the time-out of a session that nobody reports from the end of the leases that the last leader may have given.
func TestNewLeaderWaitsForOldLeases(t *testing.T) {
	s := serveAlone(t)
	c := s.hello(1, nil)
	s.advance()
	cfg := barePeerConfig(1, s.peer.Zab().Ensemble(), 2)
	cfg.GraceTicks = 200
	s.start(cfg)
	ticks := 0
	for lives := true; (lives || !s.peer.Serving()) && ticks < 1000; _, lives = s.peer.Tree().Session(c.Session) {
		ticks++
		s.peer.Tick(&s.act)
		s.turn()
		s.advance()
	}
	require.GreaterOrEqual(t, ticks, 200+40)
	require.Less(t, ticks, 300)
}
