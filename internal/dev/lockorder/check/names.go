package check

import (
	"cmp"
	"go/ast"
	"go/token"
	"go/types"
	"slices"
	"strings"
)

// modulePrefix is left out of the names of classes.
const modulePrefix = "quoll/"

// position is a line of source. Stack traces have no columns.
type position struct {
	file string
	line int
}

// lockName is the field or variable through which a call reaches its lock.
type lockName struct {
	name string

	// indirect is set for a pointer or an interface, through which the same lock may have several
	// names. A cycle that used two of them would go unnoticed.
	indirect bool
}

// siteIndex lists, for each line of some packages, what the calls on it may lock.
type siteIndex struct {
	names map[position][]lockName
	ours  map[string]bool // by file
}

func indexSites(positions *token.FileSet, packages []*sourcePackage) *siteIndex {
	index := &siteIndex{names: map[position][]lockName{}, ours: map[string]bool{}}
	for _, p := range packages {
		for _, file := range p.syntax {
			index.ours[positions.Position(file.Pos()).Filename] = p.ours()
			for _, declaration := range file.Decls {
				index.addCalls(positions, namer{p.info, declaration})
			}
		}
	}
	return index
}

func (x *siteIndex) addCalls(positions *token.FileSet, n namer) {
	for node := range ast.Preorder(n.declaration) {
		call, ok := node.(*ast.CallExpr)
		if !ok {
			continue
		}
		paren := positions.Position(call.Lparen)
		at := position{paren.Filename, paren.Line}
		if name, found := n.lockedBy(call); found && !slices.Contains(x.names[at], name) {
			x.names[at] = append(x.names[at], name)
		}
	}
}

// namer names the locks in one top-level declaration.
type namer struct {
	info        *types.Info
	declaration ast.Decl
}

var lockingMethods = []string{"Lock", "RLock", "TryLock", "TryRLock", "Do"}

// lockedBy names the lock that a call takes, if it calls one of the lockingMethods of package sync.
func (n namer) lockedBy(call *ast.CallExpr) (name lockName, found bool) {
	selector, ok := call.Fun.(*ast.SelectorExpr)
	if !ok || !slices.Contains(lockingMethods, selector.Sel.Name) {
		return lockName{}, false
	}
	method := n.info.Selections[selector]
	if method == nil || method.Obj().Pkg().Path() != "sync" {
		return lockName{}, false
	}
	embedding := method.Index()[:len(method.Index())-1]
	if len(embedding) == 0 {
		return n.variable(selector.X)
	}
	embedded := fieldName(method.Recv(), embedding)
	if embedded.name == tlsHalfLock {
		return n.variable(selector.X)
	}
	return embedded, true
}

// variable names the field or variable that an expression denotes.
func (n namer) variable(expression ast.Expr) (name lockName, found bool) {
	switch e := ast.Unparen(expression).(type) {
	case *ast.SelectorExpr:
		selection := n.info.Selections[e]
		if selection == nil {
			return n.variable(e.Sel) // qualified by a package
		}
		if selection.Kind() != types.FieldVal {
			return lockName{}, false
		}
		return fieldName(selection.Recv(), selection.Index()), true
	case *ast.Ident:
		v, ok := n.info.Uses[e].(*types.Var)
		if !ok {
			return lockName{}, false
		}
		return lockName{n.scopeOf(v) + "." + v.Name(), isIndirect(v.Type())}, true
	default:
		return lockName{}, false
	}
}

// scopeOf names the package of a global variable, or the function of a local one.
func (n namer) scopeOf(v *types.Var) string {
	function, ok := n.declaration.(*ast.FuncDecl)
	if !ok || v.Parent() == v.Pkg().Scope() {
		return packageName(v.Pkg())
	}
	if function.Recv == nil {
		return packageName(v.Pkg()) + "." + function.Name.Name
	}
	receiver := strings.TrimPrefix(types.ExprString(function.Recv.List[0].Type), "*")
	return packageName(v.Pkg()) + "." + receiver + "." + function.Name.Name
}

// fieldName follows a path of field indexes from t. It names the last field after the struct that
// declares it, so that embedding does not give a lock a second name.
func fieldName(t types.Type, path []int) lockName {
	var owner string
	var field *types.Var
	for _, i := range path {
		if pointer, ok := t.Underlying().(*types.Pointer); ok {
			t = pointer.Elem()
		}
		field = t.Underlying().(*types.Struct).Field(i)
		owner = packageName(field.Pkg()) + "." + cmp.Or(typeName(t), "struct")
		t = field.Type()
	}
	return lockName{owner + "." + field.Name(), isIndirect(t)}
}

// typeName returns the name of a type without its type arguments, or "" if it has none.
func typeName(t types.Type) string {
	if named, ok := types.Unalias(t).(*types.Named); ok {
		return named.Obj().Name()
	}
	return ""
}

func isIndirect(t types.Type) bool {
	_, isPointer := t.Underlying().(*types.Pointer)
	return isPointer || types.IsInterface(t)
}

func packageName(p *types.Package) string { return strings.TrimPrefix(p.Path(), modulePrefix) }
