package lint

import (
	"go/ast"
	"go/parser"
	"go/token"
	"io/fs"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// No code branches on the text of an error, because a better wording would change its behaviour.
// A comment "Foreign text of OWNER: reason" allows a function or a statement to match the text of
// another program.
func TestNoBranchOnErrorText(t *testing.T) {
	eachSource(t, func(path string, s source) {
		for _, line := range s.textBranches() {
			t.Errorf("%s:%d branches on the text of an error; give the error a code or a type, or "+
				`add a comment "Foreign text of OWNER: reason"`, path, line)
		}
	})
}

// eachSource calls check for each Go file of the program, without the tests.
func eachSource(t *testing.T, check func(path string, s source)) {
	const root = "../.."
	checked := 0
	err := filepath.WalkDir(root, func(path string, d fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case d.IsDir() && path != root && skippedFolder.MatchString(d.Name()):
			return fs.SkipDir
		case !strings.HasSuffix(path, ".go") || strings.HasSuffix(path, "_test.go"):
			return nil
		}
		checked++
		check(strings.TrimPrefix(path, root+"/"), parseSource(t, path))
		return nil
	})
	if err != nil || checked == 0 {
		t.Fatalf("checked %d files: %v", checked, err)
	}
}

func TestBranchesOnErrorTextAreFound(t *testing.T) {
	s := parseSource(t, "testdata/errortext/errortext.go")
	var want []int
	for _, group := range s.file.Comments {
		if group.Text() == "found\n" {
			want = append(want, s.line(group))
		}
	}
	if got := s.textBranches(); len(want) == 0 || !slices.Equal(got, want) {
		t.Errorf("found the lines %v, want %v", got, want)
	}
}

var (
	skippedFolder = regexp.MustCompile(`^(\..*|bench|bin|node_modules|test|testdata)$`)
	foreignMarker = regexp.MustCompile(`(?m)^Foreign text of [^:]+: \S`)
	// errorName matches the usual names of variables that hold an error.
	errorName = regexp.MustCompile(`^[eE]rr([A-Z]|$)|Err$`)
	// textSearch matches the functions of strings and bytes, and the methods of regexp, that search.
	textSearch = regexp.MustCompile(`^((strings|bytes)\.(Contains|Has|Cut|Count|Index|LastIndex|` +
		`Equal|Compare)\w*|\w*\.(Match(String)?|Find\w*(String|Submatch)\w*))$`)
)

// source is a parsed Go file.
type source struct {
	files *token.FileSet
	file  *ast.File
}

func parseSource(t *testing.T, path string) source {
	t.Helper()
	files := token.NewFileSet()
	file, err := parser.ParseFile(files, path, nil, parser.ParseComments|parser.SkipObjectResolution)
	if err != nil {
		t.Fatal(err)
	}
	return source{files, file}
}

func (s source) line(n ast.Node) int { return s.files.Position(n.Pos()).Line }

// textBranches returns the lines that search or compare the text of an error without a marker.
func (s source) textBranches() (lines []int) {
	comments := ast.NewCommentMap(s.files, s.file, s.file.Comments)
	isMarker := func(c *ast.CommentGroup) bool { return foreignMarker.MatchString(c.Text()) }
	for _, decl := range s.file.Decls {
		texts := textVariablesOf(decl)
		ast.Inspect(decl, func(n ast.Node) bool {
			if slices.ContainsFunc(comments[n], isMarker) {
				return false
			}
			if texts.isBranch(n) {
				lines = append(lines, s.line(n))
			}
			return true
		})
	}
	return slices.Compact(lines)
}

// textVariables has the names of a function's variables, and whether each holds an error's text.
type textVariables map[string]bool

func textVariablesOf(decl ast.Decl) textVariables {
	texts := make(textVariables)
	ast.Inspect(decl, func(n ast.Node) bool {
		if assign, ok := n.(*ast.AssignStmt); ok {
			for i, left := range assign.Lhs {
				if name, ok := left.(*ast.Ident); ok {
					texts[name.Name] = texts[name.Name] || i < len(assign.Rhs) && texts.isText(assign.Rhs[i])
				}
			}
		}
		return true
	})
	return texts
}

// isText reports whether an expression looks like the text of an error.
func (texts textVariables) isText(e ast.Expr) bool {
	switch e := ast.Unparen(e).(type) {
	case *ast.Ident:
		return texts[e.Name]
	case *ast.SelectorExpr:
		return e.Sel.Name == "Error" || e.Sel.Name == "Message"
	case *ast.CallExpr:
		switch name := calledName(e); {
		case strings.HasPrefix(name, "fmt.Sprint"):
			return slices.ContainsFunc(e.Args, isError) || slices.ContainsFunc(e.Args, texts.isText)
		case strings.HasPrefix(name, "strings.To"), strings.HasPrefix(name, "strings.Trim"):
			return texts.isText(e.Args[0])
		}
		return len(e.Args) == 0 && texts.isText(e.Fun)
	}
	return false
}

// isBranch reports whether a node searches an error's text, or compares it with a fixed text.
func (texts textVariables) isBranch(n ast.Node) bool {
	switch n := n.(type) {
	case *ast.CallExpr:
		return textSearch.MatchString(calledName(n)) && slices.ContainsFunc(n.Args, texts.isText)
	case *ast.SwitchStmt:
		return n.Tag != nil && texts.isText(n.Tag)
	case *ast.BinaryExpr:
		return (n.Op == token.EQL || n.Op == token.NEQ) &&
			(texts.isText(n.X) && texts.isWording(n.Y) || texts.isText(n.Y) && texts.isWording(n.X))
	}
	return false
}

// isWording reports whether an operand of a comparison may be a fixed text. A variable is none,
// nor is the text of an error in a variable: such comparisons only find repetitions and changes.
func (texts textVariables) isWording(e ast.Expr) bool {
	switch e := e.(type) {
	case *ast.Ident:
		if _, isVariable := texts[e.Name]; isVariable {
			return false
		}
	case *ast.BasicLit:
		return e.Kind == token.STRING && e.Value != `""`
	case *ast.CallExpr:
		if method, ok := e.Fun.(*ast.SelectorExpr); ok && texts.isText(e) {
			return isError(method.X) && len(lastName(method.X)) > len("err") // such as ErrFull
		}
	}
	return lastName(e) != "nil" && !isError(e) && !texts.isText(e)
}

func isError(e ast.Expr) bool { return errorName.MatchString(lastName(e)) }

// lastName returns b for the expressions b and a.b, and "" for others.
func lastName(e ast.Expr) string {
	switch e := e.(type) {
	case *ast.Ident:
		return e.Name
	case *ast.SelectorExpr:
		return e.Sel.Name
	}
	return ""
}

// calledName returns "b.c" for the calls b.c() and a.b.c(), and "" for the call c().
func calledName(call *ast.CallExpr) string {
	if fun, ok := call.Fun.(*ast.SelectorExpr); ok {
		return lastName(fun.X) + "." + fun.Sel.Name
	}
	return ""
}
