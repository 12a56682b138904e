package wire_test

import (
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"strconv"
	"testing"

	"github.com/stretchr/testify/require"

	"quoll/transport/wire"
)

// declaredOps returns the constants of type Op in op.go by name.
func declaredOps(t *testing.T) map[string]wire.Op {
	file, err := parser.ParseFile(token.NewFileSet(), "op.go", nil, 0)
	require.NoError(t, err)
	ops := map[string]wire.Op{}
	for node := range ast.Preorder(file) {
		if spec, ok := node.(*ast.ValueSpec); ok && spec.Type != nil && types.ExprString(spec.Type) == "Op" {
			n, numberErr := strconv.Atoi(types.ExprString(spec.Values[0]))
			require.NoError(t, numberErr)
			ops[spec.Names[0].Name] = wire.Op(n)
		}
	}
	require.Contains(t, ops, "OpCloseSession")
	return ops
}

// A new opcode cannot be left out of the table, the metrics or the audit log.
func TestEveryOpIsDescribed(t *testing.T) {
	for constant, op := range declaredOps(t) {
		info := op.Info()
		require.NotEmpty(t, info.Name, "%s needs a row in ops", constant)
		if op.Known() && op != wire.OpAuth && op != wire.OpSASL { // ZooKeeper has no op_count_ metric for these two
			require.NotEmpty(t, info.Metric, "%s needs a Metric", constant)
		}
		require.Equal(t, op.IsWrite(), info.Audit != "", "%s: writes, and only writes, need an Audit name", constant)
		require.Zero(t, (op + 256).Info(), "only the low byte of %s was compared", constant)
	}
}
