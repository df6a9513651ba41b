package repository

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
)

// A damage note is a file in damagedDir that tells later jobs about a damaged pack or snapshot.
// Backups then write the blocks of that pack again, and nothing that relies on it is complete.

// maxNote bounds the file of a damage note, in bytes.
const maxNote = 1 << 20

// listNotes returns the files of the damage notes, by the names of their packs and snapshots.
func (repo *Repository) listNotes(ctx context.Context) (map[string][]string, error) {
	files, err := repo.listing(ctx, damagedDir)
	notes := make(map[string][]string)
	for file := range files {
		if name, ok := nameOf(file); ok && strings.HasSuffix(file, ".json") {
			notes[name] = append(notes[name], file)
		}
	}
	return notes, err
}

// loadDamageNotes marks the destination's recorded damage in the catalog.
func (repo *Repository) loadDamageNotes(ctx context.Context) error {
	notes, err := repo.listNotes(ctx)
	if err != nil {
		return err
	}
	for _, name := range repo.UnrecordedDamage() {
		if repo.catalog.packs[idOf(name)] != nil {
			repo.catalog.markDamaged(blockLocation{pack: idOf(name), offset: wholePack})
		}
	}
	for name, files := range notes {
		if repo.catalog.packs[idOf(name)] == nil {
			continue
		}
		for _, file := range files {
			offsets, err := repo.readNote(ctx, file)
			if err != nil {
				return err
			}
			for _, offset := range offsets {
				repo.catalog.markDamaged(blockLocation{pack: idOf(name), offset: offset})
			}
		}
	}
	return nil
}

// readNote returns the block offsets in a damage note. An unreadable note covers the whole pack.
func (repo *Repository) readNote(ctx context.Context, file string) (offsets []uint32, err error) {
	data, err := repo.readFile(ctx, file, maxNote, nil)
	if err != nil && !isUnreadable(err) {
		return nil, err
	}
	if json.Unmarshal(data, &offsets) != nil || len(offsets) == 0 {
		return []uint32{wholePack}, nil
	}
	return offsets, nil
}

// writeNote records damage in the destination. If that fails, UnrecordedDamage lists the name.
func (repo *Repository) writeNote(ctx context.Context, name string, offsets ...uint32) error {
	text, _ := json.Marshal(offsets) // numbers never fail
	file := fmt.Sprintf("%s/%s.%s.json", damagedDir, name, newName(repo.o.Now()))
	err := repo.o.Folder.Put(ctx, file, text)
	repo.setUnrecorded(name, err != nil)
	if err != nil {
		return fmt.Errorf("write %s: %w", file, err)
	}
	return nil
}

// replaceNotes replaces the damage notes of a pack or snapshot with the result of a full check.
func (repo *Repository) replaceNotes(ctx context.Context, name string, old []string,
	offsets []uint32) error {
	if len(offsets) == 0 {
		repo.setUnrecorded(name, false)
	} else if err := repo.writeNote(ctx, name, offsets...); err != nil {
		return err
	}
	var failures []error
	for _, file := range old {
		failures = append(failures, repo.o.Folder.Remove(ctx, file))
	}
	return errors.Join(failures...)
}

func (repo *Repository) setUnrecorded(name string, is bool) {
	repo.mu.Lock()
	defer repo.mu.Unlock()
	if is {
		repo.unrecorded[name] = true
	} else {
		delete(repo.unrecorded, name)
	}
}

// UnrecordedDamage returns the damaged packs and snapshots that have no damage note, because the
// destination was full or read-only. The caller keeps them for later work. Any goroutine may call
// it.
func (repo *Repository) UnrecordedDamage() []string {
	repo.mu.Lock()
	defer repo.mu.Unlock()
	return slices.Sorted(maps.Keys(repo.unrecorded))
}
