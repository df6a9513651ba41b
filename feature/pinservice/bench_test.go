package pinservice

import (
	"fmt"
	"testing"
	"time"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"
	"github.com/multiformats/go-multihash"

	"github.com/underlay/underlay/consensus/authz"
	"github.com/underlay/underlay/test/testkit"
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
