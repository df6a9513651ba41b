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

// state is the local record of a store. A restored disk has an older one.
type state struct {
	// Place is the address of the place that has the store's marker; empty: none has it yet.
	Place string `json:"place,omitempty"`
	Owner Owner  `json:"owner"` // in the marker
	// Own has the tokens that this disk has written and not yet removed, oldest first.
	Own []string `json:"own,omitempty"`
	// Foreign has the tokens of other disks that the last round has found.
	Foreign []string `json:"foreign,omitempty"`
	// Round counts the rounds, and Quiet those since a new foreign token.
	Round uint64 `json:"round"`
	Quiet uint64 `json:"quiet"`
}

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
	was, now := s.read().Place, s.place.address()
	switch {
	case was == now || was == "" && !needed:
		return nil
	case !needed:
		return s.change(func(st *state) { *st = state{Round: st.Round} })
	}
	if _, err := s.place.stat(ctx, s.path(markerName)); err != nil {
		remedy := "name the place that has them"
		if was != "" {
			remedy = "set it back to " + was + ", or copy the store to the new place first"
		}
		return fmt.Errorf("this peer has cold packs in the store %s, which it cannot find in "+
			"storage.cold; %s: %w", s.id, remedy, err)
	}
	return s.change(func(st *state) { st.Place = now })
}

// InUse reports whether the store has ever written to its place.
func (s *Store) InUse() bool { return s.read().Place != "" }

func (s *Store) read() state {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.state
}

// change changes the state durably. Only one goroutine at a time may call it.
func (s *Store) change(edit func(*state)) error {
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
