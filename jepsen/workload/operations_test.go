package workload

import (
	"math/rand/v2"
	"testing"

	"github.com/stretchr/testify/require"

	"quoll/jepsen/history"
	"quoll/transport/wire"
)

func TestRequiredOperationsSuffice(t *testing.T) {
	for _, name := range Names() {
		r := rand.New(rand.NewPCG(1, 1))
		required, optional := Operations(name)
		c := Sized(name, 1, 2000, r)[0]
		Omit([]Client{c}, optional)
		res := &history.Result{Path: "/" + name + "/n-0000000001", Children: []string{"n-0000000001"}, Data: []byte("0")}
		for op, _, ok := c.Next(r); ok; op, _, ok = c.Next(r) {
			if c.Done(&op, res, !chance(r, 10)); op.Kind == wire.OpCloseSession {
				c.Lost()
			} else {
				require.Contains(t, required, op.Kind, name)
			}
		}
	}
}
