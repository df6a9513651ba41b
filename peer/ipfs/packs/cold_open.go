package packs

import (
	"cmp"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/cockroachdb/pebble/v2"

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

// ErrNeedsPlace refuses to open a store with cold packs without their place.
var ErrNeedsPlace = errors.New("this peer has cold packs, so it needs storage.cold; to give the " +
	"setting up, remove the peer, and let it join again with an empty disk")

func (s *Store) coldListPath(number uint32, o *object) string {
	return filepath.Join(s.cold.store.Dir(), coldListName(number, o))
}

func coldListName(number uint32, o *object) string {
	return fmt.Sprintf("%08d-%d-%s%s", number, o.size, o.name, listSuffix)
}

func parseColdListName(file string) (number uint32, o *object, ok bool) {
	o = new(object)
	_, err := fmt.Sscanf(strings.TrimSuffix(file, listSuffix), "%d-%d-%s", &number, &o.size, &o.name)
	return number, o, err == nil && cold.IsName(o.name) && file == coldListName(number, o)
}

// openCold finds the uploaded packs. sizes has the lengths of the local files.
func (s *Store) openCold(sizes map[uint32]int64) error {
	o := s.opts.Cold
	if o == nil {
		return s.openWithoutPlace()
	}
	store, err := o.Place.Open(s.opts.Dir)
	if err != nil {
		return err
	}
	s.cold, s.fullAt = newColdPacks(*o, store), cmp.Or(o.PackSize, MaxPackSize)
	entries, err := os.ReadDir(store.Dir())
	if err != nil {
		return err
	}
	for _, e := range entries {
		if name, ok := strings.CutSuffix(e.Name(), doomedSuffix); ok && cold.IsName(name) {
			s.cold.doomed[name] = true
		} else if number, o, ok := parseColdListName(e.Name()); ok {
			if err := s.addUploaded(number, o, sizes); err != nil {
				return err
			}
		}
	}
	return store.Attach(s.cold.ctx, s.cold.totals.cold > 0)
}

// addUploaded gives a pack its object, at a start.
func (s *Store) addUploaded(number uint32, o *object, sizes map[uint32]int64) error {
	s.next = max(s.next, number+1)
	p := s.packs[number]
	if s.cold.packs[number] != nil || p != nil && (p.class != Kept || sizes[number] > o.size) {
		// The disk has another pack of this number. A listing takes the object in.
		return os.Remove(s.coldListPath(number, o))
	}
	if p != nil && sizes[number] < o.size {
		s.reportLost(number, fmt.Errorf("%d bytes are missing at its end", o.size-sizes[number]))
		if err := s.removeFiles(p); err != nil {
			return err
		}
		delete(s.packs, number)
		delete(sizes, number)
		p = nil
	}
	if p == nil {
		p, o.cold = &pack{number: number, class: Kept}, true
	}
	s.cold.update(p, func() { p.object, p.end, p.synced = o, o.size, o.size })
	return nil
}

// openWithoutPlace refuses a store with cold packs. One that still has all its files forgets their
// objects.
func (s *Store) openWithoutPlace() error {
	dir, err := cold.FindDir(s.opts.Dir)
	if err != nil || dir == "" {
		return err
	}
	entries, err := os.ReadDir(dir)
	if err != nil {
		return err
	}
	for _, e := range entries {
		if number, _, ok := parseColdListName(e.Name()); ok && s.packs[number] == nil {
			return ErrNeedsPlace
		}
	}
	s.opts.Logger.Warn("storage.cold is no longer set; this peer has all its packs, and gives up its "+
		"store in the place", "folder", filepath.Base(dir))
	if err := os.RemoveAll(dir); err != nil {
		return err
	}
	return disk.SyncDir(s.opts.Dir)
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

// setRecords adds the records of a pack to a batch.
func setRecords(b database.Batch, p *pack) error {
	if err := b.Set(packKey(p.number), p.encode(), nil); err != nil || p.object == nil && !p.stays {
		return err
	}
	r := coldRecord{Stays: p.stays}
	if o := p.object; o != nil {
		r.ListBytes, r.RetiredAt, r.Absent = o.listBytes, o.retiredAt, o.absent
	}
	value, err := binary.Append(nil, binary.BigEndian, r)
	if err != nil {
		return err
	}
	return b.Set(coldKey(p.number), value, nil)
}

// applyColdRecords gives the packs their cold records, and takes those of the cold packs out of
// records. It returns the cold packs whose blocks the index lacks.
func (s *Store) applyColdRecords(records map[uint32]packRecord) (unindexed []*pack, err error) {
	if s.cold == nil {
		return nil, nil
	}
	for _, p := range s.everyPack() {
		var r coldRecord
		if err := readRecordOf(s.index.db, coldKey(p.number), &r); err != nil {
			return nil, err
		}
		record, o := records[p.number], p.object
		if o == nil {
			p.stays = r.Stays
			continue
		}
		if r.ListBytes == 0 {
			if list, err := os.Stat(s.coldListPath(p.number, o)); err == nil {
				r.ListBytes = list.Size()
			}
		}
		s.cold.update(p, func() {
			p.live, o.listBytes = record.live, r.ListBytes
			if o.cold && record.end == o.size {
				o.retiredAt, o.absent = r.RetiredAt, r.Absent
			}
		})
		if o.cold {
			delete(records, p.number)
		} else {
			p.end, p.synced = record.end, record.synced // recoverPack indexes the rest
		}
		if o.cold && record.end != o.size {
			unindexed = append(unindexed, p)
		}
	}
	return unindexed, nil
}

// indexCold adds the blocks of cold packs to an index that is older than their lists.
func (s *Store) indexCold(unindexed []*pack) error {
	for _, p := range unindexed {
		blocks, err := s.listedBlocks(s.cold.ctx, p)
		if err == nil {
			err = s.takeInBlocks(p, blocks)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// checkPlace begins in doubt, unless the place is as this disk has left it.
func (s *Store) checkPlace() {
	if s.cold.sum().cold == 0 {
		return
	}
	if s.HasAbsent() {
		s.NoteLoss()
	}
	if s.cold.revivals.Load() > 0 { // only the old index knew which packs are absent
		s.beginDoubt(errors.New("the place is not listed yet after a rebuild of the index"))
		return
	}
	ctx, cancel := context.WithTimeout(s.cold.ctx, startTimeout)
	defer cancel()
	if err := s.cold.store.CheckTokens(ctx); err != nil {
		s.beginDoubt(fmt.Errorf("the place is not checked yet: %s", err.Error()))
	}
}

// readColdList reads the local copy of the list of an uploaded pack.
func (s *Store) readColdList(p *pack) (blocks []packEntry, covers int64, err error) {
	o := s.cold.objectOf(p)
	if o == nil {
		return nil, 0, fs.ErrNotExist
	}
	defer s.opts.Volume.Begin().End()
	raw, err := os.ReadFile(s.coldListPath(p.number, o))
	if err != nil {
		return nil, 0, err
	}
	return decodeListOf(coldListMagic, raw)
}

// listedBlocks returns the blocks of an uploaded pack. It replaces a damaged list from the place.
// A pack whose object has gone has none.
func (s *Store) listedBlocks(ctx context.Context, p *pack) ([]packEntry, error) {
	o := s.cold.objectOf(p)
	if o == nil {
		return nil, nil
	}
	blocks, covers, err := s.readColdList(p)
	if err != nil || covers != o.size {
		if blocks, err = s.downloadList(ctx, o); err != nil {
			return nil, fmt.Errorf("replace the list of pack %d: %w", p.number, err)
		}
		if len(blocks) > 0 && s.cold.objectOf(p) == o {
			_, _ = s.saveColdList(p.number, o, encodeColdList(blocks, o.size)) // or the next call tries
		}
	}
	for i := range blocks {
		blocks[i].at.pack = p.number
	}
	return blocks, nil
}

// saveColdList stores the list of an uploaded pack durably, and returns its length.
func (s *Store) saveColdList(number uint32, o *object, list []byte) (int64, error) {
	err := s.opts.Volume.Write(func() error {
		return disk.WritePrivate(s.coldListPath(number, o), list)
	})
	return int64(len(list)), err
}

// saveRecords stores the records of some packs. The caller holds mu.
func (s *Store) saveRecords(how *pebble.WriteOptions, all ...*pack) error {
	return s.change(func(db *database.DB) error {
		b := db.NewBatch()
		defer b.Close()
		for _, p := range all {
			if err := setRecords(b, p); err != nil {
				return err
			}
		}
		if b.Empty() {
			return nil
		}
		return b.Commit(how)
	})
}
