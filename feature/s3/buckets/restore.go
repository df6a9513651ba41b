package buckets

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"reflect"
	"slices"
	"strings"

	"github.com/ipfs-cluster/ipfs-cluster/state"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/consensus/authz"
	"github.com/underlay/underlay/consensus/records"
	"github.com/underlay/underlay/consensus/space"
	"github.com/underlay/underlay/peer/restore"
	"github.com/underlay/underlay/proxy/fault"
)

// This file implements restore.RuleProvider. A restore keeps locked versions, buckets with object
// lock, the settings of object lock, and public access blocks. restorelocks.go has the rules for
// versions.

type restoreRun struct {
	s       *Store
	only    string               // the name of the only bucket to restore, if any
	before  map[string]*Bucket   // the readable buckets before the restore, by ID
	locks   map[string]*lockScan // the locked versions of each bucket with object lock, by bucket ID
	skipped map[string]bool      // the IDs of the buckets whose records stay as they are
	gone    map[string]bool      // the IDs of the buckets that the restore removes or replaces
	// reverted tracks the heads that clients wrote during the restore and that the restore reverted.
	// It maps the record prefix of each object's earlier versions to the reverted head's revision.
	reverted map[string]uint64
	report   func(error)
}

// RestoreRules implements restore.RuleProvider.
func (s *Store) RestoreRules(ctx context.Context, from restore.Source) (restore.Rules, error) {
	if !from.Only.IsZero() && from.Only.Bucket == "" {
		return restore.Rules{}, nil
	}
	r := &restoreRun{s: s, only: from.Only.Bucket, before: make(map[string]*Bucket),
		locks: make(map[string]*lockScan), skipped: make(map[string]bool),
		gone: make(map[string]bool), reverted: make(map[string]uint64), report: from.Report}
	rules := restore.Rules{Spaces: []string{space.Bucket, space.Object}, Decide: r.decide,
		Finish: r.finish}
	// Unreadable buckets are skipped here, because the restore overwrites their records.
	all, err := s.buckets.Readable(ctx, func(records.UnreadableRecord) {})
	if err != nil {
		return rules, fmt.Errorf("list the buckets: %w", err)
	}
	for _, record := range all {
		b := s.bucketOf(record)
		if !r.selects(b.Name) {
			continue
		}
		r.before[b.ID] = b
		if !b.hasLock() {
			continue
		}
		if r.locks[b.ID], err = b.scanLocks(ctx); err != nil {
			return rules, fmt.Errorf("look for locked objects in %s: %w", b.Name, err)
		}
		rules.HeldOwners = append(rules.HeldOwners, b.claimant())
	}
	if len(r.before) == 0 && r.only == "" {
		return rules, nil
	}
	changedKinds := make(map[string]Kind)
	err = from.Values([]string{space.Bucket}, func(key string, data []byte) (err error) {
		if key == s.buckets.Prefix+r.only {
			if rules.Part, err = r.part(ctx, data); err != nil {
				return err
			}
		}
		if !r.selects(key[strings.LastIndex(key, "/")+1:]) {
			return nil
		}
		return s.findKindChange(ctx, key, data, changedKinds)
	})
	return rules, cmp.Or(err, refuseKindChanges(changedKinds))
}

// Selection implements restore.PartProvider.
func (*Store) Selection(only api.RestorePart) restore.Selection {
	s := restore.Selection{Parameter: "bucket"}
	if only.Bucket != "" {
		s.NotFound = fault.Errorf(http.StatusNotFound, "the backup has no bucket %q; check the name, "+
			"or choose an earlier backup or --snapshot", only.Bucket)
	}
	return s
}

func (r *restoreRun) selects(name string) bool { return r.only == "" || r.only == name }

// hasLock reports whether object lock is on, so that a version may be locked at any time.
func (s Settings) hasLock() bool { return s.Documents[ObjectLock] != "" }

// sameBucket reports whether s and the settings from a backup have the same bucket ID and account.
func (s Settings) sameBucket(saved Settings) bool {
	return s.ID == saved.ID && s.Account == saved.Account
}

// part returns the restore.Part for restoring a single bucket. It also covers other buckets that
// have had the same name, whose records the restore removes.
func (r *restoreRun) part(ctx context.Context, data []byte) (*restore.Part, error) {
	saved, err := r.s.buckets.Codec.Decode(data)
	if err != nil {
		return nil, fmt.Errorf("read the bucket %s in the backup: %w", r.only, err)
	}
	now, err := r.s.buckets.Get(ctx, r.only)
	switch {
	case err != nil && now.Revision == 0:
		return nil, err
	case err != nil, now.Revision == 0: // a damaged or missing bucket skips the checks below
	case now.Value.hasLock() && !now.Value.sameBucket(saved):
		return nil, fault.Errorf(http.StatusConflict, "the bucket %s has object lock, and was replaced "+
			"or handed over since the backup; restore the backup into another cluster, and copy the "+
			"objects from there", r.only)
	case now.Value.ID != saved.ID && now.Value.Account != saved.Account:
		return nil, fault.Errorf(http.StatusConflict, "a bucket of another account is called %s now; "+
			"remove it first", r.only)
	}
	return &restore.Part{Label: "the bucket " + r.only, Account: saved.Account,
		Exists: now.Revision != 0,
		Keys: []string{r.s.buckets.Prefix + r.only, siteNotes + r.only, ruleNotes + r.only,
			kindNotes + r.only},
		Prefixes:    []string{space.Object + "/" + r.only + "~"},
		ClaimPrefix: authz.ForBucket + r.only + "~"}, nil
}

// findKindChange checks one saved value of a backup. If the value shows that its bucket has changed
// kind since the backup, it records the bucket's current kind in the map changedKinds. A change
// that was running during the backup and has finished since counts too.
func (s *Store) findKindChange(ctx context.Context, key string, data []byte,
	changedKinds map[string]Kind) error {
	name, isNote := strings.CutPrefix(key, kindNotes)
	name, isRecord := strings.CutPrefix(name, s.buckets.Prefix)
	if !isNote && !isRecord {
		return nil
	}
	stored, err := s.o.State.Value(ctx, s.buckets.Prefix+name)
	if errors.Is(err, state.ErrNotFound) {
		return nil
	}
	if err != nil {
		return err
	}
	now, damaged := s.buckets.Codec.Decode(stored.Data)
	if damaged != nil { // the restore will overwrite the bucket's damaged record
		return nil
	}
	if isNote {
		if _, err := s.o.State.Value(ctx, key); !errors.Is(err, state.ErrNotFound) {
			return err // err is nil if the rewrite note exists, so the change of kind is still running
		}
	} else if saved, _ := s.buckets.Codec.Decode(data); saved.IsPrivate() == now.IsPrivate() {
		return nil
	}
	changedKinds[name] = cmp.Or(now.Kind, OnIPFS)
	return nil
}

// refuseKindChanges refuses a backup from before these buckets changed their kind. Restoring it
// could make private objects public again, and its records refer to blocks that were replaced.
func refuseKindChanges(changedKinds map[string]Kind) error {
	var changes []string
	for _, name := range slices.Sorted(maps.Keys(changedKinds)) {
		changes = append(changes, fmt.Sprintf("the bucket %s became %s", name, changedKinds[name]))
	}
	if len(changes) == 0 {
		return nil
	}
	return fault.Errorf(http.StatusConflict, "the backup is from before %s, and would publish or "+
		"lose objects; restore a later one, or remove each such bucket first",
		strings.Join(changes, " and "))
}

func (r *restoreRun) decide(ctx context.Context, c *restore.Change) error {
	if name, ok := strings.CutPrefix(c.Key, r.s.buckets.Prefix); ok {
		err := r.decideBucket(name, c)
		r.trackBucket(name, c)
		return err
	}
	rest, isObject := strings.CutPrefix(c.Key, space.Object+"/")
	if !isObject {
		return nil // the record is a note; restoreRun.finish recreates those still needed
	}
	id, rest, _ := strings.Cut(rest, "/")
	if r.skipped[id] {
		c.KeepCurrent()
		return nil
	}
	b := r.before[id]
	if b == nil {
		return nil
	}
	if c.IsConcurrentAdd() && !r.gone[id] && !r.isReverted(c) {
		c.HoldClaims(b.claimant())
		return r.locks[id].rescan(ctx, rest, c)
	}
	if c.IsConcurrentAdd() {
		c.Remove()
	} else if key, isHead := strings.CutPrefix(rest, "o/"); isHead && c.NewRevision != 0 {
		r.reverted[b.keyPrefix("v/"+digest(key)+"/")] = c.NewRevision
	}
	if c.Saved.Exists && c.Current.Exists && bytes.Equal(c.Saved.Data, c.Current.Data) {
		c.KeepCurrent() // the saved record equals the current one, so skip the write
	}
	b.describeRecord(rest, c)
	if scan := r.locks[id]; scan != nil {
		return scan.decide(ctx, rest, c)
	}
	return nil
}

// isReverted reports whether a record is an earlier version that a client wrote during the restore,
// together with a head that the restore has reverted.
func (r *restoreRun) isReverted(c *restore.Change) bool {
	return c.NewRevision <= r.reverted[c.Key[:strings.LastIndex(c.Key, "/")+1]]
}

// trackBucket rereads a bucket's current record, which may have changed since the restore began. It
// remembers the bucket's settings and whether the restore removes it, and starts tracking its
// locked versions if it now has object lock.
func (r *restoreRun) trackBucket(name string, c *restore.Change) {
	now, unreadable := r.s.buckets.Codec.Decode(c.Current.Data)
	if unreadable != nil { // the bucket's current record is missing or damaged
		return
	}
	after, _ := r.s.buckets.Codec.Decode(c.Result.Data)
	b := &Bucket{Settings: now, Name: name, s: r.s}
	r.before[b.ID], r.gone[b.ID] = b, after.ID != b.ID
	if b.hasLock() && r.locks[b.ID] == nil {
		r.locks[b.ID] = b.newLockScan()
		c.HoldClaims(b.claimant())
	}
}

// decideBucket decides how a bucket's record is restored. The current object lock and public access
// block stay. A bucket with object lock is not restored at all if it was replaced or handed over,
// because a mix of old and new objects would expose some to the wrong account.
func (r *restoreRun) decideBucket(name string, c *restore.Change) error {
	c.Describe("buckets", name)
	codec := r.s.buckets.Codec
	now, unreadable := codec.Decode(c.Current.Data)
	if unreadable != nil { // the bucket's current record is missing or damaged
		return nil
	}
	saved, savedErr := codec.Decode(c.Saved.Data)
	switch {
	case now.hasLock() && savedErr != nil:
		c.KeepCurrent()
		c.NoteKept("buckets with object lock", name)
		return nil
	case now.hasLock() && !now.sameBucket(saved):
		r.skipped[saved.ID] = true
		c.KeepCurrent()
		c.NoteKept("buckets with object lock, in place of the saved ones of that name", name)
		return nil
	case savedErr != nil:
		return nil
	}
	after, _ := codec.Decode(c.Saved.Data) // decode again, so that edits do not change saved.Documents
	if after.Documents == nil {
		after.Documents = make(map[string]string)
	}
	if lock := now.Documents[ObjectLock]; lock != "" && saved.ID == now.ID {
		after.Versioning, after.Retain, after.Documents[ObjectLock] = now.Versioning, now.Retain, lock
		// Locked private versions may survive the restore.
		after.HadPrivate = after.HadPrivate || now.HadPrivate
		if lock != saved.Documents[ObjectLock] {
			c.NoteKept("settings of object lock", name)
		}
	}
	if block := now.Documents[AccessBlock]; block != "" && block != saved.Documents[AccessBlock] {
		r.s.o.Documents.KeepAccessBlock(&after, now)
		c.NoteKept("public access blocks", name)
	}
	if reflect.DeepEqual(after, saved) {
		return nil
	}
	data, err := codec.Encode(after)
	c.Set(data)
	return err
}

// describeRecord names a current record in the plan of the restore. rest is its key without the
// bucket's prefix.
func (b *Bucket) describeRecord(rest string, c *restore.Change) {
	kind, key, _ := strings.Cut(rest, "/")
	if kind == "l" {
		_, key, _ = strings.Cut(key, "/")
	}
	switch {
	case kind == "o" && len(key) < stemBytes:
		c.Describe("objects", b.nameInPlan(key))
	case kind == "l" && len(key) < stemBytes:
		c.Describe("objects", b.Name)
	case kind == "v":
		c.Describe("earlier versions of objects", b.Name)
	case kind == "u":
		c.Describe("unfinished uploads", b.Name)
	}
}

// nameInPlan returns an object's name for the plan of a restore. It leaves out the key of a private
// object, because plans end up in logs.
func (b *Bucket) nameInPlan(key string) string {
	if b.HadPrivate || key == "" || len(key) >= stemBytes {
		return b.Name
	}
	return b.Name + "/" + key
}

// finish restarts the leader's background work, which may have treated a half-restored bucket as
// finished.
func (r *restoreRun) finish(ctx context.Context) error {
	all, _, err := r.s.Readable(ctx) // the restore has already reported unreadable buckets
	if err != nil {
		return err
	}
	for _, b := range all {
		if !r.selects(b.Name) {
			continue
		}
		damage, err := b.checkVersionsUnlessDamaged(ctx)
		if err != nil {
			return err
		}
		if damage != nil {
			r.report(b.unreadable(damage))
		}
		// The restored objects may differ from the published website, so publish it again.
		if b.Site.On && (r.only != "" || b.hasLock()) {
			err = r.s.commitOne(ctx, b.note(siteNotes))
		} else if damage == nil {
			err = b.withdrawHidden(ctx)
		}
		if err != nil {
			return fmt.Errorf("publish the bucket %s: %w", b.Name, err)
		}
	}
	return nil
}
