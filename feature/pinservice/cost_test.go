package pinservice

import (
	"context"
	"fmt"
	"math"
	"math/rand/v2"
	"reflect"
	"testing"
	"time"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"

	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/consensus/authz"
	"github.com/underlay/underlay/consensus/pinset"
	"github.com/underlay/underlay/peer/pins/pinstatus"
	"github.com/underlay/underlay/test/testkit"
	"github.com/underlay/underlay/test/testkit/pintest"
)

// fillFor stores an account's requests with the numbers from <= n < to, and returns them. Their
// content has the given status.
func (r *rig) fillFor(account string, from, to int,
	state clusterapi.TrackerStatus) (all []request) {
	r.t.Helper()
	for n := from; n < to; n++ {
		pin := Pin{Cid: pintest.Cid(n), Name: fmt.Sprint("request ", n),
			Meta: map[string]string{"app": "a", "n": fmt.Sprint(n), "odd": fmt.Sprint(n%2 == 1)}}
		all = append(all, request{newRequestID(at(1_800_000_000, int64(n*n)*1000)), account, pin})
		r.cluster.becomes(pin.Cid, pinstatus.Holder{Status: state})
	}
	testkit.Must(r.t, r.change(authz.AsOperator(r.t.Context()), func(d *draft) error {
		return perItem(d.add)(all)
	}))
	return all
}

func (r *rig) listAs(who authz.Owner, params string) PinResults {
	r.t.Helper()
	q, err := parseQuery(mustValues(r.t, params))
	testkit.Must(r.t, err)
	found, err := r.Service.list(authz.WithOwner(r.t.Context(), who), q)
	testkit.Must(r.t, err)
	return found
}

// leastAllocations returns the allocations of the cheapest of many calls. Go counts those of all
// goroutines, and raft takes a snapshot in the background after a test has written much.
func leastAllocations(call func()) float64 {
	least := math.Inf(1)
	for range 50 {
		least = min(least, testing.AllocsPerRun(1, call))
	}
	return least
}

// A page costs the same with ten times as many requests, of its caller and of others.
func TestCostOfAPage(t *testing.T) {
	r := newRig(t)
	tenant := authz.Owner{Name: "user a", Confined: true, Tenant: true}
	before := "before=" + at(1_800_000_000, 50*50*1000).Format(time.RFC3339Nano)
	rows := []struct {
		who    authz.Owner
		params string
	}{{tenant, ""}, {tenant, "status=failed"}, {tenant, before}, {tenant, "name=request 7"},
		{authz.Owner{}, every}, {authz.Owner{}, "name=request 7"},
		{tenant, `meta={"n":"7"}`}, {authz.Owner{}, `meta={"app":"a","n":"7"}`},
		{tenant, `meta={"app":"a"}&status=failed`}, {tenant, `meta={"app":"a"}&name=request 7`}}
	var small []float64
	for _, size := range [][2]int{{0, 100}, {100, 1000}} {
		r.fillFor(tenant.Name, size[0], size[1], clusterapi.TrackerStatusPinned)
		for r.waiting() > size[0] {
			_, err := r.settle(authz.AsOperator(t.Context()))
			testkit.Must(t, err)
		}
		r.fillFor("user b", 1000+size[0], 1000+size[1], clusterapi.TrackerStatusPinError)
		for i, row := range rows {
			cost := leastAllocations(func() { r.listAs(row.who, row.params) })
			if small = append(small, cost); cost > 1.5*small[i] {
				t.Errorf("%+v: %.0f allocations, after %.0f with a tenth", row, cost, small[i])
			}
		}
	}
}

// A run of the leader task checks few of the unfinished requests, and the runs reach them all.
func TestCostOfSettling(t *testing.T) {
	r := newRig(t)
	const stuck = 450
	r.fillFor("", 0, stuck, clusterapi.TrackerStatusPinError)
	r.fillFor("", stuck, stuck+3, clusterapi.TrackerStatusPinned)
	for range 5 {
		asked := r.cluster.queries()
		waiting, err := r.settle(authz.AsOperator(t.Context()))
		if asked = r.cluster.queries() - asked; err != nil || !waiting || asked > 100 {
			t.Errorf("a run asked about %d CIDs; waiting: %t, %v", asked, waiting, err)
		}
	}
	if r.waiting() != stuck {
		t.Errorf("%d CIDs wait, want %d", r.waiting(), stuck)
	}
}

// unbuiltIndex is the index of a peer that still builds it.
type unbuiltIndex struct{ requestIndex }

func (unbuiltIndex) HasRequestIndex(context.Context) (bool, error) { return false, nil }

// unbuiltMetadata is the index of a peer that still builds the metadata index. It must not be read.
type unbuiltMetadata struct{ requestIndex }

func (unbuiltMetadata) HasRequestIndex(context.Context) (bool, error)  { return true, nil }
func (unbuiltMetadata) HasMetadataIndex(context.Context) (bool, error) { return false, nil }

func TestSearchWithoutMetadataIndex(t *testing.T) {
	r := newRig(t)
	r.fillFor("", 0, 4, clusterapi.TrackerStatusPinned)
	r.index = unbuiltMetadata{}
	if found := r.listAs(authz.Owner{}, `meta={"odd":"true"}`); found.Count != 2 {
		t.Errorf("found %d requests, want 2", found.Count)
	}
}

// Lists from the index equal those from all records, whatever has happened to the requests.
func TestIndexAgreesWithRecords(t *testing.T) {
	random, r := rand.New(rand.NewPCG(testkit.Seed(t), 0)), newRig(t)
	ctx := authz.AsOperator(t.Context())
	var all []request
	for i, account := range []string{"", "user a", "user b", authz.Anybody} {
		all = append(all, r.fillFor(account, 10*i, 10*i+8, clusterapi.TrackerStatusPinned)...)
		all = append(all, r.fillFor(account, 10*i+8, 10*i+10, clusterapi.TrackerStatusPinning)...)
	}
	for round := range 4 {
		for _, q := range all[round*10:][:10] {
			switch random.IntN(6) {
			case 0:
				testkit.Must(t, r.remove(authz.WithAllOwners(ctx), q.id))
			case 1:
				r.commit(pinset.UnpinOp(q.pin.Cid))
			case 2:
				r.commit(pinset.SetValueOp(consensus.RefusedKeys+q.owner(), nil))
			case 3:
				r.commit(pinset.UnpinOp(q.pin.Cid))
				r.commit(pinset.PinOp(clusterapi.PinCid(q.pin.Cid)))
			}
		}
		r.compareLists(all[random.IntN(len(all))])
		_, err := r.settle(ctx)
		testkit.Must(t, err)
	}
	_, err := r.HandOver(ctx, "user b", authz.Owner{Name: "user a"})
	testkit.Must(t, err)
	r.compareLists(all[random.IntN(len(all))])
}

// compareLists compares lists with and without the index. Their filters come from a request.
func (r *rig) compareLists(from request) {
	r.t.Helper()
	index, created := r.index, record{request: from}.created().Format(time.RFC3339Nano)
	for _, who := range []authz.Owner{{}, {Name: "user a", Confined: true, Tenant: true},
		{Name: "user b", Confined: true}} {
		for _, params := range []string{"", every, "status=failed", "status=pinning,pinned&limit=3",
			"before=" + created, every + "after=" + created, "name=" + from.pin.Name,
			"name=1&match=partial&status=pinned", `meta={"odd":"true"}&limit=3`,
			`meta={"app":"a","odd":"false"}&status=pinned`, `meta={"app":"a"}&status=failed,pinning`,
			`meta={"app":"a"}&before=` + created, `meta={"app":"a"}&name=` + from.pin.Name,
			`meta={"odd":"true"}&name=1&match=partial`} {
			got := r.listAs(who, params)
			r.index = unbuiltIndex{}
			want := r.listAs(who, params)
			if r.index = index; !reflect.DeepEqual(got, want) {
				r.t.Errorf("%+v asks %s: got %+v, want %+v", who, params, got, want)
			}
		}
	}
}
