package packs

import (
	"encoding/binary"
	"errors"
	"log/slog"
	"testing"

	"github.com/cockroachdb/pebble/v2"
)

// Looking up blocks does not read the same parts of the index again and again while blocks are
// written.
func TestIndexCacheHoldsWhatIsReadOften(t *testing.T) {
	s := &Store{opts: Options{Logger: slog.New(slog.DiscardHandler)}}
	options := s.indexOptions()
	options.DisableAutomaticCompactions = true // their reads would count as misses
	db, err := pebble.Open(t.TempDir(), options)
	if err != nil {
		t.Fatal(err)
	}
	defer db.Close()
	const entries = 200_000 // after which the memtable has its full size
	key, value := make([]byte, 40), make([]byte, 20)
	for n := uint64(0); n < entries; {
		batch := db.NewBatch()
		for range 1000 {
			binary.BigEndian.PutUint64(key, n*0x9E3779B97F4A7C15)
			if err := batch.Set(key, value, nil); err != nil {
				t.Fatal(err)
			}
			n++
		}
		if err := batch.Commit(pebble.NoSync); err != nil {
			t.Fatal(err)
		}
	}
	lookUp := func() {
		for n := range uint64(2000) {
			binary.BigEndian.PutUint64(key, (entries+n)*0x9E3779B97F4A7C15)
			if _, _, err := db.Get(key); !errors.Is(err, pebble.ErrNotFound) {
				t.Fatal(err)
			}
		}
	}
	lookUp()
	before := db.Metrics().BlockCache.Misses
	lookUp()
	if misses := db.Metrics().BlockCache.Misses - before; misses > 1000 {
		t.Errorf("%d of 2000 lookups read from the disk", misses)
	}
}
