package opscmd

import (
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"quoll/cmd/internal/cli"
	"quoll/cmd/internal/opscmd/top"
)

// topCmd shows the load on servers as it happens. It also works with Apache ZooKeeper.
type topCmd struct {
	severalServers
	Every   time.Duration `default:"2s" help:"Sampling interval."`
	Once    bool          `help:"Print one table and exit. This is the default when the output is not a terminal."`
	JSON    bool          `name:"json" help:"Print one sample as JSON and exit."`
	Rows    int           `default:"10" help:"Rows per list when the output is not a terminal."`
	Watches bool          `help:"Show the number of watches per client. This can be slow on a server with very many watches."`
}

// Validate is called by the command line's parser.
func (t *topCmd) Validate() error {
	if t.Every < 100*time.Millisecond {
		return fmt.Errorf("--every %v: must be at least 100ms", t.Every)
	}
	return t.severalServers.Validate()
}

// topReading is one sample of one server.
type topReading struct {
	top.Reading
	err     error    // nil: it serves clients
	refused []string // words
	cuts    []string // why responses were not read to their end
}

// Run performs the command.
func (t *topCmd) Run(c *cli.Console) error {
	found, err := t.targets(c)
	if err != nil {
		return err
	}
	servers := found.servers
	if !t.Once && !t.JSON {
		if s, ctx, leave, ok := openScreen(c); ok {
			defer leave()
			asks := *c
			asks.Ctx = ctx
			return t.live(&asks, s, servers, found.missing)
		}
	}
	before, err := t.look(c, servers)
	if err != nil {
		return err
	}
	now := before
	if serving(before) > 0 {
		now, err = t.next(c, servers)
		if err != nil {
			return err
		}
		usage := top.Compare(readings(before), readings(now))
		if t.JSON {
			err = json.NewEncoder(cli.Inert(c.Out)).Encode(usage)
		} else {
			err = c.Printf("%s", usage.Table(t.Rows))
		}
		if err != nil {
			return err
		}
	}
	for _, note := range t.notes(now) {
		fmt.Fprintln(c.Err, note)
	}
	found.report(c)
	return found.outcome(c, serving(now))
}

// live refreshes the display until the user quits.
func (t *topCmd) live(c *cli.Console, s *screen, servers, missing []string) error {
	title := fmt.Sprintf("%s, every %v. Press q to quit.\n\n", strings.Join(servers, ","), t.Every)
	if err := s.show(title); err != nil {
		return err
	}
	before, err := t.look(c, servers)
	for err == nil {
		var now []topReading
		now, err = t.next(c, servers)
		if err != nil {
			break
		}
		usage := top.Compare(readings(before), readings(now))
		notes := strings.Join(slices.Concat(missing, t.notes(now), []string{""}), "\n")
		height, _ := s.size()
		page := ""
		for rows := height; rows > 0; rows-- { // as many as fit
			page = title + notes + usage.Table(rows)
			if strings.Count(page, "\n") < height {
				break
			}
		}
		err = s.show(page)
		if err != nil {
			return err
		}
		before = now
	}
	if c.Ctx.Err() != nil {
		return nil // the normal way to quit
	}
	return err
}

// next waits for the interval and takes another sample.
func (t *topCmd) next(c *cli.Console, servers []string) ([]topReading, error) {
	select {
	case <-c.Ctx.Done():
		return nil, c.Ctx.Err()
	case <-time.After(t.Every):
		return t.look(c, servers)
	}
}

// topStart is the origin of the samples' timestamps.
var topStart = time.Now()

// look samples all servers.
func (t *topCmd) look(c *cli.Console, servers []string) ([]topReading, error) {
	return askAll(c, servers, func(server string) topReading {
		r := topReading{Server: server, At: time.Since(topStart).Seconds()}
		words := []struct {
			word string
			take func(string)
		}{{"srvr", r.Srvr}, {"cons", r.Cons}, {"mntr", r.Mntr}, {"wchc", r.Wchc}}
		if !t.Watches {
			words = words[:len(words)-1]
		}
		for _, w := range words {
			response, err := t.ask(c, server, w.word)
			part, isPartial := t.partialResponse(w.word, err)
			switch {
			case isPartial && r.Mode != "":
				r.Partial, r.cuts = true, append(r.cuts, part.why)
				if w.word != "wchc" { // a part of it would understate the counts
					w.take(part.lines)
				}
			case errors.Is(err, errWordRefused):
				r.refused = append(r.refused, w.word)
				continue
			case err != nil:
				r.err = err
			default:
				w.take(response)
			}
			if r.Mode == "" && r.err == nil {
				r.err = errors.New(strings.TrimSpace(response))
			}
			if r.err != nil {
				r.Mode = ""
				return r
			}
		}
		return r
	})
}

func readings(all []topReading) (out []top.Reading) {
	for i := range all {
		out = append(out, all[i].Reading)
	}
	return out
}

func serving(all []topReading) (n int) {
	for i := range all {
		if all[i].err == nil {
			n++
		}
	}
	return n
}

// notes lists the servers that did not respond, and the responses that are missing or incomplete.
func (t *topCmd) notes(all []topReading) (notes []string) {
	for i := range all {
		r := &all[i]
		if r.err != nil {
			notes = append(notes, fmt.Sprintf("%s: %s", r.Server, cli.Printable(cli.Plain(r.err))))
		}
		for _, why := range r.cuts {
			notes = append(notes, fmt.Sprintf("%s: %s, so the output is incomplete", r.Server, why))
		}
		if len(r.refused) > 0 {
			notes = append(notes, fmt.Sprintf("%s: refuses %s, so the output is incomplete: extend 4lw.commands.whitelist in its zoo.cfg",
				r.Server, strings.Join(r.refused, " and ")))
		}
	}
	return notes
}
