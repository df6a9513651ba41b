package pinservice

import (
	"fmt"
	"slices"
	"testing"
	"time"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/multiformats/go-multihash"

	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/consensus/authz"
	"github.com/underlay/underlay/consensus/pinset"
	"github.com/underlay/underlay/test/testkit"
	"github.com/underlay/underlay/test/testkit/hosttest"
	"github.com/underlay/underlay/test/testkit/pintest"
)

// fillMany stores requests for held CIDs.
func (r *rig) fillMany(total int) {
	r.t.Helper()
	const batch = 500
	for first := 0; first < total; first += batch {
		err := r.change(authz.AsOperator(r.t.Context()), func(d *draft) error {
			for n := first; n < min(first+batch, total); n++ {
				c := testkit.RawBlock(multihash.SHA2_256, fmt.Append(nil, n)).Cid()
				pin := Pin{Cid: clusterapi.NewCid(c), Name: fmt.Sprintf("request %d", n),
					Meta: map[string]string{"app": "bench"}}
				made := request{id: newRequestID(at(1_800_000_000, int64(n)*1000)), pin: pin}
				if err := d.add(made); err != nil {
					return err
				}
			}
			return nil
		})
		if err != nil {
			r.t.Fatal(err)
		}
	}
	r.settleAll()
}

// BenchmarkList lists the first page of 100,000 requests with several filters.
func BenchmarkList(b *testing.B) {
	const total = 100_000
	r := newRig(b)
	r.fillMany(total)
	for what, query := range map[string]string{
		"Pinned": "", "Every": every, "Name": "name=request 17", "Part": "name=EST 17&match=ipartial",
		"Meta":    `meta={"app":"none"}`,
		"Hundred": every + "limit=100&before=" + at(1_800_000_000, 100_000).Format(time.RFC3339Nano),
	} {
		b.Run(what, func(b *testing.B) {
			q, err := parseQuery(mustValues(b, query))
			if err != nil {
				b.Fatal(err)
			}
			for b.Loop() {
				if _, err := r.Service.list(authz.AsOperator(b.Context()), q); err != nil {
					b.Fatal(err)
				}
			}
		})
	}
}

// newLargeRig takes snapshots as rarely as a real peer, so that it can be filled quickly.
func newLargeRig(b *testing.B) *rig {
	h := hosttest.New(b)
	c, err := consensus.Open(consensus.Options{Dir: b.TempDir(), Host: h})
	testkit.Must(b, err)
	b.Cleanup(func() { testkit.Must(b, c.Close()) })
	testkit.Must(b, c.Bootstrap([]peer.ID{h.ID()}))
	return newRigOn(b, h.ID(), c)
}

// fillRecords stores finished requests, of which so many have the owner ann, evenly spread. To save
// time it stores no claims, and the other requests share one pin.
func (r *rig) fillRecords(total, ofAnn int) {
	r.t.Helper()
	const batch = 1000
	shared := pintest.Plain(total)
	ops := []pinset.Op{pinset.PinOp(shared)}
	for n := range total {
		pin := Pin{Cid: shared.Cid, Meta: map[string]string{"owner": fmt.Sprint("visitor ", n/100)}}
		if n%(total/ofAnn) == 0 {
			pin.Cid, pin.Meta["owner"] = pintest.Cid(n), "ann"
			ops = append(ops, pinset.PinOp(pintest.Plain(n)))
		}
		made := request{id: newRequestID(at(1_800_000_000, int64(n)*1_000_000)), pin: pin}
		data, err := made.encode()
		testkit.Must(r.t, err)
		ops = append(ops, pinset.SetValueOp(made.key(), data))
		if len(ops) >= batch || n == total-1 {
			r.commit(ops...)
			ops = nil
		}
	}
}

// BenchmarkMetadataSearch asks for 50 of 100 matches, among a thousand and among a million
// requests. It fails if the median of the second is more than twice that of the first.
func BenchmarkMetadataSearch(b *testing.B) {
	const matches, query = 100, `limit=50&meta={"owner":"ann"}`
	rigs := []*rig{newLargeRig(b), newLargeRig(b)}
	for i, total := range []int{1000, 1_000_000} {
		rigs[i].fillRecords(total, matches)
		if found := rigs[i].list(query); found.Count != matches || len(found.Results) != 50 {
			b.Fatalf("among %d: got %d of %d requests", total, len(found.Results), found.Count)
		}
	}
	var times [2][]time.Duration
	for b.Loop() {
		for i, r := range rigs { // in turn, so that background work slows both
			began := time.Now()
			r.ask("GET", "/pins?"+query, "")
			times[i] = append(times[i], time.Since(began))
		}
	}
	median := func(all []time.Duration) float64 {
		slices.Sort(all)
		return all[len(all)/2].Seconds() * 1000
	}
	thousand, million := median(times[0]), median(times[1])
	b.ReportMetric(thousand, "ms-of-thousand")
	b.ReportMetric(million, "ms-of-million")
	if million > 2*thousand {
		b.Errorf("a page takes %.2f ms among a million, and %.2f ms among a thousand", million, thousand)
	}
}
