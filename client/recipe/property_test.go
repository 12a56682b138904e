package recipe_test

import (
	"context"
	"errors"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"log/slog"
	"maps"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/require"

	"quoll/client"
	"quoll/client/internal/clienttest"
	"quoll/quolltest"
	transport "quoll/transport/client"
	"quoll/transport/wire"
)

// model is the data of each znode by path, followed by its permissions unless everyone has all. The
// unique parts of names are replaced by *, so a duplicate shows as concatenated data.
type model map[string]string

// scenario is a use of the API, and what the model says about it.
type scenario struct {
	calls  string // the exported functions and methods that it covers
	before model
	after  model // nil if it changes nothing
	once   bool  // it is one write, which another client may undo, and whose outcome may be unknown
	run    func(x *trial) (result any, err error)
	want   string // the result, as fmt prints it
}

// trial is one run of a scenario, in a chroot of its own.
type trial struct {
	ctx      context.Context
	w        *world
	c, other *client.Client // only c has faults
	connect  func(...client.Option) (*client.Client, error)
	buffers  [][]byte
	acls     [][]client.ACL
}

// own registers a buffer as the caller's, which scribble will overwrite.
func (x *trial) own(b []byte) []byte {
	x.buffers = append(x.buffers, b)
	return b
}

func (x *trial) data(text string) []byte { return x.own([]byte(text)) }

// acl returns an ACL that scribble will overwrite.
func (x *trial) acl() []client.ACL {
	acl := []client.ACL{{Scheme: "world", ID: "anyone", Perms: wire.PermAll &^ wire.PermWrite}}
	x.acls = append(x.acls, acl)
	return acl
}

func (x *trial) scribble() {
	for _, b := range x.buffers {
		copy(b, strings.Repeat("!", len(b)))
	}
	for _, acl := range x.acls {
		acl[0].Perms = wire.PermRead
	}
}

var (
	uniqueParts = regexp.MustCompile(`_c_[0-9a-f-]{37}|[0-9a-f]{32}|\d{10}`)
	// scaffolding are the ancestors that calls create on demand. The model leaves them out.
	scaffolding = []string{"/", "/dir", "/p", "/p/locks", "/p/leases", "/p-__lock__"}
)

// read adds the subtree at p to m.
func (x *trial) read(m model, p string) model {
	data, _, err := x.other.Get(x.ctx, p)
	if errors.Is(err, client.ErrNoNode) {
		return m
	}
	text := string(must(data, err))
	if acl, _, _ := x.other.ACL(x.ctx, p); len(acl) > 0 && acl[0].Perms != wire.PermAll {
		text += " " + acl[0].Perms.String()
	}
	if !slices.Contains(scaffolding, p) {
		m[uniqueParts.ReplaceAllString(p, "*")] += text
	}
	names, _ := x.other.Children(x.ctx, p)
	for _, name := range names {
		x.read(m, path.Join(p, name))
	}
	return m
}

// write replaces all znodes by those of m.
func (x *trial) write(m model) {
	for _, name := range must(x.other.Children(x.ctx, "/")) {
		must(0, x.other.DeleteAll(x.ctx, "/"+name))
	}
	for _, p := range slices.Sorted(maps.Keys(m)) {
		must(x.other.Create(x.ctx, p, []byte(m[p]), client.Parents()))
	}
}

// Every call gives the model's result, or says that its outcome is unknown, whichever request or
// response is lost. It takes effect at most once, even if another client has undone it meanwhile,
// and it shares no memory with its caller.
func TestEveryCallUnderEveryLoss(t *testing.T) {
	clienttest.Simulate(t, 1, func(t *testing.T, w *world) {
		link := w.Link()
		admin, _ := w.Connect()
		losses := map[string]func(...quolltest.LossOption){"request": link.LoseRequest, "response": link.LoseResponse}
		for _, s := range scenarios() {
			for what, lose := range losses {
				for _, undo := range slices.Compact([]bool{false, s.once}) {
					for skip, lost := 0, true; lost; skip++ {
						root := must(admin.Create(t.Context(), "/trial-", nil, client.Sequential()))
						x := newTrial(t, w, link, root)
						name := fmt.Sprintf("%s: %s %d is lost, undo=%t", s.calls, what, skip, undo)
						arm := func(f func()) { lose(quolltest.Skip(skip), quolltest.Meanwhile(f)) }
						lost = x.check(t, name, s, undo, arm)
						require.True(t, lost || skip > 0, "%s: nothing was lost", name)
					}
				}
			}
		}
	})
}

func newTrial(t *testing.T, w *world, link *quolltest.Link, root string) *trial {
	connect := func(servers string, opts ...client.Option) (*client.Client, error) {
		return client.Connect(t.Context(), servers+root, append(opts,
			client.WithSessionTimeout(clienttest.Timeout), client.WithLogger(slog.New(slog.DiscardHandler)),
			client.WithTransport(func(o *transport.Options) { o.Dial = w.Net.Host("app").Dial }))...)
	}
	return &trial{
		ctx: t.Context(), w: w, other: must(connect(w.ConnectString())),
		connect: func(opts ...client.Option) (*client.Client, error) { return connect(link.ConnectString(), opts...) },
	}
}

// check runs s with the loss that arm sets up, and reports whether that has occurred.
func (x *trial) check(t *testing.T, name string, s scenario, undo bool, arm func(meanwhile func())) (occurred bool) {
	defer x.other.Close(x.ctx)
	before, after := model{}, model{}
	maps.Copy(before, s.before)
	maps.Copy(after, s.after)
	if s.after == nil {
		after = before
	}
	x.write(before)
	var lost, returned, undone atomic.Bool
	arm(func() {
		lost.Store(true)
		if undo && !returned.Load() && maps.Equal(x.read(model{}, "/"), after) {
			x.write(before)
			undone.Store(true)
		}
	})
	x.c = must(x.connect())
	defer func() {
		_ = x.c.Close(x.ctx) // its request may be the one that is lost
		occurred = lost.Load()
	}()

	result, err := s.run(x)
	returned.Store(true)
	x.scribble()
	x.w.Settle() // a lost request must not take effect later either
	allowed := []model{after}
	if s.once && lost.Load() && errors.Is(err, client.ErrConnectionLoss) {
		allowed = append(allowed, before)
	} else {
		require.NoError(t, err, name)
		require.Equal(t, s.want, fmt.Sprint(result), name)
	}
	if undone.Load() {
		allowed = []model{before}
	}
	require.Contains(t, allowed, x.read(model{}, "/"), name)
	return false // the deferred call sets it
}

func TestEveryCallHasAScenario(t *testing.T) {
	var covered, exported []string
	for _, s := range scenarios() {
		covered = append(covered, strings.Fields(s.calls)...)
	}
	for _, name := range slices.Concat(must(filepath.Glob("*.go")), must(filepath.Glob("../*.go"))) {
		for _, declaration := range must(parser.ParseFile(token.NewFileSet(), name, nil, 0)).Decls {
			f, ok := declaration.(*ast.FuncDecl)
			if !ok || !f.Name.IsExported() || strings.HasSuffix(name, "_test.go") {
				continue
			}
			call := f.Name.Name
			if f.Recv != nil {
				receiver := f.Recv.List[0].Type
				if pointer, ok := receiver.(*ast.StarExpr); ok {
					receiver = pointer.X
				}
				call = fmt.Sprint(receiver, ".", call)
			}
			if ast.IsExported(call) {
				exported = append(exported, call)
			}
		}
	}
	slices.Sort(covered)
	require.ElementsMatch(t, exported, slices.Compact(covered), "add the call to scenarios")
}
