package repository

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"maps"
	"math"
	"path/filepath"

	"github.com/cockroachdb/pebble/v2"
	"golang.org/x/sync/errgroup"

	"github.com/underlay/underlay/internal/folder"
	"github.com/underlay/underlay/internal/varint"
)

// parallelLists is the number of files that are read or removed at once.
const parallelLists = 8

// packStats has the size and the block count of an indexed pack.
type packStats struct{ size, blocks uint32 }

// sync makes the catalog match the destination. A pack is active if it has a list, or if a snapshot
// needs it. A prune removes the list first, so no later backup relies on that pack.
func (repo *Repository) sync(ctx context.Context, needed map[string]bool) error {
	lists, err := repo.files(ctx, listsDir, listFile)
	if err != nil {
		return err
	}
	packs, err := repo.files(ctx, packsDir, packFile)
	if err != nil {
		return err
	}
	counting := make(map[string]bool, len(lists))
	maps.Copy(counting, needed)
	for name := range lists {
		counting[name] = true
	}
	have, err := repo.catalog.keepOnly(counting)
	if err != nil {
		return err
	}
	repo.catalog.packs = make(map[packID]*pack, len(counting))
	g, gctx := errgroup.WithContext(ctx)
	g.SetLimit(parallelLists)
	for name := range counting {
		p := &pack{name: name, size: packs[name].Size, archived: packs[name].Archived,
			listedSize: int64(have[name].size)}
		repo.catalog.activate(p)
		if p.listedSize > 0 {
			continue
		}
		g.Go(func() error {
			err := repo.indexPack(gctx, p)
			if errors.Is(err, folder.ErrArchived) && !(repo.catalog.tryDamaged && needed[name]) {
				p.archived = true
				return nil // only a restore must wait for an archived pack
			}
			return err
		})
	}
	if err := g.Wait(); err != nil {
		return err
	}
	return errors.Join(repo.loadDamageNotes(ctx), repo.catalog.flush())
}

// files returns the finished files in a folder, by their names.
func (repo *Repository) files(ctx context.Context, dir string,
	fileOf func(name string) string) (map[string]folder.File, error) {
	all, err := repo.listing(ctx, dir)
	named := make(map[string]folder.File, len(all))
	for file, f := range all {
		if name, ok := nameOf(file); ok && file == fileOf(name) {
			named[name] = f
		}
	}
	return named, err
}

// indexPack adds a pack to the catalog, from its list or from the pack itself.
func (repo *Repository) indexPack(ctx context.Context, p *pack) error {
	l, err := repo.readList(ctx, p.name)
	if isUnreadable(err) {
		var data []byte
		if data, err = repo.readFile(ctx, packFile(p.name), maxUnlisted, nil); isLost(err) {
			return nil
		}
		l = scanPack(data)
	}
	if err != nil {
		return err
	}
	p.listedSize = l.size
	return repo.catalog.add(p.name, l)
}

func (repo *Repository) readList(ctx context.Context, name string) (l packList, err error) {
	err = repo.confirmLoss(ctx, func() error {
		data, err := repo.readFile(ctx, listFile(name), maxUnlisted, nil)
		if err == nil {
			l, err = decodeList(data)
		}
		return err
	})
	return l, err
}

// keepOnly forgets all but the named packs, and returns the indexed ones. It empties the catalog
// when most entries belong to forgotten packs.
func (c *catalog) keepOnly(names map[string]bool) (map[string]packStats, error) {
	if err := checkFreeSpace(filepath.Dir(c.dir)); err != nil {
		return nil, err
	}
	if c.db == nil {
		if err := c.open(); err != nil {
			return nil, err
		}
	}
	have, err := c.knownPacks()
	if err != nil {
		return nil, c.recreate()
	}
	var stale, live uint64
	if err := c.read([]byte{keyStale},
		func(repo []byte) { stale, _ = binary.Uvarint(repo) }); err != nil {
		return nil, c.recreate()
	}
	batch := c.db.NewBatch() // its methods fail only if it is closed
	for name, p := range have {
		if names[name] {
			live += uint64(p.blocks)
			continue
		}
		stale += uint64(p.blocks)
		delete(have, name)
		_ = batch.Delete(append([]byte{keyPack}, name...), nil)
	}
	_ = batch.Set([]byte{keyStale}, binary.AppendUvarint(nil, stale), nil)
	if err := errors.Join(batch.Commit(pebble.NoSync), batch.Close()); err != nil {
		return nil, fmt.Errorf("write the catalog in %s: %w", c.dir, err)
	}
	if stale > live {
		return nil, c.recreate()
	}
	return have, nil
}

func (c *catalog) knownPacks() (map[string]packStats, error) {
	it, err := c.db.NewIter(
		&pebble.IterOptions{LowerBound: []byte{keyPack}, UpperBound: []byte{keyPack + 1}})
	if err != nil {
		return nil, err
	}
	have := make(map[string]packStats)
	for it.First(); it.Valid(); it.Next() {
		in := varint.Reader{Rest: it.Value(), Corrupt: errDamaged}
		have[string(it.Key()[1:])] = packStats{in.AtMost(maxPack), in.AtMost(math.MaxUint32)}
	}
	return have, it.Close()
}
