package stock

import (
	"archive/zip"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/underlay/underlay/test/testkit"
)

func copyRepo(t *testing.T, from fs.FS) repo {
	r := repo{t, filepath.Join(t.TempDir(), "ipfs")}
	testkit.Must(t, os.CopyFS(r.dir, from))
	return r
}

// adoptEarlierVersions adopts the repositories in testdata, and those with which kubo tests its
// migrations. Real programs wrote all of them.
func adoptEarlierVersions(t *testing.T, op operator) {
	const (
		root   = "QmS82y1G1jN2MGZFbE5EQXFRzAsD3kqkiT3aHumQREQrGp"
		direct = "QmTKCijRGoQDCY2KqE38dEKHf6w7vh1aw5gkV8sueBUnsA"
	)
	for _, kept := range []struct{ file, ipns, names string }{
		{"12-flatfs", "k51qzi5uqu5dhd93yuxlw9gmbdco9g7ufg1bk88suno53f332vtfnxi7rluamo", ""},
		{"12-badgerds", "k51qzi5uqu5dhtz72wbgk531laydwh4npjk3uebehadpwo4s0q0kn9sddsts0h", ""},
		{"16-pebbleds", "k51qzi5uqu5di5e4kxa5c415eybh2a5iu2h90yls0pec1n2ljxwx2xxwliw5rz", "reportblock"},
		{"18-pebbleds", "k51qzi5uqu5dmacd5aab8hvcjqjbesruxagknjcn8l5keorkvt8rmbgjo4wxx5", "reportblock"},
	} {
		archive, err := zip.OpenReader(filepath.Join("testdata", kept.file+".zip"))
		testkit.Must(t, err)
		old := copyRepo(t, archive)
		testkit.Must(t, archive.Close())
		untouched := old.state()
		if m := op.move("", "adopt", old.dir); len(m.Problems) > 0 || m.Files != 1 || m.Keys != 2 ||
			m.Settings != 1 {
			t.Errorf("%s: got %+v", kept.file, m)
		}
		whole, _ := op.on.Allocation(root) // a missing pin is zero
		block, _ := op.on.Allocation(direct)
		if whole.MaxDepth != -1 || !block.Defined() || block.MaxDepth != 0 ||
			whole.Name+block.Name != kept.names {
			t.Errorf("%s: got the pins %v and %v", kept.file, whole, block)
		}
		if got, err := op.on.Fetch("/ipns/" + kept.ipns); string(got) != "a file of several blocks" {
			t.Errorf("%s: the name leads to %q: %v", kept.file, got, err)
		}
		if got, err := op.on.ReadFile("/docs/a.txt"); got != "in the files" || old.state() != untouched {
			t.Errorf("%s: got the file %q, %v, or the repository has changed", kept.file, got, err)
		}
		op.must("pin", "rm", root, direct)
		_, err = op.on.RPC("files/rm", "/docs", "recursive=true")
		testkit.Must(t, err)
	}

	module, err := exec.Command("go", "list", "-m", "-f", "{{.Dir}}", "github.com/ipfs/kubo").Output()
	testkit.Must(t, err)
	for version, from := range map[string]string{"15": "v15", "16": "v16", "17": "v16"} {
		old := copyRepo(t, os.DirFS(filepath.Join(strings.TrimSpace(string(module)),
			"test/cli/migrations/testdata", from+"-repo")))
		if version == "17" {
			old.ipfs("", "repo", "migrate", "--to=17")
		}
		if m := op.move("", "adopt", old.dir); len(m.Problems) > 0 || m.Pins != 1 || m.Keys != 1 {
			t.Errorf("version %s: got %+v", version, m)
		}
	}
}
