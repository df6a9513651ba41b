package sites_test

import (
	"encoding/json"
	"fmt"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"slices"
	"testing"

	"github.com/ipfs/boxo/ipns"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/consensus/pinset"
	"github.com/underlay/underlay/consensus/records"
	"github.com/underlay/underlay/internal/weburl"
	"github.com/underlay/underlay/peer/shared/cdn"
	"github.com/underlay/underlay/test/testkit"
)

func (p publisher) prune() {
	p.t.Helper()
	_, err := p.sites.LeaderTasks()[0].Do(p.admin)
	p.check(err)
}

// A member of an earlier release writes only the IPNS record. The leader then pins that version.
func TestTidyPinsVersionsOfEarlierReleases(t *testing.T) {
	t.Parallel()
	p := startPublisher(t)
	second := p.content("second")
	p.change(p.alice, "site", api.NameRequest{Cid: p.content("first")})
	key, err := p.SharedKeys().ByName(p.admin, "site")
	p.check(err)
	op, err := p.IPNS().PublishOp(p.admin, key, p.path("/ipfs/"+second))
	p.check(err)
	p.check(records.Commit(p.admin, p.Replicated(), op))
	p.counts("alice", 1)
	p.prune()
	p.counts("alice", 2)
	p.leads(second, "site")
}

func TestTidyRemovesPlainNamesWithoutAKey(t *testing.T) {
	t.Parallel()
	p := startPublisher(t)
	keys, _, err := p.Keys(p.admin, false)
	p.check(err)
	for _, name := range []string{"stays", "ends"} {
		key := testkit.Key(t)
		p.check(keys.Put(name, key))
		p.check(p.Node().Namesys.Publish(p.admin, key, p.path("/ipfs/"+p.content(name))))
	}
	p.check(keys.Delete("ends"))
	if stored := p.keysBelow("name/"); len(stored) != 2 {
		t.Fatalf("the stored names are %q, want two", stored)
	}
	p.prune()
	if stored := p.keysBelow("name/"); !slices.Equal(stored, []string{p.get("stays").IPNS}) {
		t.Errorf("the stored names are %q, want the one with a key", stored)
	}
}

func TestTidyKeepsTheLatestHistory(t *testing.T) {
	t.Parallel()
	const kept = 10_000
	p := startPublisher(t)
	var older []pinset.Op
	for i := range kept {
		older = append(older, pinset.SetValueOp(fmt.Sprintf("name-log/7fff%012x-k51", i),
			[]byte(`{"version":1,"did":"removed"}`)))
	}
	for some := range slices.Chunk(older, 1000) {
		p.check(records.Commit(p.admin, p.Replicated(), some...))
	}
	p.change(p.admin, "site", api.NameRequest{Cid: p.content("first")})
	p.prune()
	if left := len(p.keysBelow("name-log/")); left != kept || len(p.history("site", 9)) != 1 {
		t.Errorf("%d entries are left, want %d with the latest", left, kept)
	}
}

// purge is the body of a call of the CDN's hook.
type purge struct{ Paths, Hosts []string }

// purged runs the leader task, and returns its call of the hook, if any.
func (p publisher) purged() purge {
	p.t.Helper()
	var got purge
	server := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		if err := json.NewDecoder(r.Body).Decode(&got); err != nil {
			p.t.Error(err)
		}
	}))
	hook := cdn.Hook{URL: weburl.URL(server.URL)}
	o := cdn.Options{State: p.Replicated(), Hook: hook, Logger: slog.New(slog.DiscardHandler)}
	_, err := cdn.New(o).LeaderTasks()[0].Do(p.admin)
	server.Close()
	p.check(err)
	return got
}

// A change purges the addresses that the name has, and those that it has just lost.
func TestChangesPurgeTheCDN(t *testing.T) {
	t.Parallel()
	p := startPublisher(t)
	content := api.NameRequest{Cid: p.content("first"), Hosts: &[]string{"shop.test"}}
	id, err := ipns.NameFromString(p.change(p.admin, "a", content).IPNS)
	p.check(err)
	expect := func(addresses []string, hosts ...string) {
		t.Helper()
		paths := []string{"/ipns/" + id.String(), "/ipns/" + id.Peer().String()}
		for _, address := range addresses {
			paths = append(paths, "/ipns/"+address)
		}
		slices.Sort(paths)
		if got := p.purged(); !slices.Equal(got.Paths, paths) || !slices.Equal(got.Hosts, hosts) {
			t.Errorf("purged %+v, want %q and %q", got, paths, hosts)
		}
	}
	expect([]string{"a", "a.sites.test", "shop.test"}, "a.sites.test", "shop.test", "www.shop.test")

	p.change(p.admin, "a", content)
	if got := p.purged(); got.Paths != nil {
		t.Errorf("a request without an effect has purged %+v", got)
	}

	both := []string{"a", "a.sites.test", "b", "b.sites.test"}
	p.change(p.admin, "a", api.NameRequest{Label: "b", Hosts: &[]string{}})
	expect(append(both, "shop.test"), "a.sites.test", "b.sites.test", "shop.test", "www.shop.test")
	p.check(p.sites.Remove(p.admin, "b"))
	expect(both, "a.sites.test", "b.sites.test")
}
