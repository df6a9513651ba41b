package ipfs

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/underlay/underlay/test/testkit"
)

// The specification for cold packs stays, although a start repairs a damaged one.
func TestColdSpecSurvives(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "ipfs")
	file := filepath.Join(dir, specFile)
	node := openNode(t, dir)
	tr := addTree(t, node, "kept")
	testkit.Must(t, writeColdSpec(dir))
	closeNode(t, node)
	for _, text := range []string{coldSpec, strings.Replace(coldSpec, "cold", "bold", 1)} {
		testkit.Must(t, os.WriteFile(file, []byte(text), 0o600))
		node = openNode(t, dir)
		got := string(testkit.ReadFile(t, file))
		if got != coldSpec || !stored(t, node, tr.root.Cid())[0] {
			t.Errorf("a start has turned %s into %s, or has lost a block", text, got)
		}
		closeNode(t, node)
	}
}
