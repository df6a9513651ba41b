// Package lint checks the rules of the source code that need its syntax tree or its types.
package lint

import (
	"bytes"
	"encoding/json"
	"go/ast"
	"go/importer"
	"go/parser"
	"go/token"
	"go/types"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

const (
	module  = "github.com/underlay/underlay"
	fixture = module + "/test/lint/testdata/apirecords"
)

// These rules share one type check of the program.
func TestTypes(t *testing.T) {
	p := load(t, module+"/cmd/underlay", fixture)
	t.Run("records", p.checkRecords)
	t.Run("encodings", p.checkEncodings)
	t.Run("loops", p.checkLoops)
	t.Run("templates", p.checkTemplates)
}

// program has the type-checked packages of this module, by their import paths.
type program struct {
	files    *token.FileSet
	packages map[string]checkedPackage
	foreign  types.Importer
}

type checkedPackage struct {
	*types.Package
	*types.Info
	dir    string
	syntax []*ast.File
}

// load type-checks some packages, and their dependencies in this module.
func load(t *testing.T, paths ...string) program {
	exports := make(map[string]string)
	p := program{files: token.NewFileSet(), packages: make(map[string]checkedPackage)}
	p.foreign = importer.ForCompiler(p.files, "gc", func(path string) (io.ReadCloser, error) {
		return os.Open(exports[path])
	})
	var own []listedPackage // dependencies come first
	compile := []string{"-json=ImportPath,Export", "-export"}
	for _, l := range list(t, append([]string{"-json=ImportPath,Dir,GoFiles", "-deps"}, paths...)...) {
		if strings.HasPrefix(l.ImportPath, module) {
			own = append(own, l)
		} else {
			compile = append(compile, l.ImportPath)
		}
	}
	for _, l := range list(t, compile...) {
		exports[l.ImportPath] = l.Export
	}
	for _, l := range own {
		p.packages[l.ImportPath] = p.typeCheck(t, l)
	}
	return p
}

// Import implements types.Importer.
func (p program) Import(path string) (*types.Package, error) {
	if own, ok := p.packages[path]; ok {
		return own.Package, nil
	}
	return p.foreign.Import(path)
}

func (p program) typeCheck(t *testing.T, l listedPackage) checkedPackage {
	// Go's test cache notices changes only in what the test itself has read.
	_, err := os.ReadDir(l.Dir)
	if err != nil {
		t.Fatal(err)
	}
	pkg := checkedPackage{dir: l.Dir, Info: &types.Info{
		Types:     make(map[ast.Expr]types.TypeAndValue),
		Uses:      make(map[*ast.Ident]types.Object),
		Instances: make(map[*ast.Ident]types.Instance),
	}}
	for _, name := range l.GoFiles {
		path := filepath.Join(l.Dir, name)
		file, err := parser.ParseFile(p.files, path, nil, parser.SkipObjectResolution)
		if err != nil {
			t.Fatal(err)
		}
		pkg.syntax = append(pkg.syntax, file)
	}
	conf := types.Config{Importer: p}
	if pkg.Package, err = conf.Check(l.ImportPath, p.files, pkg.syntax, pkg.Info); err != nil {
		t.Fatal(err)
	}
	return pkg
}

// listedPackage is a package as "go list" describes it.
type listedPackage struct {
	ImportPath, Dir, Export string
	GoFiles                 []string
}

func list(t *testing.T, args ...string) []listedPackage {
	t.Helper()
	var stderr bytes.Buffer
	cmd := exec.CommandContext(t.Context(), "go", append([]string{"list"}, args...)...)
	cmd.Stderr = &stderr
	out, err := cmd.Output()
	if err != nil {
		t.Fatalf("list packages: %v\n%s", err, &stderr)
	}
	var all []listedPackage
	for objects := json.NewDecoder(bytes.NewReader(out)); objects.More(); {
		var p listedPackage
		if err := objects.Decode(&p); err != nil {
			t.Fatal(err)
		}
		all = append(all, p)
	}
	return all
}
