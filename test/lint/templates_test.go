package lint

import (
	"go/ast"
	"go/constant"
	"go/types"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"text/template/parse"
)

// Every field and method that a page names exists, even in a branch that no test renders. The input
// of a page has the type that the program passes along with the page's name.
func (p program) checkTemplates(t *testing.T) {
	console := p.parseTemplates(t, "feature/console", "templates")
	view := console.pkg.Scope().Lookup("view").Type()
	console.eachPage("show", 0, func(name string, data operand) {
		console.use("layout.html", "parts.html", name+".html")
		console.call("page", operand{view, map[string]operand{"Data": data}})
	})
	gateway := p.parseTemplates(t, "gateway/pages", "html")
	gateway.use(slices.Collect(maps.Keys(gateway.files))...)
	gateway.eachPage("render", 1, gateway.call)
}

// operand is the type of a value in a template. It is empty if that is unknown.
type operand struct {
	types.Type
	entries map[string]operand // of a map[string]any, or the fields of the type any
}

// scope has the variables of a template, and its dot under the name ".".
type scope map[string]operand

type templateSet struct {
	t         *testing.T
	pkg       checkedPackage
	files     map[string]map[string]*parse.Tree
	inUse     map[string]*parse.Tree
	called    map[*parse.Tree]bool
	functions map[string]operand
}

func (p program) parseTemplates(t *testing.T, path, folder string) *templateSet {
	s := &templateSet{t: t, pkg: p.packages[module+"/"+path], called: make(map[*parse.Tree]bool),
		files: make(map[string]map[string]*parse.Tree)}
	files, _ := filepath.Glob(filepath.Join(s.pkg.dir, folder, "*.html"))
	if len(files) == 0 {
		t.Fatalf("%s has no templates", path)
	}
	for _, file := range files {
		tree := parse.New(filepath.Base(file))
		tree.Mode = parse.SkipFuncCheck
		s.files[tree.Name] = make(map[string]*parse.Tree)
		text, err := os.ReadFile(file)
		if err == nil {
			_, err = tree.Parse(string(text), "", "", s.files[tree.Name])
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	for expr, value := range s.pkg.Types {
		if _, ok := expr.(*ast.CompositeLit); ok && value.Type.String() == "html/template.FuncMap" {
			s.functions = s.operandOf(expr).entries
		}
	}
	return s
}

func (s *templateSet) operandOf(expr ast.Expr) operand {
	literal, isLiteral := expr.(*ast.CompositeLit)
	if _, isMap := s.pkg.TypeOf(expr).Underlying().(*types.Map); !isMap || !isLiteral {
		return operand{Type: s.pkg.TypeOf(expr)}
	}
	entries := make(map[string]operand)
	for _, element := range literal.Elts {
		pair := element.(*ast.KeyValueExpr)
		entries[constant.StringVal(s.pkg.Types[pair.Key].Value)] = s.operandOf(pair.Value)
	}
	return operand{entries: entries}
}

// eachPage calls check for each call of the method that renders pages. Those calls must reach every
// template. The argument nameAt of the method is the page's name, and the last one is its input.
func (s *templateSet) eachPage(method string, nameAt int, check func(string, operand)) {
	for expr := range s.pkg.Types {
		if call, ok := expr.(*ast.CallExpr); ok && lastName(call.Fun) == method {
			if name := s.pkg.Types[call.Args[nameAt]].Value; name != nil {
				check(constant.StringVal(name), s.operandOf(call.Args[len(call.Args)-1]))
			}
		}
	}
	for file, trees := range s.files {
		for name, tree := range trees {
			if !s.called[tree] && !parse.IsEmptyTree(tree.Root) {
				s.t.Errorf("%s: no call of %s reaches the template %q", file, method, name)
			}
		}
	}
}

func (s *templateSet) use(files ...string) {
	s.inUse = make(map[string]*parse.Tree)
	for _, file := range files {
		maps.Copy(s.inUse, s.files[file])
	}
}

func (s *templateSet) call(name string, dot operand) {
	tree := s.inUse[name]
	if tree == nil {
		s.t.Fatalf("there is no template %q", name)
	}
	s.called[tree] = true
	s.inUse[name] = new(parse.Tree) // ends a recursion
	s.walk(tree.Root, scope{".": dot, "$": dot})
	s.inUse[name] = tree
}

func (s *templateSet) walk(list *parse.ListNode, vars scope) {
	if list == nil {
		return
	}
	for _, n := range list.Nodes {
		switch n := n.(type) {
		case *parse.ActionNode:
			s.pipeline(n.Pipe, vars)
		case *parse.TemplateNode:
			s.call(n.Name, s.pipeline(n.Pipe, vars))
		case *parse.IfNode:
			s.branch(n.BranchNode, maps.Clone(vars))
		case *parse.WithNode:
			s.branch(n.BranchNode, maps.Clone(vars))
		case *parse.RangeNode:
			s.branch(n.BranchNode, maps.Clone(vars))
		}
	}
}

func (s *templateSet) branch(n parse.BranchNode, vars scope) {
	value := s.pipeline(n.Pipe, vars)
	s.walk(n.ElseList, maps.Clone(vars))
	switch n.NodeType {
	case parse.NodeWith:
		vars["."] = value
	case parse.NodeRange:
		vars["."] = value.element()
		if names := n.Pipe.Decl; len(names) > 0 {
			vars[names[0].Ident[0]] = operand{} // the key, if there are two names
			vars[names[len(names)-1].Ident[0]] = vars["."]
		}
	}
	s.walk(n.List, vars)
}

func (s *templateSet) pipeline(pipe *parse.PipeNode, vars scope) (value operand) {
	if pipe == nil {
		return value
	}
	for _, command := range pipe.Cmds {
		var args []operand
		for _, arg := range command.Args {
			args = append(args, s.argument(arg, vars))
		}
		switch value = args[0]; command.Args[0].String() {
		case "index":
			value = args[1].element()
		case "dict":
			value = operand{entries: make(map[string]operand)}
			for i := 1; i < len(args); i += 2 {
				value.entries[command.Args[i].(*parse.StringNode).Text] = args[i+1]
			}
		}
	}
	for _, variable := range pipe.Decl {
		vars[variable.Ident[0]] = value
	}
	return value
}

func (s *templateSet) argument(n parse.Node, vars scope) (value operand) {
	var names []string
	switch n := n.(type) {
	case *parse.IdentifierNode:
		value = s.functions[n.Ident].result()
	case *parse.PipeNode:
		value = s.pipeline(n, vars)
	case *parse.DotNode:
		value = vars["."]
	case *parse.FieldNode:
		value, names = vars["."], n.Ident
	case *parse.VariableNode:
		value, names = vars[n.Ident[0]], n.Ident[1:]
	case *parse.ChainNode:
		value, names = s.argument(n.Node, vars), n.Field
	}
	for _, name := range names {
		member, ok := value.member(name)
		if !ok {
			at, _ := new(parse.Tree).ErrorContext(n)
			s.t.Errorf("%s: the type %v has no field or method %s", at, value.Type, name)
		}
		value = member
	}
	return value
}

func (o operand) member(name string) (operand, bool) {
	entry, isEntry := o.entries[name]
	if o.Type == nil {
		if !isEntry { // a missing entry of a map behaves like an empty map
			entry.entries = map[string]operand{}
		}
		return entry, o.entries != nil
	}
	member, _, _ := types.LookupFieldOrMethod(o.Type, true, nil, name)
	if member == nil || isEntry {
		return entry, member != nil
	}
	return operand{Type: member.Type()}.result(), true
}

func (o operand) result() operand {
	if f, ok := o.Type.(*types.Signature); ok {
		return operand{Type: f.Results().At(0).Type()}
	}
	return o
}

func (o operand) element() operand {
	if o.Type != nil {
		if list, ok := o.Underlying().(interface{ Elem() types.Type }); ok {
			return operand{Type: list.Elem()}
		}
	}
	return operand{entries: o.entries}
}
