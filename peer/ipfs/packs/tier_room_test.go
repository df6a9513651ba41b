package packs

import (
	"errors"
	"net/http"
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/underlay/underlay/internal/disk"
	"github.com/underlay/underlay/internal/folder"
	"github.com/underlay/underlay/peer/ipfs/cold"
	"github.com/underlay/underlay/test/testkit/storetest"
)

func TestVolumeWithoutAFreeByteIsReadAndFreed(t *testing.T) {
	var free atomic.Int64
	free.Store(1 << 30)
	d := &coldDisk{t: t, dir: t.TempDir(), place: cold.Options{Place: t.TempDir(),
		Measure: func(string) (disk.Space, error) {
			return disk.Space{Size: 1 << 30, Free: free.Load()}, nil
		}}}
	d.free.Store(1)
	d.start()
	old := d.putCold(1, 2)
	free.Store(0)
	d.restart()
	d.cold.delay, d.cold.quiet = 1, 1
	d.rounds(1)
	fresh := blocks(t, 2, testPack)
	put(t, d.Store, Kept, fresh...)
	endPack(t, d.Store)
	if err := d.repeat(d.cold.uploadNext); !errors.Is(err, folder.ErrFull) {
		t.Errorf("an upload: %v", err)
	}
	if _, err := d.Get(Kept, old[0].Hash); err != nil {
		t.Errorf("a read: %v", err)
	}
	d.sweepAllBut(fresh...)
	d.rounds(3)
	if status := d.status(); status.Packs > 0 || status.Doubt != nil {
		t.Errorf("after the collection: %+v", status)
	}
}

func TestUsedUpQuotaLimitsTheRoom(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d := withBucket(t)
		d.bucket.SetCapacity(testPack)
		put(t, d.Store, Kept, fillDisk(t, d, 3*testPack)...)
		synctest.Wait()
		if room, _ := d.Tier().Room(); !room.Limited || room.Bytes > 0 {
			t.Errorf("with the quota: %+v", room)
		}
		d.bucket.SetCapacity(storetest.Unlimited)
		time.Sleep(2 * time.Minute)
		if room, uploaded := d.Tier().Room(); room.Limited || uploaded == 0 {
			t.Errorf("without it: %+v, and %d bytes are uploaded", room, uploaded)
		}
	})
}

func TestRefusedWritesAreRetriedRarely(t *testing.T) {
	for name, refuse := range map[string]func(*coldDisk){
		"no room for packs":  func(d *coldDisk) { d.bucket.SetCapacity(testPack) },
		"no room for tokens": func(d *coldDisk) { d.bucket.SetCapacity(1) },
		"no permission": func(d *coldDisk) {
			d.refuse(func(r *http.Request) bool { return r.Method == http.MethodPut })
		},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				d := withBucket(t)
				serve(t, d)
				refuse(d)
				put(t, d.Store, Kept, blocks(t, 1, slices.Repeat([]int{testPack}, uploaders+1)...)...)
				endPack(t, d.Store)
				time.Sleep(90 * time.Minute) // past the next token
				before := d.bucket.Requests()
				time.Sleep(time.Hour)
				if daily := 24 * (d.bucket.Requests() - before); daily > 5000 || d.status().Waiting == 0 {
					t.Errorf("%d requests a day: %+v", daily, d.status())
				}
				d.bucket.SetCapacity(storetest.Unlimited)
				d.refuse(func(*http.Request) bool { return false })
				time.Sleep(6 * time.Minute)
				if status := d.status(); status.Waiting > 0 || status.Failure != nil {
					t.Errorf("after the repair: %+v", status)
				}
			})
		})
	}
}
