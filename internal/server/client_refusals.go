package server

import (
	"context"
	"encoding/binary"
	"log/slog"
	"maps"
	"net/netip"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"quoll/metrics"
	"quoll/replica"
	"quoll/zab"
)

// The reasons of the shell for sending a client away. Those of the core are in replica/refusal.go.
var (
	refusedAddressLimit  = replica.Refusal{Why: "there are as many connections from its address as maxClientCnxns allows"}
	refusedTotalLimit    = replica.Refusal{Why: "there are as many connections as maxCnxns allows"}
	refusedFiles         = replica.Refusal{Why: "the file descriptors that are left are for the server's own files and links: raise the limit (ulimit -n, LimitNOFILE)"}
	refusedSilence       = replica.Refusal{Why: "it said nothing after it had connected"}
	refusedTLS           = replica.Refusal{Why: "the TLS handshake failed"}
	refusedLength        = replica.Refusal{Why: "the length of a request is out of range"}
	refusedNoAnswer      = replica.Refusal{Why: "its requests could not be answered for as long as its session lives"}
	refusedSilentSession = replica.Refusal{Why: "nothing was heard of it for as long as its session lives"}
	refusedEvents        = replica.Refusal{Why: "it watches more changes than it reads events"}
	refusedNotReading    = replica.Refusal{Why: "it does not read its answers"}
	refusedExpired       = replica.Refusal{Why: "its session has ended", Ordinary: true}
	refusedBySystem      = replica.Refusal{Why: "the system does not hand its connection over"}
	refusedInstall       = replica.Refusal{Why: "this server has got its data anew from the leader, and no watch can tell what changed", Ordinary: true}
)

const (
	refusalPeriod = time.Minute
	refusalLines  = 10 // for each reason in a period; more are only counted
)

// refusals logs why clients were sent away. Thousands may come at once, or one every second. So it logs only some for
// each reason, one for an address, and at the end of the period the number of the others.
type refusals struct {
	logger      *slog.Logger
	metrics     *metrics.Set
	hasUnlogged atomic.Bool // some refusals were counted and not logged

	mu      sync.Mutex
	since   time.Time
	reasons map[string]*refusalCount `rest:"kept"`
}

type refusalCount struct {
	level    slog.Level
	hosts    map[netip.Addr]bool // whose refusal is logged
	unlogged int
}

// log logs the refusal of a client. from may be invalid, if the system gives no address.
func (l *refusals) log(from netip.AddrPort, id zab.SessionID, r *replica.Refusal) {
	switch r.Why {
	case refusedLength.Why:
		l.metrics.LargeRequests.Add(1)
	case refusedTLS.Why:
		l.metrics.Handshakes.Add(1)
	case refusedSilence.Why:
		l.metrics.Silent.Add(1)
	}
	level := slog.LevelWarn
	if r.Ordinary {
		level = slog.LevelInfo
	}
	if !l.due(from.Addr(), level, r.Why) {
		return
	}
	attrs := []slog.Attr{slog.String("address", from.String()), slog.String("why", r.Why)}
	if r.Detail != "" {
		attrs = append(attrs, slog.String("detail", r.Detail))
	}
	if id != 0 {
		attrs = append(attrs, slog.String("session", "0x"+strconv.FormatUint(uint64(id), 16)))
	}
	l.logger.LogAttrs(context.Background(), level, "client sent away", attrs...)
}

// due reports whether a refusal is logged now. Otherwise it counts it.
func (l *refusals) due(host netip.Addr, level slog.Level, why string) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.period(time.Now())
	r := l.reasons[why]
	if r == nil {
		r = &refusalCount{level: level, hosts: map[netip.Addr]bool{}}
		l.reasons[why] = r
	}
	if r.hosts[host] || len(r.hosts) >= refusalLines {
		r.unlogged++
		l.hasUnlogged.Store(true)
		return false
	}
	r.hosts[host] = true
	return true
}

// tick logs at the end of a period what was only counted.
func (l *refusals) tick(now time.Time) {
	if l.hasUnlogged.Load() {
		l.mu.Lock()
		defer l.mu.Unlock()
		l.period(now)
	}
}

// period starts a new period if the last one is over. The caller holds mu.
func (l *refusals) period(now time.Time) {
	if now.Sub(l.since) < refusalPeriod {
		return
	}
	for _, why := range slices.Sorted(maps.Keys(l.reasons)) {
		if r := l.reasons[why]; r.unlogged > 0 {
			l.logger.Log(context.Background(), r.level, "more clients sent away", "connections", r.unlogged, "why", why)
		}
	}
	l.since, l.reasons = now, map[string]*refusalCount{}
	l.hasUnlogged.Store(false)
}

// wrongLength explains a request whose length is impossible. Usually it is another protocol.
func wrongLength(b []byte, most int) replica.Refusal {
	n := int32(binary.BigEndian.Uint32(b))
	switch word := string(b[:4]); {
	case b[0] == 0x16 && b[1] == 3:
		return refusedLength.With("it speaks TLS, and this port does not")
	case slices.Contains([]string{"GET ", "HEAD", "POST", "PUT ", "OPTI"}, word):
		return refusedLength.With("it speaks HTTP")
	case int(n) > most && n < 1<<29: // then the first byte is no letter
		return refusedLength.With("%d bytes are more than jute.maxbuffer, which is %d", n, most)
	default:
		return refusedLength.With("it begins with %q: neither a request nor a four-letter word", word)
	}
}
