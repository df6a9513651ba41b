package lint

import (
	"cmp"
	"fmt"
	"go/ast"
	"go/token"
	"go/types"
	"os"
	"reflect"
	"regexp"
	"strings"
	"testing"
)

// Every field that is sent or stored has a tag, so renaming it changes no bytes. The encoded names,
// their order, options and types are those of release 0.5, apart from the listed changes.
func (p program) checkEncodings(t *testing.T) {
	surplus := make(map[string]int) // of the source over the files
	places := make(map[string][]token.Position)
	for format, library := range map[string]string{
		"json": "encoding/json", "xml": "encoding/xml", "yaml": "go.yaml.in/yaml/v3"} {
		e := encoding{program: p, t: t, format: format, library: library,
			reached: make(map[any]bool), layouts: make(map[token.Pos]string)}
		e.search()
		for at, layout := range e.layouts {
			surplus[layout]++
			places[layout] = append(places[layout], p.files.Position(at))
		}
	}
	const changes = "testdata/encodings-changes.txt"
	for _, name := range []string{"testdata/encodings-0.5.txt", changes} {
		text, err := os.ReadFile(name)
		if err != nil {
			t.Fatal(err)
		}
		for line := range strings.SplitSeq(string(text), "\n") {
			if layout, ok := strings.CutPrefix(line, "+ "); ok {
				surplus[layout]--
			} else if layout, ok := strings.CutPrefix(line, "- "); ok {
				surplus[layout]++
			}
		}
	}
	const remedy = "if old data and other releases still work, add this line to " + changes
	for layout, n := range surplus {
		if n > 0 {
			t.Errorf("an encoding is new at %v; %s:\n+ %s", places[layout], remedy, layout)
		} else if n < 0 {
			t.Errorf("an encoding is gone; %s:\n- %s", remedy, layout)
		}
	}
}

// encoding finds the structs that have a tag of one format, or reach its library. It follows
// arguments, type arguments and fields, but no results or assignments of the type any.
type encoding struct {
	program
	t               *testing.T
	format, library string
	reached         map[any]bool         // types, and variables of the type any
	layouts         map[token.Pos]string // of our structs, by their first fields
}

func (e encoding) search() {
	var steps []func()
	for path, pkg := range e.packages {
		if path == fixture {
			continue
		}
		for name, instance := range pkg.Instances {
			steps = append(steps, func() { e.followInstance(pkg.Uses[name], instance) })
		}
		for expr, value := range pkg.Types {
			switch expr := expr.(type) {
			case *ast.CallExpr:
				if f, ok := pkg.object(expr.Fun).(*types.Func); ok && len(expr.Args) > 0 {
					steps = append(steps, func() { e.followCall(pkg, f.Origin(), expr.Args) })
				}
			case *ast.StructType:
				for _, field := range expr.Fields.List {
					if field.Tag != nil && strings.Contains(field.Tag.Value, e.format+`:"`) {
						e.describe(value.Type)
					}
				}
			}
		}
	}
	for before := -1; before < len(e.reached); {
		before = len(e.reached)
		for _, step := range steps {
			step()
		}
	}
}

// object returns the declaration of b for the expressions b and a.b, and nil for others.
func (pkg checkedPackage) object(expr ast.Expr) types.Object {
	if selector, ok := expr.(*ast.SelectorExpr); ok {
		expr = selector.Sel
	}
	name, _ := expr.(*ast.Ident)
	return pkg.Uses[name]
}

func (e encoding) followCall(pkg checkedPackage, f *types.Func, args []ast.Expr) {
	params, anyType := f.Signature().Params(), types.Universe.Lookup("any").Type()
	for i, arg := range args {
		param := params.At(min(i, params.Len()-1))
		if e.reached[param] || f.Pkg().Path() == e.library && types.Identical(param.Type(), anyType) {
			if kind := e.describe(pkg.TypeOf(arg)); kind == "any" || kind == "[]any" {
				e.reached[pkg.object(arg)] = true
			}
		}
	}
}

func (e encoding) followInstance(generic types.Object, instance types.Instance) {
	params := generic.Type().(interface{ TypeParams() *types.TypeParamList }).TypeParams()
	for i := range params.Len() {
		reached := e.reached[params.At(i)]
		if named, ok := generic.Type().(*types.Named); ok {
			for method := range named.Methods() { // each declares the parameters again
				reached = reached || e.reached[method.Signature().RecvTypeParams().At(i)]
			}
		}
		if reached {
			e.describe(instance.TypeArgs.At(i))
		}
	}
}

// describe returns a type without the names that this module gives it, and records its structs.
func (e encoding) describe(t types.Type) string {
	switch t := types.Unalias(t).(type) {
	case *types.Named:
		if !strings.HasPrefix(pathOf(t), module) {
			return types.TypeString(t, (*types.Package).Name)
		}
		for _, name := range []string{"MarshalText", "Marshal" + strings.ToUpper(e.format)} {
			if method, _, _ := types.LookupFieldOrMethod(t, true, nil, name); method != nil {
				return name
			}
		}
		return e.describe(t.Origin().Underlying())
	case *types.Struct:
		if !e.reached[t] {
			e.reached[t] = true
			e.record(t)
		}
		return "struct"
	case *types.Pointer:
		return "*" + e.describe(t.Elem())
	case *types.Slice:
		return "[]" + e.describe(t.Elem())
	case *types.Array:
		return fmt.Sprintf("[%d]%s", t.Len(), e.describe(t.Elem()))
	case *types.Map:
		return "map[" + e.describe(t.Key()) + "]" + e.describe(t.Elem())
	case *types.Basic:
		return t.Name()
	case *types.TypeParam:
		e.reached[t] = true
	}
	return "any"
}

func (e encoding) record(s *types.Struct) {
	var fields []string
	for i := range s.NumFields() {
		field, tag := s.Field(i), reflect.StructTag(s.Tag(i)).Get(e.format)
		if tag == "-" || !field.Exported() && !field.Embedded() {
			continue
		}
		inner := field.Type()
		if pointer, ok := inner.(*types.Pointer); ok {
			inner = pointer.Elem()
		}
		if _, isStruct := inner.Underlying().(*types.Struct); isStruct && field.Embedded() {
			tag = cmp.Or(tag, ",inline")
		} else if namelessTag.MatchString(tag) && field.Name() != "XMLName" {
			e.t.Errorf("%s: %s needs a name in a %s tag", e.files.Position(field.Pos()), field.Name(),
				e.format)
			tag = field.Name() + tag
		}
		fields = append(fields, cmp.Or(tag, field.Name())+" "+e.describe(field.Type()))
	}
	if len(fields) > 0 {
		e.layouts[s.Field(0).Pos()] = e.format + ": " + strings.Join(fields, "; ")
	}
}

// namelessTag matches the tags with which a field is encoded under its Go name.
var namelessTag = regexp.MustCompile(`^(,(omitempty|omitzero|string|attr|flow))*$`)
