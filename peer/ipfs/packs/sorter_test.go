package packs

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"path/filepath"
	"testing"

	"github.com/multiformats/go-multihash"

	"github.com/underlay/underlay/test/testkit"
)

// The last entry of each hash reaches the index, whichever runs have the earlier ones.
func TestEntrySorter(t *testing.T) {
	for name, row := range map[string]struct {
		runBytes int
		dir      string
		files    bool
	}{
		"in memory":     {sortedRunBytes, "", false},
		"from files":    {10_000, "", true},
		"without files": {10_000, "missing", false},
	} {
		t.Run(name, func(t *testing.T) {
			db := openStore(t, t.TempDir()).index.db
			sorter := entrySorter{db: db, dir: filepath.Join(t.TempDir(), row.dir), runBytes: row.runBytes}
			want, random := make(map[string]location), rand.New(rand.NewPCG(1, 2))
			for i := range 10_000 {
				// Some of these hashes are short, and many begin alike.
				n := random.IntN(3000)
				hash, err := multihash.Encode(fmt.Appendf(nil, "%0*d", n%10, n), multihash.SHA2_256)
				want[string(hash)] = location{pack: uint32(i)}
				testkit.Must(t, err)
				testkit.Must(t, sorter.add(hash, want[string(hash)]))
			}
			if files := len(sorter.files); files > 1 != row.files {
				t.Errorf("the sorter has %d files", files)
			}
			testkit.Must(t, sorter.flush())
			got := make(map[string]location)
			testkit.Must(t, eachLocation(db, func(hash multihash.Multihash, at location) error {
				got[string(hash)] = at
				return nil
			}))
			if !maps.Equal(got, want) {
				t.Errorf("the %d entries of the index differ from the last %d", len(got), len(want))
			}
		})
	}
}
