package main

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"testing"

	"github.com/underlay/underlay/test/testkit"
)

// Every kind of resource has a test that runs the contract suite.
func TestResourcesHaveContracts(t *testing.T) {
	files, err := filepath.Glob("../../feature/*/contract_test.go")
	testkit.Must(t, err)
	var tested []string
	subject := regexp.MustCompile(`contract\.Subject\{\s*Kind:\s*"([^"]+)"`)
	for _, file := range append(files, "../../test/contract/contract_test.go") {
		text, err := os.ReadFile(file)
		testkit.Must(t, err)
		for _, match := range subject.FindAllSubmatch(text, -1) {
			tested = append(tested, string(match[1]))
		}
	}
	for _, r := range openDaemon(t).peer.Pinset().Resources.All() {
		if kind := r.Kind().Name; !slices.Contains(tested, kind) {
			t.Errorf("%T has no contract test; add contract_test.go to its feature, with a call of "+
				"contract.Run(t, contract.Subject{Kind: %q, ...})", r, kind)
		}
	}
}
