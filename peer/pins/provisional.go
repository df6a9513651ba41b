package pins

import (
	"cmp"
	"context"
	"errors"
	"slices"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"

	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/consensus/authz"
	"github.com/underlay/underlay/consensus/pinset"
)

// correctCharges corrects the provisional charges whose size this peer knows. It continues after
// a failure.
func (m *sizeMeter) correctCharges(ctx context.Context) (failed error) {
	for after := (consensus.ProvisionalCharge{}); ; {
		open, err := m.state.Quotas.ProvisionalCharges(ctx, after, sizeBatch)
		if err != nil || len(open) == 0 {
			return errors.Join(failed, err)
		}
		after = open[len(open)-1]
		cids := make([]clusterapi.Cid, len(open))
		for i, charge := range open {
			cids[i] = charge.Cid
		}
		fetching, err := m.runningFetches(ctx, cids)
		if err != nil {
			return errors.Join(failed, err)
		}
		for _, charge := range open {
			failed = errors.Join(failed, m.correctCharge(ctx, charge, fetching))
		}
	}
}

// correctCharge replaces a provisional charge with the pin's size. If the size exceeds the
// account's quota, it removes the account's claims on the pin instead, see unpaidClaims. Other
// accounts keep their claims.
func (m *sizeMeter) correctCharge(ctx context.Context, open consensus.ProvisionalCharge,
	fetching fetches) error {
	ctx = consensus.WithStale(ctx)
	entry, paid, due, err := m.chargeOf(ctx, open)
	if err != nil {
		return err
	}
	if !due {
		return m.commitCorrection(ctx, open.ClearOp())
	}
	usage, err := m.state.UsageWithInterim(ctx, open.Account)
	if err != nil {
		return err
	}
	usage.Bytes -= min(paid, usage.Bytes)
	bytes, whole, err := m.measure(ctx, entry.Pin, fetching)
	if err != nil {
		return err
	}
	tooLarge := bytes > max(paid, bytesLeft(usage))
	switch unpaid := m.unpaidClaims(open.Account, paid); {
	case tooLarge && slices.ContainsFunc(entry.Claims, unpaid):
		return m.refuseClaims(ctx, entry, unpaid, bytes)
	case !whole:
		return nil
	case bytes <= paid:
		return m.commitCorrection(ctx, open.ClearOp())
	case tooLarge: // a counted claim stays even if it exceeds the quota, so raise this charge's limit
		usage.MaxBytes = usage.Bytes + bytes
	}
	drop, add := entry.Op().RechargeOps(open.Account)
	return m.commitCorrection(ctx, open.ClearOp(), drop, add.WithCharge(
		pinset.Charge{Account: open.Account, MaxBytes: usage.MaxBytes, Bytes: bytes, Known: true}))
}

// commitCorrection commits operations atomically, as maintenance.
func (m *sizeMeter) commitCorrection(ctx context.Context, ops ...pinset.Op) error {
	options := consensus.CommitOptions{Atomic: true, Maintenance: true}
	done, err := m.state.Commit(ctx, options, ops...)
	return cmp.Or(err, done.Err())
}

// chargeOf returns the pin of a provisional charge, and the bytes charged so far. due is false if
// the account has no claim left that could need more bytes than it was charged.
func (m *sizeMeter) chargeOf(ctx context.Context, open consensus.ProvisionalCharge) (
	entry pinset.Entry, paid uint64, due bool, err error) {
	entry, err = m.state.Local().Entry(ctx, open.Cid)
	if err != nil {
		return entry, 0, false, err
	}
	counted, err := m.state.Charges(ctx, open.Cid)
	if err != nil {
		return entry, 0, false, err
	}
	i := slices.IndexFunc(counted, func(c pinset.StoredCharge) bool {
		return c.Account == open.Account
	})
	if i < 0 || !counted[i].Settled { // a charge that is not settled yet is left to settleAll
		return entry, 0, false, nil
	}
	paid = counted[i].Bytes
	return entry, paid, slices.ContainsFunc(entry.Claims, func(c pinset.Claim) bool {
		return exceedsPaid(c, open.Account, paid)
	}), nil
}

// exceedsPaid reports whether an account's claim may need more bytes than the account was charged.
// A direct claim needs one block, which any charge above zero covers.
func exceedsPaid(c pinset.Claim, account string, paid uint64) bool {
	return c.Account == account && (paid == 0 || c.Pin.Mode == clusterapi.PinModeRecursive)
}

// unpaidClaims selects the claims that an account loses if a pin exceeds the account's quota. paid
// is the number of bytes charged so far.
func (m *sizeMeter) unpaidClaims(account string, paid uint64) func(pinset.Claim) bool {
	return func(c pinset.Claim) bool {
		return exceedsPaid(c, account, paid) && !m.resources.KindOf(c).Counted
	}
}

// refuseClaims removes the selected claims, because the pin's size exceeds their account's quota.
func (m *sizeMeter) refuseClaims(ctx context.Context, entry pinset.Entry,
	refused func(pinset.Claim) bool, bytes uint64) error {
	rest := m.allocator.TrimHolders(ctx, Write{}, entry.Without(refused))
	ops := append(refusalOps(entry.Claims, refused), rest.Op())
	if err := m.commitCorrection(ctx, ops...); err != nil {
		return err
	}
	m.logger.Info("removed a claim that exceeds its account's quota", "cid", entry.Cid,
		"bytes", bytes)
	return nil
}

// refusalOps returns operations that write a marker for each resource whose claim is removed for
// exceeding a quota.
func refusalOps(claims []pinset.Claim, refused func(pinset.Claim) bool) (ops []pinset.Op) {
	for _, c := range claims {
		if refused(c) && authz.IsResource(c.Owner) {
			ops = append(ops, pinset.SetValueOp(consensus.RefusedKeys+c.Owner, nil))
		}
	}
	return ops
}
