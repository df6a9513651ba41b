package lint

import (
	"fmt"
	"go/ast"
	"go/constant"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/underlay/underlay/internal/loops"
)

const loopsPage = "../../docs/design/loops.md"

// checkLoops compares the table of loops with the names and limits in the code.
func (p program) checkLoops(t *testing.T) {
	page, err := os.ReadFile(loopsPage)
	if err != nil {
		t.Fatal(err)
	}
	var listed []string
	row := regexp.MustCompile("(?m)^\\| `[^`]+` \\| `[^`]+` \\| \\d+ \\w+ \\|")
	for _, start := range row.FindAll(page, -1) {
		// A word in capitals stands for the variable end of a name.
		listed = append(listed, regexp.MustCompile(`[A-Z]{6,}`).ReplaceAllString(string(start), ""))
	}
	var names []string
	for path, pkg := range p.packages {
		for name, limit := range pkg.loops {
			if slices.Contains(names, name) {
				t.Errorf("two loops are called %q", name)
			}
			names = append(names, name)
			want := fmt.Sprintf("| `%s` | `%s` | %.0f min |", name, strings.TrimPrefix(path, module+"/"),
				limit.Minutes())
			if i := slices.Index(listed, want); i >= 0 {
				listed = slices.Delete(listed, i, i+1)
			} else {
				t.Errorf("%s lacks the row %s", loopsPage, want)
			}
		}
	}
	if len(listed) > 0 || len(names) == 0 {
		t.Errorf("the code has %d loops, but none for these rows of %s: %q", len(names), loopsPage,
			listed)
	}
}

// loops yields each constant of the type loops.Name among the arguments of a call or the fields of
// a literal, with the limit beside it.
func (pkg checkedPackage) loops(yield func(string, time.Duration) bool) {
	for _, file := range pkg.syntax {
		for node := range ast.Preorder(file) {
			var parts []ast.Expr
			switch node := node.(type) {
			case *ast.CallExpr:
				parts = node.Args
			case *ast.CompositeLit:
				parts = node.Elts
			}
			name, limit := pkg.constantOf("Name", parts), int64(loops.Quick)
			if own := pkg.constantOf("Limit", parts); own != nil {
				limit, _ = constant.Int64Val(own)
			}
			if name != nil && !yield(constant.StringVal(name), time.Duration(limit)) {
				return
			}
		}
	}
}

// constantOf returns the first of parts that is a constant of a type of package loops, or begins
// with one. It returns nil if there is none.
func (pkg checkedPackage) constantOf(typeName string, parts []ast.Expr) constant.Value {
	for _, part := range parts {
		if field, ok := part.(*ast.KeyValueExpr); ok {
			part = field.Value
		}
		if sum, ok := part.(*ast.BinaryExpr); ok && pkg.Types[part].Value == nil {
			part = sum.X
		}
		if is := pkg.Types[part]; is.Value != nil &&
			is.Type.String() == module+"/internal/loops."+typeName {
			return is.Value
		}
	}
	return nil
}
