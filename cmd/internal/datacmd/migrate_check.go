package datacmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"os"
	"os/user"
	"slices"
	"strings"
	"time"

	"quoll/cmd/internal/cli"
	"quoll/config"
	"quoll/internal/data/migrate"
	"quoll/internal/data/source"
	"quoll/internal/data/startup"
	"quoll/internal/human"
	"quoll/internal/server/auth"
	"quoll/log"
	"quoll/log/vfs"
	"quoll/transport/metrics"
	"quoll/zab"
)

// checklist is the report of migrate check.
type checklist struct {
	report
	failures int
}

// verdict records the outcome of a check: its error, or else what was found to be in order.
func (l *checklist) verdict(err error, format string, args ...any) {
	if err == nil {
		l.line("ok", format, args...)
		return
	}
	for text := range strings.Lines(cli.Plain(err)) {
		l.failures++
		l.line("FAILED", "%s", strings.TrimSpace(text))
	}
}

// check tests everything that migrate in and the first start will need. It writes nothing.
func (m *migrateCmd) check(c *cli.Console) error {
	h, err := openHost(m.From, cmp.Or(m.To, m.From), false)
	if err != nil {
		return err
	}
	var account *user.User
	if m.User != "" {
		account, err = user.Lookup(m.User)
		if err != nil {
			return fmt.Errorf("--user: %w", err)
		}
	}
	peers := h.askPeers(c.Ctx, longQueryTimeout)
	began := time.Now()
	plan, err := h.PlanIn(c.Ctx)
	reading := time.Since(began)
	var l checklist
	if err == nil && plan.Outcome == migrate.Unchanged {
		return c.Printf("This host has already moved to Quoll in %s.\n", h.DataDir)
	}
	l.verdict(err, "ZooKeeper's files are intact and can be sealed")
	if account != nil {
		l.verdict(h.CheckAccess(account), "the user %s can write to Quoll's directories", m.User)
	} else if os.Geteuid() == 0 {
		l.line("note", "file permissions were checked for root: if Quoll will run as another user, name it with --user")
	}
	cfg := l.checkConfiguration(h, account, append(m.JVM.Defines(), m.Define...))
	var from *source.ZooKeeper
	if plan != nil {
		from = plan.From
	}
	l.verdict(errors.Join(h.checkVoters(from), peers.disagreement()), "voters: %s", cmp.Or(h.Voters, "standalone"))
	for _, peer := range peers.unknown {
		l.line("note", "%s did not report its voters: check that this command prints the same voters there", peer)
	}
	if from != nil {
		began = time.Now()
		r := beginReport(from)
		r.describe(from.State, &plan.Origin)
		reading += time.Since(began)
		if cfg != nil {
			l.checkBudget(expectedBudget{cfg.DataBudget, m.MemoryLimit.orOwn()}, r.MemoryBytes)
		}
		// Print the verdicts so far, because the trial conversion may exceed this command's memory.
		err = c.Printf("%s", l.String())
		if err != nil {
			return err
		}
		l.Reset()
		l.checkData(c.Ctx, plan, r, cfg, reading)
	}
	err = cmp.Or(c.Ctx.Err(), c.Printf("%s", l.String()))
	if err == nil && l.failures > 0 {
		err = fmt.Errorf("this host is not ready to move: %s", human.Count(l.failures, "problem"))
	}
	return err
}

// checkConfiguration reads the zoo.cfg that Quoll will use, and the credentials that it names, as
// Quoll's user. It returns nil if a server would refuse the file.
func (l *checklist) checkConfiguration(h *movingHost, account *user.User, defines []string) *config.Config {
	name := cmp.Or(h.quoll, h.zooKeeper).Path
	var cfg config.Config
	var warnings []config.Warning
	err := migrate.AsUser(account, func() (failed error) {
		cfg, warnings, failed = config.ReadAssumingID(name, defines, h.MyID)
		return failed
	})
	l.verdict(err, "Quoll accepts %s", name)
	if err != nil {
		return nil
	}
	for _, w := range warnings {
		l.line("note", "%v", w)
	}
	cfg.SetDefaults()
	err = migrate.AsUser(account, func() error {
		_, failed := auth.Open(&cfg, &metrics.Set{}, slog.New(slog.DiscardHandler))
		return failed
	})
	l.verdict(err, "its key stores, JAAS file and keytabs, if any, can be read")
	if h.quoll != nil && !slices.Equal(clientAddresses(h.quoll), clientAddresses(h.zooKeeper)) {
		l.line("note", "the two files set different client ports: clients must know Quoll's, or they lose their sessions")
	}
	if h.zooKeeper.Keys["localSessionsEnabled"] == "true" {
		l.line("note", "local sessions are in no file and will expire; they own no ephemeral znodes")
	}
	return &cfg
}

// checkData converts the tree in memory. cfg may be nil.
func (l *checklist) checkData(ctx context.Context, plan *migrate.Arrival, r *importReport, cfg *config.Config, reading time.Duration) {
	began := time.Now()
	content := source.ContentOf(plan.From.State)
	_, err := startup.Install(ctx, log.Options{FS: vfs.NewMem(), SnapDir: "/data"}, plan.Origin.Seed(), content, false)
	pause := expectedPause(reading + time.Since(began))
	if r.strangeSessions > 0 {
		err = errors.Join(err, fmt.Errorf("%s would be lost, because IDs that start with 0xff are reserved in Quoll: "+
			"ZooKeeper creates them as server 255, and in releases before 3.4.6", human.Count(r.strangeSessions, "session")))
	}
	l.verdict(err, "%s and %s convert", human.Count(r.Znodes, "znode"), human.Count(r.Sessions, "session"))
	for _, problem := range r.Faults {
		l.line("note", "%s", problem)
	}
	if cfg != nil {
		l.verdict(unusableSchemes(r.schemes, cfg), "Quoll can authenticate clients for every ACL scheme in use")
		l.verdict(missingSettings(r, cfg), "Quoll's settings allow the size and kind of every znode")
	}
	l.verdict(plan.CheckSpace(), "there is enough disk space")
	var shortest time.Duration
	for _, s := range content.Sessions {
		if timeout := time.Duration(s.TimeoutMs) * time.Millisecond; shortest == 0 || timeout < shortest {
			shortest = timeout
		}
	}
	l.checkPause(pause, shortest)
}

// checkBudget fails if clients could not create znodes after the move.
func (l *checklist) checkBudget(b expectedBudget, used int64) {
	switch warning, full := b.check(used); {
	case full:
		l.verdict(errors.New(warning), "")
	case warning != "":
		l.line("note", "%s", warning)
	}
	if b.limit.TooSmallFor(b.configured) {
		l.line("note", "quoll.dataBudget is more than half of the memory limit, so the server can run out of memory before it rejects writes")
	}
	l.line("memory", "%s", sizing(used))
}

// expectedPause returns how long writes pause if a conversion takes this long. Stopping the JVM and the
// election take up to a second. Then the leader loads the tree, and a follower receives it, which
// together take about half as long as converting it.
func expectedPause(conversion time.Duration) time.Duration {
	return (time.Second + conversion*3/2).Round(10 * time.Millisecond)
}

// checkPause leaves half of the shortest session timeout, which is 0 if there are no sessions, for
// the operator's commands and the clients' backoff.
func (l *checklist) checkPause(pause, shortest time.Duration) {
	switch {
	case shortest == 0:
		l.verdict(nil, "writes will pause for about %v; there are no sessions", pause)
	case pause > shortest/2:
		l.verdict(fmt.Errorf("writes would pause for about %v, more than half of the shortest session timeout, %v: "+
			"raise those clients' timeout first, or they may give up their sessions", pause, shortest), "")
	default:
		l.verdict(nil, "writes will pause for about %v; the shortest session timeout is %v", pause, shortest)
	}
}

// missingSettings reports the znodes that clients could no longer write. ZooKeeper takes both settings
// as JVM flags, so a copied zoo.cfg lacks them.
func missingSettings(r *importReport, cfg *config.Config) (err error) {
	const where = "for Quoll; if it is set with -D, pass that flag to this command too"
	if r.largestWrite > cfg.MaxBuffer {
		err = fmt.Errorf("writing %q takes %d bytes, but jute.maxbuffer is %d: set ZooKeeper's value %s",
			r.largestPath, r.largestWrite, cfg.MaxBuffer, where)
	}
	if r.Expiring > 0 && !cfg.ExtendedTypes {
		err = errors.Join(err,
			fmt.Errorf("the tree has %s, but clients could create no more: set extendedTypesEnabled=true %s",
				human.Count(r.Expiring, "TTL znode"), where))
	}
	return err
}

// unusableSchemes reports the ACL schemes, given with their numbers of znodes, that no client of a
// server with this configuration could match.
func unusableSchemes(schemes map[string]int, cfg *config.Config) error {
	var all []error
	for _, scheme := range slices.Sorted(maps.Keys(schemes)) {
		remedy := "Quoll has no such authentication provider, so change those ACLs first"
		switch {
		case cfg.SkipACL,
			scheme == zab.SchemeSASL && cfg.Login.Path() != "",
			scheme == zab.SchemeX509 && (cfg.SecureClientAddress != "" || cfg.MixedClientPort):
			continue
		case scheme == zab.SchemeSASL:
			remedy = "configure a JAAS file for Quoll; if it is set with -D, pass that flag to this command too"
		case scheme == zab.SchemeX509:
			remedy = "configure a TLS client port for Quoll"
		}
		all = append(all, fmt.Errorf("clients would lose access to %s with ACL entries of the scheme %q: %s", human.Count(schemes[scheme], "znode"), scheme, remedy))
	}
	return errors.Join(all...)
}
