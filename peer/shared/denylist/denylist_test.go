package denylist

import (
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/consensus/authz"
	"github.com/underlay/underlay/consensus/pinset"
	"github.com/underlay/underlay/consensus/records"
	"github.com/underlay/underlay/test/testkit"
	"github.com/underlay/underlay/test/testkit/lone"
)

const (
	v0   = "QmYwAPJzv5CZsnA625s3Xf2nemtYgPpHdWEz79ojWnPBdG"
	v1   = "bafybeie5nqv6kd3qnfjupgvz34woh3oksc3iau6abmyajn7qvtf6dz5tp4"
	hash = "//" + sum
)

// gate keeps the rules that are in force on a gateway.
type gate struct {
	mu    sync.Mutex
	rules []api.DenyRule
}

func (g *gate) apply(rules []api.DenyRule) error {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.rules = rules
	return nil
}

func (g *gate) has(rules ...string) bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	var have []string
	for _, r := range g.rules {
		have = append(have, r.Rule)
	}
	return slices.Equal(have, rules)
}

// member opens the list of one peer, and serves it until the test ends.
func member(t *testing.T, state records.LeasedState) (*Denylist, *gate) {
	t.Helper()
	g := &gate{}
	d, err := Open(Options{State: state, Apply: g.apply, Logger: slog.New(slog.DiscardHandler)})
	testkit.Must(t, err)
	served := make(chan error, 1)
	go func() { served <- d.Serve(authz.AsOperator(t.Context())) }()
	t.Cleanup(func() {
		if err := <-served; err != nil {
			t.Errorf("serve: %v", err)
		}
	})
	return d, g
}

// New and removed rules take effect at once on their own peer, and soon on all others.
func TestRulesReachAllPeers(t *testing.T) {
	state := lone.Open(t, t.TempDir())
	a, atA := member(t, state)
	b, atB := member(t, state)
	ctx := authz.AsOperator(t.Context())
	made := api.DenyRule{Rule: v0, Reason: "spam", By: "token 1", At: time.Now().UTC()}
	if got, err := a.Add(ctx, made); err != nil || got.Rule != "/ipfs/"+v0 {
		t.Fatalf("%+v, %v", got, err)
	}
	if !atA.has("/ipfs/" + v0) {
		t.Error("not in force where it was made")
	}
	testkit.Await(t, "in force on the other peer", func() bool { return atB.has("/ipfs/" + v0) })
	if _, err := b.Add(ctx, api.DenyRule{Rule: v1, Status: 451, At: made.At.Add(1)}); err != nil {
		t.Fatal(err)
	}
	testkit.Await(t, "another form took its place", func() bool { return atA.has("/ipfs/" + v1) })
	if _, err := b.Add(ctx, api.DenyRule{Rule: hash, At: made.At.Add(2)}); err != nil {
		t.Fatal(err)
	}
	list, err := a.List(ctx)
	if err != nil || len(list) != 2 || list[0].Status != 451 || list[1].Rule != hash {
		t.Errorf("list: %+v, %v", list, err)
	}
	if _, late := member(t, state); !late.has("/ipfs/"+v1, hash) {
		t.Error("a peer that starts has not all from the beginning")
	}
	testkit.Must(t, a.Remove(ctx, "ipfs://"+v0))
	if !atA.has(hash) {
		t.Error("still in force where it was taken back")
	}
	testkit.Await(t, "taken back on the other peer", func() bool { return atB.has(hash) })
	if err := a.Remove(ctx, v0); !errors.Is(err, ErrNotFound) {
		t.Errorf("taken back twice: %v", err)
	}
	if _, err := a.Add(ctx, api.DenyRule{Rule: "nothing"}); !errors.Is(err, ErrInvalid) {
		t.Errorf("no rule: %v", err)
	}
}

// A rule and its purge are stored as earlier releases store them. A removal has a purge that they
// do not see, because they would report it as a new rule.
func TestStoredRule(t *testing.T) {
	const stored = `{"version":1,"rule":"/ipfs/` + v0 + `","status":451,"reason":"court order",` +
		`"by":"token 1","at":"2026-03-01T10:00:00Z"}`
	state := lone.Open(t, t.TempDir())
	d, _ := member(t, state)
	ctx := authz.AsOperator(t.Context())
	old, err := d.rules.Codec.Decode([]byte(stored))
	testkit.Must(t, err)
	for _, r := range []api.DenyRule{old.public(), {Rule: hash}} {
		if _, err := d.Add(ctx, r); err != nil {
			t.Fatal(err)
		}
	}
	for _, prefix := range []string{"deny/rule/", "deny/purge/"} {
		got, err := state.Value(ctx, prefix+idOf(old.Rule))
		if err != nil || string(got.Data) != stored {
			t.Errorf("%s has %s, %v, want %s", prefix, got.Data, err, stored)
		}
	}
	testkit.Must(t, d.Remove(ctx, hash))
	for prefix, want := range map[string]int{"deny/purge/": 2, "deny/stale/": 1} {
		if purges, err := state.Values(ctx, prefix); err != nil || len(purges) != want {
			t.Errorf("%s has %d purges, %v, want %d", prefix, len(purges), err, want)
		}
	}
}

// A full list refuses a new rule, but a rule can still be replaced.
func TestFullList(t *testing.T) {
	state := lone.Open(t, t.TempDir())
	ctx := authz.AsOperator(t.Context())
	var ops []pinset.Op
	for i := range maxRules {
		rule := fmt.Sprintf("/ipfs/%s/%d", v1, i)
		ops = append(ops, ruleTable(state).Put(idOf(rule), record{Rule: rule}))
	}
	for some := range slices.Chunk(ops, 1000) {
		if _, err := state.Commit(ctx, consensus.CommitOptions{}, some...); err != nil {
			t.Fatal(err)
		}
	}
	if _, err := addOps(ctx, state, api.DenyRule{Rule: v1rule}); !errors.Is(err, ErrFull) {
		t.Errorf("a new rule: %v, want %v", err, ErrFull)
	}
	if _, err := addOps(ctx, state, api.DenyRule{Rule: v1rule + "/0", Status: 451}); err != nil {
		t.Errorf("replace a rule: %v", err)
	}
}
