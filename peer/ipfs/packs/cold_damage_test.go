package packs

import (
	"bytes"
	"errors"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/underlay/underlay/test/testkit"
)

func TestBlocksThatStayDamagedDoNotBlockOthers(t *testing.T) {
	d := withBucket(t)
	d.fullAt = 64 << 10
	all := blocks(t, 1, slices.Repeat([]int{20}, recheckBatch+1)...)
	put(t, d.Store, Kept, slices.Concat(all, blocks(t, 2, int(d.fullAt)))...)
	endPack(t, d.Store)
	d.chill()
	key := d.objects("packs")[0]
	content, _ := d.bucket.Get(key)
	d.bucket.Put(key, make([]byte, len(content)))
	testkit.Must(t, d.Tier().Verify(t.Context(), func(Progress) {}))
	last := slices.MaxFunc(all, func(a, b Block) int { return bytes.Compare(a.Hash, b.Hash) })
	mended := make([]byte, len(content))
	copy(mended[bytes.Index(content, last.Data):], last.Data)
	for range newTries {
		testkit.Must(t, d.cold.recheck(t.Context()))
	}
	d.cold.rechecks.latest = packEntry{} // as after a restart
	d.bucket.Put(key, mended)
	for range len(all) + 1 { // the large block is damaged too
		testkit.Must(t, d.cold.recheck(t.Context()))
	}
	want(t, d.Store, all, 1, "after one block was restored")
}

func TestAFailedReadRemovesNoBlock(t *testing.T) {
	d := withBucket(t)
	all, local := d.putCold(1, 1), blocks(t, 2, testBlock, testBlock)
	put(t, d.Store, Kept, local[0])
	endPack(t, d.Store)
	put(t, d.Store, Kept, local[1])
	d.restart()
	at, err := d.find(local[0].Hash)
	testkit.Must(t, err)
	path := d.path(at.pack, Kept)
	d.files.Remove(at.pack)
	testkit.Must(t, errors.Join(os.Rename(path, path+".away"), os.Symlink(path, path))) // ELOOP
	for b, stays := range map[*Block]bool{&all[0]: true, &local[0]: true, &local[1]: false} {
		if err := d.DeleteCorrupt(b.Hash); (err != nil) != stays {
			t.Errorf("got %v; the block must stay: %t", err, stays)
		}
	}
	testkit.Must(t, os.Rename(path+".away", path))
	want(t, d.Store, append(all, local...), len(all)+1, "afterwards")
}

func TestDamageNeedsTwoWrongAnswers(t *testing.T) {
	d := withBucket(t)
	all := d.putCold(1, 1)
	key := d.objects("packs")[0]
	content, _ := d.bucket.Get(key)
	damaged := append([]byte(nil), content...)
	damaged[500]++
	d.bucket.Put(key, damaged)
	var requests atomic.Int64
	d.bucket.Intercept(func(http.ResponseWriter, *http.Request) bool {
		if requests.Add(1) == 2 {
			d.bucket.Put(key, content)
		}
		return false
	})
	want(t, d.Store, all, len(all), "after one wrong answer")
	d.bucket.Put(key, damaged)
	testkit.Must(t, d.Tier().Verify(t.Context(), func(Progress) {}))
	if missing := d.Stats().Missing; missing != 1 {
		t.Errorf("verify has found %d damaged blocks", missing)
	}
	d.bucket.Put(key, content)
	testkit.Must(t, d.cold.recheck(t.Context()))
	want(t, d.Store, all, len(all), "after the object was restored")
}

func TestAnUnreadableObjectHoldsUpNoOther(t *testing.T) {
	d := withBucket(t)
	all := d.putCold(1, 2)
	d.sweepAllBut(all[0], all[4])
	d.free.Store(testPack)
	first := d.cold.packs.matching(tierEntry.isNeededCold)[0].object.name
	d.refuse(func(r *http.Request) bool { return strings.Contains(r.URL.Path, first) })
	if err := d.tryRound(true); err == nil || !strings.Contains(err.Error(), first) {
		t.Errorf("the round does not name it: %v", err)
	}
	if _, cold := d.ColdSize(all[4].Hash); cold {
		t.Error("the next pack was not rewritten")
	}
}

func TestADirectoryIsVerifiedLikeADisk(t *testing.T) {
	for name, check := range map[string]func(*coldDisk) error{
		"on request": func(d *coldDisk) error { return d.Verify(t.Context(), noThrottle, func(Progress) {}) },
		"regularly": func(d *coldDisk) error {
			d.cold.opts.Round = time.Microsecond
			return errors.Join(d.cold.scrubDirectory(t.Context(), 2*time.Microsecond),
				d.cold.scrubDirectory(t.Context(), 2*time.Microsecond))
		},
	} {
		d := withDirectory(t)
		d.putCold(1, 2)
		for _, pack := range files(t, filepath.Join(d.place.Place, d.cold.store.ID(), "packs"), "") {
			change(t, pack, 500, []byte("damage"))
		}
		if err := check(d); err != nil || d.Stats().Missing != 2 {
			t.Errorf("%s: %v, %+v", name, err, d.Stats())
		}
	}
}
