package packs

import (
	"errors"
	"math"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/ipfs/go-cid"

	"github.com/underlay/underlay/test/fuzztest"
	"github.com/underlay/underlay/test/testkit"
)

func TestColdBlocksSurviveEveryKindOfStart(t *testing.T) {
	starts := map[string]func(d *coldDisk) *coldDisk{
		"clean": func(d *coldDisk) *coldDisk { d.restart(); return d },
		"crash": func(d *coldDisk) *coldDisk { return d.copyOf().start() },
		"lost index": func(d *coldDisk) *coldDisk {
			closeStore(d.t, d.Store)
			removeMatching(d.t, d.dir, indexPrefix)
			return d.start()
		},
	}
	for place, open := range map[string]func(testing.TB) *coldDisk{
		"bucket": withBucket, "directory": withDirectory} {
		for name, start := range starts {
			t.Run(place+"/"+name, func(t *testing.T) {
				d := open(t)
				leaf := leafOf(t, blocks(t, 9, 50)[0])
				folder := folderOf(t, leaf)
				put(t, d.Store, Kept, leaf, folder)
				all := append(d.putCold(1, 3), leaf, folder)
				if local := d.Stats().Kept; local > testPack/2 {
					t.Errorf("%d bytes are left on the disk", local)
				}
				d = start(d)
				if gets := d.cold.opts.Place.Counts().Get.Requests; gets > 0 {
					t.Errorf("the start has read %d objects", gets)
				}
				if !d.IsLeaf(cid.NewCidV0(leaf.Hash)) {
					t.Error("a walk would read a cold leaf")
				}
				if _, err := d.Read(t.Context(), folder.Hash, ReadOptions{LocalOnly: true}); err != nil {
					t.Errorf("a walk would need the place: %v", err)
				}
				want(t, d.Store, all, len(all), "after the start")
				if name == "lost index" { // only a listing tells which packs are absent
					if d.status().Doubt == nil {
						t.Error("it does not begin in doubt")
					}
					d.probes(1)
				}
				if !d.Intact() || d.status().Doubt != nil || d.Stats().Cold < 3*testPack {
					t.Errorf("after the start: %+v, %+v", d.status(), d.Stats())
				}
			})
		}
	}
}

func TestFilesStayUntilTheyTakeHalfOfTheDisk(t *testing.T) {
	d := withBucket(t)
	d.free.Store(2*testPack + testPack/2)
	all := d.putCold(1, 5)
	if packs, local := d.status().Packs, len(files(t, d.dir, packSuffix)); packs != 5 || local != 2 {
		t.Errorf("%d packs are uploaded, and %d on the disk", packs, local)
	}
	if _, cold := d.ColdSize(all[len(all)-1].Hash); cold {
		t.Error("the newest pack has gone")
	}
}

func TestAnUploadedPackTakesNoMoreBlocks(t *testing.T) {
	d := withBucket(t)
	d.free.Store(math.MaxInt64)
	put(t, d.Store, Kept, blocks(t, 1, testBlock, testBlock, testBlock)...)
	endPack(t, d.Store)
	d.chill()
	d.restart()
	more := blocks(t, 2, 10)
	put(t, d.Store, Kept, more...)
	d.free.Store(1)
	d.chill()
	want(t, d.Store, more, 1, "after the first pack has gone")
}

func TestBlocksWithLinksAreNotUploadedAgain(t *testing.T) {
	d := withBucket(t)
	var folders []Block
	for _, b := range blocks(t, 1, slices.Repeat([]int{150}, 100)...) {
		folders = append(folders, folderOf(t, b))
		put(t, d.Store, Kept, b, folders[len(folders)-1])
	}
	endPack(t, d.Store)
	d.chill()
	d.restart()
	if _, puts, _ := d.requestsOf(d.chill); puts > 3 || d.Stats().Staying == 0 { // a token, one pack
		t.Errorf("%d uploads, and %+v", puts, d.Stats())
	}
	d.goDown()
	want(t, d.Store, folders, len(folders), "without the place")
}

func TestMayHaveLinks(t *testing.T) {
	random := blocks(t, 1, 300)[0]
	link := cid.NewCidV1(cid.Raw, random.Hash)
	folder := folderOf(t, random).Data
	for name, c := range map[string]struct {
		codec uint64
		data  []byte
		links bool
	}{
		"raw":                 {cid.Raw, random.Data, false},
		"empty":               {cid.Raw, nil, false},
		"leaf":                {cid.DagProtobuf, leafOf(t, random).Data, false},
		"leaf as raw":         {cid.Raw, leafOf(t, random).Data, false},
		"folder":              {cid.DagProtobuf, folder, true},
		"empty folder":        {cid.DagProtobuf, []byte{10, 2, 8, 1}, true},
		"empty folder as raw": {cid.Raw, []byte{10, 2, 8, 1}, true},
		"folder as raw":       {cid.Raw, folder, true},
		"data first":          {cid.Raw, append([]byte{10, 2, 8, 1}, folder[:len(folder)-4]...), true},
		"CBOR, which is read": {cid.DagCBOR, []byte{1}, true},
		"CBOR as raw":         {cid.Raw, append([]byte("\x81\xd8\x2a\x58\x25\x00"), link.Bytes()...), true},
		"a tag without a CID": {cid.Raw, append([]byte("\x81\xd8\x2a\x58\x25\x00\x07"), random.Data...), false},
		"JSON as raw":         {cid.Raw, []byte(`[{"/":"` + link.String() + `"}]`), true},
		"plain JSON":          {cid.Raw, []byte(`{"a":"/"}`), false},
	} {
		if got := mayHaveLinks(c.codec, c.data); got != c.links {
			t.Errorf("%s: %v", name, got)
		}
	}
}

func FuzzColdList(f *testing.F) {
	b := blocks(f, 1, 5)[0]
	list := encodeColdList([]packEntry{{b.Hash, location{offset: 9, length: 5, links: true}}}, 99)
	fuzztest.Add(f, list[:len(list)-listTrailer])
	fuzztest.Add(f, folderOf(f, b).Data)
	f.Fuzz(func(t *testing.T, body []byte) {
		mayHaveLinks(cid.Raw, body)
		decoded, covers, err := decodeListOf(coldListMagic, appendTrailer(slices.Clone(body), 99))
		if err != nil {
			return
		}
		again, _, err := decodeListOf(coldListMagic, encodeColdList(decoded, covers))
		if err != nil || len(again) != len(decoded) {
			t.Errorf("%d of %d items: %v", len(again), len(decoded), err)
		}
	})
}

func TestRequestsOfWrites(t *testing.T) {
	const packs = 16 // a GiB, at their usual size
	d := withBucket(t)
	d.chill()
	var all []Block
	gets, puts, heads := d.requestsOf(func() { all = d.putCold(1, packs) })
	if gets+puts+heads != 3*packs {
		t.Errorf("new blocks: %d GET, %d PUT, %d HEAD", gets, puts, heads)
	}
	for name, again := range map[string]func(Block) error{
		"added":  func(b Block) error { return d.Put(Kept, b) },
		"pinned": func(b Block) error { _, err := d.Stored(b.Hash); return err },
	} {
		d.forgetSeen()
		gets, puts, heads = d.requestsOf(func() {
			for _, b := range all {
				testkit.Must(t, again(b))
			}
			d.chill()
		})
		if gets+puts > 0 || heads != packs || d.Stats().Kept > 0 {
			t.Errorf("%s again: %d GET, %d PUT, %d HEAD, %+v", name, gets, puts, heads, d.Stats())
		}
	}
	d.sweepAllBut(all[:8*4+1]...)
	d.free.Store(testPack)
	gets, _, _ = d.requestsOf(func() {
		_, err := d.Reclaim(t.Context(), SweptWaste)
		testkit.Must(t, errors.Join(err, d.cold.rewriteWasteful(t.Context(), farFuture())))
	})
	if gets != 1 {
		t.Errorf("a collection that rewrites one pack: %d GET", gets)
	}
	want(t, d.Store, all, 8*4+1, "after the collection")
}

func TestAWriteDoesNotRelyOnAnObjectThatItCannotSee(t *testing.T) {
	for name, strike := range map[string]func(*coldDisk){
		"down":     (*coldDisk).goDown,
		"missing":  func(d *coldDisk) { d.bucket.Delete(d.objects("packs")[0]) },
		"short":    func(d *coldDisk) { d.bucket.Put(d.objects("packs")[0], []byte("short")) },
		"archived": func(d *coldDisk) { d.bucket.Archive("") },
	} {
		t.Run(name, func(t *testing.T) {
			d := withBucket(t)
			all := d.putCold(1, 1)
			d.forgetSeen()
			strike(d)
			if _, err := d.Stored(all[0].Hash); !errors.Is(err, ErrNotFound) {
				t.Errorf("a pin would rely on it: %v", err)
			}
			put(t, d.Store, Kept, all...)
			d.goDown()
			want(t, d.Store, all, len(all), "after the write")
		})
	}
}

func TestVisitorsBlocksEnterTheCache(t *testing.T) {
	d := withBucket(t)
	all := d.putCold(1, 2)
	read := func(o ReadOptions) (gets int64) {
		gets, _, _ = d.requestsOf(func() {
			for _, b := range all {
				got, err := d.Read(t.Context(), b.Hash, o)
				if err != nil || string(got) != string(b.Data) {
					t.Fatalf("%d bytes: %v", len(got), err)
				}
			}
		})
		return gets
	}
	visitor := ReadOptions{Class: Cached, CacheCold: true}
	got := []int64{read(ReadOptions{Class: Cached}), read(visitor), read(visitor)}
	if gets := read(ReadOptions{Class: Cached, FromPlace: true}); gets != 8 {
		t.Errorf("a check of the copies in the place takes %d requests, want 8", gets)
	}
	endPack(t, d.Store)
	_, err := d.Evict(t.Context(), math.MaxInt64)
	testkit.Must(t, err)
	if got = append(got, read(visitor)); !slices.Equal(got, []int64{8, 8, 0, 8}) {
		t.Errorf("requests of a member, two visitors, and one after an eviction: %v", got)
	}
	testkit.Must(t, d.Delete(all[0].Hash))
	want(t, d.Store, all[:1], 0, "after a takedown")
}

func TestHintedBlocksAreFetchedOnce(t *testing.T) {
	d := withBucket(t)
	all := d.putCold(1, 4)
	arrived, proceed := make(chan struct{}, len(all)), make(chan struct{})
	d.bucket.Intercept(func(http.ResponseWriter, *http.Request) bool {
		arrived <- struct{}{}
		<-proceed
		return false
	})
	gets, _, _ := d.requestsOf(func() {
		for _, b := range all {
			d.Hint(b.Hash, b.Hash)
			<-arrived // all are in flight at once
		}
		close(proceed)
		want(t, d.Store, all, len(all), "after the hints")
	})
	if gets != int64(len(all)) {
		t.Errorf("%d requests for %d blocks", gets, len(all))
	}
}

func TestAStoreWithColdPacksNeedsItsPlace(t *testing.T) {
	d := withDirectory(t)
	all := d.putCold(1, 2)
	closeStore(t, d.Store)
	if _, err := Open(Options{Dir: d.dir}); !errors.Is(err, ErrNeedsPlace) {
		t.Errorf("without the setting: %v", err)
	}
	first, second := d.place.Place, t.TempDir()
	d.place.Place = second
	if _, err := Open(d.options()); err == nil || !strings.Contains(err.Error(), first) {
		t.Errorf("with another place: %v", err)
	}
	testkit.Must(t, errors.Join(copyFiles(second, first), os.RemoveAll(first)))
	want(t, d.start().Store, all, len(all), "with a copy of the place")
}

func TestAStoreWithAllItsFilesLeavesItsPlace(t *testing.T) {
	d := withDirectory(t)
	d.free.Store(math.MaxInt64)
	all := d.putCold(1, 2)
	closeStore(t, d.Store)
	d.place.Place = t.TempDir()
	d.free.Store(1)
	d.start().chill()
	want(t, d.Store, all, len(all), "in another place")

	d = withDirectory(t)
	d.free.Store(math.MaxInt64)
	d.putCold(1, 2)
	closeStore(t, d.Store)
	want(t, openStore(t, d.dir), all, len(all), "without a place")
}

func TestDamageBesideAnObjectIsMendedFromIt(t *testing.T) {
	first := func(d *coldDisk, pattern string) string {
		found, _ := filepath.Glob(filepath.Join(d.dir, pattern))
		return found[0]
	}
	for name, strike := range map[string]func(*coldDisk){
		"block":      func(d *coldDisk) { change(t, first(d, "kept-*.car"), 500, []byte("damage")) },
		"file":       func(d *coldDisk) { removeAll(t, first(d, "kept-*.car")) },
		"short file": func(d *coldDisk) { testkit.Must(t, os.Truncate(first(d, "kept-*.car"), 900)) },
		"list and index": func(d *coldDisk) {
			change(t, first(d, "cold-*/*.list"), 20, []byte("damage"))
			removeMatching(t, d.dir, indexPrefix)
		},
		"both lists and index": func(d *coldDisk) {
			change(t, first(d, "cold-*/*.list"), 20, []byte("damage"))
			d.bucket.Delete(d.objects("lists")[0])
			removeMatching(t, d.dir, indexPrefix)
		},
		"state": func(d *coldDisk) { change(t, first(d, "cold-*/state.json"), 0, []byte("damage")) },
	} {
		t.Run(name, func(t *testing.T) {
			d := withBucket(t)
			d.free.Store(math.MaxInt64)
			all := d.putCold(1, 1)
			closeStore(t, d.Store)
			strike(d)
			want(t, d.start().Store, all, len(all), "after the damage")
			d.free.Store(1)
			d.chill()
			want(t, d.Store, all, len(all), "when the pack is cold")
		})
	}
}

func TestAnOlderIndexLearnsOfColdPacks(t *testing.T) {
	d := withBucket(t)
	all := blocks(t, 7, testBlock)
	put(t, d.Store, Kept, all...)
	d.restart()
	older := d.copyOf()
	all = append(all, d.putCold(1, 3)...)
	closeStore(t, d.Store)
	index := filepath.Base(d.indexDir(1))
	removeAll(t, filepath.Join(d.dir, index))
	testkit.Must(t, copyFiles(filepath.Join(d.dir, index), filepath.Join(older.dir, index)))
	want(t, d.start().Store, all, len(all), "with the older index")
}
