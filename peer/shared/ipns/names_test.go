package ipns

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/ipfs/boxo/ipns"
	"github.com/ipfs/boxo/namesys"
	"github.com/ipfs/boxo/path"
	"github.com/libp2p/go-libp2p/core/routing"

	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/consensus/authz"
	"github.com/underlay/underlay/consensus/records"
)

// wantResolved checks where a path leads, with and without the cache of the node's name system.
func wantResolved(t testing.TB, s *Service, from, to path.Path) {
	t.Helper()
	got, err := s.Node().Namesys.Resolve(authz.AsOperator(t.Context()), from)
	if err != nil || got.Path.String() != to.String() {
		t.Errorf("%s leads to %v, %v, want %s", from, got.Path, err, to)
	}
}

// The sequence number rises by one for each new value, on whichever peer it is published. All peers
// see the new value at once.
func TestPublishFromTwoPeers(t *testing.T) {
	s := newState(t)
	peers := []*Service{newNames(t, s), newNames(t, s)}
	key, name := newKey(t)
	for i := range 20 {
		value := newPath(t, fmt.Sprint("value ", i))
		if err := peers[i%2].Node().Namesys.Publish(authz.AsOperator(t.Context()), key, value,
			namesys.PublishWithTTL(time.Hour)); err != nil {
			t.Fatal(err)
		}
		if n := sequence(t, s.record(t, name)); n != uint64(i) {
			t.Fatalf("publication %d has the number %d", i, n)
		}
		for _, p := range peers {
			wantResolved(t, p, name.AsPath(), value)
		}
	}
	err := peers[0].Node().Namesys.Publish(authz.AsOperator(t.Context()), key, newPath(t, "old"),
		namesys.PublishWithSequence(3))
	if !errors.Is(err, namesys.ErrInvalidSequence) {
		t.Errorf("a number that is too low: %v", err)
	}
}

// Concurrent publications on two peers get different sequence numbers.
func TestPublishAtOnce(t *testing.T) {
	s := newState(t)
	peers := []*Service{newNames(t, s), newNames(t, s)}
	key, name := newKey(t)
	const n = 40
	var publishing sync.WaitGroup
	for i := range n {
		value := newPath(t, fmt.Sprint("value ", i))
		publishing.Go(func() {
			if err := peers[i%2].Node().Namesys.Publish(authz.AsOperator(t.Context()), key,
				value); err != nil {
				t.Error(err)
			}
		})
	}
	publishing.Wait()
	if got := sequence(t, s.record(t, name)); got != n-1 {
		t.Errorf("after %d publications of different values the number is %d", n, got)
	}
}

// A name may lead to another name. The depth of resolving is the caller's choice.
func TestResolveStepByStep(t *testing.T) {
	s := newState(t)
	n := newNames(t, s)
	names := n.Node().Namesys
	first, firstName := newKey(t)
	second, secondName := newKey(t)
	value := newPath(t, "content")
	if err := names.Publish(authz.AsOperator(t.Context()), first, value); err != nil {
		t.Fatal(err)
	}
	if err := names.Publish(authz.AsOperator(t.Context()), second,
		pathOf(t, firstName, "a")); err != nil {
		t.Fatal(err)
	}
	whole, err := path.Join(value, "a", "b")
	if err != nil {
		t.Fatal(err)
	}
	wantResolved(t, n, pathOf(t, secondName, "b"), whole)
	wantResolved(t, n, whole, whole)
	got, err := names.Resolve(authz.AsOperator(t.Context()), pathOf(t, secondName, "b"),
		namesys.ResolveWithDepth(1))
	if !errors.Is(err, namesys.ErrResolveRecursion) || got.Path.String() != pathOf(t, firstName, "a",
		"b").String() {
		t.Errorf("one step leads to %v, %v", got.Path, err)
	}
	if err := names.Publish(authz.AsOperator(t.Context()), first,
		secondName.AsPath()); err != nil {
		t.Fatal(err)
	}
	if got, err := names.Resolve(authz.AsOperator(t.Context()),
		firstName.AsPath()); !errors.Is(err,
		namesys.ErrResolveRecursion) {
		t.Errorf("a circle leads to %v, %v", got.Path, err)
	}
}

// A domain that leads to a name of the cluster follows its new value at once, although both may be
// cached for long.
func TestDomainLeadsToName(t *testing.T) {
	s := newState(t)
	key, name := newKey(t)
	t.Setenv("IPFS_NS_MAP", "example.org:/ipns/"+name.String()) // so boxo asks no DNS server
	domain, err := path.NewPath("/ipns/example.org")
	if err != nil {
		t.Fatal(err)
	}
	peers := []*Service{newNames(t, s), newNames(t, s)}
	for i := range 4 {
		value := newPath(t, fmt.Sprint("value ", i))
		if err := peers[i%2].Node().Namesys.Publish(authz.AsOperator(t.Context()), key, value,
			namesys.PublishWithTTL(time.Hour)); err != nil {
			t.Fatal(err)
		}
		for _, p := range peers {
			wantResolved(t, p, domain, value)
		}
	}
}

// A chain of names is cached for its shortest TTL. A record's TTL of 0 counts too.
func TestChainHasItsShortestTTL(t *testing.T) {
	names := newNames(t, newState(t)).Node().Namesys
	for name, ttls := range map[string][]time.Duration{ // from the content to the first name
		"first step":  {time.Hour, time.Hour, time.Minute},
		"middle step": {time.Hour, time.Minute, time.Hour},
		"last step":   {time.Minute, time.Hour, time.Hour},
		"zero":        {time.Hour, 0, time.Minute},
	} {
		p := newPath(t, "content")
		for _, ttl := range ttls {
			key, next := newKey(t)
			if err := names.Publish(authz.AsOperator(t.Context()), key, p,
				namesys.PublishWithTTL(ttl)); err != nil {
				t.Fatal(err)
			}
			p = next.AsPath()
		}
		if got, err := names.Resolve(authz.AsOperator(t.Context()),
			p); err != nil || got.TTL != max(slices.Min(ttls), zeroTTL) {
			t.Errorf("%s: the TTL is %s, %v; want the shortest of %v", name, got.TTL, err, ttls)
		}
	}
}

// leaderless is a state without a leader.
type leaderless struct{ records.LeasedState }

func (leaderless) Barrier(ctx context.Context) error {
	if consensus.IsStale(ctx) {
		return nil
	}
	return consensus.ErrNoLeader
}

// Without a leader only stale reads get an old value. Names of other publishers are resolved by the
// network.
func TestResolveWithoutLeader(t *testing.T) {
	s := newState(t)
	key, name := newKey(t)
	value := newPath(t, "content")
	if err := newNames(t, s).Node().Namesys.Publish(authz.AsOperator(t.Context()), key,
		value); err != nil {
		t.Fatal(err)
	}
	names := newNames(t, shared{leaderless{s.LeasedState}, s.keys, s.now}).Node().Namesys
	if got, err := names.Resolve(authz.AsOperator(t.Context()), name.AsPath()); !errors.Is(err,
		consensus.ErrNoLeader) {
		t.Errorf("without a leader the name leads to %v, %v", got.Path, err)
	}
	got, err := names.Resolve(consensus.WithStale(authz.AsOperator(t.Context())), name.AsPath())
	if err != nil || got.Path.String() != value.String() {
		t.Errorf("what may be old leads to %v, %v", got.Path, err)
	}
	_, stranger := newKey(t)
	if _, err := names.Resolve(authz.AsOperator(t.Context()), stranger.AsPath()); errors.Is(err,
		consensus.ErrNoLeader) || err == nil {
		t.Errorf("the name of a stranger: %v", err)
	}
}

// A record that a client stores through one peer is found through the other. Only a newer one
// replaces it.
func TestPutRecord(t *testing.T) {
	s := newState(t)
	a, b := newNames(t, s), newNames(t, s)
	key, name := newKey(t)
	records := make([][]byte, 3)
	for i := range records {
		rec, err := ipns.NewRecord(key, newPath(t, fmt.Sprint(i)), uint64(i), time.Now().Add(time.Hour),
			time.Minute)
		if err != nil {
			t.Fatal(err)
		}
		if records[i], err = ipns.MarshalRecord(rec); err != nil {
			t.Fatal(err)
		}
	}
	routingKey := string(name.RoutingKey())
	for _, put := range []struct{ record, want int }{{1, 1}, {0, 1}, {2, 2}} {
		// The node is offline, so its network part fails.
		_ = a.Node().Routing.PutValue(authz.AsOperator(t.Context()), routingKey, records[put.record])
		got, err := b.Node().Routing.GetValue(authz.AsOperator(t.Context()), routingKey)
		if err != nil || string(got) != string(records[put.want]) {
			t.Errorf("after record %d there is not record %d: %v", put.record, put.want, err)
		}
		wantResolved(t, newNames(t, s), name.AsPath(), newPath(t, fmt.Sprint(put.want)))
	}
	_, other := newKey(t)
	_ = a.Node().Routing.PutValue(authz.AsOperator(t.Context()), string(other.RoutingKey()),
		records[2])
	if _, err := b.Node().Routing.GetValue(authz.AsOperator(t.Context()),
		string(other.RoutingKey())); err == nil {
		t.Error("a record is taken for a name that it is not signed for")
	}
	if _, err := s.Value(t.Context(), publishedPrefix+name.String()); err == nil {
		t.Error("a record that was put counts as published")
	}
	// The publication with the same key continues the sequence number.
	if err := b.Node().Namesys.Publish(authz.AsOperator(t.Context()), key,
		newPath(t, "3")); err != nil {
		t.Fatal(err)
	}
	if n := sequence(t, s.record(t, name)); n != 3 {
		t.Errorf("after a record with the number 2, the published one has %d", n)
	}
}

// Public clients store nothing in the cluster's state.
func TestPublicNodeStoresNothing(t *testing.T) {
	s := newState(t)
	n := newNames(t, s)
	key, name := newKey(t)
	rec, err := ipns.NewRecord(key, newPath(t, "content"), 1, time.Now().Add(time.Hour), time.Minute)
	if err != nil {
		t.Fatal(err)
	}
	raw, err := ipns.MarshalRecord(rec)
	if err != nil {
		t.Fatal(err)
	}
	for _, to := range []struct {
		routing routing.ValueStore
		want    int
	}{{n.PublicNode().Routing, 0}, {n.Node().Routing, 1}} {
		// The node is offline, so its network part fails.
		_ = to.routing.PutValue(authz.AsOperator(t.Context()), string(name.RoutingKey()), raw)
		if values, err := s.Values(t.Context(), storedPrefix); err != nil || len(values) != to.want {
			t.Errorf("%d records are stored, %v, want %d", len(values), err, to.want)
		}
	}
}
