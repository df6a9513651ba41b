package pinset

import (
	"context"
	"os"
	"path/filepath"
	"testing"

	"github.com/cockroachdb/pebble/v2"

	"github.com/underlay/underlay/test/testkit"
	"github.com/underlay/underlay/test/testkit/pintest"
)

func TestMain(m *testing.M) { pintest.VerifyNoLeaks(m) }

// testMachine opens a machine in dir. Its failures fail the test.
func testMachine(t testing.TB, dir string) *Machine {
	t.Helper()
	fatal := func(err error) { t.Errorf("fatal: %v", err) }
	return testMachineFatal(t, dir, fatal)
}

func testMachineFatal(t testing.TB, dir string, fatal func(error)) *Machine {
	t.Helper()
	m, err := Open(Options{
		Dir: filepath.Join(dir, "state"), Scratch: filepath.Join(dir, "restore"), CacheBytes: 1 << 20,
		Logger: pintest.Logger(), Fatal: fatal,
	})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if !m.closed && m.failure == nil {
			if _, bench := t.(*testing.B); !bench {
				verify(context.Background(), t, m)
			}
		}
		if err := m.Close(); err != nil {
			t.Error(err)
		}
	})
	return m
}

// dump returns the whole state, without the events, which are not in snapshots.
func dump(t testing.TB, s *Store) map[string]string {
	t.Helper()
	s.builders.Wait()
	it, err := s.db.NewIter(&pebble.IterOptions{})
	if err != nil {
		t.Fatal(err)
	}
	all := make(map[string]string)
	for it.First(); it.Valid(); it.Next() {
		// Snapshots have no events.
		if key := it.Key(); key[0] != keyEvent && string(key) != metaFloor {
			all[string(key)] = string(it.Value())
		}
	}
	testkit.Must(t, it.Close())
	return all
}

// golden compares got with a file of testdata. With UPDATE_GOLDEN it writes the file. Old files
// must stay readable, so a changed format needs a new version.
func golden(t testing.TB, name string, got []byte) {
	t.Helper()
	path := filepath.Join("testdata", name)
	if os.Getenv("UPDATE_GOLDEN") != "" {
		testkit.Must(t, os.WriteFile(path, got, 0o600))
	}
	want, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	if string(want) != string(got) {
		t.Errorf("%s: got %x, want %x", name, got, want)
	}
}
