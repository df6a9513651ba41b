package database

import (
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/bloom"
	"github.com/cockroachdb/pebble/v2/sstable"
)

func TestRenew(t *testing.T) {
	for _, c := range []struct {
		name    string
		harm    func(file string, content []byte) []byte // nil removes the file
		damaged bool
	}{
		{"whole", func(_ string, b []byte) []byte { return b }, false},
		{"a changed table", change(".sst"), true},
		{"a lost table", lose(".sst"), true},
		{"a lost marker", lose("marker.manifest"), true},
		{"a lost manifest", lose("MANIFEST"), true},
		{"a changed manifest", change("MANIFEST"), true},
		{"changed options", change("OPTIONS"), false}, // Pebble may or may not need it
	} {
		t.Run(c.name, func(t *testing.T) {
			dir := filepath.Join(t.TempDir(), "d[a]ta")
			fill(t, dir)
			harmFiles(t, dir, c.harm)
			if err := DiscardIfDamaged(dir, slog.New(slog.NewTextHandler(t.Output(), nil))); err != nil {
				t.Fatal(err)
			}
			_, err := os.Stat(dir + ".damaged")
			if damaged := err == nil; damaged != c.damaged {
				t.Errorf("moved away: %t, want %t", damaged, c.damaged)
			}
			db, err := pebble.Open(dir, &pebble.Options{})
			if err != nil {
				t.Fatal(err)
			}
			defer db.Close()
			if _, closer, err := db.Get([]byte("key 7")); (err == nil) == c.damaged {
				t.Errorf("a value after Renew: %v", err)
			} else if err == nil {
				closer.Close()
			}
		})
	}
}

// A database that another process has open is not checked.
func TestRenewInUse(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "data")
	db, err := pebble.Open(dir, &pebble.Options{})
	if err != nil {
		t.Fatal(err)
	}
	defer db.Close()
	if err := DiscardIfDamaged(dir, slog.New(slog.DiscardHandler)); err == nil {
		t.Error("a database in use was renewed")
	}
	if _, err := os.Stat(dir); err != nil {
		t.Error(err)
	}
}

func TestRenewNothing(t *testing.T) {
	if err := DiscardIfDamaged(filepath.Join(t.TempDir(), "none"),
		slog.New(slog.DiscardHandler)); err != nil {
		t.Error(err)
	}
}

func fill(t *testing.T, dir string) {
	t.Helper()
	db, err := pebble.Open(dir, &pebble.Options{})
	if err != nil {
		t.Fatal(err)
	}
	for i := range 1000 {
		if err := db.Set(fmt.Appendf(nil, "key %d", i), make([]byte, 100), pebble.NoSync); err != nil {
			t.Fatal(err)
		}
	}
	if err := db.Flush(); err != nil {
		t.Fatal(err)
	}
	if err := db.Close(); err != nil {
		t.Fatal(err)
	}
}

// change flips a bit in the middle of the files whose names contain part.
func change(part string) func(string, []byte) []byte {
	return func(name string, content []byte) []byte {
		if strings.Contains(name, part) && len(content) > 0 {
			content[len(content)/3] ^= 1
		}
		return content
	}
}

func lose(part string) func(string, []byte) []byte {
	return func(name string, content []byte) []byte {
		if strings.Contains(name, part) {
			return nil
		}
		return content
	}
}

func harmFiles(t *testing.T, dir string, harm func(string, []byte) []byte) {
	t.Helper()
	files, err := os.ReadDir(dir)
	if err != nil {
		t.Fatal(err)
	}
	for _, f := range files {
		path := filepath.Join(dir, f.Name())
		content, err := os.ReadFile(path)
		if err != nil {
			t.Fatal(err)
		}
		if content = harm(f.Name(), content); content == nil {
			err = os.Remove(path)
		} else {
			err = os.WriteFile(path, content, 0o600)
		}
		if err != nil {
			t.Fatal(err)
		}
	}
}

// Only lookups read the filter of a table, so reading all values does not show its damage.
func TestRenewWithADamagedFilter(t *testing.T) {
	dir, options := filepath.Join(t.TempDir(), "data"), &pebble.Options{Logger: silentLogger{}}
	options.Levels[0].FilterPolicy = bloom.FilterPolicy(10)
	db, err := pebble.Open(dir, options)
	if err != nil {
		t.Fatal(err)
	}
	if err := errors.Join(db.Set([]byte("key"), nil, nil), db.Flush(), db.Close()); err != nil {
		t.Fatal(err)
	}
	log := slog.New(slog.DiscardHandler)
	if err := DiscardIfDamaged(dir, log); err != nil {
		t.Fatal(err)
	}
	if _, err := os.Stat(dir); err != nil {
		t.Fatalf("the intact database: %v", err)
	}
	harmFiles(t, dir, func(file string, content []byte) []byte {
		if strings.HasSuffix(file, ".sst") {
			content[filterOffset(t, content)] ^= 1
		}
		return content
	})
	if err := DiscardIfDamaged(dir, log); err != nil {
		t.Fatal(err)
	}
	if _, err := os.Stat(dir + ".damaged"); err != nil {
		t.Errorf("the damaged database was not moved away: %v", err)
	}
}

// filterOffset returns where the filter of a table begins.
func filterOffset(t *testing.T, table []byte) uint64 {
	t.Helper()
	r, err := sstable.NewMemReader(table, sstable.ReaderOptions{})
	if err != nil {
		t.Fatal(err)
	}
	defer r.Close()
	layout, err := r.Layout()
	if err != nil {
		t.Fatal(err)
	}
	return layout.Filter[0].Offset
}

// The check of the filters accepts tables of every format, even tables with only deletions.
func TestRenewKeepsIntactTables(t *testing.T) {
	for _, format := range []pebble.FormatMajorVersion{pebble.FormatMinSupported,
		pebble.FormatTableFormatV6, pebble.FormatNewest} {
		dir := filepath.Join(t.TempDir(), "data")
		options := &pebble.Options{Logger: silentLogger{}, FormatMajorVersion: format,
			DisableAutomaticCompactions: true}
		options.Levels[0].FilterPolicy = bloom.FilterPolicy(10)
		db, err := pebble.Open(dir, options)
		if err != nil {
			t.Fatal(err)
		}
		a, b := []byte("a"), []byte("b")
		if err := errors.Join(db.Set(a, b, nil), db.Flush(), db.DeleteRange(a, b, nil), db.Flush(),
			db.Delete(b, nil), db.Flush(), db.Close()); err != nil {
			t.Fatal(err)
		}
		if err := check(dir); err != nil {
			t.Errorf("format %s: %v", format, err)
		}
	}
}
