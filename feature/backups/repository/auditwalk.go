package repository

import (
	"context"
	"encoding/binary"
	"errors"
	"math/rand/v2"
	"slices"

	"github.com/cockroachdb/pebble/v2"
	"github.com/ipfs/go-cid"
)

// maxCauses bounds the damaged packs that are reported for one root.
const maxCauses = 16

// auditWalk is a walk through the catalog that finds out which roots are whole. It reads no
// content, and visits each block with links once.
type auditWalk struct {
	catalog *catalog
	walk    uint64
	// markAll marks the blocks without links too.
	markAll bool
	// used counts the bytes of intact blocks by their packs. A block without links may count twice.
	used map[packID]int64
}

func newWalkID() uint64 { return rand.Uint64() | 1 }

// directWalkID returns the ID with which a walk marks a block that it visits without its children.
func directWalkID(walk uint64) uint64 { return walk + 1 }

func (c *catalog) newAuditWalk() *auditWalk {
	return &auditWalk{catalog: c, walk: newWalkID(), used: make(map[packID]int64)}
}

// walkFrame is a block whose links are being followed.
type walkFrame struct {
	cid       cid.Cid
	links     []cid.Cid // the links still to follow
	causes    []packID
	needsMark bool
}

// lossCauses returns the packs with lost blocks of a root, and noPack for blocks that are in none.
// A whole root has no causes.
func (w *auditWalk) lossCauses(ctx context.Context, root Root) ([]packID, error) {
	if root.Direct {
		return w.directCauses(root.Cid)
	}
	path := []walkFrame{{links: []cid.Cid{root.Cid}}}
	for ctx.Err() == nil {
		last := &path[len(path)-1]
		if len(last.links) > 0 {
			next, err := w.enter(last.links[0])
			if err != nil {
				return nil, err
			}
			last.links = last.links[1:]
			path = append(path, next)
			continue
		}
		if last.needsMark {
			if err := w.catalog.setMark(last.cid, walkMark{w.walk, last.causes}); err != nil {
				return nil, err
			}
		}
		if path = path[:len(path)-1]; len(path) == 0 {
			return last.causes, nil
		}
		path[len(path)-1].addCauses(last.causes)
	}
	return nil, ctx.Err()
}

func (f *walkFrame) addCauses(causes []packID) {
	for _, id := range causes {
		if len(f.causes) < maxCauses && !slices.Contains(f.causes, id) {
			f.causes = append(f.causes, id)
		}
	}
}

func (w *auditWalk) enter(c cid.Cid) (f walkFrame, err error) {
	links, inline := inlineLinks(c)
	if inline {
		return walkFrame{cid: c, links: links, needsMark: w.markAll}, nil
	}
	if links, err = w.catalog.links(c); err != nil {
		return f, err
	}
	if len(links) > 0 {
		if m, err := w.catalog.markOf(c); err != nil || m.walk == w.walk {
			return walkFrame{causes: m.causes}, err
		}
	}
	causes, err := w.count(c)
	return walkFrame{c, links, causes, w.markAll || len(links) > 0}, err
}

// directCauses is lossCauses for a direct pin. Its mark must not look like the result for the
// blocks below it.
func (w *auditWalk) directCauses(c cid.Cid) ([]packID, error) {
	if _, inline := inlineLinks(c); inline {
		return nil, nil
	}
	causes, err := w.count(c)
	if err != nil || !w.markAll {
		return causes, err
	}
	if m, err := w.catalog.markOf(c); err != nil || m.walk == w.walk {
		return causes, err
	}
	return causes, w.catalog.setMark(c, walkMark{directWalkID(w.walk), causes})
}

// count adds a block's size to the usage of its pack, or returns the pack that has lost it.
func (w *auditWalk) count(c cid.Cid) (causes []packID, err error) {
	at, ok, err := w.catalog.find(c)
	if err != nil || !ok {
		return []packID{at.pack}, err
	}
	const lengthField = 3 // about
	w.used[at.pack] += int64(lengthField + c.ByteLen() + int(at.length))
	return nil, nil
}

// walkMark records that a DAG walk has visited a block. Marks are on the disk, so that memory stays
// flat.
type walkMark struct {
	walk   uint64   // 0: no walk has visited the block
	causes []packID // see auditWalk.lossCauses
}

func (c *catalog) markOf(block cid.Cid) (m walkMark, err error) {
	err = c.read(key(keyMark, block), func(value []byte) {
		m.walk = binary.BigEndian.Uint64(value)
		for value = value[8:]; len(value) > 0; value = value[8:] {
			m.causes = append(m.causes, packID(binary.BigEndian.Uint64(value)))
		}
	})
	return m, err
}

func (c *catalog) setMark(block cid.Cid, m walkMark) error {
	if c.marks++; c.marks%marksPerCheck == 0 {
		if err := checkFreeSpace(c.dir); err != nil {
			return err
		}
	}
	value := binary.BigEndian.AppendUint64(nil, m.walk)
	for _, id := range m.causes {
		value = binary.BigEndian.AppendUint64(value, uint64(id))
	}
	return c.db.Set(key(keyMark, block), value, pebble.NoSync)
}

// packsWithUnvisited returns the packs with a block that an auditWalk with markAll has not visited.
func (c *catalog) packsWithUnvisited(ctx context.Context, walk uint64) (map[packID]bool, error) {
	it, err := c.db.NewIter(
		&pebble.IterOptions{LowerBound: []byte{keyLocations}, UpperBound: []byte{keyLocations + 1}})
	if err != nil {
		return nil, err
	}
	found := make(map[packID]bool)
	for it.First(); it.Valid() && err == nil && ctx.Err() == nil; it.Next() {
		visited := false
		err = c.read(append([]byte{keyMark}, it.Key()[1:]...), func(value []byte) {
			last := binary.BigEndian.Uint64(value)
			visited = last == walk || last == directWalkID(walk)
		})
		for value := it.Value(); !visited && len(value) >= locationBytes; value = value[locationBytes:] {
			found[decodeLocation(value).pack] = true
		}
	}
	return found, errors.Join(err, ctx.Err(), it.Close())
}
