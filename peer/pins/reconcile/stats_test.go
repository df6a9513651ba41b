package reconcile

import (
	"slices"
	"testing"
	"testing/synctest"
	"time"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"
	"github.com/ipfs/boxo/ipld/merkledag"
	"github.com/ipfs/go-cid"
)

// The counts match the operations. The age of an operation begins with its first attempt.
func TestPendingIsCounted(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		u := newOperationSet()
		old, young := merkledag.NewRawNode([]byte("old")).Cid(),
			merkledag.NewRawNode([]byte("young")).Cid()
		expect := func(oldest time.Duration, queued, failed int) {
			t.Helper()
			if u.oldest() != oldest || u.byStatus[clusterapi.TrackerStatusPinQueued] != queued ||
				u.byStatus[clusterapi.TrackerStatusPinError] != failed {
				t.Errorf("oldest %s, %v, want %s, %d and %d", u.oldest(), u.byStatus, oldest, queued, failed)
			}
		}
		expect(0, 0, 0)
		u.set(old, operation{status: clusterapi.TrackerStatusPinQueued})
		time.Sleep(time.Minute) // on the clock of the synctest bubble
		u.set(young, operation{status: clusterapi.TrackerStatusPinQueued})
		u.set(old, operation{status: clusterapi.TrackerStatusPinError, attempts: 1})
		expect(time.Minute, 1, 1)
		u.remove(old)
		time.Sleep(time.Second)
		expect(time.Second, 1, 0)
		u.remove(young)
		u.remove(young)
		expect(0, 0, 0)
	})
}

// The pages have all open work once, sorted by CID, in both directions.
func TestUnfinishedPins(t *testing.T) {
	r := New(Options{Workers: 1})
	var want []string
	for n := range 500 {
		status := clusterapi.TrackerStatusPinQueued
		if n%5 == 0 {
			status = clusterapi.TrackerStatusPinError
			want = append(want, testCid(n).KeyString())
		}
		r.pending.set(testCid(n), operation{status: status})
	}
	slices.Sort(want)
	for _, backward := range []bool{false, true} {
		for _, limit := range []int{1, 7, 100, 1000} {
			var got []string
			for from := clusterapi.CidUndef; ; {
				page, scanning := r.UnfinishedPins(clusterapi.TrackerStatusPinError, from, backward, limit)
				if len(page) > limit || scanning {
					t.Fatalf("a page of %d has %d, scanning %t", limit, len(page), scanning)
				}
				if len(page) == 0 {
					break
				}
				for _, c := range page {
					got = append(got, c.KeyString())
				}
				from = page[len(page)-1]
			}
			if !slices.Equal(got, want) {
				t.Errorf("backward %t, limit %d: %d CIDs, want %d in this order", backward, limit,
					len(got), len(want))
			}
		}
		slices.Reverse(want)
	}
	r.scanning.Store(true)
	if _, scanning := r.UnfinishedPins(0, clusterapi.NewCid(cid.Undef), false, 1); !scanning {
		t.Error("it does not say that a scan runs")
	}
}
