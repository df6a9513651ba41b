package ipns

import (
	"context"
	"errors"
	"log/slog"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/ipfs-cluster/ipfs-cluster/state"
	"github.com/ipfs/boxo/namesys"
	"github.com/libp2p/go-libp2p/core/crypto"

	"github.com/underlay/underlay/consensus/authz"
	"github.com/underlay/underlay/consensus/leadertask"
	"github.com/underlay/underlay/consensus/pinset"
	"github.com/underlay/underlay/consensus/records"
	"github.com/underlay/underlay/consensus/space"
	"github.com/underlay/underlay/test/testkit"
)

// fakeLeadership lets a test decide whether a peer leads.
type fakeLeadership struct {
	shared
	leads func() bool
}

func (l fakeLeadership) Leads() bool { return l.leads() }

func (fakeLeadership) Elected() (bool, <-chan struct{}) { return true, nil }

func (fakeLeadership) NextValuesIn(context.Context, []string, uint64) (uint64, error) {
	return 0, errors.ErrUnsupported // these tasks have no spaces
}

func always() bool { return true }

// serve runs the leader task of a peer until the test ends.
func serve(t testing.TB, s shared, n *Service, leads func() bool) {
	t.Helper()
	ctx, cancel := context.WithCancel(authz.AsOperator(context.Background()))
	done := make(chan error, 1)
	logger := slog.New(slog.DiscardHandler)
	go func() { done <- leadertask.Serve(ctx, fakeLeadership{s, leads}, logger, n.RepublishTask()) }()
	t.Cleanup(func() {
		cancel()
		if err := <-done; err != nil {
			t.Errorf("serve names: %v", err)
		}
	})
}

// quick shortens the republish period below the limit of the settings.
func (s *Service) quick(lifetime time.Duration) *Service {
	s.period, s.lifetime = 20*time.Millisecond, lifetime
	return s
}

// The leader gives records a later end and changes nothing else. Other peers do not republish. A
// new leader continues.
func TestLeaderPublishesAnew(t *testing.T) {
	s := newState(t)
	var leader atomic.Int32
	leads := func(n int32) func() bool { return func() bool { return leader.Load() == n } }
	peers := []*Service{newNames(t, s).quick(time.Hour),
		newNames(t, s).quick(2 * time.Hour)}
	ring, err := s.keys.Open(authz.AsOperator(t.Context()))
	testkit.Must(t, err)
	named, name := newKey(t)
	testkit.Must(t, ring.Put("name", named))
	value := newPath(t, "content")
	for _, key := range []crypto.PrivKey{ring.Self, named} {
		err := peers[0].Node().Namesys.Publish(authz.AsOperator(t.Context()), key, value,
			namesys.PublishWithEOL(time.Now().Add(time.Minute)),
			namesys.PublishWithTTL(7*time.Second), namesys.PublishWithSequence(4))
		testkit.Must(t, err)
	}
	for i, p := range peers {
		serve(t, s, p, leads(int32(i)+1))
	}
	endsAfter := func(d time.Duration) func() bool {
		return func() bool { return validity(t, s.record(t, name)).After(time.Now().Add(d)) }
	}
	leader.Store(1)
	testkit.Eventually(t, maxWait, "the first leader gives the record an hour",
		endsAfter(59*time.Minute))
	if end := validity(t, s.record(t, name)); end.After(time.Now().Add(time.Hour)) {
		t.Errorf("the record ends at %s: somebody else has renewed it", end)
	}
	leader.Store(2)
	testkit.Eventually(t, maxWait, "the next leader gives it two", endsAfter(119*time.Minute))
	rec := s.record(t, name)
	ttl, err := rec.TTL()
	if err != nil || ttl != 7*time.Second || sequence(t, rec) != 4 {
		t.Errorf("the renewed record has number %d and is for %s, %v", sequence(t, rec), ttl, err)
	}
	wantResolved(t, peers[0], name.AsPath(), value)
}

// A renewal does not overwrite a record that is published at the same time.
func TestPublishBetweenRenewals(t *testing.T) {
	s := newState(t)
	n := newNames(t, s).quick(time.Hour)
	ring, err := s.keys.Open(authz.AsOperator(t.Context()))
	testkit.Must(t, err)
	key, name := newKey(t)
	testkit.Must(t, ring.Put("name", key))
	serve(t, s, n, always)
	for i := range 50 {
		value := newPath(t, string(rune('a'+i)))
		testkit.Must(t, n.Node().Namesys.Publish(authz.AsOperator(t.Context()), key, value))
		wantResolved(t, n, name.AsPath(), value)
		if got := sequence(t, s.record(t, name)); got != uint64(i) {
			t.Fatalf("publication %d has the number %d", i, got)
		}
	}
}

// A record without a key is not renewed. It moves to the space for clients, and is removed after
// its end.
func TestRecordWithoutKeyEnds(t *testing.T) {
	s := newState(t)
	n := newNames(t, s).quick(time.Hour)
	key, name := newKey(t)
	if err := n.Node().Namesys.Publish(authz.AsOperator(t.Context()), key, newPath(t, "content"),
		namesys.PublishWithEOL(time.Now().Add(3*time.Second))); err != nil {
		t.Fatal(err)
	}
	serve(t, s, n, always)
	has := func(key string) bool {
		_, err := s.Value(t.Context(), key)
		if err != nil && !errors.Is(err, state.ErrNotFound) {
			t.Fatal(err)
		}
		return err == nil
	}
	testkit.Eventually(t, maxWait, "the record is no longer published", func() bool {
		return !has(publishedPrefix + name.String())
	})
	if !has(storedPrefix + name.String()) {
		t.Error("the record is gone before its end")
	}
	testkit.Eventually(t, maxWait, "the record is gone", func() bool {
		return !has(storedPrefix + name.String())
	})
}

// An unreadable key lets no other record expire. Its own record is not taken for one without a key.
func TestRepublishPassesAnUnreadableKey(t *testing.T) {
	s := newState(t)
	n := newNames(t, s).quick(time.Hour)
	ctx := authz.AsOperator(t.Context())
	ring, err := s.keys.Open(ctx)
	testkit.Must(t, err)
	intact, intactName := newKey(t)
	damaged, damagedName := newKey(t)
	for called, key := range map[string]crypto.PrivKey{"intact": intact, "damaged": damaged} {
		testkit.Must(t, ring.Put(called, key))
		if err := n.Node().Namesys.Publish(ctx, key, newPath(t, called),
			namesys.PublishWithEOL(time.Now().Add(time.Minute))); err != nil {
			t.Fatal(err)
		}
	}
	testkit.Must(t, records.Commit(ctx, s, pinset.SetValueOp(space.Key+"/damaged", []byte("?"))))
	if err := n.republish(ctx); err == nil || !strings.Contains(err.Error(), `"damaged"`) {
		t.Errorf("got %v, want an error that names the key", err)
	}
	if end := validity(t, s.record(t, intactName)); time.Until(end) < 59*time.Minute {
		t.Errorf("the record of the intact key ends at %s", end)
	}
	s.record(t, damagedName)
}
