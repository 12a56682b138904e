package cli

import (
	"context"
	"fmt"
	"math"
	"strings"
	"time"

	"quoll/transport/client"
)

// Target holds the client flags: which servers a command connects to, and with which credentials.
type Target struct {
	Server  []string      `env:"QUOLL_SERVER" default:"127.0.0.1:2181" placeholder:"HOST:PORT" help:"Servers to try, in random order. A path after the last one is a chroot, as in a:2181,b:2181/app."`
	Timeout time.Duration `default:"10s" help:"Timeout for the command, and session timeout."`
	OutputFlags
	AccessFlags
}

// OutputFlags select the output format.
type OutputFlags struct {
	Output string `short:"o" enum:"text,json" default:"text" help:"Output format: text or json."`
	JSON   bool   `name:"json" help:"Same as --output json."`
}

// WantsJSON reports whether either flag selects JSON.
func (f *OutputFlags) WantsJSON() bool { return f.JSON || f.Output == "json" }

// AfterApply is called by the command line's parser.
func (f *OutputFlags) AfterApply() error {
	if f.JSON {
		f.Output = "json"
	}
	return nil
}

// AfterApply is called by the command line's parser.
func (t *Target) AfterApply() error { return t.FromEnvironment() }

// Options returns the session options, or an error if the flags are invalid.
func (t *Target) Options() (client.Options, error) {
	servers, root, err := client.ParseServers(strings.Join(t.Server, ","))
	if err != nil {
		return client.Options{}, fmt.Errorf("--server: %w", err)
	}
	if t.Timeout <= 0 {
		return client.Options{}, fmt.Errorf("--timeout %v: must be positive", t.Timeout)
	}
	opts, err := t.Identities()
	opts.Servers = servers
	opts.Root = root
	opts.SessionTimeout = t.Timeout
	opts.Shuffle = true
	opts.MaxRetryPause = min(time.Second, t.Timeout/10)
	opts.ExpireLocally = true
	opts.MaxFrame = math.MaxInt32 // one list of children may be as large as the tree
	return opts, err
}

// Validate is called by the command line's parser.
func (t *Target) Validate() error {
	_, err := t.Options()
	return err
}

// CheckChroot applies CheckFinalSlash to the chroot. Commands that write call it.
func (t *Target) CheckChroot() error {
	_, chroot, _ := strings.Cut(strings.Join(t.Server, ","), "/")
	if err := CheckFinalSlash("/" + strings.TrimSpace(chroot)); err != nil {
		return fmt.Errorf("--server: the chroot %w", err)
	}
	return nil
}

// With runs f in a new session and closes it afterwards. --timeout limits the whole call.
func (t *Target) With(c *Console, f func(ctx context.Context, s *client.Client) error) error {
	return t.Within(c, t.Timeout, f)
}

// Within is like With but takes its own overall limit; 0 means none. It suits commands that send a
// request per znode: --timeout then applies to connecting and to each request.
func (t *Target) Within(c *Console, limit time.Duration, f func(ctx context.Context, s *client.Client) error) error {
	opts, err := t.Options()
	if err != nil {
		return err
	}
	ctx := c.Ctx
	if limit > 0 {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, limit)
		defer cancel()
	}
	s, err := t.Dial(ctx, c, opts)
	if err != nil {
		return err
	}
	err = f(ctx, s)
	// Always close the session, so that a polling script does not leak one per call. If that fails,
	// the session expires, and the result of f stands.
	_ = t.Close(ctx, s)
	return c.Explain(t, err)
}

// Dial opens a session with opts, which come from Options, and explains a failure.
func (t *Target) Dial(ctx context.Context, c *Console, opts client.Options) (s *client.Client, err error) {
	opts.TLS, err = t.CredentialsFor(opts.Servers...)
	if err != nil {
		return nil, err
	}
	opts.Dial = c.Dialer()
	s, err = client.Dial(ctx, opts)
	if err != nil {
		return nil, c.Explain(t, t.Refused(err))
	}
	return s, nil
}

// Close closes a session within --timeout, even if ctx is done.
func (t *Target) Close(ctx context.Context, s *client.Client) error {
	ctx, done := context.WithTimeout(context.WithoutCancel(ctx), t.Timeout)
	defer done()
	return s.Close(ctx)
}
