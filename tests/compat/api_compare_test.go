//go:build compat

package compat

import (
	"fmt"
	"go/types"
	"iter"
	"maps"
	"reflect"
	"slices"
	"strings"
)

// growingConstants are the exported constants whose value may change, each with the reason.
var growingConstants = map[string]string{
	"./cluster/journal.VersionNewest": "it names the newest batch version, so each new version raises it",
}

// apiComparison finds the changes that break a program outside the module. Its rules are those of golang.org/x/exp/apidiff.
// That tool identifies a type of another package by its name, so it neither accepts an alias nor looks behind one.
type apiComparison struct {
	successors map[*types.Named]*types.Named // what each released type of the module has become
	reached    []reachedType                 // the same types, in the order in which they were found
	breaks     []string
}

// reachedType is a released type with a name by which programs reach it, such as that of an alias or a field.
type reachedType struct {
	name     string
	released *types.Named
}

// apiBreaks returns the incompatible changes from one version of the module to another.
func apiBreaks(released, current goAPI) []string {
	c := apiComparison{successors: make(map[*types.Named]*types.Named)}
	// Type names come first, so that a signature that uses another type is not taken for the renaming of a type.
	for _, typeNames := range []bool{true, false} {
		for _, path := range slices.Sorted(maps.Keys(released)) {
			if current[path] == nil {
				c.report(path, "removed")
				continue
			}
			for _, name := range released[path].Names() {
				old := released[path].Lookup(name)
				if _, isType := old.(*types.TypeName); old.Exported() && isType == typeNames {
					c.object(path+"."+name, old, current[path].Lookup(name))
				}
			}
		}
	}
	for i := 0; i < len(c.reached); i++ { // members reach further types
		c.members(c.reached[i].name, c.reached[i].released)
	}
	c.implementations()
	return slices.Compact(slices.Sorted(slices.Values(c.breaks)))
}

func (c *apiComparison) report(name, format string, args ...any) {
	c.breaks = append(c.breaks, name+": "+fmt.Sprintf(format, args...))
}

// object compares a declaration, a field or a method.
func (c *apiComparison) object(name string, old, now types.Object) {
	_, wasFunc := old.(*types.Func)
	variable, isVar := now.(*types.Var)
	switch {
	case now == nil:
		c.report(name, "removed")
	case reflect.TypeOf(old) != reflect.TypeOf(now) && !(wasFunc && isVar && !variable.IsField()):
		c.report(name, "changed from %s to %s", old, now)
	default:
		same := c.sameOrReport(name, old.Type(), now.Type())
		if old, ok := old.(*types.Const); ok && same && growingConstants[name] == "" {
			if value := now.(*types.Const).Val(); old.Val().ExactString() != value.ExactString() {
				c.report(name, "value changed from %s to %s", old.Val(), value)
			}
		}
	}
}

func (c *apiComparison) sameOrReport(name string, old, now types.Type) bool {
	same := c.same(name, old, now)
	if !same {
		c.report(name, "changed from %s to %s", types.TypeString(old, (*types.Package).Name), types.TypeString(now, (*types.Package).Name))
	}
	return same
}

// members compares a defined type with its successor.
func (c *apiComparison) members(name string, old *types.Named) {
	now := c.successors[old]
	if !c.sameParameters(name, old.TypeParams(), now.TypeParams()) {
		c.report(name, "type parameters changed")
	}
	switch was := old.Underlying().(type) {
	case *types.Struct:
		c.fields(name, old, now)
	case *types.Interface:
		is, ok := now.Underlying().(*types.Interface)
		if !ok || !c.sameTerms(name, was, is) {
			c.sameOrReport(name, was, now.Underlying())
			return
		}
		for m := range is.Methods() {
			if !sealed(was) && method(old, m.Name()) == nil {
				c.report(name+"."+m.Name(), "added")
			}
		}
	default:
		c.sameOrReport(name, was, now.Underlying())
	}
	for _, receivers := range [][2]types.Type{{old, now}, {types.NewPointer(old), types.NewPointer(now)}} {
		for m := range types.NewMethodSet(receivers[0]).Methods() {
			if m := m.Obj(); m.Exported() {
				c.object(name+"."+m.Name(), m, method(receivers[1], m.Name()))
			}
		}
	}
}

// method returns an exported method from a type's method set, or nil.
func method(receiver types.Type, name string) types.Object {
	if found := types.NewMethodSet(receiver).Lookup(nil, name); found != nil {
		return found.Obj()
	}
	return nil
}

// fields compares the exported fields of a struct, promoted ones too.
func (c *apiComparison) fields(name string, old, now *types.Named) {
	if _, ok := now.Underlying().(*types.Struct); !ok {
		c.report(name, "is no longer a struct")
		return
	}
	if types.Comparable(old) && !types.Comparable(now) {
		c.report(name, "is no longer comparable")
	}
	for _, field := range fieldNames(old, nil) {
		was, oldPath, _ := types.LookupFieldOrMethod(old, true, nil, field)
		if _, selectable := was.(*types.Var); !selectable {
			continue
		}
		is, path, _ := types.LookupFieldOrMethod(now, true, nil, field)
		if c.object(name+"."+field, was, is); is != nil && len(oldPath) == 1 && len(path) > 1 {
			c.report(name+"."+field, "is promoted, so a literal cannot set it")
		}
	}
}

// fieldNames returns the exported field names of a struct and of those that it embeds.
func fieldNames(of types.Type, parents []*types.Struct) (names []string) {
	if pointer, ok := types.Unalias(of).(*types.Pointer); ok {
		of = pointer.Elem()
	}
	s, ok := of.Underlying().(*types.Struct)
	if !ok || slices.Contains(parents, s) {
		return nil
	}
	for f := range s.Fields() {
		if f.Exported() {
			names = append(names, f.Name())
		}
		if f.Embedded() {
			names = append(names, fieldNames(f.Type(), append(parents, s))...)
		}
	}
	return names
}

// sealed reports whether an interface has an unexported method. Programs cannot implement it, so it may gain methods.
func sealed(i *types.Interface) bool {
	return slices.ContainsFunc(slices.Collect(i.Methods()), func(m *types.Func) bool { return !m.Exported() })
}

// implementations checks that types still implement the sealed interfaces. For other interfaces, the methods show it.
func (c *apiComparison) implementations() {
	for _, i := range c.reached {
		was, wasInterface := i.released.Underlying().(*types.Interface)
		is, isInterface := c.successors[i.released].Underlying().(*types.Interface)
		if !wasInterface || !isInterface || !sealed(was) {
			continue
		}
		for _, t := range c.reached {
			old, now := t.released, c.successors[t.released]
			if types.Implements(old, was) && !types.Implements(now, is) ||
				types.Implements(types.NewPointer(old), was) && !types.Implements(types.NewPointer(now), is) {
				c.report(t.name, "no longer implements %s", i.name)
			}
		}
	}
}

// same reports whether two types are identical, once each defined type of the module is replaced by its successor.
func (c *apiComparison) same(name string, old, now types.Type) bool {
	old, now = types.Unalias(old), types.Unalias(now)
	if reflect.TypeOf(old) != reflect.TypeOf(now) {
		return false
	}
	switch old := old.(type) {
	case *types.Named:
		now := now.(*types.Named)
		return c.succeeds(name, old.Origin(), now.Origin()) && c.sameTypes(name, old.TypeArgs().Types(), now.TypeArgs().Types())
	case *types.TypeParam:
		return old.Index() == now.(*types.TypeParam).Index()
	case *types.Pointer:
		return c.same(name, old.Elem(), now.(*types.Pointer).Elem())
	case *types.Slice:
		return c.same(name, old.Elem(), now.(*types.Slice).Elem())
	case *types.Array:
		return old.Len() == now.(*types.Array).Len() && c.same(name, old.Elem(), now.(*types.Array).Elem())
	case *types.Chan:
		return old.Dir() == now.(*types.Chan).Dir() && c.same(name, old.Elem(), now.(*types.Chan).Elem())
	case *types.Map:
		return c.same(name, old.Key(), now.(*types.Map).Key()) && c.same(name, old.Elem(), now.(*types.Map).Elem())
	case *types.Tuple:
		return equal(old.Variables(), now.(*types.Tuple).Variables(), func(a, b *types.Var) bool { return c.same(name, a.Type(), b.Type()) })
	case *types.Signature:
		now := now.(*types.Signature)
		return old.Variadic() == now.Variadic() && c.sameParameters(name, old.TypeParams(), now.TypeParams()) &&
			c.same(name, old.Params(), now.Params()) && c.same(name, old.Results(), now.Results())
	case *types.Struct:
		now, i := now.(*types.Struct), -1
		return equal(old.Fields(), now.Fields(), func(a, b *types.Var) bool {
			i++
			return a.Name() == b.Name() && a.Embedded() == b.Embedded() && old.Tag(i) == now.Tag(i) && c.same(name, a.Type(), b.Type())
		})
	case *types.Interface:
		now := now.(*types.Interface)
		return c.sameTerms(name, old, now) &&
			equal(old.Methods(), now.Methods(), func(a, b *types.Func) bool { return a.Name() == b.Name() && c.same(name, a.Type(), b.Type()) })
	case *types.Union:
		return equal(old.Terms(), now.(*types.Union).Terms(), func(a, b *types.Term) bool { return a.Tilde() == b.Tilde() && c.same(name, a.Type(), b.Type()) })
	}
	return types.Identical(old, now)
}

// succeeds reports whether a defined type takes the place of a released one. The first type that is found in the place
// of one of the module's is its successor, wherever it is declared and whatever it is called there.
func (c *apiComparison) succeeds(name string, old, now *types.Named) bool {
	if from := old.Obj().Pkg(); from == nil || !strings.HasPrefix(from.Path(), modulePrefix) {
		return old.String() == now.String()
	}
	if c.successors[old] == nil {
		c.successors[old], c.reached = now, append(c.reached, reachedType{name, old})
	}
	return c.successors[old] == now
}

func (c *apiComparison) sameTypes(name string, old, now iter.Seq[types.Type]) bool {
	return equal(old, now, func(a, b types.Type) bool { return c.same(name, a, b) })
}

func (c *apiComparison) sameParameters(name string, old, now *types.TypeParamList) bool {
	return equal(old.TypeParams(), now.TypeParams(), func(a, b *types.TypeParam) bool { return c.same(name, a.Constraint(), b.Constraint()) })
}

// sameTerms compares what constraints demand besides methods, such as ~int | ~string.
func (c *apiComparison) sameTerms(name string, old, now *types.Interface) bool {
	return old.IsMethodSet() && now.IsMethodSet() || c.sameTypes(name, old.EmbeddedTypes(), now.EmbeddedTypes())
}

func equal[T any](a, b iter.Seq[T], eq func(T, T) bool) bool {
	return slices.EqualFunc(slices.Collect(a), slices.Collect(b), eq)
}
