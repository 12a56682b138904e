//go:build linux

package main

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"time"

	"quoll/internal/freeport"
	"quoll/jepsen/certificates"
	"quoll/secure"
)

const clients = 6

// standaloneCfg omits fsync, which only a power loss would notice.
const standaloneCfg = `dataDir=%[1]s
clientPortAddress=%[2]s
clientPort=%[3]d
secureClientPortAddress=%[2]s
secureClientPort=%[4]d
client.portUnification=true
ssl.keyStore.location=%[5]s
ssl.trustStore.location=%[6]s
tickTime=2000
maxClientCnxns=0
admin.enableServer=false
4lw.commands.whitelist=*
forceSync=no
`

// standalone is a round with one server, under clients that misbehave and scenes that provoke
// evictions.
type standalone struct {
	*round
	server server
}

// runStandalone plays a round for its planned length, and then until everything that is required
// has happened.
func runStandalone(ctx context.Context, base *round) error {
	ports, release, err := freeport.Take(2)
	if err != nil {
		return err
	}
	defer release()
	r := &standalone{round: base}
	defer r.server.close()
	random := rand.New(rand.NewPCG(r.seed, 0))
	err = r.prepare(ctx, ports)
	if err != nil {
		return err
	}

	playing, stop := context.WithCancel(ctx)
	defer stop()
	var actors sync.WaitGroup
	for i := range clients {
		cl := &client{round: r, name: fmt.Sprint("client", i), random: fork(random)}
		actors.Go(func() { r.repeat(playing, cl.session) })
	}
	actors.Go(func() { r.repeat(playing, r.stallListing) })
	end, faults := time.Now().Add(r.length), fork(random)
	actors.Go(func() { r.report(r.injectFaults(ctx, playing, faults, end)) })
	r.report(r.playScenes(playing, random, end))
	stop()
	actors.Wait()

	if ctx.Err() != nil {
		return errors.Join(r.server.crashed(), context.Cause(ctx))
	}
	return r.finish(ctx)
}

// configure writes the server's files.
func (r *standalone) configure(ports []int) error {
	settings, err := certificates.Write(filepath.Join(r.dir, "certificates"), []string{host}, time.Now())
	if err != nil {
		return err
	}
	credentials, err := secure.Open(settings, secure.ForClient, secure.World{Now: time.Now})
	if err != nil {
		return err
	}
	s := &r.server
	s.clientTLS = credentials.Client(host)
	s.plain, s.secure = fmt.Sprint(host, ":", ports[0]), fmt.Sprint(host, ":", ports[1])
	zooCfg := fmt.Sprintf(standaloneCfg, filepath.Join(r.dir, "data"), host, ports[0], ports[1],
		settings.KeyStore.Location, settings.TrustStore.Location)
	return s.configure(r.round, r.dir, zooCfg)
}

// prepare starts a new server, and creates the parent of the scenes' znodes.
func (r *standalone) prepare(ctx context.Context, ports []int) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	err := r.configure(ports)
	if err == nil {
		err = r.server.start(r.seed)
	}
	if err != nil {
		return err
	}
	c, err := r.server.awaitSession(ctx)
	if err != nil {
		return err
	}
	_, err = createZnode(c, sceneRoot, nil)
	return err
}

// playScenes provokes each eviction in turn until end, and then those that have not occurred.
func (r *standalone) playScenes(ctx context.Context, random *rand.Rand, end time.Time) error {
	for number := 0; sleep(ctx, retryPause); {
		missing, err := r.missing()
		if err != nil {
			return err
		}
		if done, err := finished(end, missing); done || err != nil {
			return err
		}

		for _, i := range random.Perm(len(evictions)) {
			e := &evictions[i]
			if e.provoke != nil && (time.Now().Before(end) || slices.Contains(missing, e.label())) {
				number++
				r.report(r.playScene(ctx, fork(random), number, e.provoke))
				sleep(ctx, retryPause)
			}
		}
	}
	return nil
}

// missing returns what is required, and has not happened yet.
func (r *standalone) missing() (names []string, err error) {
	log, err := os.ReadFile(r.server.logFile)
	if err != nil {
		return nil, err
	}
	names = r.tally.missing(requiredOfStandalone)
	for i := range evictions {
		if e := &evictions[i]; e.count(string(log)) == 0 {
			names = append(names, e.label())
		}
	}
	return names, nil
}

// finish stops the server, and examines what it has left behind.
func (r *standalone) finish(ctx context.Context) error {
	if err := r.server.checkAlive(ctx); err != nil {
		return err
	}
	log, err := r.server.stop()
	if err != nil {
		return err
	}
	for i := range evictions {
		r.tally.add(evictions[i].label(), evictions[i].count(log))
	}
	return nil
}
