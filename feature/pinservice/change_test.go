package pinservice

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net/http"
	"slices"
	"testing"
	"time"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"
	"golang.org/x/sync/errgroup"

	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/consensus/authz"
	"github.com/underlay/underlay/consensus/pinset"
	"github.com/underlay/underlay/peer/pins/pinstatus"
	"github.com/underlay/underlay/test/testkit"
)

// Several requests can pin the same CID. The pin ends with the last one.
func TestRequestsForOneCid(t *testing.T) {
	for what, order := range map[string][]int{"first made goes first": {0, 1, 2},
		"last made goes first": {2, 1, 0}, "from the middle": {1, 0, 2}} {
		r, c := newRig(t), cidOf(t, 1)
		var made []PinStatus
		for _, name := range []string{"one", "two", "three"} {
			made = append(made, r.post(c, name))
		}
		if got := ids(r.list("cid=" + c.String())); len(got) != 3 || got[0] != made[2].RequestID ||
			got[2] != made[0].RequestID {
			t.Errorf("%s: listed %q", what, got)
		}
		for i, n := range order {
			oldest := []string{"one", "two", "three"}[slices.Min(order[i:])]
			if pin := r.pinned(c); !pin.Defined() || pin.Name != oldest ||
				pin.Mode != clusterapi.PinModeRecursive {
				t.Errorf("%s: after %d ends the pin is %v", what, i, pin)
			}
			r.delete(made[n].RequestID)
			if a := r.ask("GET", "/pins/"+made[n].RequestID, ""); a.code != http.StatusNotFound {
				t.Errorf("%s: an ended request still exists: %s", what, a.body)
			}
			if a := r.ask("DELETE", "/pins/"+made[n].RequestID, ""); a.code != http.StatusNotFound {
				t.Errorf("%s: a request ended twice: %s", what, a.body)
			}
			if n := r.list(every).Count; n != 2-i {
				t.Errorf("%s: %d requests are left, want %d", what, n, 2-i)
			}
		}
		if pin := r.pinned(c); pin.Defined() {
			t.Errorf("%s: the pin is left: %v", what, pin)
		}
		r.checkEmpty()
	}
}

// A pin of another API stays unchanged when the requests end.
func TestPinsOfOthers(t *testing.T) {
	everywhere := clusterapi.PinOptions{ReplicationFactorMin: -1, ReplicationFactorMax: -1, Name: "theirs"}
	direct, expiring := everywhere, everywhere
	direct.Mode = clusterapi.PinModeDirect
	expiring.ExpireAt = time.Now().Add(time.Hour).Truncate(time.Second).UTC()
	theirs := func(c clusterapi.Cid, o clusterapi.PinOptions) pinset.Op {
		return pinset.PinOp(clusterapi.PinWithOpts(c, o))
	}
	for what, before := range map[string]*clusterapi.PinOptions{
		"pinned since": nil, "pinned before": &everywhere, "pinned directly before": &direct,
		"expires": &expiring,
	} {
		r, c := newRig(t), cidOf(t, 1)
		if before != nil {
			r.commit(theirs(c, *before))
		}
		made := []PinStatus{r.post(c, "ours"), r.post(c, "ours too")}
		pin := r.pinned(c)
		if pin.Mode != clusterapi.PinModeRecursive || pin.MaxDepth != -1 || !pin.ExpireAt.IsZero() {
			t.Errorf("%s: the request changed the pin to %v", what, pin)
		}
		if before == nil {
			if pin.Name != "ours" {
				t.Errorf("%s: the pin is %v", what, pin)
			}
			r.commit(theirs(c, everywhere))
		}
		for _, m := range made {
			r.delete(m.RequestID)
		}
		if pin = r.pinned(c); pin.Name != "theirs" {
			t.Errorf("%s: finally the pin is %v", what, pin)
		}
		r.checkEmpty()
	}
}

// If a pin is removed through another API, its requests fail with a reason. The next request
// restores the pin for all of them.
func TestUnpinnedByOthers(t *testing.T) {
	r, c := newRig(t), cidOf(t, 1)
	first := r.post(c, "first")
	for _, settled := range []bool{false, true} {
		if settled {
			r.settleAll()
		}
		r.commit(pinset.UnpinOp(c))
		got := want[PinStatus](t, r.ask("GET", "/pins/"+first.RequestID, ""), http.StatusOK)
		if got.Status != statusFailed || got.Info["status_details"] == "" {
			t.Errorf("settled %t: after an unpin it is %+v", settled, got)
		}
		if failed, pinned := r.list("status=failed"), r.list("status=pinned"); failed.Count != 1 ||
			pinned.Count != 0 {
			t.Errorf("settled %t: failed %+v, pinned %+v", settled, failed, pinned)
		}
		second := r.post(c, "second")
		for _, id := range []string{first.RequestID, second.RequestID} {
			if got := want[PinStatus](t, r.ask("GET", "/pins/"+id, ""),
				http.StatusOK); got.Status != statusPinned {
				t.Errorf("settled %t: after another request it is %+v", settled, got)
			}
		}
		r.delete(second.RequestID)
	}
	r.delete(first.RequestID)
	if r.pinned(c).Defined() {
		t.Error("the pin is left")
	}
	r.checkEmpty()
}

// settleAll settles until no CID waits.
func (r *rig) settleAll() {
	r.t.Helper()
	for range 3 {
		waiting, err := r.settle(authz.AsOperator(r.t.Context()))
		if err != nil {
			r.t.Fatal(err)
		}
		if !waiting {
			return
		}
	}
	r.t.Fatalf("CIDs wait for ever: %q", r.stored())
}

// A replaced request ends at once. Its pin stays until the new one is held, so common blocks are
// always pinned.
func TestReplacement(t *testing.T) {
	r, old, next := newRig(t), cidOf(t, 1), cidOf(t, 2)
	r.cluster.becomes(next, pinstatus.Holder{Status: clusterapi.TrackerStatusPinning,
		Progress: pinstatus.Progress{Nodes: 3, Bytes: 4000}})
	made := r.post(old, "old")
	r.settleAll()
	replaced := want[PinStatus](t, r.ask("POST", "/pins/"+made.RequestID,
		fmt.Sprintf(`{"cid":%q,"name":"next"}`, next)), http.StatusAccepted)
	if replaced.RequestID == made.RequestID || !replaced.Pin.Cid.Equals(next) {
		t.Errorf("replaced by %+v", replaced)
	}
	for _, method := range []string{"GET", "DELETE", "POST"} {
		if a := r.ask(method, "/pins/"+made.RequestID,
			fmt.Sprintf(`{"cid":%q}`, next)); a.code != http.StatusNotFound {
			t.Errorf("%s of the old request: %d %s", method, a.code, a.body)
		}
	}
	if got := ids(r.list(every)); len(got) != 1 || got[0] != replaced.RequestID {
		t.Errorf("listed %q", got)
	}
	waiting, err := r.settle(authz.AsOperator(t.Context()))
	if err != nil || !waiting || !r.pinned(old).Defined() {
		t.Errorf("the old pin is gone (%t, %v) before the new one is held", waiting, err)
	}
	r.cluster.becomes(next, pinstatus.Holder{Status: clusterapi.TrackerStatusPinned})
	r.settleAll()
	if r.pinned(old).Defined() || !r.pinned(next).Defined() {
		t.Error("the new pin is held, and the old one not gone")
	}
	again := want[PinStatus](t, r.ask("POST", "/pins/"+replaced.RequestID,
		fmt.Sprintf(`{"cid":%q,"name":"renamed"}`, next)), http.StatusAccepted)
	if pin := r.pinned(next); pin.Name != "renamed" {
		t.Errorf("a replacement for the same CID leads to %v", pin)
	}
	r.delete(again.RequestID)
	r.checkEmpty()
}

// The old pin outlasts a successor that cannot be served, until that is replaced by a good one.
func TestReplacementByABadSuccessor(t *testing.T) {
	for what, replaceBadly := range map[string]func(r *rig, bad clusterapi.Cid, replace func()){
		"it loses its claim, as beyond a quota": func(r *rig, bad clusterapi.Cid, replace func()) {
			replace()
			if _, err := r.Commit(authz.AsOperator(t.Context()), consensus.CommitOptions{},
				pinset.UnpinOp(bad)); err != nil {
				t.Fatal(err)
			}
		},
		"it was held, but has lost blocks": func(r *rig, bad clusterapi.Cid, replace func()) {
			earlier := r.post(bad, "earlier")
			r.settleAll()
			r.cluster.becomes(bad, pinstatus.Holder{Status: clusterapi.TrackerStatusPinQueued})
			replace()
			r.delete(earlier.RequestID)
		},
	} {
		r, old, bad, good := newRig(t), cidOf(t, 1), cidOf(t, 2), cidOf(t, 3)
		current := r.post(old, "old")
		replace := func(by clusterapi.Cid) {
			current = want[PinStatus](t, r.ask("POST", "/pins/"+current.RequestID,
				fmt.Sprintf(`{"cid":%q}`, by)), http.StatusAccepted)
		}
		expectOld := func(want bool) {
			for range 3 { // one round for each marker
				if _, err := r.settle(authz.AsOperator(t.Context())); err != nil {
					t.Fatal(err)
				}
			}
			if got := r.pinned(old).Defined(); got != want {
				t.Errorf("%s: the old pin exists: %t, want %t", what, got, want)
			}
		}
		replaceBadly(r, bad, func() { replace(bad) })
		expectOld(true)
		r.cluster.becomes(good, pinstatus.Holder{Status: clusterapi.TrackerStatusPinning})
		replace(good)
		expectOld(true)
		r.cluster.becomes(good, pinstatus.Holder{Status: clusterapi.TrackerStatusPinned})
		expectOld(false)
		r.delete(current.RequestID)
		r.checkEmpty()
	}
}

// A new request keeps a pin that waits for its successor. Without one, the pin ends if the
// successor does.
func TestReplacementIsTakenBack(t *testing.T) {
	for what, wanted := range map[string]bool{"asked for again": true, "the new request ends": false} {
		r, old, next := newRig(t), cidOf(t, 1), cidOf(t, 2)
		r.cluster.becomes(next, pinstatus.Holder{Status: clusterapi.TrackerStatusPinning})
		made := r.post(old, "old")
		replaced := want[PinStatus](t, r.ask("POST", "/pins/"+made.RequestID,
			fmt.Sprintf(`{"cid":%q}`, next)), http.StatusAccepted)
		var again PinStatus
		if wanted {
			again = r.post(old, "again")
		}
		r.delete(replaced.RequestID)
		r.settleAll()
		if pin := r.pinned(old); pin.Defined() != wanted {
			t.Errorf("%s: the old pin is %v", what, pin)
		}
		if wanted {
			r.delete(again.RequestID)
		}
		if r.pinned(old).Defined() || r.pinned(next).Defined() {
			t.Errorf("%s: a pin is left", what)
		}
		r.checkEmpty()
	}
}

// During concurrent changes every requested CID is pinned. After the last request nothing is left.
func TestManyAtOnce(t *testing.T) {
	const clients, rounds, cids = 8, 12, 2
	r, seed := newRig(t), testkit.Seed(t)
	var g errgroup.Group
	for client := range clients {
		random := rand.New(rand.NewPCG(seed, uint64(client)))
		g.Go(func() error {
			for range rounds {
				c := cidOf(t, random.IntN(cids))
				made, err := r.create(authz.AsOperator(t.Context()), Pin{Cid: c, Name: fmt.Sprint(client)})
				if err != nil {
					return err
				}
				pins, err := r.Pins(authz.AsOperator(t.Context()))
				if err != nil {
					return err
				}
				if pinned, err := pins.Has(authz.AsOperator(t.Context()), c); err != nil || !pinned {
					return fmt.Errorf("%s is requested and not pinned, %w", c, err)
				}
				if random.IntN(2) == 0 {
					if made, err = r.replace(authz.AsOperator(t.Context()), made.id,
						Pin{Cid: cidOf(t, random.IntN(cids))}); err != nil {
						return err
					}
				}
				if err := r.remove(authz.AsOperator(t.Context()), made.id); err != nil {
					return err
				}
			}
			return nil
		})
	}
	if err := g.Wait(); err != nil {
		t.Fatal(err)
	}
	r.settleAll()
	for n := range cids {
		if pin := r.pinned(cidOf(t, n)); pin.Defined() {
			t.Errorf("left: %v", pin)
		}
	}
	r.checkEmpty()
}

// Requests never have the same time, even if two peers create them at once.
func TestTimesAreUnique(t *testing.T) {
	r := newRig(t)
	now := time.Now()
	var made []request
	for n := range 2 {
		tries := 0
		err := r.change(authz.AsOperator(t.Context()), func(d *draft) error {
			// A slow clock.
			at := now.Add(time.Duration(max(0, tries-2)) * time.Microsecond)
			tries++
			made = append(made[:n], request{id: newRequestID(at), pin: Pin{Cid: cidOf(t, n)}})
			return d.add(made[n])
		})
		if err != nil {
			t.Fatal(err)
		}
	}
	if made[0].id.time == made[1].id.time || r.list(every).Count != 2 {
		t.Errorf("made %v: %v", made, r.list(every))
	}
}

// A quota does not remove a pin that the request of another account needs.
func TestRequestsKeepPinsFromTheQuotaOfOthers(t *testing.T) {
	r, c := newRig(t), cidOf(t, 1)
	limited := authz.WithOwner(t.Context(), authz.Owner{Name: "token limited", MaxBytes: 1000})
	pin := clusterapi.PinWithOpts(c,
		clusterapi.PinOptions{ReplicationFactorMin: -1, ReplicationFactorMax: -1})
	if done, err := r.Commit(limited, consensus.CommitOptions{},
		pinset.PinOp(pin)); err != nil || done.Errs[0] != nil {
		t.Fatal(done, err)
	}
	r.post(c, "relies on it")
	if _, err := r.Commit(authz.AsOperator(t.Context()), consensus.CommitOptions{},
		pinset.SettleOp(c, 1<<20)); err != nil {
		t.Fatal(err)
	}
	if pin := r.pinned(c); !pin.Defined() {
		t.Error("the pin is gone")
	}
}

// People see, replace and end only their own requests. Those of earlier builds have no account and
// stay as open as they were.
func TestRequestsBelongToTheirAccount(t *testing.T) {
	r := newRig(t)
	as := func(name string) context.Context {
		return authz.WithOwner(t.Context(), authz.Owner{Name: name, Confined: name != ""})
	}
	made := make(map[string]request)
	for i, who := range []string{"token alice", "token bob", ""} {
		var err error
		if made[who], err = r.create(as(who), Pin{Cid: cidOf(t, i)}); err != nil {
			t.Fatal(err)
		}
	}
	if err := r.change(authz.AsOperator(t.Context()), func(d *draft) error {
		made["earlier"] = request{id: newRequestID(time.Now()), account: authz.Anybody,
			pin: Pin{Cid: cidOf(t, 3)}}
		return d.add(made["earlier"])
	}); err != nil {
		t.Fatal(err)
	}
	all := query{limit: 10, statuses: allStatuses}
	for who, sees := range map[string]int{"token alice": 2, "token bob": 2, "token carol": 1, "": 4} {
		if got, err := r.Service.list(as(who), all); err != nil || got.Count != sees {
			t.Errorf("%q sees %d requests, %v, want %d", who, got.Count, err, sees)
		}
	}
	for _, of := range []string{"token alice", ""} {
		if err := r.remove(as("token bob"), made[of].id); !errors.Is(err, errNoRequest) {
			t.Errorf("bob ends a request of %q: %v", of, err)
		}
		if _, err := r.replace(as("token bob"), made[of].id, Pin{Cid: cidOf(t, 4)}); !errors.Is(err,
			errNoRequest) {
			t.Errorf("bob replaces a request of %q: %v", of, err)
		}
	}
	hers := made["token alice"].id
	if _, err := r.replace(as(""), hers, Pin{}); !errors.Is(err, authz.ErrNeedsAllOwners) {
		t.Errorf("an administrator replaces alice's request without all-owners: %v", err)
	}
	next, err := r.replace(authz.WithAllOwners(as("")), hers, Pin{Cid: cidOf(t, 4)})
	if err != nil || next.account != "token alice" {
		t.Errorf("an administrator replaces alice's request by one of %q, %v", next.account, err)
	}
	for who, id := range map[string]requestID{"token alice": next.id, "token bob": made["earlier"].id} {
		if err := r.remove(as(who), id); err != nil {
			t.Errorf("%s ends a request: %v", who, err)
		}
	}
}
