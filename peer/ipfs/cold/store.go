package cold

import (
	"context"
	"crypto/rand"
	"encoding/hex"
	"errors"
	"fmt"
	"io/fs"
	"path"
	"strings"
	"sync"

	"github.com/underlay/underlay/internal/folder"
)

const (
	markerName                   = "store.json"
	packsDir, listsDir, tokenDir = "packs", "lists", "tokens"
	packSuffix, listSuffix       = ".car", ".list"
	// idBytes and nameBytes are the random bytes in the ID of a store and in the name of an object.
	idBytes, nameBytes = 8, 16
	// maxListBytes bounds the download of a list.
	maxListBytes = 16 << 20
)

// Store is the prefix of one folder of packs, with its local record. Its methods may be
// called from any goroutine.
type Store struct {
	place  *Place
	id     string
	dir    string // on the disk
	expiry expiry
	ahead  readAhead
	volume volumeGauge

	changing sync.Mutex // held during a change of state, and taken before mu
	mu       sync.Mutex
	state    state
}

// ID returns the ID of the store.
func (s *Store) ID() string { return s.id }

// Dir returns the store's directory on the disk. The caller may keep files there.
func (s *Store) Dir() string { return s.dir }

// NewName returns a name that no object has had.
func NewName() string { return randomHex(nameBytes) }

// IsName reports whether NewName may have returned a text.
func IsName(text string) bool { return isHex(text, nameBytes) }

func randomHex(bytes int) string {
	b := make([]byte, bytes)
	_, _ = rand.Read(b) // it never fails
	return hex.EncodeToString(b)
}

func isHex(text string, bytes int) bool {
	return len(text) == 2*bytes && strings.Trim(text, "0123456789abcdef") == ""
}

func (s *Store) path(parts ...string) string { return s.id + "/" + path.Join(parts...) }

func (s *Store) packPath(name string) string { return s.path(packsDir, name+packSuffix) }

func (s *Store) listPath(name string) string { return s.path(listsDir, name+listSuffix) }

// isOfStore reports whether a store may have written a file below its prefix. File servers and
// their clients add others, such as .DS_Store.
func isOfStore(file string) bool {
	file = strings.TrimSuffix(file, folder.PartialSuffix)
	switch dir, name, _ := strings.Cut(file, "/"); dir {
	case packsDir:
		name, ok := strings.CutSuffix(name, packSuffix)
		return ok && IsName(name)
	case listsDir:
		name, ok := strings.CutSuffix(name, listSuffix)
		return ok && IsName(name)
	case tokenDir:
		_, random, _ := strings.Cut(name, "-")
		return !timeOf(name).IsZero() && isHex(random, idBytes)
	}
	return file == markerName
}

// Describe returns the path or the URL of a pack, for messages.
func (s *Store) Describe(name string) string {
	return strings.TrimSuffix(s.place.String(), "/") + "/" + s.packPath(name)
}

// checkMounted refuses a directory that has lost the store's marker.
func (s *Store) checkMounted(ctx context.Context) error {
	if !s.place.IsDirectory() || !s.InUse() {
		return nil
	}
	_, err := s.place.stat(ctx, s.path(markerName))
	if errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("%s is missing; mount its volume, or, if the volume is lost for good, "+
			"create that file empty", path.Join(s.place.String(), s.path(markerName)))
	}
	return err
}

// Upload stores a list, and then its pack. After a failure, both buffers may still be in use.
func (s *Store) Upload(ctx context.Context, name string, list, pack []byte) error {
	if err := s.checkMounted(ctx); err != nil {
		return err
	}
	if err := s.place.put(ctx, s.listPath(name), list); err != nil {
		return err
	}
	return s.place.put(ctx, s.packPath(name), pack)
}

// Stat describes a pack. The error is [fs.ErrNotExist] if it or its bucket is missing.
func (s *Store) Stat(ctx context.Context, name string) (folder.File, error) {
	return s.place.stat(ctx, s.packPath(name))
}

// Download reads a whole pack of a known size.
func (s *Store) Download(ctx context.Context, name string, size int64) ([]byte, error) {
	r := request{verb: "read", permission: "s3:GetObject", name: s.packPath(name),
		count: &s.place.counts.Get, bytes: int(size), timeout: longTimeout, slots: s.place.others}
	return send(ctx, s.place, r, func(ctx context.Context, f folder.Direct) ([]byte, error) {
		data := make([]byte, size)
		_, err := f.ReadAt(ctx, r.name, data, 0)
		return data, err
	})
}

// ReadList returns the list of a pack. The error is [fs.ErrNotExist] if it is missing.
func (s *Store) ReadList(ctx context.Context, name string) ([]byte, error) {
	return s.place.readAll(ctx, s.listPath(name), maxListBytes)
}

// ReadInList is ReadNow for a range of a pack's list.
func (s *Store) ReadInList(ctx context.Context, r Range) ([]byte, error) {
	got, err := s.place.read(ctx, s.place.others, s.listPath(r.Name), int64(r.Offset), int(r.Length))
	if err != nil {
		return nil, err
	}
	return got.data, nil
}

// Listing has the objects of one kind.
type Listing struct {
	Objects map[string]folder.File // by name
	// Partial has the names of the writes to a directory that are not complete.
	Partial []string
}

// Packs lists the packs. A missing bucket is an error, and an emptied one is not.
func (s *Store) Packs(ctx context.Context) (Listing, error) {
	return s.listObjects(ctx, packsDir, packSuffix)
}

// Lists lists the lists.
func (s *Store) Lists(ctx context.Context) (Listing, error) {
	return s.listObjects(ctx, listsDir, listSuffix)
}

func (s *Store) listObjects(ctx context.Context, dir, suffix string) (Listing, error) {
	files, err := s.list(ctx, dir, false)
	all := Listing{Objects: make(map[string]folder.File, len(files))}
	for file, info := range files {
		file, partial := strings.CutSuffix(path.Base(file), folder.PartialSuffix)
		if name := strings.TrimSuffix(file, suffix); partial {
			all.Partial = append(all.Partial, name)
		} else {
			all.Objects[name] = info
		}
	}
	return all, err
}

// list lists a directory of the store. A volume may come or go meanwhile.
func (s *Store) list(ctx context.Context, dir string, few bool) (map[string]folder.File, error) {
	if err := s.checkMounted(ctx); err != nil {
		return nil, err
	}
	files, err := s.place.list(ctx, s.path(dir), few)
	if err == nil {
		err = s.checkMounted(ctx)
	}
	if err != nil {
		return nil, err
	}
	return files, nil
}

// Remove deletes a pack, and then its list. Either may be missing. The error is [folder.ErrLocked]
// if the bucket keeps them for now.
func (s *Store) Remove(ctx context.Context, name string) error {
	return s.remove(ctx, s.packPath(name), s.listPath(name))
}

// RemoveLeftovers deletes the temporary files of an interrupted upload, and never a whole pack.
func (s *Store) RemoveLeftovers(ctx context.Context, name string) error {
	if !s.place.IsDirectory() {
		return s.remove(ctx, s.listPath(name))
	}
	return s.remove(ctx, s.packPath(name)+folder.PartialSuffix, s.listPath(name)+folder.PartialSuffix,
		s.listPath(name))
}

func (s *Store) remove(ctx context.Context, objects ...string) error {
	err := s.checkMounted(ctx)
	for i := 0; i < len(objects) && err == nil; i++ {
		err = s.place.remove(ctx, objects[i])
	}
	return err
}
