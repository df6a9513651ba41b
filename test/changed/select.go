package main

import (
	"errors"
	"io/fs"
	"maps"
	"path"
	"regexp"
	"slices"
	"strings"
)

const modulePrefix = "github.com/underlay/underlay/"

// nearest returns the test files below test that run the program, for the folders that they
// exercise most. A pattern omits the ending _test.go. The row of "" is for any change of the
// program.
func nearest() map[string]string {
	return map[string]string{
		"":                   "itest/cost* itest/dev*",
		"cli":                "itest/cli*",
		"cmd/underlay":       "itest/cli* itest/shared itest/reload",
		"consensus":          "itest/forming itest/majority itest/states",
		"deploy":             "deploy/*",
		"deploy/nginx":       "itest/nginx",
		"feature/accounts":   "itest/access itest/accounts itest/audit itest/shared_cred* itest/tenants",
		"feature/backups":    "itest/backup itest/disaster",
		"feature/console":    "uitest/page uitest/manage",
		"feature/moves":      "stock/adopt_lists stock/adopt_repo",
		"feature/pinservice": "itest/psa itest/shared_credentials",
		"feature/s3":         "s3test/stories s3test/privacy s3test/guards s3test/limits",
		"feature/sites":      "itest/publish* itest/acme* itest/editors",
		"gateway":            "itest/gateway* itest/deny itest/web",
		"internal/traffic":   "itest/traffic",
		"peer/ipfs":          "itest/blocks itest/collect itest/damage*",
		"peer/members":       "itest/members itest/replace itest/upgrade_story",
		"peer/pins":          "itest/copies itest/freespace itest/repin",
		"peer/restore":       "itest/backup s3test/restore*",
		"peer/shared":        "itest/files itest/names itest/settings",
		"proxy/rest":         "itest/openapi itest/shared",
		"proxy/rpc":          "rpcdiff/rpcdiff",
	}
}

// tree is the source tree. Packages are named by their folders.
type tree struct {
	files                fs.FS
	imports, testImports map[string][]string
}

// parseTree reads lines of the form "package;imports;imports of its tests".
func parseTree(files fs.FS, list string) tree {
	t := tree{files, make(map[string][]string), make(map[string][]string)}
	for line := range strings.Lines(strings.ReplaceAll(list, modulePrefix, "")) {
		pkg, rest, _ := strings.Cut(line, ";")
		imports, testImports, _ := strings.Cut(rest, ";")
		t.imports[pkg], t.testImports[pkg] = strings.Fields(imports), strings.Fields(testImports)
	}
	return t
}

// selectTests returns the words that the command prints.
func (t tree) selectTests(changed []string) ([]string, error) {
	words := make(map[string]bool)
	affected := make(map[string]bool) // packages whose compiled code may differ
	var patterns []string
	for _, file := range changed {
		pkg := t.owner(file)
		isTest := strings.HasSuffix(file, "_test.go") || strings.Contains(file, "/testdata/")
		switch {
		case pkg == "":
		case isSuite(pkg) && len(t.testsIn(file)) > 0:
			patterns = append(patterns, file)
		case isSuite(pkg):
			patterns = append(patterns, pkg+"/*_test.go")
		default:
			words["./"+pkg] = true
		}
		if !isTest {
			affected[pkg] = true
			patterns = append(patterns, nearestTo(path.Dir(file))...)
		}
	}
	delete(affected, "")
	t.addImporters(affected, slices.Contains(changed, "go.mod"))
	if affected["cmd/underlay"] {
		patterns = append(patterns, testFiles(nearest()[""])...)
	}
	isAffected := func(pkg string) bool { return affected[pkg] }
	for pkg, imports := range t.testImports {
		if !isSuite(pkg) && (affected[pkg] || slices.ContainsFunc(imports, isAffected)) {
			words["./"+pkg] = true
		}
	}
	err := t.addSuites(words, patterns)
	return slices.Sorted(maps.Keys(words)), err
}

// isSuite reports whether the tests of a package are selected by their names.
func isSuite(pkg string) bool { return strings.HasPrefix(pkg, "test/") }

// owner returns the nearest package above a file, or "".
func (t tree) owner(file string) string {
	for dir := path.Dir(file); dir != "."; dir = path.Dir(dir) {
		if _, exists := t.imports[dir]; exists {
			return dir
		}
	}
	return ""
}

// addImporters adds the packages that import one of the set, however indirectly, or else all.
func (t tree) addImporters(set map[string]bool, all bool) {
	for size := -1; size != len(set); {
		size = len(set)
		for pkg, imports := range t.imports {
			if all || slices.ContainsFunc(imports, func(name string) bool { return set[name] }) {
				set[pkg] = true
			}
		}
	}
}

// nearestTo returns the patterns of the test files for a folder and the folders above it.
func nearestTo(dir string) (patterns []string) {
	for ; dir != "."; dir = path.Dir(dir) {
		patterns = append(patterns, testFiles(nearest()[dir])...)
		if isCommands, _ := path.Match("feature/*/*cli", dir); isCommands {
			patterns = append(patterns, testFiles(nearest()["cli"])...)
		}
	}
	return patterns
}

// testFiles returns the complete patterns for a row of [nearest].
func testFiles(row string) (patterns []string) {
	for short := range strings.FieldsSeq(row) {
		patterns = append(patterns, "test/"+short+"_test.go")
	}
	return patterns
}

// addSuites adds the words for the tests in all files that match a pattern.
func (t tree) addSuites(words map[string]bool, patterns []string) (failed error) {
	for _, pattern := range patterns {
		files, err := fs.Glob(t.files, pattern)
		failed = errors.Join(failed, err)
		for _, file := range files {
			for _, name := range t.testsIn(file) {
				words["suite=./"+path.Dir(file)], words["test="+name] = true, true
			}
		}
	}
	return failed
}

// testsIn returns the names of the tests in a file. A deleted file has none.
func (t tree) testsIn(file string) (names []string) {
	source, _ := fs.ReadFile(t.files, file)
	declaration := regexp.MustCompile(`(?m)^func (Test\w+)\(t \*testing\.T\)`)
	for _, match := range declaration.FindAllSubmatch(source, -1) {
		names = append(names, string(match[1]))
	}
	return names
}
