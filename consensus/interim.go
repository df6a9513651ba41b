package consensus

import (
	"context"
	"errors"
	"fmt"
	"math"
	"strings"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"
	"github.com/ipfs-cluster/ipfs-cluster/state"

	"github.com/underlay/underlay/consensus/authz"
	"github.com/underlay/underlay/consensus/pinset"
	"github.com/underlay/underlay/consensus/space"
)

// An interim pin holds only unfinished work of an account, such as a part of an upload. It counts
// toward MaxBytes, but not toward MaxPins.
//
// The state machine counts an interim pin like any other, because members of all releases must
// count alike. The proposer therefore raises MaxPins in its charges by the number of interim pins,
// and Usage subtracts that number.

// interimKeys is the key prefix of one empty value for each account. The value is rewritten
// whenever the account loses interim pins. A call that raises MaxPins by the number of interim pins
// is conditional on the value's revision, so it fails if that number has dropped.
const interimKeys = space.Quota + "/interim/"

// errStaleLimit is the result of an atomic call whose MaxPins was based on an outdated number of
// interim pins. submit charges such a call again, so no caller sees this error.
var errStaleLimit = errors.New("the interim pins of the account have changed")

// InterimPins are the interim pins that are charged to an account, before and after a call.
type InterimPins struct{ Before, After map[clusterapi.Cid]bool }

// InterimFinder reads the interim pins of an account from this peer's state. The result's After
// assumes that the operations in ops, which may be empty, have been applied.
type InterimFinder func(ctx context.Context, account string, ops []pinset.Op) (InterimPins, error)

// SetInterimFinder sets the finder of interim pins. Without one there are none.
func (q *Quotas) SetInterimFinder(find InterimFinder) { q.findInterim.Store(&find) }

// EndInterimOp returns the operation that must accompany the release of an account's interim pins,
// if the account has a MaxPins.
func EndInterimOp(account string) pinset.Op { return pinset.SetValueOp(interimKeys+account, nil) }

func isInterimGuard(op pinset.Op) bool { return strings.HasPrefix(op.Value.Key, interimKeys) }

// accountUsage is the usage of an account. Its Pins field does not count interim pins.
type accountUsage struct {
	pinset.Account
	interim  InterimPins
	revision uint64 // changes whenever the account loses interim pins, see interimKeys
}

// usageOf reads an account's usage and its interim pins from this peer's applied state.
func (q *Quotas) usageOf(ctx context.Context, account string,
	ops []pinset.Op) (usage accountUsage, err error) {
	ctx = WithStale(WithoutReadSnapshot(ctx))
	find := q.findInterim.Load()
	usage.revision, err = q.interimRevision(ctx, account)
	if err != nil {
		return usage, err
	}
	usage.Account, err = q.machine.Account(account)
	if err != nil || find == nil || usage.Pins == 0 {
		return usage, err
	}
	usage.interim, err = (*find)(ctx, account, ops)
	if err != nil {
		return usage, fmt.Errorf("find the interim pins of %s: %w", account, err)
	}
	latestRevision, err := q.interimRevision(ctx, account)
	if err != nil {
		return usage, err
	}
	// Start over if the account has lost interim pins meanwhile, because usage.Pins may still count
	// them.
	if latestRevision != usage.revision {
		return q.usageOf(ctx, account, ops)
	}
	usage.Pins -= min(usage.Pins, uint64(len(usage.interim.Before)))
	return usage, nil
}

func (q *Quotas) interimRevision(ctx context.Context, account string) (uint64, error) {
	value, err := q.machine.Value(ctx, interimKeys+account)
	if errors.Is(err, state.ErrNotFound) {
		return 0, nil
	}
	return value.Revision, err
}

// withMorePins returns the owner with MaxPins raised by more. An unlimited MaxPins stays unlimited.
func withMorePins(o authz.Owner, more uint64) authz.Owner {
	if o.MaxPins > 0 {
		o.MaxPins += min(more, math.MaxUint64-o.MaxPins)
	}
	return o
}

// dependsOnInterim reports whether interim pins can affect a call: the account would exceed MaxPins
// if they counted, or the call changes a pin that may be interim. Most calls thus skip the search
// for interim pins.
func (c *chargedCall) dependsOnInterim(payer authz.Owner, all pinset.Account) bool {
	if payer.MaxPins == 0 {
		return false
	}
	for _, change := range c.changes {
		if change.own.Account != "" {
			return true
		}
	}
	return all.Pins+uint64(len(c.changes)) > payer.MaxPins
}

// mayFitNow reports whether a call refused with ErrOverPins might succeed if it is charged again
// with the latest usage.
func (c *chargedCall) mayFitNow(payer authz.Owner, usage accountUsage) bool {
	// The call has no charged pin, so charging it again would change nothing.
	if len(c.changes) == 0 {
		return false
	}
	return len(usage.interim.Before) > c.interimPins ||
		usage.Pins+uint64(len(c.changes)) <= payer.MaxPins
}

// limitsWithInterim returns the payer with MaxPins raised by the number of its interim pins. It
// marks the changes that turn an interim pin into an ordinary one.
func (q *Quotas) limitsWithInterim(ctx context.Context, c *chargedCall,
	payer authz.Owner) (authz.Owner, error) {
	usage, err := q.usageOf(ctx, payer.Name, c.ops)
	if err != nil {
		return payer, err
	}
	interim, last := usage.interim, 0
	for i, change := range c.changes {
		id := change.op.Pin.Cid
		change.endsInterim = interim.Before[id] && !interim.After[id]
		c.changes[i] = change
		c.frees = c.frees || change.endsInterim
		last = max(last, i)
	}
	c.interimPins = len(interim.Before)
	if c.frees {
		payer = raisedToUsage(payer, usage.Account)
	}
	if len(interim.Before)+len(interim.After) > 0 {
		c.addBefore(last, EndInterimOp(payer.Name).IfRevision(usage.revision))
	}
	return withMorePins(payer, uint64(len(interim.After))), nil
}
