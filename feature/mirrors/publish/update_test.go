package publish

import (
	"testing"
	"time"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"

	"github.com/underlay/underlay/consensus/pinset"
	"github.com/underlay/underlay/consensus/records"
	"github.com/underlay/underlay/gateway/policy"
	"github.com/underlay/underlay/test/testkit"
	"github.com/underlay/underlay/test/testkit/pintest"
)

// scans runs the leader task for some minutes, and counts its scans. Each scan takes a given time.
func (r rig) scans(minutes int, each time.Duration) (n int) {
	rules := r.o.Policy
	defer func() { r.o.Policy = rules }()
	for range minutes {
		calls := 0
		r.o.Policy = func() *policy.Policy {
			if calls++; calls == 2 { // the first call is for the inputs, and the others for the entries
				n++
				later := r.now().Add(each)
				r.now = func() time.Time { return later }
			}
			return rules()
		}
		r.tick()
	}
	return n
}

func TestScansAreRare(t *testing.T) {
	r := newRig(t)
	r.pin("a")
	r.publish("all")
	r.scans(2, 0)
	r.must(nil, records.Commit(r.ctx, r.state, pinset.SetValueOp("other/key", nil)))
	if n := r.scans(2, 0); n != 0 {
		t.Errorf("an unrelated log entry caused %d scans", n)
	}

	r.pin("b")
	r.scans(1, time.Minute)
	r.pin("c")
	if n := r.scans(40, 0); n != 0 {
		t.Errorf("%d scans soon after a long one", n)
	}
	testkit.Must(t, r.o.Policy().SetEntries([]policy.Entry{{Rule: "/ipfs/" + r.content("a")}}))
	r.scans(1, 0)
	r.expect("all", "b", "c")

	r.must(nil, records.Commit(r.ctx, r.state, pinset.PinOp(clusterapi.PinCid(pintest.Cid(1)))))
	if n := r.scans(60, 0); n < 3 || n > 10 {
		t.Errorf("content without a size caused %d scans in an hour", n)
	}
}
