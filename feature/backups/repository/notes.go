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

// A note in the folder damaged tells later work about a damaged pack or snapshot. Backups then
// write the blocks of that pack again, and nothing that relies on it is complete.

// maxNote bounds the file of a note, in bytes.
const maxNote = 1 << 20

// listNotes returns the files of the notes, by the names of their packs and snapshots.
func (v *Vault) listNotes(ctx context.Context) (map[string][]string, error) {
	files, err := v.listing(ctx, damagedDir)
	notes := make(map[string][]string)
	for file := range files {
		if name, ok := nameOf(file); ok && strings.HasSuffix(file, ".json") {
			notes[name] = append(notes[name], file)
		}
	}
	return notes, err
}

// learnDamage applies the notes to the catalog.
func (v *Vault) learnDamage(ctx context.Context) error {
	notes, err := v.listNotes(ctx)
	if err != nil {
		return err
	}
	for _, name := range v.Unnoted() {
		if v.catalog.packs[idOf(name)] != nil {
			v.catalog.markDamaged(place{pack: idOf(name), offset: wholePack})
		}
	}
	for name, files := range notes {
		if v.catalog.packs[idOf(name)] == nil {
			continue
		}
		for _, file := range files {
			offsets, err := v.readNote(ctx, file)
			if err != nil {
				return err
			}
			for _, offset := range offsets {
				v.catalog.markDamaged(place{pack: idOf(name), offset: offset})
			}
		}
	}
	return nil
}

// readNote returns the offsets in a note. An unreadable one may be about any block.
func (v *Vault) readNote(ctx context.Context, file string) (offsets []uint32, err error) {
	data, err := v.readFile(ctx, file, maxNote, nil)
	if err != nil && !isUnreadable(err) {
		return nil, err
	}
	if json.Unmarshal(data, &offsets) != nil || len(offsets) == 0 {
		return []uint32{wholePack}, nil
	}
	return offsets, nil
}

// note writes a note. If that fails, the name is among the unnoted ones.
func (v *Vault) note(ctx context.Context, name string, offsets ...uint32) error {
	text, _ := json.Marshal(offsets) // numbers never fail
	file := fmt.Sprintf("%s/%s.%s.json", damagedDir, name, newName(v.o.Now()))
	err := v.o.Folder.Put(ctx, file, text)
	v.setUnnoted(name, err != nil)
	if err != nil {
		return fmt.Errorf("write %s: %w", file, err)
	}
	return nil
}

// renote replaces the notes about a name with the result of reading all of it.
func (v *Vault) renote(ctx context.Context, name string, old []string, offsets []uint32) error {
	if len(offsets) == 0 {
		v.setUnnoted(name, false)
	} else if err := v.note(ctx, name, offsets...); err != nil {
		return err
	}
	var failures []error
	for _, file := range old {
		failures = append(failures, v.o.Folder.Remove(ctx, file))
	}
	return errors.Join(failures...)
}

func (v *Vault) setUnnoted(name string, is bool) {
	v.mu.Lock()
	defer v.mu.Unlock()
	if is {
		v.unnoted[name] = true
	} else {
		delete(v.unnoted, name)
	}
}

// Unnoted returns the damaged packs and snapshots that have no note, because the destination was
// full or read-only. The caller keeps them for later work. Any goroutine may call it.
func (v *Vault) Unnoted() []string {
	v.mu.Lock()
	defer v.mu.Unlock()
	return slices.Sorted(maps.Keys(v.unnoted))
}
