package load

import (
	"errors"
	"fmt"
	"strings"
	"time"

	"quoll/cmd/internal/bench/measure"
	"quoll/transport/client"
	"quoll/transport/wire"
)

// Options describe a run. Each field is a flag of quoll bench, and has its default there.
type Options struct {
	Servers  []string      // HOST:PORT each; the connections are spread over them
	Mix      string        // the operations and their weights, as measure.ParseMix reads them
	Conns    int           // connections, with a session each
	Inflight int           // requests in flight on each
	Size     int           // bytes of data in a znode
	Keys     int           // znodes that are read and written
	Duration time.Duration // of the measurement
	Warmup   time.Duration // before it
	Rate     float64       // operations a second of an open loop; 0: a closed loop
	Timeout  time.Duration // of the sessions
	Fill     int           // znodes to create and leave there, instead of Mix and Duration; 0: none
	Gap      bool          // one writer with one request in flight, which reconnects at once when a server dies
	Keep     bool          // the znodes of the run stay
	Seed     uint64        // of the choice of operations and znodes

	// These have no flag of the same name.
	Pace   time.Duration  // with Gap, the interval between writes; missed ones are not made up for
	Zipf   bool           // keys have YCSB's Zipfian distribution instead of a uniform one
	Churn  bool           // instead of Mix, each connection is a series of short sessions
	Access client.Options // how clients get in: TLS, logins and identities

	// Tables replaces Mix and Keys with multis on that tree, which must be filled and have a table
	// for each request in flight. Fill is then a number of multis. If one fails, so does the run.
	Tables *Tables
	// Until, when it is closed, ends the run early. It does not apply to Churn.
	Until <-chan struct{}
}

const (
	// maxInflight keeps a closed loop below the bound of the client itself.
	maxInflight = 32768
	// maxSize leaves space in a frame for the rest of the request.
	maxSize = wire.MaxFrame - 1024
)

// Validate checks the options. Its errors name the corresponding flags.
func (o *Options) Validate() error {
	switch {
	case o.Conns < 1 || o.Inflight < 1 || o.Inflight > maxInflight:
		return fmt.Errorf("--conns=%d --inflight=%d: each must be at least 1, with at most %d in flight", o.Conns, o.Inflight, maxInflight)
	case o.Size < 0 || o.Size > maxSize:
		return fmt.Errorf("--size=%d: must be 0 to %d", o.Size, maxSize)
	case o.Keys < 1:
		return fmt.Errorf("--keys=%d: must be at least 1", o.Keys)
	case o.Duration <= 0 || o.Warmup < 0:
		return fmt.Errorf("--duration=%v --warmup=%v: the duration must be positive and the warm-up not negative", o.Duration, o.Warmup)
	case o.Rate < 0 || o.Fill < 0:
		return errors.New("--rate and --fill must be positive")
	case (o.Fill > 0 && o.Gap) || (o.Rate > 0 && (o.Gap || o.Fill > 0)):
		return errors.New("--fill, --gap and --rate cannot be combined")
	}
	if _, _, err := o.hosts(); err != nil {
		return err
	}
	_, err := measure.ParseMix(o.Mix)
	return err
}

// hosts reads Servers: their addresses, and the znode that the last one may name as the root (HOST:PORT/ZNODE).
func (o *Options) hosts() (hosts []string, chroot string, err error) {
	hosts, chroot, err = client.ParseServers(strings.Join(o.Servers, ","))
	if err != nil {
		return nil, "", fmt.Errorf("--servers: %w", err)
	}
	return hosts, chroot, nil
}
