package lint

import (
	"go/ast"
	"go/build"
	"go/parser"
	"go/token"
	"go/types"
	"io/fs"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// No portable file uses a name that its package declares only for Linux. `make vet-platforms` finds
// all other faults too, but takes minutes.
func TestPortableFilesNeedNoLinuxFiles(t *testing.T) {
	dirs := make(map[string]bool)
	err := filepath.WalkDir("../..", func(path string, d fs.DirEntry, err error) error {
		if err == nil && d.IsDir() && (d.Name() == ".git" || d.Name() == "bin") {
			return fs.SkipDir
		}
		if strings.HasSuffix(path, "_linux.go") || strings.HasSuffix(path, "_linux_test.go") {
			dirs[filepath.Dir(path)] = true
		}
		return err
	})
	if err != nil || len(dirs) == 0 {
		t.Fatalf("found %d packages with Linux files: %v", len(dirs), err)
	}
	for dir := range dirs {
		onLinux := undefinedNames(t, dir, "linux")
		for _, fault := range undefinedNames(t, dir, "darwin") {
			if !slices.Contains(onLinux, fault) {
				t.Errorf("on macOS: %s", fault)
			}
		}
	}
}

// undefinedNames type-checks a package and its tests for a system, and returns the errors about
// undefined names. It loads no imports, which causes some of those errors on every system.
func undefinedNames(t *testing.T, dir, system string) (faults []string) {
	target := build.Default
	target.GOOS = system
	pkg, err := target.ImportDir(dir, 0)
	if err != nil {
		t.Fatal(err)
	}
	files := token.NewFileSet()
	conf := types.Config{Error: func(err error) {
		if strings.Contains(err.Error(), "undefined") {
			faults = append(faults, err.Error())
		}
	}}
	for _, names := range [][]string{slices.Concat(pkg.GoFiles, pkg.TestGoFiles), pkg.XTestGoFiles} {
		var syntax []*ast.File
		for _, name := range names {
			file, err := parser.ParseFile(files, filepath.Join(dir, name), nil, parser.SkipObjectResolution)
			if err != nil {
				t.Fatal(err)
			}
			syntax = append(syntax, file)
		}
		_, _ = conf.Check(dir, files, syntax, nil) // conf.Error gets all errors
	}
	return faults
}
