package consensus

import (
	"context"
	"errors"
	"slices"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"

	"github.com/underlay/underlay/consensus/authz"
	"github.com/underlay/underlay/consensus/pinset"
)

// chargedCall is a call with its quota charges, and with the extra operations that those charges
// need.
type chargedCall struct {
	options  CommitOptions
	ops      []pinset.Op // the caller's operations
	extra    []pinset.Op // added operations, which precede ops in the call
	neededBy []int       // for each extra operation, the index in ops that needs it

	changes     map[int]pinChange // the pin operations to charge, by index in ops
	frees       bool              // the call gives up a pin or a claim
	interimPins int               // number of the payer's interim pins when the call was charged
}

// addBefore adds an operation that the caller's operation i needs.
func (c *chargedCall) addBefore(i int, op pinset.Op) {
	c.extra = append(c.extra, op)
	c.neededBy = append(c.neededBy, i)
}

// results extracts the results of the caller's operations from errs, which include those of the
// extra operations. The error of an extra operation is reported for the operation that needed it.
func (c *chargedCall) results(errs []error) []error {
	own := errs[len(c.extra):]
	for i, err := range errs[:len(c.extra)] {
		if errors.Is(err, ErrConflict) && isInterimGuard(c.extra[i]) {
			err = errStaleLimit
		}
		if err != nil && !errors.Is(err, ErrNotApplied) {
			own[c.neededBy[i]] = err
		}
	}
	return own
}

// charge returns ops as a chargedCall. If the payer has a quota, the pins are charged to it.
func (q *Quotas) charge(ctx context.Context, o CommitOptions,
	ops []pinset.Op) (*chargedCall, error) {
	c := &chargedCall{options: o, ops: slices.Clone(ops), changes: make(map[int]pinChange)}
	payer := o.PayerFor(ctx)
	for i, op := range ops {
		c.frees = c.frees || op.Kind == pinset.OpUnpin
		if op.Kind != pinset.OpPin || !payer.Limited() && !op.Recounts() {
			continue
		}
		change, err := q.changeOf(ctx, op, payer.Name)
		if err != nil {
			return nil, err
		}
		if err := q.markUnsettled(c, i, change); err != nil {
			return nil, err
		}
		c.frees = c.frees || change.releases()
		if payer.Limited() && !change.releases() {
			c.changes[i] = change
		}
	}
	if o.Atomic && len(c.changes) > 0 {
		var err error
		payer, err = q.limitsFor(ctx, c, payer)
		if err != nil {
			return nil, err
		}
	}
	for i := range ops {
		if change, ok := c.changes[i]; ok {
			q.chargePin(ctx, c, i, change, payer)
		}
	}
	return c, nil
}

// limitsFor returns the payer with the quota limits that apply to an atomic call.
func (q *Quotas) limitsFor(ctx context.Context, c *chargedCall,
	payer authz.Owner) (authz.Owner, error) {
	all, err := q.machine.Account(payer.Name)
	if err != nil {
		return payer, err
	}
	if c.options.Interim {
		payer = withMorePins(payer, c.options.ExtraPins)
	} else if c.dependsOnInterim(payer, all) {
		return q.limitsWithInterim(ctx, c, payer)
	}
	if c.frees {
		payer = raisedToUsage(payer, all)
	}
	return payer, nil
}

// raisedToUsage returns the owner with each exceeded limit raised to the current usage. An account
// over its quota can then replace its pins, as long as its usage does not grow.
func raisedToUsage(o authz.Owner, usage pinset.Account) authz.Owner {
	if o.MaxPins > 0 {
		o.MaxPins = max(o.MaxPins, usage.Pins)
	}
	if o.MaxBytes > 0 {
		o.MaxBytes = max(o.MaxBytes, usage.Bytes)
	}
	return o
}

// markUnsettled adds operations that mark a pin's charges of unknown size as provisional. It does
// so only if the call's operation i would make the state machine record a size of 0 for those
// charges.
func (q *Quotas) markUnsettled(c *chargedCall, i int, change pinChange) error {
	if !change.op.Recounts() {
		return nil
	}
	notes, err := q.provisionalOps(change.op.Pin.Cid, change.charges)
	if err != nil {
		return err
	}
	for _, op := range notes {
		c.addBefore(i, op)
	}
	return nil
}

// chargePin attaches the payer's charge to the pin operation at index i of a call.
func (q *Quotas) chargePin(ctx context.Context, c *chargedCall, i int, change pinChange,
	payer authz.Owner) {
	op := c.ops[i]
	charge := pinset.Charge{Account: payer.Name, MaxPins: payer.MaxPins, MaxBytes: payer.MaxBytes}
	size, known := op.KnownSize()
	shrinks := known && c.options.Atomic && change.becomesDirect()
	measured := payer.MaxBytes > 0 && (known || q.pinSize != nil) && (shrinks || change.needsSize())
	if measured && !known {
		size, known = q.pinSize(ctx, op.Pin, payer.MaxBytes)
	}
	if measured {
		charge.Bytes, charge.Known = size, known
	}
	stale := change.keepsCharge()
	switch {
	// The pin stops being interim, so it must now fit MaxPins. Replace its charge, because the state
	// machine checks that limit only for a new charge.
	case change.endsInterim:
		charge.Bytes, charge.Known = max(charge.Bytes, change.own.Bytes), true
		var drop pinset.Op
		drop, op = op.RechargeOps(payer.Name)
		c.addBefore(i, drop)
	case !measured, stale && !shrinks && charge.Known && charge.Bytes <= change.own.Bytes:
	case shrinks, stale && charge.Known && c.options.Atomic:
		var drop pinset.Op
		drop, op = op.RechargeOps(payer.Name)
		c.addBefore(i, drop)
	case stale, op.Recounts() && !charge.Known:
		c.addBefore(i, markProvisionalOp(op.Pin.Cid, payer.Name))
	}
	op.Bytes = charge.Bytes
	c.ops[i] = op.WithCharge(charge)
}

// pinChange describes how a pin operation affects one account, compared with this peer's applied
// state.
type pinChange struct {
	op          pinset.Op
	account     string
	old         pinset.Entry
	charges     []pinset.StoredCharge
	own         pinset.StoredCharge // the account's charge for old; zero if there is none
	provisional bool                // the account's charge is marked as provisional
	endsInterim bool                // the pin was interim, and now counts toward MaxPins
}

func (q *Quotas) changeOf(ctx context.Context, op pinset.Op, account string) (pinChange, error) {
	change := pinChange{op: op, account: account}
	var err error
	change.old, err = q.machine.Entry(ctx, op.Pin.Cid)
	if err != nil || !change.old.Pin.Defined() {
		return change, err
	}
	change.charges, err = q.machine.Charges(ctx, op.Pin.Cid)
	if err != nil {
		return change, err
	}
	for _, counted := range change.charges {
		if counted.Account == account {
			change.own = counted
			change.provisional, err = q.isProvisional(ctx, op.Pin.Cid, account)
		}
	}
	return change, err
}

// gains reports whether the account gets its first claim, or its first recursive one.
func (c pinChange) gains() bool { return c.depth(c.op.Claims()) > c.depth(c.old.Claims) }

// becomesDirect reports whether the account pays for all content, but now needs only the root.
func (c pinChange) becomesDirect() bool {
	return c.own.Account != "" && c.depth(c.old.Claims) == 2 && c.depth(c.op.Claims()) == 1
}

// depth returns how much of the content the account's claims need: 0 for none, 1 for the root, and
// 2 for all of it.
func (c pinChange) depth(claims []pinset.Claim) (depth int) {
	for _, claim := range claims {
		switch {
		case authz.AccountOf(claim) != c.account:
		case claim.Pin.Mode == clusterapi.PinModeRecursive:
			return 2
		default:
			depth = 1
		}
	}
	return depth
}

// releases reports whether the operation adds nothing to the account's usage: the account gives up
// claims, or keeps a claim that predates its quota and was never charged. No quota may refuse such
// an operation, so it gets no charge.
func (c pinChange) releases() bool {
	return c.op.Recounts() && !c.gains() &&
		(c.own.Account == "" || len(c.op.Claims()) < len(c.old.Claims))
}

// needsSize reports whether the operation may change the bytes that the account pays for.
func (c pinChange) needsSize() bool {
	switch {
	case !c.old.Pin.Defined(), c.old.Pin.Mode != c.op.Pin.Mode:
		return true
	case c.own.Account == "":
		return c.op.Recounts()
	default:
		return !c.own.Settled || c.provisional || c.gains()
	}
}

// keepsCharge reports whether the state machine would keep the account's existing charge, and
// ignore the size in the operation.
func (c pinChange) keepsCharge() bool {
	return c.own.Account != "" && (c.op.Recounts() || c.own.Settled && c.old.Pin.Mode == c.op.Pin.Mode)
}
