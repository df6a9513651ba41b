package denylist

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"sync"

	"github.com/ipfs-cluster/ipfs-cluster/state"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/consensus/authz"
	"github.com/underlay/underlay/consensus/pinset"
	"github.com/underlay/underlay/consensus/records"
	"github.com/underlay/underlay/consensus/space"
	"github.com/underlay/underlay/internal/loops"
	"github.com/underlay/underlay/peer/shared/cdn"
)

// maxRules bounds the list, because it is read as a whole.
const maxRules = 10_000

// Options configure the list. State and Apply are required.
type Options struct {
	State records.LeasedState
	// Apply replaces the rules that are in force.
	Apply func([]api.DenyRule) error
	// RuleFor returns the rule for an address of a published name, and other texts unchanged.
	RuleFor func(ctx context.Context, text string) (string, error)
	Logger  *slog.Logger
}

// Denylist is the cluster's list. Any goroutine may use it.
type Denylist struct {
	o     Options
	rules records.Table[record]
	mu    sync.Mutex // held while rules are read and applied
	seen  uint64     // log index of the rules in force
}

// Open loads and enforces the rules that this peer knows.
func Open(o Options) (*Denylist, error) {
	d := &Denylist{o: o, rules: ruleTable(o.State)}
	if err := d.Enforce(context.Background()); err != nil {
		return nil, fmt.Errorf("open the cluster's denylist: %w", err)
	}
	o.State.Lease().AddCache(d.Enforce)
	return d, nil
}

// Serve enforces rule changes made through other peers. It returns nil when ctx ends.
func (d *Denylist) Serve(ctx context.Context) error {
	return records.Follow(ctx, d.o.State, space.Deny, d.o.Logger, "follow the denials", loops.Quick,
		d.Enforce)
}

// Enforce puts the rules that this peer has applied into force, without waiting for Serve.
func (d *Denylist) Enforce(ctx context.Context) error {
	d.mu.Lock()
	defer d.mu.Unlock()
	at, err := records.LastChange(d.o.State, space.Deny, d.seen)
	if err != nil || at == d.seen {
		return err
	}
	rules, err := d.List(consensus.WithStale(ctx))
	if err != nil {
		return err
	}
	d.seen = at
	if err := d.o.Apply(rules); err != nil { // per-rule errors; the other rules are enforced
		d.o.Logger.Error("some rules of the cluster's denylist are not in force", "error", err)
	}
	return nil
}

// List returns all acknowledged rules, oldest first. It leaves out unreadable ones, which a later
// release has written.
func (d *Denylist) List(ctx context.Context) ([]api.DenyRule, error) {
	found, err := d.rules.Readable(ctx, func(u records.UnreadableRecord) {
		d.o.Logger.Error("some rules of the cluster's denylist are unreadable", "error", u.Err)
	})
	if err != nil {
		return nil, fmt.Errorf("read the cluster's denylist: %w", err)
	}
	rules := make([]api.DenyRule, len(found))
	for i, r := range found {
		rules[i] = r.Value.public()
	}
	slices.SortStableFunc(rules, func(a, b api.DenyRule) int { return a.At.Compare(b.At) })
	return rules, nil
}

// Add denies content. When it returns, the rule is in force on every peer with a lease. It replaces
// a rule for the same content. The errors are ErrInvalid, ErrFull and those of consensus.Transact.
func (d *Denylist) Add(ctx context.Context, r api.DenyRule) (api.DenyRule, error) {
	var err error
	if r.Rule, err = d.ruleFor(ctx, r.Rule); err != nil {
		return r, err
	}
	if r, err = check(r); err != nil {
		return r, err
	}
	authz.Describe(ctx, "deny %s", r.Rule)
	_, err = d.o.State.Transact(ctx, func(ctx context.Context) (ops []pinset.Op, err error) {
		return addOps(ctx, d.o.State, r)
	}, consensus.CommitOptions{})
	if err != nil {
		return r, fmt.Errorf("deny %s: %w", r.Rule, err)
	}
	return r, nil
}

// Canonical returns the rule that a text stands for, whether or not the list has it.
func (d *Denylist) Canonical(ctx context.Context, text string) (string, error) {
	rule, err := d.ruleFor(ctx, text)
	if err != nil {
		return "", err
	}
	return canonical(rule)
}

// ruleFor applies Options.RuleFor, if it is set.
func (d *Denylist) ruleFor(ctx context.Context, text string) (string, error) {
	if d.o.RuleFor == nil || len(text) > maxRuleBytes { // canonical refuses a long text
		return text, nil
	}
	return d.o.RuleFor(ctx, text)
}

// addOps returns the operations that store a validated rule, and queue its purge.
func addOps(ctx context.Context, s records.State, r api.DenyRule) ([]pinset.Op, error) {
	rules, id := ruleTable(s), idOf(r.Rule)
	stored, err := rules.Get(ctx, id)
	if stored.Revision == 0 { // otherwise the old rule is replaced, even if it is unreadable
		if err != nil {
			return nil, err
		}
		if err := checkCapacity(ctx, s); err != nil {
			return nil, err
		}
	}
	stored.Value = recordOf(r)
	return []pinset.Op{rules.Set(stored), cdn.QueueRule(id, r)}, nil
}

// checkCapacity returns ErrFull if the list cannot take another rule.
func checkCapacity(ctx context.Context, s records.State) error {
	all, err := s.Values(ctx, rulePrefix)
	if err != nil {
		return err
	}
	if len(all) >= maxRules {
		return ErrFull
	}
	return nil
}

// Remove removes a rule, in any of its forms, and queues its purge. The errors are ErrInvalid,
// ErrNotFound and those of consensus.Transact.
func (d *Denylist) Remove(ctx context.Context, rule string) error {
	rule, err := d.Canonical(ctx, rule)
	if err != nil {
		return err
	}
	authz.Describe(ctx, "no longer deny %s", rule)
	_, err = d.o.State.Transact(ctx, func(ctx context.Context) ([]pinset.Op, error) {
		old, err := d.rules.Get(ctx, idOf(rule))
		switch {
		case old.Revision != 0: // even if it is unreadable
			return []pinset.Op{d.rules.Delete(old), cdn.QueueRemoval(old.ID, rule)}, nil
		case err != nil:
			return nil, err
		}
		return nil, ErrNotFound
	}, consensus.CommitOptions{})
	if errors.Is(err, state.ErrNotFound) {
		err = ErrNotFound
	}
	if err != nil {
		return fmt.Errorf("no longer deny %s: %w", rule, err)
	}
	return nil
}
