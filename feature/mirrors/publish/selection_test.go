package publish

import (
	"context"
	"strings"
	"testing"
	"time"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"
	"github.com/ipfs/go-cid"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/consensus/authz"
	"github.com/underlay/underlay/consensus/pinset"
	"github.com/underlay/underlay/consensus/records"
	"github.com/underlay/underlay/feature/s3/buckets"
	"github.com/underlay/underlay/gateway/policy"
	"github.com/underlay/underlay/test/testkit"
)

func (r rig) bucket(name string, kind buckets.Kind) *buckets.Bucket {
	settings := buckets.Settings{Kind: kind, Versioning: "Enabled"}
	testkit.Must(r.t, r.o.Buckets.Create(r.ctx, name, settings))
	b, err := r.o.Buckets.Bucket(r.ctx, name)
	testkit.Must(r.t, err)
	return b
}

func (r rig) put(b *buckets.Bucket, o buckets.Object, word string) string {
	o, err := b.Put(r.ctx, o, buckets.FromReader(strings.NewReader(word)), nil)
	testkit.Must(r.t, err)
	r.called[o.Cid] = word
	return o.Cid
}

// claim pins content for a resource.
func (r rig) claim(owner, word string) {
	use := records.Use{Cid: clusterapi.NewCid(cid.MustParse(r.content(word))), Name: word}
	r.must(r.peer.Pinset().CommitUses(r.ctx, consensus.CommitOptions{}, owner, nil,
		func(context.Context) ([]records.Use, []pinset.Op, error) {
			return []records.Use{use}, nil, nil
		}))
}

func TestOnlyPublicContentIsListed(t *testing.T) {
	r := newRig(t)
	ann, plain := r.account("ann"), clusterapi.PinOptions{}
	ann.pin("of ann")
	ann.pinWith(r.content("pin"), clusterapi.PinOptions{Name: authz.PrivatePin + "nobody"})
	r.pin("pin")
	r.pin("denied")
	r.pin(authz.PrivatePin + "s3://restored")
	r.pinWith(r.content("upload"), clusterapi.PinOptions{ExpireAt: time.Now().Add(time.Hour)})
	r.claim(authz.ClaimPrefix("mirrors")+"other", "piece")
	r.claim(authz.ForRequest+"1", "request")

	r.change("site", api.NameRequest{Cid: r.content("earlier site")})
	r.change("site", api.NameRequest{Cid: r.content("site")})
	r.change("site", api.NameRequest{Cid: r.content("preview"), Preview: true})
	r.change("down", api.NameRequest{Cid: r.content("down"), Gone: new(true)})
	r.change("banned", api.NameRequest{Cid: r.content("banned")})
	r.change("site", api.NameRequest{Cid: r.content("pin"), Preview: true})
	r.pin("down")
	r.pinWith(cid.NewCidV1(cid.DagProtobuf, cid.MustParse(r.content("down")).Hash()).String(), plain)

	open, key := r.bucket("open", buckets.OnIPFS), buckets.Object{Key: "key"}
	r.put(open, key, "earlier object")
	r.pinWith(r.put(open, key, "object"), plain)
	r.put(open, buckets.Object{Key: "other"}, "other object")
	r.pinWith(r.put(open, buckets.Object{Key: "secret", StaysPrivate: true}, "encrypted"), plain)
	closed := ann.bucket("closed", buckets.Private)
	r.pinWith(ann.put(closed, key, "earlier private"), plain)
	r.pinWith(ann.put(closed, key, "private"), plain)

	r.publish("first")
	r.publish("all")
	listed := r.expect("all", "pin", "request", "site", "object", "other object", "denied", "banned")
	if listed["pin"].Name != "pin" || listed["other object"].Name != "" {
		t.Errorf("the names are wrong: %+v", listed)
	}
	testkit.Must(t, open.Privatize(r.ctx)) // no task encrypts its objects here
	r.tick()
	r.expectQuiet()
	testkit.Must(t, r.o.Policy().SetEntries([]policy.Entry{{Rule: "/ipfs/" + r.content("denied")},
		{Rule: "/ipns/" + r.name("banned").IPNS}}))
	r.tick()
	r.expect("all", "pin", "request", "site")
}

func TestSelectors(t *testing.T) {
	r := newRig(t)
	ann := r.account("ann")
	ann.pin("scan 1")
	ann.pin("direct")
	r.pin("scan 2")
	r.pinWith(r.content("direct"), clusterapi.PinOptions{Mode: clusterapi.PinModeDirect,
		Metadata: map[string]string{"k": "v"}})
	r.change("site", api.NameRequest{Cid: r.content("site")})
	r.put(r.bucket("open", buckets.OnIPFS), buckets.Object{Key: "key"}, "object")
	for want, of := range map[string]api.ListSelection{
		"scan 1": {Name: "scan", Account: "ann"},
		"scan 2": {Name: "scan", Account: api.OperatorID},
		"direct": {Label: "k=v"},
		"site":   {Label: "site"},
		"object": {Name: "s3://open/"},
	} {
		label := "list-" + strings.ReplaceAll(want, " ", "-")
		r.must(r.Publish(r.ctx, label, api.ListRequest{ListSelection: of}))
		r.must(r.Publish(r.ctx, label, api.ListRequest{Force: true})) // the selection stays
		e := r.expect(label, want)[want]
		pin := clusterapi.PinCid(clusterapi.NewCid(e.Cid))
		if e.Direct {
			pin.MaxDepth = 0
		}
		size, _, err := r.peer.LocalPins().Size(r.ctx, pin, 0)
		if err != nil || e.Size != size || (pin.MaxDepth == 0) != (want == "direct") {
			t.Errorf("%s: %+v, want %d bytes: %v", want, e, size, err)
		}
	}
}

func TestListCountsThePinsOfOtherAccounts(t *testing.T) {
	r := newRig(t)
	ann := r.account("ann")
	expectLeftOut := func(caller rig, want int) {
		t.Helper()
		all, err := caller.List(caller.ctx)
		if err != nil || len(all) != 1 || all[0].LeftOut != want {
			t.Errorf("got %+v, %v; want %d pins left out", all, err, want)
		}
	}
	ann.pin("shared")
	r.pin("shared")
	r.pin("scan")
	r.pin(authz.PrivatePin + "s3://restored")
	r.claim(authz.ClaimPrefix("mirrors")+"other", "piece")
	ann.publish("all")
	expectLeftOut(ann, 1)

	version := r.name("all").Current().Latest().At
	r.change("site", api.NameRequest{Cid: r.content("site")})
	r.tick()
	expectLeftOut(ann, 2)
	r.pin("later")
	for _, p := range r.progress {
		p.nextCount = r.now().Add(2 * maxPause)
	}
	for _, want := range []int{2, 3} { // the count is postponed, and not lost
		r.tick()
		expectLeftOut(ann, want)
	}
	r.expectQuiet()
	if !r.name("all").Current().Latest().At.Equal(version) {
		t.Error("the count has caused a new version")
	}

	owner := authz.OwnerOf(ann.ctx)
	owner.Tenant = true
	ann.ctx = authz.WithOwner(ann.ctx, owner)
	narrow := api.ListRequest{Force: true, ListSelection: api.ListSelection{Name: "s"}}
	if l, err := ann.Publish(ann.ctx, "all", narrow); err != nil || l.LeftOut != 0 {
		t.Errorf("a tenant gets %+v, %v", l, err)
	}
	expectLeftOut(ann, 0)
	expectLeftOut(r, 1)
}
