// Package replication keeps the cluster's replicated decisions about placement: the default number
// of copies, the numbers of single resources such as buckets, and the pace of transfers.
//
// Promise: a claim that has no number of its own follows the default, also after that changes. An
// upgrade alone changes the number of no claim.
//
// Not promised: that pins have these numbers at once. Package mover applies the numbers later.
//
// Start reading at [Rules]; settings.go connects the default with the peers' settings.
package replication

import (
	"context"
	"fmt"
	"net/http"
	"strings"
	"sync/atomic"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/consensus/authz"
	"github.com/underlay/underlay/consensus/pinset"
	"github.com/underlay/underlay/consensus/records"
	"github.com/underlay/underlay/consensus/space"
	"github.com/underlay/underlay/internal/httperr"
	"github.com/underlay/underlay/internal/human"
)

// Copies is the least and the greatest number of holders of a pin. Both are -1 for every peer. The
// zero value names no number.
type Copies struct {
	Min int `json:"min"`
	Max int `json:"max"`
}

// Check returns an error unless a pin can have these copies.
func (c Copies) Check() error {
	if (c.Min < 0) != (c.Max < 0) || c.Min > c.Max || c.Min < -1 || c.Min == 0 {
		return httperr.With(http.StatusBadRequest,
			fmt.Errorf("replication of %d to %d peers is impossible", c.Min, c.Max))
	}
	return nil
}

// String returns "2", "2-3" or "all", and "default" for the zero value.
func (c Copies) String() string {
	if c == (Copies{}) {
		return "default"
	}
	return human.Copies(c.Min, c.Max)
}

// ToAPI returns the copies as clients see them, or nil for the zero value.
func (c Copies) ToAPI() *api.CopyRange {
	if c == (Copies{}) {
		return nil
	}
	return &api.CopyRange{Min: c.Min, Max: c.Max}
}

// defaults is the record of the cluster's default number of copies.
type defaults struct {
	Copies Copies `json:"copies"`
	// FirstDefault is the default when the record was made. Releases before 0.4 stored it in their
	// claims.
	FirstDefault Copies `json:"first"`
	// SetByOperator marks a default that the operator has chosen with Change, and not in the settings.
	SetByOperator bool `json:"commanded,omitempty"`
}

// Pace limits the rate of transfers between members. Rates are in bytes per second; 0: no limit.
type Pace struct {
	Balance     bool   `json:"balance"`      // pins are transferred to level the disks
	BalanceRate uint64 `json:"balance_rate"` // for balancing disks, and for separating zones
	DrainRate   uint64 `json:"drain_rate"`   // for drains, and for missing copies
}

// DefaultPace holds until an operator changes it. Its rate is about a quarter of what a small cloud
// volume can write.
func DefaultPace() Pace { return Pace{Balance: true, BalanceRate: 32 << 20} }

// The keys of the policy's replicated values.
const (
	defaultKey = space.Policy + "/copies"
	paceKey    = space.Policy + "/pace"
	ownKeys    = space.Policy + "/of/" // followed by the owner of claims
)

// KeyOfOwner returns the key of the value with a resource's own number of copies.
func KeyOfOwner(owner string) string { return ownKeys + owner }

// OwnerOfKey is the inverse of KeyOfOwner.
func OwnerOfKey(key string) (owner string, ok bool) {
	if owner, ok = strings.CutPrefix(key, ownKeys); !ok {
		return "", false
	}
	return owner, true
}

// OutlastsRestore reports whether a value stays if it is missing from a backup. Backups of releases
// before 0.4 say nothing about the default, so they must not undo the operator's choice.
func OutlastsRestore(key string) bool { return key == defaultKey || key == paceKey }

// Policy reads and changes the numbers of copies and the transfer rates. Its methods may be called
// from any goroutine. Reads are linearizable unless their context allows stale ones.
type Policy struct {
	state       records.State
	setting     Copies // this peer's setting, which applies until the cluster has a default
	defaults    records.Table[defaults]
	owners      records.Table[Copies] // by the owner of claims
	pace        records.Table[Pace]
	lastSetting records.Table[Setting] // the last setting that all members shared
	cached      atomic.Pointer[cachedRules]
}

// New returns the policy of a peer with these copies in its settings.
func New(state records.State, setting Copies) *Policy {
	return &Policy{state: state, setting: setting,
		defaults:    records.NewTable[defaults](state, defaultKey),
		owners:      records.NewTable[Copies](state, ownKeys),
		pace:        records.NewTable[Pace](state, paceKey),
		lastSetting: records.NewTable[Setting](state, space.Member+"/copies"),
	}
}

// RulesFor returns the rules for the claims of one owner, from this peer's state, which may lag.
func (p *Policy) RulesFor(ctx context.Context, owner string) (Rules, error) {
	ctx = consensus.WithStale(consensus.WithoutReadSnapshot(ctx))
	rules, err := p.cachedDefault(ctx)
	if err != nil || !authz.IsResource(owner) {
		return rules, err
	}
	own, err := p.OwnCopies(ctx, owner)
	if err != nil {
		return Rules{}, err
	}
	if own != (Copies{}) {
		rules.Owners = map[string]Copies{owner: own}
	}
	return rules, nil
}

// All returns the rules for all claims.
func (p *Policy) All(ctx context.Context) (Rules, error) {
	rules, err := p.Default(ctx)
	if err != nil {
		return Rules{}, err
	}
	all, err := p.owners.All(ctx)
	if err != nil {
		return Rules{}, fmt.Errorf("read the copies of buckets and names: %w", err)
	}
	rules.Owners = make(map[string]Copies, len(all))
	for _, r := range all {
		rules.Owners[r.ID] = r.Value
	}
	return rules, nil
}

// cachedDefault is Default for every write. It reads the record only after the policy has
// changed.
func (p *Policy) cachedDefault(ctx context.Context) (Rules, error) {
	at, err := records.LastChange(p.state, space.Policy, 0)
	if err != nil {
		return Rules{}, fmt.Errorf("read the default number of copies: %w", err)
	}
	if last := p.cached.Load(); last != nil && last.at == at {
		return last.rules, nil
	}
	rules, err := p.Default(ctx)
	if err == nil {
		p.cached.Store(&cachedRules{at, rules})
	}
	return rules, err
}

// cachedRules are rules without owners, read after the change of the policy at a log index.
type cachedRules struct {
	at    uint64
	rules Rules
}

// Default returns the rules without the numbers of single resources.
func (p *Policy) Default(ctx context.Context) (Rules, error) {
	r, err := p.defaults.Get(ctx, "")
	if err != nil {
		return Rules{}, fmt.Errorf("read the default number of copies: %w", err)
	}
	if r.Revision == 0 {
		return Rules{Default: p.setting, FirstDefault: p.setting}, nil
	}
	return Rules{Default: r.Value.Copies, FirstDefault: r.Value.FirstDefault, Agreed: true,
		SetByOperator: r.Value.SetByOperator}, nil
}

// OwnCopies returns the copies that a resource has instead of the default, or the zero value. owner
// is the owner of its claims.
func (p *Policy) OwnCopies(ctx context.Context, owner string) (Copies, error) {
	r, err := p.owners.Get(ctx, owner)
	if err != nil {
		return Copies{}, fmt.Errorf("read the number of copies of %s: %w", owner, err)
	}
	return r.Value, nil
}

// SetOwnCopies returns the operations that give a resource its own copies, for a transaction. With
// the zero value it follows the default again, which a resource must commit when it is removed.
func (p *Policy) SetOwnCopies(ctx context.Context, owner string, c Copies) ([]pinset.Op, error) {
	r, err := p.owners.Get(ctx, owner)
	if err != nil {
		return nil, fmt.Errorf("read the number of copies of %s: %w", owner, err)
	}
	if r.Value == c {
		return nil, nil
	}
	if c == (Copies{}) {
		return []pinset.Op{p.owners.Delete(r)}, nil
	}
	if err := c.Check(); err != nil {
		return nil, err
	}
	r.Value = c
	return []pinset.Op{p.owners.Set(r)}, nil
}

// Pace returns the bounds of transfers.
func (p *Policy) Pace(ctx context.Context) (Pace, error) {
	r, err := p.readPace(ctx)
	return r.Value, err
}

func (p *Policy) readPace(ctx context.Context) (records.Record[Pace], error) {
	r, err := p.pace.Get(ctx, "")
	if err != nil {
		return r, fmt.Errorf("read the pace of transfers: %w", err)
	}
	if r.Revision == 0 {
		r.Value = DefaultPace()
	}
	return r, nil
}

// Change changes the pace, and the default unless copies is the zero value: both or neither. pace
// may be called several times.
func (p *Policy) Change(ctx context.Context, copies Copies, pace func(*Pace)) error {
	_, err := p.state.Transact(ctx, func(ctx context.Context) ([]pinset.Op, error) {
		r, err := p.readPace(ctx)
		if err != nil {
			return nil, err
		}
		pace(&r.Value)
		ops := []pinset.Op{p.pace.Set(r)}
		if copies == (Copies{}) {
			return ops, nil
		}
		op, err := p.setDefault(ctx, copies)
		return append(ops, op), err
	}, consensus.CommitOptions{})
	if err != nil {
		return fmt.Errorf("change the replication: %w", err)
	}
	return nil
}

func (p *Policy) setDefault(ctx context.Context, c Copies) (pinset.Op, error) {
	if err := c.Check(); err != nil {
		return pinset.Op{}, err
	}
	r, err := p.defaults.Get(ctx, "")
	if err != nil {
		return pinset.Op{}, err
	}
	if r.Revision == 0 {
		r.Value.FirstDefault = p.setting
	}
	r.Value.Copies = c
	r.Value.SetByOperator = true
	return p.defaults.Set(r), nil
}
