package main

import (
	"io/fs"
	"os"
	"strings"
	"testing"
	"testing/fstest"
)

func TestSelection(t *testing.T) {
	with := func(name string) *fstest.MapFile {
		return &fstest.MapFile{Data: []byte("func " + name + "(t *testing.T) {}")}
	}
	source := parseTree(fstest.MapFS{
		"test/itest/dev_test.go":  with("TestDev"),
		"test/itest/deny_test.go": with("TestDeny"),
		"test/itest/load_test.go": with("helper"),
		"test/deploy/a_test.go":   with("TestUnit"),
	}, `cmd/underlay;gateway config;
gateway;gateway/hot;
gateway/hot;;
config;;
client;;test/testkit
test/testkit;config;
test/itest;gateway;
`)
	for file, want := range map[string]string{
		"README.md":               "",
		"gateway/hot/hot_test.go": "./gateway/hot",
		"gateway/testdata/a.car":  "./gateway",
		"gateway/hot/static/a.css": "./cmd/underlay ./gateway ./gateway/hot " +
			"suite=./test/itest test=TestDeny test=TestDev",
		"config/table.go":         "./client ./cmd/underlay ./config suite=./test/itest test=TestDev",
		"test/testkit/ports.go":   "./client",
		"test/itest/deny_test.go": "suite=./test/itest test=TestDeny",
		"test/itest/load_test.go": "suite=./test/itest test=TestDeny test=TestDev",
		"deploy/aws/cluster.yaml": "suite=./test/deploy test=TestUnit",
		"go.mod": "./client ./cmd/underlay ./config ./gateway ./gateway/hot " +
			"suite=./test/itest test=TestDev",
	} {
		words, err := source.selectTests([]string{file})
		if got := strings.Join(words, " "); err != nil || got != want {
			t.Errorf("%s: got %q, %v, want %q", file, got, err, want)
		}
	}
}

// Every folder in the table exists, and every pattern matches a test.
func TestNearestTestsExist(t *testing.T) {
	source := parseTree(os.DirFS("../.."), "")
	for folder, row := range nearest() {
		if _, err := fs.Stat(source.files, folder); folder != "" && err != nil {
			t.Error(err)
		}
		for _, pattern := range testFiles(row) {
			words := make(map[string]bool)
			if err := source.addSuites(words, []string{pattern}); err != nil || len(words) == 0 {
				t.Errorf("%s matches no test: %v", pattern, err)
			}
		}
	}
}
