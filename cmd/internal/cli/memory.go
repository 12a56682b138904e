package cli

import (
	"log/slog"
	"math"
	"os"
	"runtime"
	"runtime/debug"
	"runtime/metrics"

	"github.com/KimMachineGun/automemlimit/memlimit"
)

// ManageMemory tunes the garbage collector for commands that run servers or hold a whole tree. GOGC
// and GOMEMLIMIT take precedence.
func ManageMemory(logger *slog.Logger) {
	if os.Getenv("GOGC") == "" {
		afterEachCollection(keepHeadroom)
	}
	switch limit, err := memlimit.Set(); {
	case err != nil:
		logger.Info("no memory limit set: cannot read the container's limit", "err", err)
	case limit == math.MaxInt64:
		logger.Info("no memory limit set: the container has none")
	default:
		logger.Info("memory limit set", "GOMEMLIMIT", limit)
	}
}

// Between two collections the heap may grow by as much as a collection has to scan, which amortizes
// the scan over that many new bytes. Go's default does the same but counts all live bytes, and
// nearly all of ours are znodes, which hold no pointers and are never scanned.
const (
	leastHeadroom  = 32 << 20
	leastPercent   = 8 // unscanned memory has a small cost too
	defaultPercent = 100
)

// percentFor returns the GOGC for a heap with live bytes, of which scan must be scanned.
func percentFor(live, scan uint64) int {
	return int(min(max(100*max(scan, leastHeadroom)/max(live, 1), leastPercent), defaultPercent))
}

// keepHeadroom adjusts GOGC when the heap has changed. A small difference is not worth stopping the
// world.
func keepHeadroom() {
	now := []metrics.Sample{{Name: "/gc/heap/live:bytes"}, {Name: "/gc/scan/total:bytes"}, {Name: "/gc/gogc:percent"}}
	metrics.Read(now)
	want, is := percentFor(now[0].Value.Uint64(), now[1].Value.Uint64()), int(now[2].Value.Uint64())
	if want < is*9/10 || want > is*11/10 || want == defaultPercent && is != want {
		debug.SetGCPercent(want)
	}
}

// afterEachCollection calls f on the finalizer goroutine after each garbage collection.
func afterEachCollection(f func()) {
	var again func(*[16]byte)
	again = func(unreachable *[16]byte) {
		f()
		runtime.SetFinalizer(unreachable, again)
	}
	runtime.SetFinalizer(new([16]byte), again) // smaller objects share an allocation
}
