// Package lint checks the rules of the source code that need its syntax tree or its types.
package lint

import (
	"bytes"
	"encoding/json"
	"fmt"
	"go/ast"
	"go/importer"
	"go/parser"
	"go/token"
	"go/types"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"testing"
)

const (
	module      = "github.com/underlay/underlay"
	apiPath     = module + "/api"
	recordsPath = module + "/consensus/records"
)

// A stored record contains no type of package api. Otherwise a change of the API would change the
// stored data.
func TestRecordsHaveTypesOfTheirOwn(t *testing.T) {
	const fixture = module + "/test/lint/testdata/apirecords"
	var users []string
	for _, p := range list(t, "-json=ImportPath,Dir,Imports", module+"/...") {
		// Go's test cache notices changes only in what the test itself has read.
		if _, err := os.ReadDir(p.Dir); err != nil {
			t.Fatal(err)
		}
		if slices.Contains(p.Imports, recordsPath) {
			users = append(users, p.ImportPath)
		}
	}
	if len(users) == 0 {
		t.Fatalf("no package imports %s", recordsPath)
	}
	all := list(t, append([]string{"-json", "-export", "-deps", fixture}, users...)...)
	exports := make(map[string]string)
	for _, p := range all {
		exports[p.ImportPath] = p.Export
	}
	files := token.NewFileSet()
	imports := importer.ForCompiler(files, "gc", func(path string) (io.ReadCloser, error) {
		return os.Open(exports[path])
	})
	for _, p := range all {
		if p.DepOnly {
			continue
		}
		var want []string
		if p.ImportPath == fixture {
			want = []string{"api.DenyRule", "api.Name", "api.Outage", "api.Version", "api.Warning"}
		}
		if got := storedAPITypes(typeCheck(t, files, imports, p)); !slices.Equal(got, want) {
			t.Errorf("the records of %s contain %v, want %v; give them types of their own",
				p.ImportPath, got, want)
		}
	}
}

// listed is a package as "go list" describes it.
type listed struct {
	ImportPath, Dir, Export string
	GoFiles, Imports        []string
	DepOnly                 bool
}

func list(t *testing.T, args ...string) []listed {
	t.Helper()
	var stderr bytes.Buffer
	cmd := exec.CommandContext(t.Context(), "go", append([]string{"list"}, args...)...)
	cmd.Stderr = &stderr
	out, err := cmd.Output()
	if err != nil {
		t.Fatalf("list packages: %v\n%s", err, &stderr)
	}
	var all []listed
	for objects := json.NewDecoder(bytes.NewReader(out)); objects.More(); {
		var p listed
		if err := objects.Decode(&p); err != nil {
			t.Fatal(err)
		}
		all = append(all, p)
	}
	return all
}

// typeCheck returns the types of all expressions in a package.
func typeCheck(t *testing.T, files *token.FileSet, imports types.Importer, p listed) *types.Info {
	t.Helper()
	var parsed []*ast.File
	for _, name := range p.GoFiles {
		file, err := parser.ParseFile(files, filepath.Join(p.Dir, name), nil, 0)
		if err != nil {
			t.Fatal(err)
		}
		parsed = append(parsed, file)
	}
	info := &types.Info{Types: make(map[ast.Expr]types.TypeAndValue)}
	conf := types.Config{Importer: imports}
	if _, err := conf.Check(p.ImportPath, files, parsed, info); err != nil {
		t.Fatal(err)
	}
	return info
}

// storedAPITypes returns the types of package api within the tables and codecs of a package.
func storedAPITypes(info *types.Info) []string {
	s := search{seen: make(map[types.Type]bool)}
	for _, expr := range info.Types {
		named, ok := types.Unalias(expr.Type).(*types.Named)
		if !ok || pathOf(named) != recordsPath {
			continue
		}
		if name := named.Obj().Name(); name == "Table" || name == "Codec" {
			for stored := range named.TypeArgs().Types() {
				s.visit(stored)
			}
		}
	}
	slices.Sort(s.found)
	return slices.Compact(s.found)
}

func pathOf(named *types.Named) string {
	if named.Obj().Pkg() == nil { // such as error
		return ""
	}
	return named.Obj().Pkg().Path()
}

// search collects the types of package api that other types contain.
type search struct {
	seen  map[types.Type]bool
	found []string
}

func (s *search) visit(t types.Type) {
	if s.seen[t] {
		return
	}
	s.seen[t] = true
	switch t := types.Unalias(t).(type) {
	case *types.Named:
		if pathOf(t) == apiPath {
			s.found = append(s.found, fmt.Sprint("api.", t.Obj().Name()))
			return
		}
		s.visit(t.Underlying())
	case *types.Struct:
		for field := range t.Fields() {
			s.visit(field.Type())
		}
	case *types.Map:
		s.visit(t.Key())
		s.visit(t.Elem())
	case interface{ Elem() types.Type }: // pointers, slices and arrays
		s.visit(t.Elem())
	}
}
