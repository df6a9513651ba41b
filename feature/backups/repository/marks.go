package repository

import (
	"context"
	"encoding/binary"
	"errors"

	"github.com/cockroachdb/pebble/v2"
	"github.com/ipfs/go-cid"
)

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
