package packs

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/underlay/underlay/internal/database"
	"github.com/underlay/underlay/internal/disk"
	"github.com/underlay/underlay/peer/ipfs/cold"
)

// The directory of the cold store has a copy of the list of each uploaded pack. Its name says that
// the upload is complete, and tells a start all that it needs: NUMBER-SIZE-NAME.list. Before an
// object is deleted, its list is renamed to NAME.doomed.
const doomedSuffix = ".doomed"

// startTimeout bounds how long a start waits for the place.
const startTimeout = 5 * time.Second

func (c *Tier) listPath(number uint32, o *object) string {
	return filepath.Join(c.store.Dir(), coldListName(number, o))
}

func coldListName(number uint32, o *object) string {
	return fmt.Sprintf("%08d-%d-%s%s", number, o.size, o.name, listSuffix)
}

func parseColdListName(file string) (number uint32, o *object, ok bool) {
	o = new(object)
	_, err := fmt.Sscanf(strings.TrimSuffix(file, listSuffix), "%d-%d-%s", &number, &o.size, &o.name)
	return number, o, err == nil && cold.IsName(o.name) && file == coldListName(number, o)
}

// load enters the packs that have a list, and attaches the store to its place. matchFile returns
// the state of such a pack, given the size of its object.
func (c *Tier) load(matchFile func(number uint32, size int64) (packState, error)) error {
	files, err := os.ReadDir(c.store.Dir())
	if err != nil {
		return err
	}
	for _, file := range files {
		if name, ok := strings.CutSuffix(file.Name(), doomedSuffix); ok && cold.IsName(name) {
			c.packs.addDoomed(name)
		}
		number, o, ok := parseColdListName(file.Name())
		if !ok {
			continue
		}
		state := packLocal
		if !c.packs.get(number).state.hasObject() {
			if state, err = matchFile(number, o.size); err != nil {
				return err
			}
		}
		// If the disk has another pack of this number, a listing takes the object in.
		if state.hasObject() {
			c.addPack(number, state, o, 0)
		} else if err := os.Remove(c.listPath(number, o)); err != nil {
			return err
		}
	}
	return c.store.Attach(c.ctx, c.sum().cold > 0)
}

// coldRecord is the index's second record of a pack that is uploaded, or never will be. Losing its
// latest change is harmless, except for Absent.
type coldRecord struct {
	ListBytes     int64
	RetiredAt     uint64
	Absent, Stays bool
}

func coldKey(number uint32) []byte {
	return binary.BigEndian.AppendUint32([]byte{keyCold}, number)
}

// setColdRecord adds the coldRecord of a pack to a batch, if its state has one.
func (e tierEntry) setColdRecord(b database.Batch) error {
	if !e.state.hasObject() && e.state != packStaying {
		return nil
	}
	value, err := binary.Append(nil, binary.BigEndian, coldRecord{ListBytes: e.listBytes,
		RetiredAt: e.retiredAt, Absent: e.state == packAbsent, Stays: e.state == packStaying})
	if err != nil {
		return err
	}
	return b.Set(coldKey(e.number), value, nil)
}

// applyRecords gives a pack its records from the index, after load. It returns the new entry.
func (c *Tier) applyRecords(number uint32, record packRecord, r coldRecord) tierEntry {
	o := c.packs.get(number).object
	if o == nil {
		if r.Stays {
			c.packs.become(number, packStaying)
		}
		return c.packs.get(number)
	}
	if r.ListBytes == 0 {
		if list, err := os.Stat(c.listPath(number, o)); err == nil {
			r.ListBytes = list.Size()
		}
	}
	c.packs.change(number, func(e *tierEntry) {
		e.live, e.listBytes = record.live, r.ListBytes
		if e.state != packCold || record.end != o.size {
			return
		}
		e.retiredAt = r.RetiredAt
		if r.Absent {
			e.become(packAbsent)
		}
	})
	return c.packs.get(number)
}

// indexAgain adds the blocks of cold packs to an index that is older than their lists. c may be
// nil without packs.
func (c *Tier) indexAgain(unindexed []uint32) error {
	for _, number := range unindexed {
		blocks, err := c.listedBlocks(c.ctx, number)
		if err == nil {
			err = c.indexBlocks(number, blocks)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// checkPlace begins in doubt, unless the place is as this disk has left it.
func (c *Tier) checkPlace() {
	if c.revivals.Load() > 0 { // only the old index knew which packs are absent
		c.beginDoubt(errors.New("the place is not listed yet after a rebuild of the index"))
		return
	}
	ctx, cancel := context.WithTimeout(c.ctx, startTimeout)
	defer cancel()
	if err := c.store.CheckTokens(ctx); err != nil {
		c.beginDoubt(fmt.Errorf("the place is not checked yet: %s", err.Error()))
	}
}

// readList reads the local copy of the list of an uploaded pack.
func (c *Tier) readList(number uint32) (blocks []packEntry, covers int64, err error) {
	o := c.packs.get(number).object
	if o == nil {
		return nil, 0, fs.ErrNotExist
	}
	defer c.volume.Begin().End()
	raw, err := os.ReadFile(c.listPath(number, o))
	if err != nil {
		return nil, 0, err
	}
	return decodeListOf(coldListMagic, raw)
}

// listedBlocks returns the blocks of an uploaded pack. It replaces a damaged list from the place.
// A pack whose object has gone has none.
func (c *Tier) listedBlocks(ctx context.Context, number uint32) ([]packEntry, error) {
	o := c.packs.get(number).object
	if o == nil {
		return nil, nil
	}
	blocks, covers, err := c.readList(number)
	if err != nil || covers != o.size {
		if blocks, err = c.downloadList(ctx, o); err != nil && !errors.Is(err, errNoObject) {
			return nil, fmt.Errorf("replace the list of %s: %w", c.store.Describe(o.name), err)
		}
		if len(blocks) > 0 && c.packs.get(number).object == o {
			_ = c.saveList(number, o, encodeColdList(blocks, o.size)) // or the next call tries
		}
	}
	for i := range blocks {
		blocks[i].at.pack = number
	}
	return blocks, nil
}

// saveList stores the list of an uploaded pack durably.
func (c *Tier) saveList(number uint32, o *object, list []byte) error {
	return c.volume.Write(func() error { return disk.WritePrivate(c.listPath(number, o), list) })
}
