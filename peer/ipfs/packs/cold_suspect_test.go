package packs

import (
	"bytes"
	"errors"
	"math"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/underlay/underlay/test/testkit"
	"github.com/underlay/underlay/test/testkit/storetest"
)

// damage changes a byte of some blocks in all objects that have them.
func (d *coldDisk) damage(all ...Block) {
	flip := func(content []byte) []byte {
		content = bytes.Clone(content)
		for _, b := range all {
			if at := bytes.Index(content, b.Data); at >= 0 {
				content[at]++
			}
		}
		return content
	}
	if d.bucket == nil {
		for _, path := range files(d.t, filepath.Join(d.place.Place, d.cold.store.ID(), "packs"), "") {
			testkit.Must(d.t, os.WriteFile(path, flip(testkit.ReadFile(d.t, path)), 0o600))
		}
		return
	}
	for _, key := range d.objects("packs") {
		content, _ := d.bucket.Get(key)
		d.bucket.Put(key, flip(content))
	}
}

// runPreviousRelease drops the field of the state that the previous release does not know. The
// caller restarts the disk.
func (d *coldDisk) runPreviousRelease() {
	path := filepath.Join(d.cold.store.Dir(), "state.json")
	state := bytes.Replace(testkit.ReadFile(d.t, path), []byte(`,"watched":true`), nil, 1)
	testkit.Must(d.t, os.WriteFile(path, state, 0o600))
}

// verifyAll is "verify --cold".
func (d *coldDisk) verifyAll() {
	d.t.Helper()
	testkit.Must(d.t, d.Verify(d.t.Context(), noThrottle, func(Progress) {}))
	testkit.Must(d.t, d.Tier().Verify(d.t.Context(), func(Progress) {}))
}

// proxyOf sends requests to a bucket through a proxy with the current fault.
type proxyOf struct {
	bucket   *storetest.Store
	fault    atomic.Int32
	requests atomic.Int64 // a listing counts as for 100,000 packs
}

func (p *proxyOf) RoundTrip(r *http.Request) (*http.Response, error) {
	p.requests.Add(1)
	if prefix := r.URL.Query().Get("prefix"); strings.HasSuffix(prefix, "/packs/") ||
		strings.HasSuffix(prefix, "/lists/") {
		p.requests.Add(99)
	}
	return throughProxy(p.bucket, p.fault.Load(), r)
}

func withProxy(t *testing.T) (*coldDisk, *proxyOf) {
	p := &proxyOf{bucket: storetest.New(storetest.AWS())}
	d := &coldDisk{t: t, dir: t.TempDir(), place: bucketPlace(p.bucket), bucket: p.bucket}
	d.place.Client = &http.Client{Transport: p}
	d.free.Store(1)
	return d.start(), p
}

func TestEveryKindOfDamageMakesPutsReadTheirBlocks(t *testing.T) {
	local := func(d *coldDisk) []Block {
		d.free.Store(math.MaxInt64)
		all := d.putCold(2, 1)
		d.damage(all...)
		return all
	}
	for name, notice := range map[string]func(d *coldDisk, first []Block){
		"a read": func(d *coldDisk, first []Block) {
			d.damage(first[0])
			want(t, d.Store, first, len(first)-1, "with damage")
			put(t, d.Store, Kept, first...)
		},
		"a rewrite": func(d *coldDisk, first []Block) {
			d.damage(first[0])
			_, err := d.cold.downloadCurrent(t.Context(), d.cold.numbersIn(packCold)[0])
			testkit.Must(t, err)
		},
		"a listing": func(d *coldDisk, _ []Block) {
			gone := d.cold.packs.matching(tierEntry.isNeededCold)[0].object.name
			d.bucket.Delete("cold/" + d.cold.store.ID() + "/packs/" + gone + ".car")
			testkit.Must(t, d.ListCold(t.Context()))
		},
		"the deletion of a file": func(d *coldDisk, _ []Block) {
			local(d)
			d.free.Store(1)
			d.chill()
		},
		"a damaged file": func(d *coldDisk, _ []Block) {
			all := local(d)
			change(t, files(t, d.dir, packSuffix)[0], 500, []byte("damage"))
			want(t, d.Store, all, len(all)-1, "with damage in both places")
			put(t, d.Store, Kept, all...)
		},
		"the previous release": func(d *coldDisk, first []Block) {
			d.damage(first[0])
			want(t, d.Store, first, len(first)-1, "with damage")
			removeAll(t, filepath.Join(d.cold.store.Dir(), suspectName))
		},
		"the previous release, which has repaired it": func(d *coldDisk, _ []Block) {
			d.runPreviousRelease()
		},
	} {
		t.Run(name, func(t *testing.T) {
			d := withBucket(t)
			all := d.putCold(1, 2)
			notice(d, all[:4])
			d.restart()
			d.damage(all[5])
			put(t, d.Store, Kept, all[4:]...)
			want(t, d.Store, all[4:], 4, "after the second put")
		})
	}
}

func TestNoShortcutOfASuspectStoreReliesOnDamage(t *testing.T) {
	for name, relies := range map[string]func(*coldDisk, Block) bool{
		"a put on a full disk": func(d *coldDisk, b Block) bool {
			d.opts.Admit = func(Class, int64) error { return errors.Join(syscall.ENOSPC, ErrPlaceFull) }
			return d.Put(Kept, b) == nil
		},
		"a fetch": func(d *coldDisk, b Block) bool {
			testkit.Must(t, d.CheckSuspect(t.Context(), b.Hash))
			_, err := d.Stored(b.Hash)
			return err == nil
		},
		"the files": func(d *coldDisk, b Block) bool { return !d.Unconfirmed(b.Hash) },
	} {
		d := withBucket(t)
		all := d.putCold(1, 1)
		_, err := d.Read(t.Context(), all[1].Hash, ReadOptions{Class: Cached, CacheCold: true})
		testkit.Must(t, err)
		d.damage(all[:2]...)
		want(t, d.Store, all[:1], 0, "with damage")
		if relies(d, all[1]) || !relies(d, all[2]) {
			t.Errorf("%s relies on the damaged block, or not on the intact one", name)
		}
	}
}

func TestAStoreIsSuspectUntilVerifyHasPassed(t *testing.T) {
	for _, open := range []func(testing.TB) *coldDisk{withBucket, withDirectory} {
		d := open(t)
		all := d.putCold(1, 2)
		d.runPreviousRelease()
		if d.restart(); d.status().Suspect {
			t.Error("an upgrade counts as damage")
		}
		d.damage(all[0])
		if d.verifyAll(); !d.status().Suspect {
			t.Error("the store is sound with a damaged block")
		}
		put(t, d.Store, Kept, all[0])
		testkit.Must(t, d.cold.recheck(t.Context()))
		d.restart()
		if gets, _, _ := d.requestsOf(func() { put(t, d.Store, Kept, all...) }); gets > 0 {
			t.Errorf("after the check and the repair, a put sends %d GETs", gets)
		}
	}
}

func TestAGoodFileOutlivesItsDamagedObject(t *testing.T) {
	read := func(d *coldDisk, first []Block) { want(t, d.Store, first[:1], 0, "with damage") }
	verify := func(d *coldDisk, _ []Block) { d.verifyAll() }
	for name, row := range map[string]struct {
		open   func(testing.TB) *coldDisk
		notice func(*coldDisk, []Block)
	}{
		"verify of a bucket": {withBucket, verify}, "verify of a directory": {withDirectory, verify},
		"damage elsewhere": {withBucket, read},
	} {
		t.Run(name, func(t *testing.T) {
			d := row.open(t)
			first := d.putCold(1, 1)
			d.free.Store(math.MaxInt64)
			all := d.putCold(2, 1)
			d.damage(first[0], all[1])
			row.notice(d, first)
			d.free.Store(1)
			d.chill()
			d.chill()
			d.rounds(1) // it must not take the damaged object in
			closeStore(t, d.Store)
			removeMatching(t, d.dir, indexPrefix)
			want(t, d.start().Store, all, len(all), "without the file")
			if _, cold := d.ColdSize(all[1].Hash); !cold {
				t.Error("the file has stayed")
			}
		})
	}
}

func TestWrongAnswersHealWithinTwoMinutes(t *testing.T) {
	for name, row := range map[string]struct {
		fault   proxyFault
		lasts   time.Duration
		restart bool
	}{
		"wrong bytes":            {wrongBytes, 5 * time.Second, false},
		"wrong blocks":           {wrongBlocks, 5 * time.Second, false},
		"wrong blocks for hours": {wrongBlocks, 130 * time.Minute, false},
		"wrong blocks, restart":  {wrongBlocks, 5 * time.Second, true},
		"empty listings":         {emptyListings, 5 * time.Second, false},
		"hidden objects":         {hiddenObjects, 5 * time.Second, false},
		"hidden for hours":       {hiddenObjects, 130 * time.Minute, false},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				d, proxy := withProxy(t)
				all, lost := d.putCold(1, 3), 0
				if !row.restart { // real damage must neither heal nor hold up the others
					lost = 1
					d.damage(all[0])
					want(t, d.Store, all, len(all)-1, "with real damage")
					serve(t, d)
					time.Sleep(10 * time.Minute)
				}
				proxy.fault.Store(row.fault)
				for _, b := range all {
					_, _ = d.Get(Cached, b.Hash)
				}
				_ = d.ListCold(t.Context())
				fools := row.fault == wrongBlocks || row.fault == hiddenObjects
				if marked := d.Stats().Missing > int64(lost) || d.HasAbsent(); marked != fools {
					t.Errorf("meanwhile: %+v, %+v", d.Stats(), d.status())
				}
				testkit.Must(t, d.ForgetMissing(Garbage{Before: math.MaxUint32, Spared: spares(all[:1])}))
				time.Sleep(row.lasts)
				if proxy.fault.Store(noFault); row.restart {
					d.restart()
					serve(t, d)
				}
				time.Sleep(90 * time.Second)
				if s := d.status(); d.Stats().Missing != int64(lost) || s.AbsentPacks > 0 ||
					s.Doubt != nil || fools && s.Returns == 0 {
					t.Errorf("afterwards: %+v, %+v", d.Stats(), s)
				}
				want(t, d.Store, all, len(all)-lost, "afterwards")
			})
		})
	}
}

func TestAnOnlyObjectWithADamagedHeaderIsNoOutage(t *testing.T) {
	d := withBucket(t)
	all := d.putCold(1, 1)
	d.damage(Block{Data: []byte(header)}, all[0])
	d.probes(maxFailedProbes)
	want(t, d.Store, all, len(all)-1, "with damage")
	if d.status().Doubt != nil || d.Stats().Missing != 1 {
		t.Errorf("%+v, %+v", d.status(), d.Stats())
	}
}

// An object that is taken in without its blocks would be deleted.
func TestWrongAnswersHideNoBlockOfAnUnknownObject(t *testing.T) {
	for _, fault := range []proxyFault{wrongBytes, wrongBlocks} {
		d, proxy := withProxy(t)
		d.chill()
		older := d.copyOf()
		all := d.putCold(1, 2)
		closeStore(t, d.Store)
		proxy.fault.Store(fault)
		_ = older.start().ListCold(t.Context())
		proxy.fault.Store(noFault)
		older.rounds(1)
		want(t, older.Store, all, len(all), "after the next listing")
	}
}

func TestRequestsOfAnIdleDayWithLosses(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d, proxy := withProxy(t)
		d.cold.quiet = 0 // so that the daily work runs
		all := d.putCold(1, 8)
		d.bucket.Delete(d.objects("packs")[0])
		d.damage(all[1:]...)
		d.verifyAll()
		serve(t, d)
		time.Sleep(5 * time.Minute)
		before := proxy.requests.Load()
		time.Sleep(24 * time.Hour)
		const search = 3 * 202 // the leader's daily search, among three stores of this size
		requests := proxy.requests.Load() - before + search
		if t.Logf("%d requests", requests); requests > 5000 || d.Stats().Missing == 0 || !d.HasAbsent() {
			t.Errorf("%d requests with %+v", requests, d.Stats())
		}
	})
}

// The lists tell the two apart. In an outage, the other holders would repair nothing.
func TestWrongHeadersAreDamageOrAnOutage(t *testing.T) {
	for packs := 1; packs <= 2; packs++ {
		d, proxy := withProxy(t)
		all := d.putCold(1, packs)
		proxy.fault.Store(wrongBytes)
		if _, err := d.Get(Cached, all[0].Hash); !errors.Is(err, ErrCannotRead) {
			t.Errorf("%d packs behind a faulty proxy: %v", packs, err)
		}
		proxy.fault.Store(noFault)
		for _, key := range d.objects("packs") {
			content, _ := d.bucket.Get(key)
			d.bucket.Put(key, make([]byte, len(content)))
		}
		testkit.Must(t, d.cold.probe(t.Context()))
		if d.verifyAll(); d.Stats().Missing != int64(len(all)) {
			t.Errorf("%d zeroed packs: %+v", packs, d.Stats())
		}
	}
}
