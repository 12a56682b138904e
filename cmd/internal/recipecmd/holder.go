package recipecmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"strconv"
	"time"

	"github.com/alecthomas/kong"

	"quoll/client/recipe"
	"quoll/cmd/internal/cli"
	"quoll/cmd/internal/supervise"
)

// Exit codes of lock and elect. Like those of timeout(1), they are ones that commands rarely use.
const (
	exitBusy = 124 // --wait has elapsed
	exitLost = 125 // the lock was lost
)

// Holder is what lock and elect have in common. The parser calls the hooks of exported types only.
type Holder struct {
	cli.Target
	Name    string        `help:"Name that other clients see in this contender's znode. Default: HOST:PID."`
	Grace   time.Duration `default:"500ms" help:"Time from SIGTERM to SIGKILL when the lock is lost. Keep it below 1/15 of the session timeout."`
	Kazoo   bool          `help:"Use kazoo's znode layout instead of Curator's."`
	Path    cli.ZnodePath `arg:"" help:"Znode under which the contenders queue. It is created if necessary."`
	Command Argv          `arg:"" optional:"" passthrough:"partial" help:"Command to run, after --. Without one, print the fencing token and hold until interrupted."`
}

// Validate is called by the command line's parser.
func (h *Holder) Validate(parsed *kong.Context) error {
	if h.Grace < 0 {
		return fmt.Errorf("--grace %v: must not be negative", h.Grace)
	}
	return cmp.Or(validate(parsed, h.Path, h.Command), h.Target.Validate())
}

func (h *Holder) name() string {
	if h.Name != "" {
		return h.Name
	}
	host, _ := os.Hostname() // the process ID is better than nothing
	return host + ":" + strconv.Itoa(os.Getpid())
}

func (h *Holder) options() []recipe.Option {
	opts := []recipe.Option{recipe.WithData([]byte(h.name()))}
	if h.Kazoo {
		opts = append(opts, recipe.WithKazooLayout())
	}
	return opts
}

// holding is a holder in JSON output. The token is a string because it exceeds the precision of a
// JSON number. Both fields are absent if there is no holder.
type holding struct {
	Name  string `json:"name,omitempty"`
	Token int64  `json:"token,omitempty,string"`
}

// hold runs the command, or waits for an interrupt, and then releases the lease.
func (h *Holder) hold(c *cli.Console, lease *recipe.Lease) (err error) {
	token := strconv.FormatInt(lease.Token(), 10)
	switch {
	case lease.Context().Err() != nil:
	case len(h.Command) > 0:
		if h.Grace > h.Timeout/15 {
			fmt.Fprintf(c.Err, "quoll: warning: with --grace %v the command may still be running when the next holder starts; "+
				"lower it, or raise --timeout to %v\n", h.Grace, 15*h.Grace)
		}
		err = run(lease.Context(), c, supervise.Command{
			Args: h.Command, In: c.In, Grace: h.Grace, Env: []string{"QUOLL_FENCING_TOKEN=" + token, "QUOLL_ZNODE=" + lease.Path()},
		})
	default:
		if h.Output == "json" {
			err = c.JSONLine(holding{h.name(), lease.Token()})
		} else {
			err = c.Printf("%s\n", token)
		}
		if err == nil {
			select {
			case <-c.Ctx.Done():
			case <-lease.Context().Done():
			}
		}
	}
	lost := context.Cause(lease.Context())
	if lost == nil { // otherwise no server may be reachable, and closing the session is enough
		ctx, cancel := context.WithTimeout(context.WithoutCancel(c.Ctx), h.Timeout)
		defer cancel()
		lost = lease.Release(ctx)
	}
	if errors.Is(lost, recipe.ErrLost) {
		return fail(c, exitLost, fmt.Errorf("%s %s: %s", c.Command, h.Path, cli.Plain(lost)))
	}
	return err
}
