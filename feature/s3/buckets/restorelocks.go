package buckets

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/consensus/pinset"
	"github.com/underlay/underlay/peer/restore"
)

// After a restore, a key has the versions from the backup and its currently locked versions, in the
// order in which they were written. A version in both sets gets the stronger lock.

const (
	keptVersions = "locked versions of objects"
	// compliance is the mode of retention that nobody can shorten.
	compliance = "COMPLIANCE"
)

// protects reports whether the lock forbids a deletion at the given time.
func (l Lock) protects(now time.Time) bool { return l.Held() || l.Mode != "" && l.Until.After(now) }

// atLeast returns the lock, strengthened to protect at least as much as the other lock does now.
func (l Lock) atLeast(other Lock, now time.Time) Lock {
	if other.Held() {
		l.Legal = other.Legal
	}
	retains := other.Mode != "" && other.Until.After(now)
	if retains && (other.Until.After(l.Until) || other.Mode == compliance && l.Mode != compliance) {
		l.Mode, l.Until = other.Mode, other.Until
	}
	return l
}

func (l Lock) equals(other Lock) bool {
	return l.Mode == other.Mode && l.Legal == other.Legal && l.Until.Equal(other.Until)
}

// lockScan describes the locked versions of a bucket at the start of a restore. It uses memory only
// for locked versions that have parts or a long key.
type lockScan struct {
	*Bucket
	// needed has the links that lead to locked versions, and the key prefixes of the records that list
	// those versions' parts.
	needed map[string]bool
	// stems maps the record prefix that a link leads to, to the common beginning of the object keys
	// under that prefix. It has only the links that lead to locked versions.
	stems map[string]string
}

func (b *Bucket) scanLocks(ctx context.Context) (*lockScan, error) {
	s := b.newLockScan()
	_, err := s.scan(consensus.WithStale(ctx), b.keyPrefix("o/"), "")
	return s, err
}

func (b *Bucket) newLockScan() *lockScan {
	return &lockScan{Bucket: b, needed: make(map[string]bool), stems: make(map[string]string)}
}

// rescan finds the locks that were set on an object's versions after scanLocks ran. The receiver
// may be nil.
func (s *lockScan) rescan(ctx context.Context, rest string, c *restore.Change) error {
	key, isHead := strings.CutPrefix(rest, "o/")
	if s == nil || !isHead || !c.Current.Exists || c.NewRevision == 0 && len(key) < stemBytes {
		return nil
	}
	_, err := s.scanRecord(ctx, pinset.Value{Key: c.Key, Data: c.Current.Data}, "", key)
	return err
}

// scan records the locked versions below a record prefix, following links like Bucket.walk. It
// continues after a damaged record, and reports whether it has found a lock.
func (s *lockScan) scan(ctx context.Context, prefix, stems string) (found bool, err error) {
	for from := prefix; ; {
		page, err := s.s.o.State.ValuesBetween(ctx, from, prefix+endOfPrefix, batch)
		if err != nil {
			return false, err
		}
		for _, v := range page {
			locked, err := s.scanRecord(ctx, v, stems, v.Key[len(prefix):])
			if err != nil {
				return false, err
			}
			found = found || locked
		}
		if len(page) < batch {
			return found, nil
		}
		from = page[len(page)-1].Key + nextKey
	}
}

func (s *lockScan) scanRecord(ctx context.Context, v pinset.Value,
	stems, rest string) (found bool, err error) {
	if len(rest) >= stemBytes {
		found, err = s.scan(ctx, s.rangeOfLink(v.Key), stems+rest)
		if found {
			s.needed[v.Key], s.stems[s.rangeOfLink(v.Key)] = true, stems+rest
		}
		return found, err
	}
	locked, err := s.lockedVersions(ctx, stems+rest, v.Data)
	for _, o := range locked {
		if o.Upload != "" {
			s.needed[s.layouts(o.Upload).Prefix] = true
		}
	}
	return len(locked) > 0, err
}

// lockedVersions returns the readable, locked versions of a key, latest first. head is the record
// of its latest version.
func (b *Bucket) lockedVersions(ctx context.Context, key string, head []byte) ([]Object, error) {
	earlier, err := b.s.o.State.Values(ctx, b.keyPrefix("v/"+digest(key)+"/"))
	if err != nil {
		return nil, err
	}
	var locked []Object
	for i, v := range append([]pinset.Value{{Data: head}}, earlier...) {
		if o, ok := b.decodeLocked(v.Data); ok {
			o.Key, o.Latest, o.storeKey = key, i == 0, v.Key
			locked = append(locked, o)
		}
	}
	return locked, nil
}

func (b *Bucket) decodeLocked(data []byte) (o Object, locked bool) {
	o, err := b.objects().Codec.Decode(data)
	return o, err == nil && o.Lock.protects(b.s.o.Now())
}

// decide keeps the locked versions, and the records that they need. rest is the record's key
// without the bucket's prefix.
func (s *lockScan) decide(ctx context.Context, rest string, c *restore.Change) error {
	if err := s.rescan(ctx, rest, c); err != nil {
		return err
	}
	if s.needed[c.Key] || s.needed[c.Key[:strings.LastIndex(c.Key, "/")+1]] {
		if c.Current.Exists {
			c.KeepCurrent()
		}
		return nil
	}
	kind, key, _ := strings.Cut(rest, "/")
	switch kind {
	case "o":
		return s.decideHead(ctx, key, c)
	case "l":
		link, tail, _ := strings.Cut(key, "/")
		if stems, known := s.stems[s.keyPrefix("l/"+link+"/")]; known {
			return s.decideHead(ctx, stems+tail, c)
		}
		return s.decideInPlace(c)
	case "v":
		return s.decideInPlace(c)
	}
	return nil
}

// decideInPlace protects a locked version from the restore, without moving it to another record.
func (s *lockScan) decideInPlace(c *restore.Change) error {
	now, locked := s.decodeLocked(c.Current.Data)
	if !locked {
		return nil
	}
	saved, savedErr := s.objects().Codec.Decode(c.Saved.Data)
	if savedErr != nil || saved.Stamp != now.Stamp {
		c.KeepCurrent()
		c.NoteKept(keptVersions, s.Name)
		return nil
	}
	if !s.strengthen(&saved, now, c) {
		return nil
	}
	return s.set(c, saved)
}

// strengthen gives a saved version the lock protection of its current record. It reports whether
// the saved version has changed.
func (s *lockScan) strengthen(saved *Object, now Object, c *restore.Change) bool {
	lock := saved.Lock.atLeast(now.Lock, s.s.o.Now())
	if lock.equals(saved.Lock) {
		return false
	}
	saved.Lock = lock
	c.NoteKept(keptVersions, s.nameInPlan(now.Key))
	return true
}

func (s *lockScan) set(c *restore.Change, o Object) error {
	data, err := s.objects().Codec.Encode(o)
	c.Set(data)
	return err
}

// decideHead chooses the head of a key from the saved head and the currently locked versions. A
// head that is displaced moves to a record for an earlier version.
func (s *lockScan) decideHead(ctx context.Context, key string, c *restore.Change) error {
	if !c.Current.Exists {
		return nil
	}
	locked, err := s.lockedVersions(ctx, key, c.Current.Data)
	if err != nil || len(locked) == 0 {
		return err
	}
	// Without a readable saved head, saved.Stamp is 0.
	saved, _ := s.objects().Codec.Decode(c.Saved.Data)
	null := saved.stampOf(Null)
	for _, o := range locked {
		if o.Stamp == saved.Stamp {
			s.strengthen(&saved, o, c)
		}
		if o.ID == "" {
			null = o.Stamp
		}
	}
	if saved.ID == "" && saved.Stamp != null { // a key has only one version called Null
		saved.ID = fmt.Sprintf("%016X%s", saved.Stamp, "RESTORED00")
	}
	head := saved
	if top := locked[0]; top.Stamp > saved.Stamp {
		head = top
		c.NoteKept(keptVersions, s.nameInPlan(key))
		if saved.Stamp != 0 {
			c.ExtraOps = append(c.ExtraOps, s.objects().Put(s.earlierAt(key, saved.Stamp), saved))
		}
	} else if top.Latest && top.Stamp < saved.Stamp { // newer versions were deleted since the backup
		c.ExtraOps = append(c.ExtraOps, s.objects().Put(s.earlierAt(key, top.Stamp), top))
	}
	moves := func(o Object) bool { return o.Stamp == head.Stamp && !o.Latest }
	if i := slices.IndexFunc(locked, moves); i >= 0 {
		c.ExtraOps = append(c.ExtraOps, pinset.DelValueOp(locked[i].storeKey))
	}
	if head.NullStamp = null; head.ID == "" {
		head.NullStamp = 0
	}
	return s.set(c, head)
}
