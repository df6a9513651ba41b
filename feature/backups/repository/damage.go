package repository

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"slices"

	"github.com/underlay/underlay/internal/blockhash"
	"github.com/underlay/underlay/internal/human"
)

// verify reads a pack into a buffer, and compares it with its list. It returns the sorted offsets
// of the damaged blocks.
func (repo *Repository) verify(ctx context.Context, name string, buffer []byte,
	report func(Problem)) (data []byte, damaged []uint32, err error) {
	l, unlisted := repo.readList(ctx, name)
	if unlisted != nil && !isUnreadable(unlisted) {
		return nil, nil, unlisted
	}
	limit := l.size
	if unlisted != nil {
		limit = maxUnlisted
	}
	listMatches := true
	err = repo.confirmLoss(ctx, func() (err error) {
		if data, err = repo.readFile(ctx, packFile(name), limit, buffer); err != nil {
			return err
		}
		if unlisted != nil {
			damaged = verifyWithoutList(data)
		} else {
			damaged, listMatches = l.compare(data)
		}
		if len(damaged) > 0 || !listMatches {
			return errDamaged
		}
		return nil
	})
	if err != nil && !errors.Is(err, errDamaged) {
		return nil, nil, err
	}
	if isLost(unlisted) {
		report(Problem{File: listFile(name), Reason: describeLoss(unlisted)})
	}
	if !listMatches {
		report(Problem{File: listFile(name), Reason: "it does not describe its pack"})
		return data, []uint32{wholePack}, nil
	}
	return data, damaged, nil
}

// compare returns the offsets of a pack's damaged blocks. A list is not authenticated, so somebody
// may also have taken blocks or links out of it. listMatches is false then.
func (l packList) compare(data []byte) (damaged []uint32, listMatches bool) {
	end := len(carHeader)
	var present []blockhash.Block // of the first entries; the pack may be truncated
	for _, e := range l.entries {
		var length [binary.MaxVarintLen64]byte
		end += binary.PutUvarint(length[:], uint64(e.cid.ByteLen())+uint64(e.length)) + e.cid.ByteLen()
		if int(e.offset) != end {
			return nil, false
		}
		if end += int(e.length); end <= len(data) {
			present = append(present, blockhash.Block{Cid: e.cid, Data: data[e.offset:end]})
		}
	}
	for i, intact := range blockhash.MatchAll(present) {
		switch e := l.entries[i]; {
		case !intact:
			damaged = append(damaged, e.offset)
		case !slices.Equal(e.links, linksOf(e.cid, present[i].Data)):
			return nil, false
		}
	}
	return damaged, int64(end) == l.size
}

// verifyWithoutList checks a pack without a list. If its intact blocks do not fill it, none is
// trusted.
func verifyWithoutList(data []byte) (damaged []uint32) {
	again := newPack(nil)
	for _, e := range scanPack(data).entries {
		again.add(e.cid, data[e.offset:e.offset+e.length], nil)
	}
	if len(again.data) == len(data) {
		return nil
	}
	return []uint32{wholePack}
}

// reportPacks reports the named packs that are known to be damaged or missing, and whether
// there are any.
func (repo *Repository) reportPacks(names []string, report func(Problem)) (damaged bool) {
	for _, name := range names {
		if damage := repo.catalog.describeDamage(idOf(name)); damage != "" {
			report(Problem{File: packFile(name), Reason: damage})
			damaged = true
		}
	}
	return damaged
}

// describeDamage describes the damage of a pack, or returns "".
func (c *catalog) describeDamage(id packID) string {
	c.mu.RLock()
	defer c.mu.RUnlock()
	switch p := c.packs[id]; {
	case p.size == 0:
		return "it is missing"
	case p.damaged[wholePack]:
		return "it is damaged or unreadable"
	case p.size < p.listedSize:
		return fmt.Sprintf("it has only %d of its %d bytes", p.size, p.listedSize)
	case len(p.damaged) > 0:
		return "it has " + human.Plural(len(p.damaged), "damaged block")
	}
	return ""
}

// wantedSize returns the size of a missing or truncated pack when it was written, and otherwise 0.
func (c *catalog) wantedSize(id packID) int64 {
	c.mu.RLock()
	defer c.mu.RUnlock()
	if p := c.packs[id]; p.size < p.listedSize {
		return p.listedSize
	}
	return 0
}

// isDamage reports whether a root's missing blocks may have been lost after the backup, which has
// reported those missing before.
func (c *catalog) isDamage(s Snapshot, causes []packID) bool {
	return len(causes) > 0 &&
		(s.Lacking == 0 || !slices.Equal(causes, []packID{noPack}) || c.anyUnknown())
}

// anyUnknown reports whether a pack is lost together with its list.
func (c *catalog) anyUnknown() bool {
	c.mu.RLock()
	defer c.mu.RUnlock()
	for _, p := range c.packs {
		if p.listedSize == 0 {
			return true
		}
	}
	return false
}

// reportRoot reports a root once for each cause of its lost blocks.
func (c *catalog) reportRoot(s Snapshot, r Root, causes []packID, report func(Problem)) {
	for _, id := range causes {
		p := Problem{Cid: r.Cid.String(), Name: r.Name, Snapshot: s.ID,
			Reason: "some of its blocks are in no pack"}
		if id != noPack {
			p.File, p.Reason = packFile(c.nameOf(id)), "some of its blocks are lost with this pack"
		}
		report(p)
	}
}
