package blockfiles

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"

	"github.com/cockroachdb/pebble/v2"
	"github.com/ipfs/go-datastore"

	"github.com/underlay/underlay/internal/database"
)

// fileSuffix is the extension of the files that hold large blocks.
const fileSuffix = ".blocks"

// keyBlock is the prefix of block keys in the index. The block's datastore key follows. All other
// keys are obsolete.
const keyBlock = 'b'

// The first byte of an entry is its kind.
const (
	entryContent  = 0 // then the content
	entryLocation = 1 // then file (4 bytes), offset (8), length (4), all big endian
)

var errCorrupt = errors.New("malformed entry in the index of earlier blocks")

// location is where a large block is; its length is never 0.
type location struct {
	file   uint32
	offset int64
	length uint32
}

// entry is a small block's content or a large block's location.
type entry struct {
	content []byte
	at      location
}

func (e entry) size() int { return len(e.content) + int(e.at.length) }

func blockKey(key datastore.Key) []byte { return append([]byte{keyBlock}, key.String()...) }

// decodeEntry returns an entry that shares the memory of raw.
func decodeEntry(raw []byte) (entry, error) {
	switch {
	case len(raw) > 0 && raw[0] == entryContent:
		return entry{content: raw[1:]}, nil
	case len(raw) == 17 && raw[0] == entryLocation:
		return entry{at: location{
			file: binary.BigEndian.Uint32(raw[1:]), offset: int64(binary.BigEndian.Uint64(raw[5:])),
			length: binary.BigEndian.Uint32(raw[13:]),
		}}, nil
	}
	return entry{}, errCorrupt
}

// openIndex opens the index. It creates an empty one only if there are no block files.
func openIndex(repo string) (*pebble.DB, error) {
	dir := filepath.Join(repo, indexDir)
	exists, err := database.Exists(dir)
	if err == nil && !exists {
		err = checkNoFiles(filepath.Join(repo, FileDir))
	}
	if err != nil {
		return nil, fmt.Errorf("%w; %s", err, remedy(repo))
	}
	o := &pebble.Options{
		FormatMajorVersion: pebble.FormatTableFormatV6,
		// By default Pebble exits the process on corruption. One damaged block does not warrant that,
		// because another member has a copy.
		EventListener: &pebble.EventListener{DataCorruption: func(i pebble.DataCorruptionInfo) {
			slog.Error("an index of blocks is damaged; "+remedy(repo), "file", i.Path)
		}},
	}
	database.Guard(o, "index of blocks of release 0.1", slog.Default(), nil, nil)
	return pebble.Open(dir, o)
}

func remedy(repo string) string {
	return fmt.Sprintf("bring it back, or move %s away: the peer then fetches its pins from the "+
		"other peers", filepath.Join(repo, FileDir))
}

func checkNoFiles(dir string) error {
	entries, err := os.ReadDir(dir)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	for _, e := range entries {
		if filepath.Ext(e.Name()) == fileSuffix {
			return fmt.Errorf("the index of %s is missing", filepath.Join(dir, e.Name()))
		}
	}
	return nil
}

// find returns the entry of a block, or datastore.ErrNotFound.
func (s *store) find(key datastore.Key) (entry, error) {
	raw, closer, err := s.db.Get(blockKey(key))
	if errors.Is(err, pebble.ErrNotFound) || pebble.IsCorruptionError(err) {
		return entry{}, datastore.ErrNotFound
	}
	if err != nil {
		return entry{}, fmt.Errorf("look up block %s: %w", key, err)
	}
	e, err := decodeEntry(bytes.Clone(raw))
	return e, errors.Join(err, closer.Close())
}

// eachEntry calls f for every block in the index.
func (s *store) eachEntry(f func(datastore.Key, int) error) error {
	it, err := s.db.NewIter(&pebble.IterOptions{LowerBound: []byte{keyBlock},
		UpperBound: []byte{keyBlock + 1}})
	if err != nil {
		return err
	}
	for ok := it.First(); ok; ok = it.Next() {
		e, err := decodeEntry(it.Value())
		if err == nil {
			err = f(datastore.RawKey(string(it.Key()[1:])), e.size())
		}
		if err != nil {
			return errors.Join(err, it.Close())
		}
	}
	return it.Close()
}
