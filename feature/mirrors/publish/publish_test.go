package publish

import (
	"errors"
	"fmt"
	"testing"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"
	"github.com/ipfs/go-cid"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/consensus/authz"
	"github.com/underlay/underlay/consensus/pinset"
	"github.com/underlay/underlay/consensus/records"
	"github.com/underlay/underlay/test/testkit"
	"github.com/underlay/underlay/test/testkit/peertest"
)

func TestListFollowsThePins(t *testing.T) {
	r := newRig(t)
	r.pin("a")
	r.publish("all")
	r.account("ann").pin("of ann")
	r.tick() // counts that pin
	r.expectQuiet()
	r.pin("b")
	r.publish("all")
	r.expect("all", "a", "b")

	r.change("all", api.NameRequest{Gone: new(true)})
	r.pin("c")
	r.expectQuiet()
	r.refuses("all", api.ListRequest{}, 409, "taken down")
	r.change("all", api.NameRequest{Gone: new(false), Label: "renamed"})
	history, _ := r.o.Sites.History(r.ctx, "all", 100)
	r.tick()
	r.expect("all", "a", "b", "c")

	// A new leader keeps the sizes of content that it does not hold.
	testkit.Must(t, r.peer.Node().Blockstore.DeleteBlock(r.ctx, cid.MustParse(r.content("a"))))
	clear(r.progress)
	r.expectQuiet()

	for _, word := range []string{"c", "b", "a"} {
		r.must(r.peer.Pinset().Unpin(r.ctx, clusterapi.NewCid(cid.MustParse(r.content(word)))))
		r.tick()
	}
	r.expect("all")
	r.publish("all")
	after, _ := r.o.Sites.History(r.ctx, "all", 100)
	if pins, err := r.state.Len(r.ctx); pins != 1+keptVersions || len(after) != len(history) {
		t.Errorf("%d pins, and %d more changes in the history: %v", pins, len(after)-len(history), err)
	}
}

func TestListEnds(t *testing.T) {
	r := newRig(t)
	back := api.NameRequest{Return: api.ReturnPrevious}
	for label, end := range map[string]func(string){
		"removed":  func(label string) { r.must(nil, r.o.Sites.Remove(r.ctx, label)) },
		"replaced": func(label string) { r.change(label, api.NameRequest{Cid: r.content("site")}) },
		"returned": func(label string) { r.change(label, back) },
	} {
		r.pin(label + " 1")
		r.publish(label)
		r.pin(label + " 2")
		r.tick()
		old, _ := r.table.Get(r.ctx, r.name(label).IPNS)
		end(label)
		want := r.name(label).Current()
		r.pin(label + " 3")
		if err := r.update(r.ctx, &old, r.progress[old.ID]); !errors.Is(err, errOutdated) {
			t.Errorf("%s: an update that began before: %v", label, err)
		}
		r.tick()
		if more := r.tick(); more || r.name(label).Current() != want {
			t.Errorf("%s: the list goes on", label)
		}
	}
	r.refuses("returned", api.ListRequest{}, 409, "has ended") // its selection is unknown now
}

// After a loss, the origin publishes its last list like any other content.
func TestListContinuesOneThatWasPublishedByHand(t *testing.T) {
	r := newRig(t)
	r.pin("a")
	r.publish("lost")
	r.change("all", api.NameRequest{Cid: r.name("lost").Current().Cid})
	r.must(r.Publish(r.ctx, "all", api.ListRequest{Force: true}))
	r.expect("all", "a")
	r.expectQuiet()
}

func TestRefusals(t *testing.T) {
	r := newRig(t)
	ann := r.account("ann")
	ann.pin("of ann")
	r.refuses("all", api.ListRequest{}, 400, "no public pin")
	r.pin("a")
	r.refuses("No Label", api.ListRequest{}, 400, "not a label")
	r.change("site", api.NameRequest{Cid: r.content("site"), Share: "ann"})
	r.refuses("site", api.ListRequest{}, 409, "other content")
	ann.refuses("site", api.ListRequest{Force: true}, 403, "only the owner")
	r.must(r.Publish(r.ctx, "site",
		api.ListRequest{ListSelection: api.ListSelection{Name: "a"}, Force: true}))
	r.refuses("site", api.ListRequest{ListSelection: api.ListSelection{Name: "b"}}, 409, `--name="a"`)
	for _, other := range []string{api.OperatorID, "admin", "unknown"} {
		ann.refuses("own", api.ListRequest{ListSelection: api.ListSelection{Account: other}}, 403,
			"only an administrator")
	}
	for i := range maxLists {
		ann.publish(fmt.Sprint("list-", i))
	}
	ann.refuses("more", api.ListRequest{}, 409, "at most")
	ann.publish("list-0")
	if own, err := r.List(ann.ctx); len(own) != maxLists {
		t.Errorf("ann sees %d lists: %v", len(own), err)
	}
}

func TestChangeOfHandsHaltsAList(t *testing.T) {
	r := newRig(t)
	r.access("POST", "users", `{"name":"dora","password":"correct horse","scopes":["pin"]}`)
	owners := map[string]rig{"ann": r.account("ann"), "bob": r.account("bob"),
		"carl": r.account("carl"), "dora": r.as("dora")}
	for name, owner := range owners {
		owner.pin(name)
		owner.publish(name)
	}
	r.must(r.peer.HandOver(r.ctx, authz.OwnerOf(owners["ann"].ctx).Name,
		authz.OwnerOf(owners["bob"].ctx)))
	r.change("carl", api.NameRequest{Account: "bob"})
	// A member of the previous release stores this if a new user takes the name of a removed one.
	testkit.Must(t, records.Commit(r.ctx, r.state, pinset.SetValueOp("access/account/user dora",
		[]byte(`{"version":1,"name":"dora","tenure":"5f0c"}`))))
	for _, owner := range owners {
		owner.pin("later")
	}
	r.expectQuiet()
	r.expectFailing("ann", "bob", "carl", "dora")
	owners["bob"].refuses("bob", api.ListRequest{}, 409, "changed hands")
	r.must(r.Publish(owners["bob"].ctx, "bob", api.ListRequest{Force: true}))
	r.expect("bob", "ann", "bob", "later")
	r.expectFailing("ann", "carl", "dora")
}

func TestQuotaStopsUpdatesVisibly(t *testing.T) {
	r := newRig(t).account("ann")
	r.access("PUT", "accounts/ann", `{"max_pins":3}`)
	r = r.as("ann")
	r.pin("a")
	r.publish("all")
	r.pin("b")
	r.tick()
	r.expectFailing("all")
	r.expectQuiet()
	r.access("PUT", "accounts/ann", `{"max_pins":4}`)
	r.tick()
	r.expect("all", "a", "b")
	r.expectFailing()
}

func TestRestore(t *testing.T) {
	r := newRig(t)
	r.pin("a")
	without := peertest.Backup(t, r.peer)
	r.publish("all")
	with := peertest.Backup(t, r.peer)
	r.pin("b")
	r.tick()
	r.must(nil, r.peer.Pinset().Resources.Register(&peertest.RepairProbe{OnRepair: func() {
		r.refuses("all", api.ListRequest{}, 409, "")
		r.expectQuiet()
	}}))
	r.must(r.peer.Restore(r.ctx, with))
	r.pin("c")
	r.tick()
	r.expect("all", "a", "c")
	r.must(r.peer.Restore(r.ctx, without))
}
