package repository

import (
	"encoding/binary"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"os"
	"slices"
	"sync"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/bloom"
	"github.com/cockroachdb/pebble/v2/sstable"
	"github.com/ipfs/go-cid"

	"github.com/underlay/underlay/internal/database"
	"github.com/underlay/underlay/internal/varint"
)

// The first bytes of the catalog's keys.
const (
	keyLocations = 'b' // and a CID: the block's locations. Merging appends one.
	keyLinks     = 'l' // and a CID: its links, if it has any
	keyMark      = 'm' // and a CID: the last walk that has visited it, and that walk's result
	keyPack      = 'p' // and a name: the size and the blocks of a pack whose list was read
	keyStale     = 's' // the number of block locations in packs that are gone
)

const (
	locationBytes = 16
	catalogCache  = 32 << 20
	marksPerCheck = 1 << 14 // walk marks between two checks of free space
	catalogTable  = 8 << 20
)

// catalog is a local index of the blocks in a destination's packs. It is only a cache: sync decides
// from the destination's files which packs are usable, so a crash may lose any recent part of it.
type catalog struct {
	dir string
	log *slog.Logger
	db  *pebble.DB
	// tryDamaged also uses packs with damage at an unknown offset. The caller must verify each block.
	tryDamaged bool
	marks      int // the number of walk marks set; only one goroutine walks

	mu    sync.RWMutex
	packs map[packID]*pack
}

// pack is the state of a pack in the destination.
type pack struct {
	name       string
	size       int64           // the size of the pack's file; 0: it is missing
	listedSize int64           // the size in its list; 0: unknown
	damaged    map[uint32]bool // the offsets of damaged blocks, or wholePack
	archived   bool
}

// isBetter reports whether a pack is the better source of a block that both have.
func (p *pack) isBetter(other *pack) bool {
	if p.archived != other.archived {
		return other.archived
	}
	return p.name > other.name
}

// wholePack is the offset for damage at an unknown place. Backups trust no block of such a pack.
// Restores try them all.
const wholePack = 0

// blockLocation is the position of one copy of a block in a pack.
type blockLocation struct {
	pack           packID
	offset, length uint32
}

// decodeLocation decodes the first of a block's locations.
func decodeLocation(value []byte) blockLocation {
	return blockLocation{packID(binary.BigEndian.Uint64(value)), binary.BigEndian.Uint32(value[8:]),
		binary.BigEndian.Uint32(value[12:])}
}

// open opens the database, or a new one if it is damaged.
func (c *catalog) open() (err error) {
	if err := database.DiscardIfDamaged(c.dir, c.log); err != nil {
		return err
	}
	o := &pebble.Options{DisableWAL: true, CacheSize: catalogCache, MemTableSize: catalogTable,
		EventListener: &pebble.EventListener{DataCorruption: func(pebble.DataCorruptionInfo) {}}}
	o.Levels[0].FilterPolicy = bloom.FilterPolicy(10)
	o.Levels[0].Compression = func() *sstable.CompressionProfile { return sstable.NoCompression }
	database.Guard(o, "catalog of backups", c.log, nil, nil)
	if c.db, err = pebble.Open(c.dir, o); err != nil {
		return fmt.Errorf("open the catalog in %s: %w", c.dir, err)
	}
	return nil
}

// recreate replaces the database with an empty one.
func (c *catalog) recreate() error {
	if err := errors.Join(c.close(), os.RemoveAll(c.dir)); err != nil {
		return fmt.Errorf("remove the catalog in %s: %w", c.dir, err)
	}
	return c.open()
}

func (c *catalog) close() error {
	if c.db == nil {
		return nil
	}
	var err error
	if checkFreeSpace(c.dir) == nil {
		err = c.flush()
	}
	err = errors.Join(err, c.db.Close())
	c.db = nil
	return err
}

// flush prepares for many reads, which take half as long in tables as in Pebble's memory.
func (c *catalog) flush() error {
	if err := c.db.Flush(); err != nil {
		return fmt.Errorf("write the catalog in %s: %w", c.dir, err)
	}
	return nil
}

// key returns a key for a block. Both versions of a CID have the same one.
func key(kind byte, c cid.Cid) []byte {
	k := append(make([]byte, 0, 3+c.ByteLen()), kind)
	if c.Version() == 0 {
		k = append(k, 1, cid.DagProtobuf)
	}
	return append(k, c.KeyString()...)
}

// read calls f with the value of a key, if there is one. f must not keep it.
func (c *catalog) read(key []byte, f func(value []byte)) error {
	value, closer, err := c.db.Get(key)
	if errors.Is(err, pebble.ErrNotFound) {
		return nil
	}
	if err != nil {
		return fmt.Errorf("read the catalog in %s: %w", c.dir, err)
	}
	f(value)
	return closer.Close()
}

// add indexes the blocks in a pack's list.
func (c *catalog) add(name string, l packList) error {
	if err := checkFreeSpace(c.dir); err != nil {
		return err
	}
	batch := c.db.NewBatch() // its methods fail only if it is closed
	defer batch.Close()
	value := make([]byte, locationBytes)
	binary.BigEndian.PutUint64(value, uint64(idOf(name)))
	for _, e := range l.entries {
		binary.BigEndian.PutUint32(value[8:], e.offset)
		binary.BigEndian.PutUint32(value[12:], e.length)
		_ = batch.Merge(key(keyLocations, e.cid), value, nil)
		if len(e.links) > 0 {
			_ = batch.Set(key(keyLinks, e.cid), appendLinks(nil, e.links), nil)
		}
	}
	sizes := binary.AppendUvarint(binary.AppendUvarint(nil, uint64(l.size)), uint64(len(l.entries)))
	_ = batch.Set(append([]byte{keyPack}, name...), sizes, nil)
	if err := batch.Commit(pebble.NoSync); err != nil {
		return fmt.Errorf("write the catalog in %s: %w", c.dir, err)
	}
	return nil
}

// activate makes lookups find the blocks of a pack.
func (c *catalog) activate(p *pack) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.packs[idOf(p.name)] = p
}

// find returns the intact copy of a block in the best pack. If there is none, ok is false, and
// the location belongs to a lost copy, or is in noPack.
func (c *catalog) find(block cid.Cid) (best blockLocation, ok bool, err error) {
	err = c.read(key(keyLocations, block), func(value []byte) {
		c.mu.RLock()
		defer c.mu.RUnlock()
		for ; len(value) >= locationBytes; value = value[locationBytes:] {
			at := decodeLocation(value)
			p := c.packs[at.pack]
			if p == nil {
				continue
			}
			intact := int64(at.offset)+int64(at.length) <= p.size && !p.damaged[at.offset] &&
				(c.tryDamaged || !p.damaged[wholePack])
			if !ok || intact && p.isBetter(c.packs[best.pack]) {
				best, ok = at, intact
			}
		}
	})
	return best, ok, err
}

// links returns the known links of a block, even if it is lost.
func (c *catalog) links(block cid.Cid) (links []cid.Cid, err error) {
	if block.Type() == cid.Raw {
		return nil, nil
	}
	in := varint.Reader{Corrupt: errDamaged}
	err = c.read(key(keyLinks, block), func(value []byte) {
		in.Rest = value
		links = readLinks(&in)
	})
	return links, errors.Join(err, in.Err)
}

// nameOf returns the name of an active pack.
func (c *catalog) nameOf(id packID) string {
	c.mu.RLock()
	defer c.mu.RUnlock()
	return c.packs[id].name
}

// markDamaged excludes one copy of a block from lookups.
func (c *catalog) markDamaged(at blockLocation) {
	c.mu.Lock()
	defer c.mu.Unlock()
	p := c.packs[at.pack]
	if p.damaged == nil {
		p.damaged = make(map[uint32]bool)
	}
	p.damaged[at.offset] = true
}

// setDamage replaces the known damage of a pack, and returns the earlier one.
func (c *catalog) setDamage(id packID, offsets []uint32) (before []uint32) {
	c.mu.Lock()
	defer c.mu.Unlock()
	p := c.packs[id]
	before = slices.Sorted(maps.Keys(p.damaged))
	p.damaged = make(map[uint32]bool)
	for _, offset := range offsets {
		p.damaged[offset] = true
	}
	return before
}

// markMissing excludes a pack from lookups.
func (c *catalog) markMissing(id packID) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.packs[id].size = 0
}
