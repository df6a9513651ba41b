package cold

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/underlay/underlay/internal/disk"
)

// The directory "cold-ID" on the disk has the state of a store. The ID is in its name, so that it
// is not lost with a damaged file.
const dirPrefix, stateName = "cold-", "state.json"

// markState says which place has a store's marker. It follows from state.Place and the setting.
//
//	from             to           when
//	unmarked         markedHere   Renew has written the marker, or Attach has found it
//	markedElsewhere  markedHere   Attach has found a copy of the store in the new place
//	markedElsewhere  unmarked     Attach has given up the old place, which no block needs
type markState uint8

const (
	// unmarked: the store has written to no place, or its record was damaged.
	unmarked markState = iota
	// markedHere: the place of the setting has the marker, and may have packs.
	markedHere
	// markedElsewhere: the setting has changed since the last start. Attach ends this state.
	markedElsewhere
)

// state is the local record of a store. A restored disk has an older one.
type state struct {
	// Place is the address of the place that has the store's marker. It is empty while the store is
	// unmarked. Only becomeMarked and becomeUnmarked change Place and Owner.
	Place string `json:"place,omitempty"`
	// Owner is the content of the marker, as this disk has last written it.
	Owner Owner `json:"owner"`
	// Own has the tokens that this disk has written and not yet removed, oldest first. A token is
	// here before it is in the place.
	Own []string `json:"own,omitempty"`
	// Foreign has the tokens of other disks that the last round has found. None of them is in Own.
	Foreign []string `json:"foreign,omitempty"`
	// Round counts the rounds that have written their token. A change of the place keeps the count,
	// because retired packs refer to it.
	Round uint64 `json:"round"`
	// Quiet counts the rounds since a new foreign token. It is at most Round.
	Quiet uint64 `json:"quiet"`
	// Watched says that this disk has a record of all damage that was found in the store. The
	// previous release keeps none, and drops this field with its first token.
	Watched bool `json:"watched,omitempty"`
}

// markIn returns the state of the store for a peer whose setting names a place.
func (st state) markIn(p *Place) markState {
	switch st.Place {
	case "":
		return unmarked
	case p.address():
		return markedHere
	}
	return markedElsewhere
}

// becomeMarked records that a place has the store's marker.
func (st *state) becomeMarked(p *Place, owner Owner) { st.Place, st.Owner = p.address(), owner }

// becomeUnmarked forgets the place with its tokens.
func (st *state) becomeUnmarked() { *st = state{Round: st.Round} }

// FindDir returns the directory of the store in a folder of packs, or "".
func FindDir(packs string) (string, error) {
	entries, err := os.ReadDir(packs)
	found := ""
	for _, e := range entries {
		if id, ok := strings.CutPrefix(e.Name(), dirPrefix); ok && isHex(id, idBytes) {
			if found != "" {
				return "", fmt.Errorf("%s has the folders of two cold stores; move one of them away", packs)
			}
			found = filepath.Join(packs, e.Name())
		}
	}
	return found, err
}

// Open returns the store of a folder of packs, and gives it an ID if it has none. It sends no
// request. The caller calls Attach before any other use, and closes the store.
func (p *Place) Open(packs string) (*Store, error) {
	dir, err := FindDir(packs)
	if err == nil && dir == "" {
		dir = filepath.Join(packs, dirPrefix+randomHex(idBytes))
		if err = os.Mkdir(dir, 0o700); err == nil {
			err = disk.SyncDir(packs)
		}
	}
	if err != nil {
		return nil, err
	}
	s := &Store{place: p, dir: dir, id: strings.TrimPrefix(filepath.Base(dir), dirPrefix)}
	s.volume.measuring = make(chan struct{}, 1)
	raw, err := os.ReadFile(filepath.Join(dir, stateName))
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}
	if json.Unmarshal(raw, &s.state) != nil {
		s.state = state{} // that only delays deletions
	}
	s.ahead.start()
	return s, nil
}

// Attach handles a change of the place. needed says that some blocks are only in the store. It then
// refuses another place, unless that has a copy of the store.
func (s *Store) Attach(ctx context.Context, needed bool) error {
	was := s.read()
	mark := was.markIn(s.place)
	switch {
	case mark == markedHere, mark == unmarked && !needed:
		return nil
	case !needed:
		return s.change((*state).becomeUnmarked)
	}
	if _, err := s.place.stat(ctx, s.path(markerName)); err != nil {
		remedy := "name the place that has them"
		if mark == markedElsewhere {
			remedy = "set it back to " + was.Place + ", or copy the store to the new place first"
		}
		return fmt.Errorf("this peer has cold packs in the store %s, which it cannot find in "+
			"storage.cold; %s: %w", s.id, remedy, err)
	}
	return s.change(func(st *state) { st.becomeMarked(s.place, st.Owner) })
}

// InUse reports whether the store has ever written to its place.
func (s *Store) InUse() bool { return s.read().markIn(s.place) != unmarked }

func (s *Store) read() state {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.state
}

// Watched reports whether this disk knows all damage that was found in the store. It does not after
// a run of the previous release or of another disk, or if its record was damaged.
func (s *Store) Watched() bool { return s.read().Watched }

// MarkWatched records that a check has read all objects.
func (s *Store) MarkWatched() error {
	if s.Watched() {
		return nil
	}
	return s.change(func(st *state) { st.Watched = true })
}

// change changes the state durably.
func (s *Store) change(edit func(*state)) error {
	s.changing.Lock()
	defer s.changing.Unlock()
	next := s.read()
	next.Own, next.Foreign = slices.Clone(next.Own), slices.Clone(next.Foreign)
	edit(&next)
	raw, err := json.Marshal(next)
	if err == nil {
		err = disk.WritePrivate(filepath.Join(s.dir, stateName), raw)
	}
	if err != nil {
		return fmt.Errorf("save the state of the cold store: %w", err)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.state = next
	return nil
}
