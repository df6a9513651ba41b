package repository

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"math"
	"path/filepath"
	"syscall"

	"github.com/cockroachdb/pebble/v2"
	"golang.org/x/sync/errgroup"

	"github.com/underlay/underlay/feature/moves/folder"
	"github.com/underlay/underlay/internal/varint"
)

// parallelLists is the number of lists that are read at once.
const parallelLists = 8

// known is a pack whose list the catalog has.
type known struct{ size, blocks uint32 }

// sync makes the catalog match the destination. A pack counts if it has a list, or if a snapshot
// needs it. A prune removes the list first, so no later backup relies on that pack.
func (v *Vault) sync(ctx context.Context, needed map[string]bool) error {
	lists, err := v.files(ctx, listsDir, listFile)
	if err != nil {
		return err
	}
	packs, err := v.files(ctx, packsDir, packFile)
	if err != nil {
		return err
	}
	counting := make(map[string]bool, len(lists))
	maps.Copy(counting, needed)
	for name := range lists {
		counting[name] = true
	}
	have, err := v.catalog.keepOnly(counting)
	if err != nil {
		return err
	}
	v.catalog.packs = make(map[packID]*pack, len(counting))
	g, gctx := errgroup.WithContext(ctx)
	g.SetLimit(parallelLists)
	for name := range counting {
		p := &pack{name: name, size: packs[name].Size, archived: packs[name].Archived,
			written: int64(have[name].size)}
		v.catalog.use(p)
		if p.written > 0 {
			continue
		}
		g.Go(func() error {
			err := v.learn(gctx, p)
			if errors.Is(err, folder.ErrArchived) && !(v.catalog.hopeful && needed[name]) {
				p.archived = true
				return nil // only a restore must wait for it
			}
			return err
		})
	}
	if err := g.Wait(); err != nil {
		return err
	}
	return errors.Join(v.learnDamage(ctx), v.catalog.settle())
}

// files returns the finished files in a folder, by their names.
func (v *Vault) files(ctx context.Context, dir string,
	fileOf func(name string) string) (map[string]folder.File, error) {
	all, err := v.listing(ctx, dir)
	named := make(map[string]folder.File, len(all))
	for file, f := range all {
		if name, ok := nameOf(file); ok && file == fileOf(name) {
			named[name] = f
		}
	}
	return named, err
}

// learn adds a pack to the catalog, from its list or from the pack itself.
func (v *Vault) learn(ctx context.Context, p *pack) error {
	l, err := v.readList(ctx, p.name)
	if isUnreadable(err) {
		var data []byte
		if data, err = v.readFile(ctx, packFile(p.name), maxUnlisted, nil); isLost(err) {
			return nil
		}
		l = scanPack(data)
	}
	if err != nil {
		return err
	}
	p.written = l.size
	return v.catalog.add(p.name, l)
}

func (v *Vault) readList(ctx context.Context, name string) (list, error) {
	data, err := v.readFile(ctx, listFile(name), maxUnlisted, nil)
	if err != nil {
		return list{}, err
	}
	return decodeList(data)
}

// isLost reports whether an error is a lasting fact about a file, such as a bad sector, and not a
// failure to read it.
func isLost(err error) bool {
	return errors.Is(err, errDamaged) || errors.Is(err, fs.ErrNotExist) || errors.Is(err, syscall.EIO)
}

// isUnreadable is isLost, or true for a file that must be thawed first.
func isUnreadable(err error) bool { return isLost(err) || errors.Is(err, folder.ErrArchived) }

// keepOnly forgets the other packs, and returns those that are known. It starts anew when most
// entries belong to forgotten packs.
func (c *catalog) keepOnly(names map[string]bool) (map[string]known, error) {
	if err := checkRoom(filepath.Dir(c.dir)); err != nil {
		return nil, err
	}
	if c.db == nil {
		if err := c.open(); err != nil {
			return nil, err
		}
	}
	have, err := c.knownPacks()
	if err != nil {
		return nil, c.renew()
	}
	var stale, live uint64
	if err := c.read([]byte{keyStale}, func(v []byte) { stale, _ = binary.Uvarint(v) }); err != nil {
		return nil, c.renew()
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
		return nil, c.renew()
	}
	return have, nil
}

func (c *catalog) knownPacks() (map[string]known, error) {
	it, err := c.db.NewIter(
		&pebble.IterOptions{LowerBound: []byte{keyPack}, UpperBound: []byte{keyPack + 1}})
	if err != nil {
		return nil, err
	}
	have := make(map[string]known)
	for it.First(); it.Valid(); it.Next() {
		in := varint.Reader{Rest: it.Value(), Corrupt: errDamaged}
		have[string(it.Key()[1:])] = known{in.AtMost(maxPack), in.AtMost(math.MaxUint32)}
	}
	return have, it.Close()
}
