package buckets

import (
	"context"
	"strings"
	"testing"
	"time"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"

	"github.com/underlay/underlay/consensus/authz"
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
	f := restoreFixture{Store: storeOf(t, p), ctx: authz.AsOperator(t.Context()), peer: p,
		probe: &peertest.RepairProbe{}}
	testkit.Must(t, p.Pinset().Resources.Register(f.probe))
	testkit.Must(t, p.Pinset().Resources.Register(f.Store))
	for name, test := range map[string]func(restoreFixture){
		"a write meanwhile keeps its claim":         writeKeepsItsClaim,
		"a write meanwhile leaves no hidden record": writeLeavesNothingHidden,
		"a lock meanwhile keeps its bucket":         lateLockKeepsItsBucket,
		"a hand-over of locked objects stays":       handOverStays,
		"an unreadable record is reported":          unreadableIsReported,
	} {
		t.Run(name, func(t *testing.T) {
			f.t, f.probe.OnRepair = t, func() {}
			test(f)
		})
	}
}

// restore calls meanwhile after the checks of the restore.
func (f restoreFixture) restore(r peer.RestoreRequest, meanwhile func()) {
	f.t.Helper()
	r.OnChecked = func(context.Context) error { meanwhile(); return nil }
	_, err := f.peer.Restore(f.ctx, r)
	testkit.Must(f.t, err)
}

func (f restoreFixture) isClaimed(b *Bucket, o Object) bool {
	c, err := clusterapi.DecodeCid(o.Cid)
	testkit.Must(f.t, err)
	entry, err := f.o.State.Local().Entry(f.ctx, c)
	testkit.Must(f.t, err)
	return entry.PinOf(b.claimant()).Defined()
}

// expect checks that a bucket has the records of exactly these versions, and their claims.
func (f restoreFixture) expect(b *Bucket, versions ...Object) {
	f.t.Helper()
	n := 0
	testkit.Must(f.t, b.roots(f.ctx, func(pins.Root) error { n++; return nil }))
	if n != len(versions) {
		f.t.Errorf("%s has %d records, want %d", b.Name, n, len(versions))
	}
	for _, o := range versions {
		now, err := f.Bucket(f.ctx, b.Name)
		testkit.Must(f.t, err)
		if _, err := now.Get(f.ctx, o.Key, o.ID); err != nil || !f.isClaimed(b, o) {
			f.t.Errorf("%s/%s: %v, claimed %t", b.Name, o.Key, err, f.isClaimed(b, o))
		}
	}
}

func withLock() Settings {
	return Settings{Versioning: Enabled, Documents: map[string]string{ObjectLock: "on"}}
}

func lockFor(d time.Duration) Lock { return Lock{Mode: compliance, Until: time.Now().Add(d)} }

func writeKeepsItsClaim(f restoreFixture) {
	b := f.Make(f.t, "written", Settings{})
	r := peertest.Backup(f.t, f.peer)
	lost := put(f.t, b, Object{Key: "lost"}, strings.Repeat("lost", 99))
	edited := put(f.t, b, Object{Key: "edited"}, strings.Repeat("edited", 99))
	var fresh Object
	f.probe.OnRepair = func() {
		if !f.isClaimed(b, fresh) || !f.isClaimed(b, edited) {
			f.t.Error("a record has no claim before the repair")
		}
	}
	f.restore(r, func() {
		fresh = put(f.t, b, Object{Key: "fresh"}, strings.Repeat("fresh", 99))
		testkit.Must(f.t,
			b.Edit(f.ctx, "edited", "", func(o *Object) error { o.Type = "a/b"; return nil }))
	})
	if f.expect(b, fresh, edited); f.isClaimed(b, lost) {
		f.t.Error("a removed object has kept its claim")
	}
}

func writeLeavesNothingHidden(f restoreFixture) {
	b := f.Make(f.t, "versioned", Settings{Versioning: Enabled})
	saved := put(f.t, b, Object{Key: "key"}, "saved")
	r := peertest.Backup(f.t, f.peer)
	later := f.Make(f.t, "later", Settings{})
	f.restore(r, func() {
		put(f.t, b, Object{Key: "key"}, "second")
		put(f.t, b, Object{Key: "key"}, "third")
		put(f.t, later, Object{Key: "key"}, "in a bucket that goes")
	})
	f.expect(b, saved)
	f.expect(later)
}

func lateLockKeepsItsBucket(f restoreFixture) {
	plain := f.Make(f.t, "locked-late", Settings{Versioning: Enabled})
	saved := put(f.t, plain, Object{Key: "key"}, "saved")
	r := peertest.Backup(f.t, f.peer)
	b := f.Make(f.t, "unsaved", withLock())
	long := Object{Key: strings.Repeat("long/", 90)}
	locked := []Object{put(f.t, b, Object{Key: "key"}, "short"), put(f.t, b, long, "long")}
	var second Object
	f.restore(r, func() {
		for _, o := range locked {
			testkit.Must(f.t, b.Edit(f.ctx, o.Key, o.ID,
				func(o *Object) error { o.Lock = lockFor(time.Hour); return nil }))
		}
		testkit.Must(f.t, plain.Change(f.ctx,
			func(now *Settings) error { now.Documents = withLock().Documents; return nil }))
		second = put(f.t, plain, Object{Key: "key", Lock: lockFor(time.Hour)}, "second")
	})
	f.expect(b, locked...)
	f.expect(plain, saved, second)
}

func handOverStays(f restoreFixture) {
	b := f.Make(f.t, "given", withLock())
	hers := put(f.t, b, Object{Key: "hers"}, "deleted before the hand-over")
	r := peertest.Backup(f.t, f.peer)
	testkit.Must(f.t, b.Delete(f.ctx, &Deletion{Key: hers.Key, Version: hers.ID}))
	testkit.Must(f.t, b.Change(f.ctx, func(now *Settings) error { now.Account = "bob"; return nil }))
	his := put(f.t, b, Object{Key: "his", Lock: lockFor(time.Hour)}, "of bob")
	f.restore(r, func() {})
	if now, err := f.Bucket(f.ctx, b.Name); err != nil || now.Account != "bob" {
		f.t.Errorf("the bucket is %+v, %v, want it to be bob's", now, err)
	}
	if f.expect(b, his); f.isClaimed(b, hers) {
		f.t.Error("the bucket claims a saved object that it lacks")
	}
	r.Only.Bucket = b.Name
	if _, err := f.peer.Restore(f.ctx, r); err == nil {
		f.t.Error("a restore of the bucket alone was not refused")
	}
}

func unreadableIsReported(f restoreFixture) {
	bad, good := f.Make(f.t, "bad", Settings{}), f.Make(f.t, "good", Settings{})
	hidden := put(f.t, bad, Object{Key: "key"}, "hidden")
	saved := put(f.t, good, Object{Key: "key"}, "saved")
	for _, key := range []string{bad.keyPrefix("o/key"), f.buckets.Prefix + "worse"} {
		testkit.Must(f.t,
			records.Commit(f.ctx, f.o.State, pinset.SetValueOp(key, []byte(`{"version":99`))))
		defer func() { testkit.Must(f.t, records.Commit(f.ctx, f.o.State, pinset.DelValueOp(key))) }()
	}
	r := peertest.Backup(f.t, f.peer)
	for _, r.Only.Bucket = range []string{"", "good"} {
		done, err := f.peer.Restore(f.ctx, r)
		testkit.Must(f.t, err)
		for _, name := range []string{"bad", "worse"} {
			if strings.Contains(done.Warning, name) != r.Only.IsZero() {
				f.t.Errorf("a restore of %+v warns: %q", r.Only, done.Warning)
			}
		}
		if f.expect(good, saved); !f.isClaimed(bad, hidden) {
			f.t.Error("an unreadable record has lost its claim")
		}
	}
}
