package packs

import (
	"math"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/underlay/underlay/test/testkit"
	"github.com/underlay/underlay/test/testkit/storetest"
)

// serveLoops runs the store's loops until the test ends.
func (d *coldDisk) serveLoops() {
	done := make(chan struct{})
	go func() {
		defer close(done)
		d.Tier().Serve(d.t.Context(), testHooks())
	}()
	d.t.Cleanup(func() { <-done })
}

// sufferOddAnswers reads, uploads, lists and probes. Each may fail, but nothing may count as lost.
func (d *coldDisk) sufferOddAnswers(cold Block) {
	_, _ = d.Get(Cached, cold.Hash)
	d.forgetSeen()
	put(d.t, d.Store, Kept, cold)
	d.probes(maxFailedProbes)
	_ = d.tryRound(true)
	_ = d.ListCold(d.t.Context())
	if d.repeat(d.uploadNext) == nil {
		_ = d.repeat(d.coolNext)
	}
	if status := d.status(); status.AbsentPacks > 0 || status.OtherDisk {
		d.t.Errorf("meanwhile: %+v", status)
	}
}

func TestAnOddAnswerIsAnOutageAndNoLoss(t *testing.T) {
	for _, odd := range storetest.OddAnswers() {
		t.Run(odd.Name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				d := withBucket(t)
				all := d.putCold(1, 2)
				for i, kind := range []storetest.Kind{storetest.Any, storetest.List, storetest.Head,
					storetest.GetRange, storetest.Put, storetest.Delete} {
					fresh := blocks(t, byte(2+i), slices.Repeat([]int{testBlock}, testPack/testBlock)...)
					put(t, d.Store, Kept, fresh...)
					endPack(t, d.Store)
					d.bucket.AnswerOddly(odd, kind)
					d.sufferOddAnswers(all[len(all)-1])
					d.bucket.Intercept(nil)
					time.Sleep(time.Minute)
					d.probes(1)
					d.rounds(1)
					all = append(all, fresh...)
					want(t, d.Store, all, len(all), "after the answers to "+string(kind))
					if !d.Intact() {
						t.Fatalf("after the answers to %s: %+v", kind, d.status())
					}
				}
			})
		})
	}
}

func TestTheProbeComparesItsBytes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d := withBucket(t)
		all := d.putCold(1, 2)
		key := d.objects("packs")[0]
		content, _ := d.bucket.Get(key)
		content[1]++
		d.bucket.Put(key, content)
		d.serveLoops()
		time.Sleep(30 * time.Minute)
		if status := d.status(); status.Doubt != nil || status.Failure != nil {
			t.Fatalf("with one damaged header: %+v", status)
		}
		for _, odd := range storetest.OddAnswers() {
			d.bucket.AnswerOddly(odd, storetest.Any)
			time.Sleep(3 * time.Minute)
			if d.status().Doubt == nil {
				t.Errorf("%s raises no doubt", odd.Name)
			}
			d.bucket.Intercept(nil)
			time.Sleep(time.Minute)
			want(t, d.Store, all, len(all), "after "+odd.Name)
			if status := d.status(); status.Doubt != nil {
				t.Errorf("after %s: %+v", odd.Name, status)
			}
		}
	})
}

func TestAMissingDirectoryIsAwaited(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d := &coldDisk{t: t, dir: t.TempDir()}
		d.place.Place = filepath.Join(t.TempDir(), "packs")
		d.free.Store(math.MaxInt64)
		d.start().serveLoops()
		all := blocks(t, 1, slices.Repeat([]int{testBlock}, testPack/testBlock)...)
		put(t, d.Store, Kept, all...)
		endPack(t, d.Store)
		time.Sleep(10 * time.Minute)
		if status := d.status(); status.Packs > 0 || status.Failure == nil ||
			!strings.Contains(status.Failure.Error(), "mount its volume") {
			t.Errorf("without the directory: %+v", status)
		}
		testkit.Must(t, os.Mkdir(d.place.Place, 0o700))
		time.Sleep(2 * time.Minute)
		if status := d.status(); status.Packs != 1 || status.Failure != nil || status.Doubt != nil {
			t.Errorf("with the directory: %+v", status)
		}
	})
}
