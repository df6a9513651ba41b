package blocks

import (
	"errors"
	"os"
	"path/filepath"
	"testing"

	"github.com/underlay/underlay/peer/ipfs/kuborepo"
	"github.com/underlay/underlay/test/testkit"
)

// adopt adds a repository with one file among its blocks, and returns its directory.
func adopt(t *testing.T, s *Store, file string, data []byte) string {
	t.Helper()
	dir := filepath.Join(t.TempDir(), "kubo")
	testkit.Must(t, os.MkdirAll(filepath.Dir(filepath.Join(dir, file)), 0o700))
	for name, text := range map[string]string{
		"version": "18", "config": "{}", "datastore_spec": `{"type":"flatfs","path":"blocks"}`,
		"blocks/SHARDING": "/repo/flatfs/shard/v1/prefix/1\n", file: string(data),
	} {
		testkit.Must(t, os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600))
	}
	repo, err := kuborepo.Open(dir)
	testkit.Must(t, err)
	testkit.Must(t, s.Adopted.Add(repo))
	return dir
}

// A failure of an adopted repository is one loss. Its blocks count again once they are readable.
func TestFailingAdoptedRepository(t *testing.T) {
	key, data := content(t, 1, 100)
	file := "blocks/C" + key.String() + ".data"
	for name, row := range map[string]struct {
		path    string
		replace func(path string) error
	}{
		"unmounted":        {"", func(path string) error { return os.Mkdir(path, 0o700) }},
		"unreadable block": {file, func(path string) error { return os.Mkdir(path, 0o700) }},
		"unreadable shard": {"blocks/C", func(path string) error { return os.Symlink(path, path) }},
	} {
		t.Run(name, func(t *testing.T) {
			s := open(t, t.TempDir(), Limits{})
			path := filepath.Join(adopt(t, s, file, data), row.path)
			before := s.Losses().Unlisted
			testkit.Must(t, errors.Join(os.Rename(path, path+".away"), row.replace(path)))
			for range 2 {
				testkit.Must(t, s.FindLost())
				_, err := s.Get(t.Context(), key)
				has, _ := s.Has(t.Context(), key)
				if losses := s.Losses().Unlisted - before; err == nil || has || losses != 1 {
					t.Fatalf("the read gives %v and the lookup %t, after %d losses", err, has, losses)
				}
			}
			testkit.Must(t, errors.Join(os.Remove(path), os.Rename(path+".away", path)))
			if has, err := s.Has(t.Context(), key); !has {
				t.Errorf("the block has not returned: %v", err)
			}
		})
	}
}
