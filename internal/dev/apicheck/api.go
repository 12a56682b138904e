package main

import (
	"fmt"
	"go/constant"
	"go/types"
	"regexp"
	"strings"
)

// api is the exported surface of some packages.
type api struct {
	features []feature
	aliases  map[string]string // the type that each exported alias stands for
}

// feature is one fact about an exported name that its users can rely on.
type feature struct {
	pkg, name string
	member    string // the field or method that it is about, if any
	text      string
}

// String returns the feature's line in api.txt.
func (f feature) String() string { return fmt.Sprintf("%s %s: %s\n", f.pkg, f.name, f.text) }

// String returns the features in the format of api.txt.
func (a api) String() string {
	var text strings.Builder
	for _, f := range a.features {
		text.WriteString(f.String())
	}
	return text.String()
}

func describe(packages []*types.Package) api {
	a := api{aliases: map[string]string{}}
	for _, p := range packages {
		for _, name := range p.Scope().Names() {
			o := p.Scope().Lookup(name)
			if !o.Exported() {
				continue
			}
			if t, ok := o.(*types.TypeName); ok && t.IsAlias() {
				a.aliases[p.Name()+"."+name] = typeString(t.Type())
			}
			for _, f := range features(o) {
				f.pkg, f.name = p.Path(), name
				a.features = append(a.features, f)
			}
		}
	}
	return a
}

var qualifiedName = regexp.MustCompile(`\w+\.\w+`)

// missing returns the lines of an older API that a no longer has.
func (a api) missing(old string) (lost []string) {
	has := map[string]bool{}
	for _, f := range a.features {
		has[f.String()] = true
	}
	for line := range strings.Lines(old) {
		moved := qualifiedName.ReplaceAllStringFunc(line, func(name string) string {
			if target, ok := a.aliases[name]; ok {
				return target
			}
			return name
		})
		if !has[moved] {
			lost = append(lost, line)
		}
	}
	return lost
}

// features lists what a user of o can rely on. Adding a feature breaks nobody.
func features(o types.Object) []feature {
	switch o := o.(type) {
	case *types.Const:
		if o.Val().Kind() == constant.String { // often a message, which may be reworded
			return []feature{{text: "const " + typeString(o.Type())}}
		}
		return []feature{{text: "const " + typeString(o.Type()) + " = " + o.Val().ExactString()}}
	case *types.Var:
		return []feature{{text: "var " + typeString(o.Type())}}
	case *types.TypeName:
		return typeFeatures(o.Type())
	default:
		return []feature{{text: typeString(o.Type())}}
	}
}

func typeFeatures(t types.Type) (all []feature) {
	switch u := t.Underlying().(type) {
	case *types.Interface: // one feature, because a new method breaks its implementations
		var methods []string
		for m := range u.Methods() {
			methods = append(methods, method(m))
		}
		return []feature{{text: "interface{" + strings.Join(methods, "; ") + "}"}}
	case *types.Struct:
		all = append(all, feature{text: "struct"})
		if types.Comparable(t) {
			all = append(all, feature{text: "comparable"})
		}
		for f := range u.Fields() {
			if f.Exported() {
				all = append(all, feature{member: f.Name(), text: "field " + f.Name() + " " + typeString(f.Type())})
			}
		}
	default:
		all = append(all, feature{text: "type " + typeString(u)})
	}
	byValue := types.NewMethodSet(t)
	for m := range types.NewMethodSet(types.NewPointer(t)).Methods() {
		if o := m.Obj(); o.Exported() {
			all = append(all, feature{member: o.Name(), text: "method " + method(o)})
			if byValue.Lookup(o.Pkg(), o.Name()) != nil {
				all = append(all, feature{member: o.Name(), text: "value has " + o.Name()})
			}
		}
	}
	return all
}

func method(m types.Object) string {
	return m.Name() + strings.TrimPrefix(typeString(m.Type()), "func")
}

// typeString prints a type without aliases and parameter names.
func typeString(t types.Type) string {
	switch t := types.Unalias(t).(type) {
	case *types.Pointer:
		return "*" + typeString(t.Elem())
	case *types.Slice:
		return "[]" + typeString(t.Elem())
	case *types.Map:
		return "map[" + typeString(t.Key()) + "]" + typeString(t.Elem())
	case *types.Signature:
		params := tupleString(t.Params())
		if t.Variadic() {
			params += "..."
		}
		return strings.TrimSpace("func(" + params + ") " + tupleString(t.Results()))
	default:
		return types.TypeString(t, (*types.Package).Name)
	}
}

func tupleString(t *types.Tuple) string {
	var all []string
	for v := range t.Variables() {
		all = append(all, typeString(v.Type()))
	}
	return strings.Join(all, ", ")
}
