package console

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"
	"time"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"
	"github.com/ipfs/boxo/ipld/merkledag"

	"github.com/underlay/underlay/test/proxytest"
)

// fakePending has the unfinished pins of a peer, in order.
type fakePending struct {
	cids     []clusterapi.Cid
	scanning bool
}

// UnfinishedPins implements pendingSource.
func (p fakePending) UnfinishedPins(filter clusterapi.TrackerStatus, from clusterapi.Cid,
	backward bool, limit int) (cids []clusterapi.Cid, scanning bool) {
	if filter != clusterapi.TrackerStatusPinError {
		return nil, p.scanning
	}
	sorted := slices.Clone(p.cids)
	if backward {
		slices.Reverse(sorted)
	}
	for _, c := range sorted {
		order := 1
		if from.Defined() {
			order = strings.Compare(c.KeyString(), from.KeyString())
		}
		if backward {
			order = -order
		}
		if (order > 0 || !from.Defined()) && len(cids) < limit {
			cids = append(cids, c)
		}
	}
	return cids, p.scanning
}

// some returns the CIDs of a range of numbers, in order.
func some(from, to int) (cids []clusterapi.Cid) {
	for n := from; n < to; n++ {
		cids = append(cids, clusterapi.NewCid(merkledag.NewRawNode(fmt.Appendf(nil, "%d", n)).Cid()))
	}
	slices.SortFunc(cids, func(a, b clusterapi.Cid) int {
		return strings.Compare(a.KeyString(), b.KeyString())
	})
	return cids
}

// The list merges those of all members that reply, in both directions, and names the others.
func TestPendingPinsOfAllMembers(t *testing.T) {
	network := proxytest.NewNetwork()
	lists := []fakePending{{cids: some(0, 60)}, {cids: some(40, 100)}, {}}
	var here *pendingLister
	for i, l := range lists {
		m := network.Join(t, fmt.Sprint("peer", i))
		lister := newPendingLister(l, m)
		if i < 2 { // the third is down
			network.SetAddr(m, proxytest.Serve(t, proxytest.Listen(t), m, time.Second).Addr)
		}
		if i == 0 {
			here = lister
		}
	}
	want := some(0, 100)
	for _, backward := range []bool{false, true} {
		var got []clusterapi.Cid
		q := PendingQuery{Filter: clusterapi.TrackerStatusPinError, Backward: backward, Limit: 30}
		for pages := 0; ; pages++ {
			l, err := here.List(t.Context(), q)
			if err != nil || !slices.Equal(l.Unreachable, []string{"peer2"}) || l.Scanning ||
				len(l.Cids) > q.Limit || pages > 4 {
				t.Fatalf("%+v, %v", l, err)
			}
			if got = append(got, l.Cids...); !l.More {
				break
			}
			q.From = l.Cids[len(l.Cids)-1]
		}
		if !slices.EqualFunc(got, want, clusterapi.Cid.Equals) {
			t.Errorf("backward %t: %d CIDs, want %d in this order", backward, len(got), len(want))
		}
		slices.Reverse(want)
	}
}

// Invalid queries are refused.
func TestPendingRefuses(t *testing.T) {
	h := proxytest.NewNetwork().Join(t, "alone")
	newPendingLister(fakePending{scanning: true}, h)
	for query, status := range map[string]int{
		"filter=0&backward=false&limit=5": 200, "": 500, "filter=x&backward=false&limit=5": 400,
		"filter=0&backward=x&limit=5":    400,
		"filter=0&backward=true&limit=0": 500, "filter=0&backward=true&limit=100000000": 500,
		"filter=0&backward=true&limit=5&from=x": 400,
	} {
		w := httptest.NewRecorder()
		if h.ServeHTTP(w, httptest.NewRequest(http.MethodPost, "/node/unfinished?"+query,
			nil)); w.Code != status {
			t.Errorf("%q: %d %s", query, w.Code, w.Body)
		}
	}
}
