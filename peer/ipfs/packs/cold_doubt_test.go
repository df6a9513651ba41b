package packs

import (
	"context"
	"errors"
	"fmt"
	"math"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/underlay/underlay/internal/httperr"
	"github.com/underlay/underlay/test/testkit"
	"github.com/underlay/underlay/test/testkit/storetest"
)

func TestAFailingPlaceIsInDoubtAndLosesNothing(t *testing.T) {
	intercept := func(refusal storetest.Refusal) func(*coldDisk) func() {
		return func(d *coldDisk) func() {
			d.bucket.Intercept(func(w http.ResponseWriter, _ *http.Request) bool {
				refusal.Write(w)
				return true
			})
			return func() { d.bucket.Intercept(nil) }
		}
	}
	for name, c := range map[string]struct {
		open   func(testing.TB) *coldDisk
		strike func(*coldDisk) (mend func())
	}{
		"failing":   {withBucket, intercept(storetest.Refusal{Status: 500, Code: "InternalError"})},
		"throttled": {withBucket, intercept(storetest.SlowDown())},
		"wrong key": {withBucket, intercept(storetest.AWS().UnknownKey)},
		"no bucket": {withBucket, intercept(storetest.Refusal{Status: 404, Code: "NoSuchBucket"})},
		"archived": {withBucket, func(d *coldDisk) func() {
			d.bucket.Archive("")
			return func() { d.bucket.Unarchive(""); time.Sleep(time.Hour) }
		}},
		"not mounted": {withDirectory, func(d *coldDisk) func() {
			place := d.place.Place
			testkit.Must(d.t, errors.Join(os.Rename(place, place+".away"), os.Mkdir(place, 0o700)))
			return func() { // Remove fails if the store has written there
				testkit.Must(d.t, errors.Join(os.Remove(place), os.Rename(place+".away", place)))
			}
		}},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				d := c.open(t)
				all := d.putCold(1, 2)
				losses := d.Losses()
				mend := c.strike(d)
				checkDoubt(t, d, all[0], losses)
				time.Sleep(d.cold.probeEvery())
				if fails, lasting := d.Tier().PlaceFails(); !fails || !lasting {
					t.Errorf("a probe later the place fails: %t, lastingly: %t", fails, lasting)
				}
				mend()
				d.probes(1)
				want(t, d.Store, all, len(all), "afterwards")
				if !d.Intact() || d.Losses().Unlisted != losses.Unlisted || d.Stats().Damaged > 0 {
					t.Errorf("afterwards: %+v, %+v", d.status(), d.Stats())
				}
			})
		})
	}
}

// Peers that share the place may not have noticed a failure before their next probe.
func TestANewFailureIsNotLasting(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d := withDirectory(t)
		d.putCold(1, 1)
		place := d.place.Place
		for range 2 {
			testkit.Must(t, os.Rename(place, place+".away"))
			d.probes(1)
			if fails, lasting := d.Tier().PlaceFails(); !fails || lasting {
				t.Errorf("at first the place fails: %t, lastingly: %t", fails, lasting)
			}
			time.Sleep(d.cold.probeEvery())
			testkit.Must(t, os.Rename(place+".away", place))
			d.probes(1)
			if fails, _ := d.Tier().PlaceFails(); fails {
				t.Errorf("afterwards: %+v", d.status())
			}
		}
	})
}

func checkDoubt(t *testing.T, d *coldDisk, cold Block, before Losses) {
	t.Helper()
	_, err := d.Get(Cached, cold.Hash)
	if !errors.Is(err, ErrCannotRead) || errors.Is(err, ErrNotFound) ||
		httperr.Status(err) != http.StatusServiceUnavailable {
		t.Errorf("a read: %v", err)
	}
	d.probes(maxFailedProbes)
	_ = d.tryRound(true) // it must do no harm
	fresh := blocks(t, 2, 10)
	put(t, d.Store, Kept, fresh...)
	_, coldErr := d.Keep(cold.Hash)
	_, freshErr := d.Keep(fresh[0].Hash)
	if !errors.Is(coldErr, ErrCannotRead) || freshErr != nil || d.Intact() || d.Tier().Draining() ||
		d.Reachable() != nil || d.Losses() != (Losses{before.Listed + 1, before.Unlisted}) {
		t.Errorf("in doubt: %v, %v, %+v, %+v", coldErr, freshErr, d.Losses(), d.status())
	}
}

func TestMissingObjectsAreALossUntilTheyReturn(t *testing.T) {
	for name, strike := range map[string]func(d *coldDisk, key string){
		"deleted": func(d *coldDisk, key string) { d.bucket.Delete(key) },
		"short":   func(d *coldDisk, key string) { d.bucket.Put(key, []byte(header)) },
	} {
		t.Run(name, func(t *testing.T) {
			d := withBucket(t)
			all := d.putCold(1, 1)
			key, losses := d.objects("packs")[0], d.Losses()
			content, _ := d.bucket.Get(key)
			strike(d, key)
			if _, err := d.Get(Cached, all[0].Hash); !errors.Is(err, ErrCannotRead) {
				t.Errorf("before the listing: %v", err)
			}
			d.probes(1)
			if d.Losses().Unlisted == losses.Unlisted || d.Stats().Missing > 0 {
				t.Errorf("after the listing: %+v, %+v", d.Losses(), d.Stats())
			}
			d.restart()
			want(t, d.Store, all, 0, "after a restart")
			if _, err := d.Keep(all[0].Hash); !errors.Is(err, ErrNotFound) || d.Intact() {
				t.Errorf("a lookup: %v", err)
			}
			put(t, d.Store, Kept, all[0])
			want(t, d.Store, all, 1, "after a repair")
			d.bucket.Put(key, content)
			d.rounds(1)
			want(t, d.Store, all, len(all), "after the object's return")
			if !d.Intact() {
				t.Errorf("%+v", d.status())
			}
		})
	}
}

func TestAnEmptiedPlaceIsFilledAgain(t *testing.T) {
	for name, empty := range map[string]func(t *testing.T) (*coldDisk, func()){
		"bucket": func(t *testing.T) (*coldDisk, func()) {
			d := withBucket(t)
			return d, func() {
				for _, key := range d.bucket.List("") {
					d.bucket.Delete(key)
				}
			}
		},
		"directory that is declared lost": func(t *testing.T) (*coldDisk, func()) {
			d := withDirectory(t)
			dir := filepath.Join(d.place.Place, d.cold.store.ID())
			return d, func() {
				testkit.Must(t, errors.Join(os.RemoveAll(dir), os.Mkdir(dir, 0o700),
					os.WriteFile(filepath.Join(dir, "store.json"), nil, 0o600)))
			}
		},
	} {
		t.Run(name, func(t *testing.T) {
			d, strike := empty(t)
			lost := d.putCold(1, 2)
			d.free.Store(math.MaxInt64)
			local := d.putCold(2, 2)
			strike()
			d.rounds(1)
			d.free.Store(1)
			d.chill()
			want(t, d.Store, local, len(local), "packs that had a file")
			want(t, d.Store, lost, 0, "cold packs")
			put(t, d.Store, Kept, lost...)
			d.rounds(1)
			if !d.Intact() || d.cold.sum().cold != 2 {
				t.Errorf("after the repair: %+v", d.cold.sum())
			}
		})
	}
}

func TestNoFileGoesWhileThePlaceIsUnfit(t *testing.T) {
	method := func(m string, listing bool) func(*coldDisk) {
		return func(d *coldDisk) {
			d.refuse(func(r *http.Request) bool {
				return r.Method == m && r.URL.Query().Has("list-type") == listing
			})
		}
	}
	for named, strike := range map[string]func(*coldDisk){
		"s3:PutObject":    method(http.MethodPut, false),
		"s3:GetObject":    method(http.MethodGet, false),
		"s3:ListBucket":   method(http.MethodGet, true),
		"s3:DeleteObject": method(http.MethodDelete, false),
		"no room left":    func(d *coldDisk) { d.bucket.SetCapacity(testPack) },
		"deletes objects after a time": func(d *coldDisk) {
			d.bucket.Intercept(func(w http.ResponseWriter, _ *http.Request) bool {
				w.Header().Set("X-Amz-Expiration", `expiry-date="Fri, 23 Dec 2050 00:00:00 GMT"`)
				return false
			})
		},
	} {
		t.Run(named, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				d := withBucket(t)
				strike(d)
				all := fillDisk(t, d, 3*testPack)
				if err := d.Put(Kept, all...); err != nil {
					t.Fatal(err)
				}
				began := time.Now()
				err := d.Put(Kept, blocks(t, 2, 2*testPack)...)
				if !errors.Is(err, syscall.ENOSPC) || time.Since(began) > time.Second {
					t.Errorf("a write to the full disk, after %s: %v", time.Since(began), err)
				}
				if failure := fmt.Sprint(d.status().Failure); !strings.Contains(failure, named) ||
					d.cold.sum().cold > 0 || d.Tier().Draining() {
					t.Errorf("%+v", d.status())
				}
				d.bucket.Intercept(nil)
				d.bucket.SetCapacity(storetest.Unlimited)
				time.Sleep(2 * time.Minute)
				put(t, d.Store, Kept, blocks(t, 2, 2*testPack)...)
			})
		})
	}
}

// fillDisk limits the disk, runs the loops, and returns blocks that nearly fill it.
func fillDisk(t *testing.T, d *coldDisk, room int64) []Block {
	d.cold.opts.DiskFree = func() (int64, error) { return room - d.Stats().Kept, nil }
	d.opts.Admit = func(_ Class, bytes int64) error {
		if d.Stats().Kept+bytes > room {
			return syscall.ENOSPC
		}
		return nil
	}
	serve(t, d)
	return blocks(t, 1, testPack, testPack, testBlock)
}

// serve runs the loops of the cold packs until the test ends.
func serve(t *testing.T, d *coldDisk) {
	ctx, stop := context.WithCancel(t.Context())
	var running sync.WaitGroup
	running.Go(func() { d.Tier().Serve(ctx, testHooks()) })
	t.Cleanup(func() { stop(); running.Wait() })
	synctest.Wait()
}

func TestWritesToAFullDiskWaitForUploads(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d := withBucket(t)
		d.bucket.Intercept(func(_ http.ResponseWriter, r *http.Request) bool {
			if r.Method == http.MethodPut && strings.HasSuffix(r.URL.Path, ".car") {
				time.Sleep(3 * time.Minute) // a slow line
			}
			return false
		})
		fillDisk(t, d, 3*testPack)
		var writers sync.WaitGroup
		for seed := range byte(3) {
			writers.Go(func() {
				all := blocks(t, seed, testBlock, testBlock, testBlock, testBlock, testBlock, testBlock,
					testBlock, testBlock, testBlock, testBlock, testBlock, testBlock)
				for _, b := range all {
					if err := d.Put(Kept, b); err != nil {
						t.Error(err)
					}
				}
				want(t, d.Store, all, len(all), "three times the disk")
			})
		}
		writers.Wait()
	})
}

func TestAWriteStopsWaitingWithItsRequest(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d := withBucket(t)
		all := fillDisk(t, d, 3*testPack)
		d.bucket.Intercept(func(http.ResponseWriter, *http.Request) bool {
			time.Sleep(5 * time.Second)
			return false
		})
		put(t, d.Store, Kept, all...)
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		if err := d.PutUntil(ctx, Kept, blocks(t, 2, testPack)...); !errors.Is(err, syscall.ENOSPC) {
			t.Error(err)
		}
	})
}

func TestWritesResumeWithTheEndOfADoubt(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d := withBucket(t)
		all := fillDisk(t, d, 3*testPack)
		d.goDown()
		put(t, d.Store, Kept, all...)
		time.Sleep(90 * time.Minute)
		d.bucket.Intercept(nil)
		for d.status().Doubt != nil {
			time.Sleep(time.Second)
		}
		put(t, d.Store, Kept, blocks(t, 2, 2*testPack)...)
	})
}

func TestFailedReadsHastenTheDoubt(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d := withBucket(t)
		all := d.putCold(1, 1)
		serve(t, d)
		time.Sleep(10 * time.Second)
		d.goDown()
		for range 15 {
			if _, err := d.Get(Kept, all[0].Hash); !errors.Is(err, ErrCannotRead) {
				t.Fatal(err)
			}
			time.Sleep(time.Second)
		}
		if d.status().Doubt == nil {
			t.Error("the store still trusts its place")
		}
	})
}

// A listing of 100,000 packs has as many pages as that of this test.
func TestRequestsOfAnIdleDay(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const pages = 100
		d := withBucket(t)
		d.cold.quiet = 0 // so that the daily work runs
		d.putCold(1, 2)
		requests := 0
		var mu sync.Mutex
		d.bucket.Intercept(func(_ http.ResponseWriter, r *http.Request) bool {
			mu.Lock()
			defer mu.Unlock()
			prefix := r.URL.Query().Get("prefix")
			if requests++; strings.HasSuffix(prefix, "/packs/") || strings.HasSuffix(prefix, "/lists/") {
				requests += pages - 1
			}
			return false
		})
		serve(t, d)
		time.Sleep(24*time.Hour + time.Minute)
		mu.Lock()
		defer mu.Unlock()
		t.Logf("%d requests, with those of a start", requests)
		if requests > 4200 || d.status().Round != 24 {
			t.Errorf("%d requests in %d rounds", requests, d.status().Round)
		}
	})
}
