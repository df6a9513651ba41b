package kuborepo

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"testing"

	oldpebble "github.com/cockroachdb/pebble"
	"github.com/ipfs/boxo/datastore/dshelp"
	"github.com/ipfs/go-datastore"
	"github.com/multiformats/go-multihash"

	"github.com/underlay/underlay/test/testkit"
)

func hashOf(t *testing.T, text string) multihash.Multihash {
	hash, err := multihash.Sum([]byte(text), multihash.SHA2_256, -1)
	testkit.Must(t, err)
	return hash
}

// pebbleRepo returns a repository with one block in a table, one in the log, and a removed one.
func pebbleRepo(t *testing.T, format oldpebble.FormatMajorVersion) (dir string) {
	dir = t.TempDir()
	for name, text := range map[string]string{"version": "16\n", "config": "{}",
		"datastore_spec": `{"path":"pebbleds","type":"pebbleds"}`} {
		testkit.Must(t, os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600))
	}
	db, err := oldpebble.Open(filepath.Join(dir, "pebbleds"),
		&oldpebble.Options{FormatMajorVersion: format})
	testkit.Must(t, err)
	key := func(text string) []byte {
		return []byte("/blocks" + dshelp.MultihashToDsKey(hashOf(t, text)).String())
	}
	testkit.Must(t, errors.Join(
		db.Set(key("table"), []byte("table"), nil), db.Set(key("removed"), []byte("removed"), nil),
		db.Set(append([]byte("/blocks0"), key("other")...), nil, nil), db.Flush(),
		db.Set(key("log"), []byte("log"), nil), db.Delete(key("removed"), nil), db.Close()))
	return dir
}

// listing describes all files in a directory.
func listing(t *testing.T, dir string) (files []string) {
	testkit.Must(t, filepath.Walk(dir, func(path string, info fs.FileInfo, err error) error {
		if err == nil {
			files = append(files, fmt.Sprint(path, info.Size(), info.ModTime()))
		}
		return err
	}))
	return files
}

// Kubo 0.31 to 0.33 write the first format, and 0.34 the last one of Pebble 1. test/stock adopts
// repositories of the real programs.
func TestEveryFormatOfPebble1IsRead(t *testing.T) {
	for format := oldpebble.FormatMostCompatible; format <= oldpebble.FormatNewest; format++ {
		t.Run(format.String(), func(t *testing.T) {
			dir := pebbleRepo(t, format)
			before := listing(t, dir)
			repo, err := Open(dir)
			testkit.Must(t, err)
			var texts []string
			testkit.Must(t, repo.Each(t.Context(), func(hash multihash.Multihash) error {
				data, err := repo.Get(hash)
				if size, _ := repo.Size(hash); size != len(data) {
					t.Errorf("%q has the size %d", data, size)
				}
				texts = append(texts, string(data))
				return err
			}))
			if slices.Sort(texts); !slices.Equal(texts, []string{"log", "table"}) {
				t.Errorf("got the blocks %q", texts)
			}
			if _, err := repo.Get(hashOf(t, "removed")); !errors.Is(err, datastore.ErrNotFound) {
				t.Errorf("a removed block: got %v", err)
			}
			testkit.Must(t, repo.Close())
			if after := listing(t, dir); !slices.Equal(before, after) {
				t.Errorf("the repository has changed from %q to %q", before, after)
			}
		})
	}
}
