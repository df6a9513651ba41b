package buckets

import (
	"context"
	"strings"
	"testing"
	"time"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"

	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/consensus/pinset"
	"github.com/underlay/underlay/consensus/records"
	"github.com/underlay/underlay/peer"
	"github.com/underlay/underlay/peer/pins"
	"github.com/underlay/underlay/test/testkit"
	"github.com/underlay/underlay/test/testkit/peertest"
)

// restoreFixture is a store whose backup a test restores.
type restoreFixture struct {
	*Store
	t     *testing.T
	ctx   context.Context
	peer  *peer.Peer
	probe *peertest.RepairProbe
}

func TestForcedRestore(t *testing.T) {
	p := peertest.Start(t, nil)
	s := restoreFixture{Store: storeOf(t, p), ctx: consensus.AsOperator(t.Context()), peer: p,
		probe: &peertest.RepairProbe{}}
	testkit.Must(t, p.Pinset().Resources.Register(s.probe))
	testkit.Must(t, p.Pinset().Resources.Register(s.Store))
	for name, test := range map[string]func(restoreFixture){
		"a write meanwhile keeps its claim":         writeKeepsItsClaim,
		"a write meanwhile leaves no hidden record": writeLeavesNothingHidden,
		"a lock meanwhile keeps its bucket":         lateLockKeepsItsBucket,
		"a hand-over of locked objects stays":       handOverStays,
		"an unreadable record is reported":          unreadableIsReported,
	} {
		t.Run(name, func(t *testing.T) {
			s.t, s.probe.OnRepair = t, func() {}
			test(s)
		})
	}
}

// restore calls meanwhile after the checks of the restore.
func (s restoreFixture) restore(r peer.RestoreRequest, meanwhile func()) {
	s.t.Helper()
	r.OnChecked = func(context.Context) error { meanwhile(); return nil }
	_, err := s.peer.Restore(s.ctx, r)
	testkit.Must(s.t, err)
}

func (s restoreFixture) isClaimed(b *Bucket, o Object) bool {
	c, err := clusterapi.DecodeCid(o.Cid)
	testkit.Must(s.t, err)
	entry, err := s.o.State.Local().Entry(s.ctx, c)
	testkit.Must(s.t, err)
	return entry.PinOf(b.claimant()).Defined()
}

// expect checks that a bucket has the records of exactly these versions, and their claims.
func (s restoreFixture) expect(b *Bucket, versions ...Object) {
	s.t.Helper()
	n := 0
	testkit.Must(s.t, b.roots(s.ctx, func(pins.Root) error { n++; return nil }))
	if n != len(versions) {
		s.t.Errorf("%s has %d records, want %d", b.Name, n, len(versions))
	}
	for _, o := range versions {
		now, err := s.Bucket(s.ctx, b.Name)
		testkit.Must(s.t, err)
		if _, err := now.Get(s.ctx, o.Key, o.ID); err != nil || !s.isClaimed(b, o) {
			s.t.Errorf("%s/%s: %v, claimed %t", b.Name, o.Key, err, s.isClaimed(b, o))
		}
	}
}

func withLock() Settings {
	return Settings{Versioning: Enabled, Documents: map[string]string{ObjectLock: "on"}}
}

func lockFor(d time.Duration) Lock { return Lock{Mode: compliance, Until: time.Now().Add(d)} }

func writeKeepsItsClaim(s restoreFixture) {
	b := s.Make(s.t, "written", Settings{})
	r := peertest.Backup(s.t, s.peer)
	lost := put(s.t, b, Object{Key: "lost"}, strings.Repeat("lost", 99))
	edited := put(s.t, b, Object{Key: "edited"}, strings.Repeat("edited", 99))
	var fresh Object
	s.probe.OnRepair = func() {
		if !s.isClaimed(b, fresh) || !s.isClaimed(b, edited) {
			s.t.Error("a record has no claim before the repair")
		}
	}
	s.restore(r, func() {
		fresh = put(s.t, b, Object{Key: "fresh"}, strings.Repeat("fresh", 99))
		testkit.Must(s.t,
			b.Edit(s.ctx, "edited", "", func(o *Object) error { o.Type = "a/b"; return nil }))
	})
	if s.expect(b, fresh, edited); s.isClaimed(b, lost) {
		s.t.Error("a removed object has kept its claim")
	}
}

func writeLeavesNothingHidden(s restoreFixture) {
	b := s.Make(s.t, "versioned", Settings{Versioning: Enabled})
	saved := put(s.t, b, Object{Key: "key"}, "saved")
	r := peertest.Backup(s.t, s.peer)
	later := s.Make(s.t, "later", Settings{})
	s.restore(r, func() {
		put(s.t, b, Object{Key: "key"}, "second")
		put(s.t, b, Object{Key: "key"}, "third")
		put(s.t, later, Object{Key: "key"}, "in a bucket that goes")
	})
	s.expect(b, saved)
	s.expect(later)
}

func lateLockKeepsItsBucket(s restoreFixture) {
	plain := s.Make(s.t, "locked-late", Settings{Versioning: Enabled})
	saved := put(s.t, plain, Object{Key: "key"}, "saved")
	r := peertest.Backup(s.t, s.peer)
	b := s.Make(s.t, "unsaved", withLock())
	long := Object{Key: strings.Repeat("long/", 90)}
	locked := []Object{put(s.t, b, Object{Key: "key"}, "short"), put(s.t, b, long, "long")}
	var second Object
	s.restore(r, func() {
		for _, o := range locked {
			testkit.Must(s.t, b.Edit(s.ctx, o.Key, o.ID,
				func(o *Object) error { o.Lock = lockFor(time.Hour); return nil }))
		}
		testkit.Must(s.t, plain.Change(s.ctx,
			func(now *Settings) error { now.Documents = withLock().Documents; return nil }))
		second = put(s.t, plain, Object{Key: "key", Lock: lockFor(time.Hour)}, "second")
	})
	s.expect(b, locked...)
	s.expect(plain, saved, second)
}

func handOverStays(s restoreFixture) {
	b := s.Make(s.t, "given", withLock())
	hers := put(s.t, b, Object{Key: "hers"}, "deleted before the hand-over")
	r := peertest.Backup(s.t, s.peer)
	testkit.Must(s.t, b.Delete(s.ctx, &Deletion{Key: hers.Key, Version: hers.ID}))
	testkit.Must(s.t, b.Change(s.ctx, func(now *Settings) error { now.Account = "bob"; return nil }))
	his := put(s.t, b, Object{Key: "his", Lock: lockFor(time.Hour)}, "of bob")
	s.restore(r, func() {})
	if now, err := s.Bucket(s.ctx, b.Name); err != nil || now.Account != "bob" {
		s.t.Errorf("the bucket is %+v, %v, want it to be bob's", now, err)
	}
	if s.expect(b, his); s.isClaimed(b, hers) {
		s.t.Error("the bucket claims a saved object that it lacks")
	}
	r.Only.Bucket = b.Name
	if _, err := s.peer.Restore(s.ctx, r); err == nil {
		s.t.Error("a restore of the bucket alone was not refused")
	}
}

func unreadableIsReported(s restoreFixture) {
	bad, good := s.Make(s.t, "bad", Settings{}), s.Make(s.t, "good", Settings{})
	hidden := put(s.t, bad, Object{Key: "key"}, "hidden")
	saved := put(s.t, good, Object{Key: "key"}, "saved")
	for _, key := range []string{bad.keyPrefix("o/key"), s.buckets.Prefix + "worse"} {
		testkit.Must(s.t,
			records.Commit(s.ctx, s.o.State, pinset.SetValueOp(key, []byte(`{"version":99`))))
		defer func() { testkit.Must(s.t, records.Commit(s.ctx, s.o.State, pinset.DelValueOp(key))) }()
	}
	r := peertest.Backup(s.t, s.peer)
	for _, r.Only.Bucket = range []string{"", "good"} {
		done, err := s.peer.Restore(s.ctx, r)
		testkit.Must(s.t, err)
		for _, name := range []string{"bad", "worse"} {
			if strings.Contains(done.Warning, name) != r.Only.IsZero() {
				s.t.Errorf("a restore of %+v warns: %q", r.Only, done.Warning)
			}
		}
		if s.expect(good, saved); !s.isClaimed(bad, hidden) {
			s.t.Error("an unreadable record has lost its claim")
		}
	}
}
