package consensus

import (
	"context"
	"errors"
	"fmt"
	"math"
	"net/http"
	"slices"
	"strings"
	"sync/atomic"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"

	"github.com/underlay/underlay/consensus/authz"
	"github.com/underlay/underlay/consensus/pinset"
	"github.com/underlay/underlay/internal/httperr"
)

// Quotas prepares the charges of commits from this peer's applied state, and explains refusals. It
// commits nothing, and its reads may lag, because the state machine checks every charge.
type Quotas struct {
	machine     *pinset.Machine
	pinSize     func(context.Context, clusterapi.Pin, uint64) (uint64, bool) // see Options.PinSize
	accountName func(id string) string
	waitApplied func(ctx context.Context, index uint64) error
	findInterim atomic.Pointer[InterimFinder]
}

// QuotaError reports a pin that exceeds its account's quota. It matches ErrOverPins or
// ErrOverBytes.
type QuotaError struct {
	Account authz.Owner
	Usage   pinset.Account
	Bytes   uint64 // size of the pin, or a lower bound; 0: unknown
	name    string // the account's display name
	err     error
}

// Error implements error. It names the quota, the usage and the limit.
func (e *QuotaError) Error() string {
	owner := e.Account
	switch {
	case errors.Is(e.err, ErrOverPins):
		return fmt.Sprintf("over quota: %s has %d of %d pins (max_pins)", e.name, e.Usage.Pins,
			owner.MaxPins)
	case e.Bytes > 0:
		return fmt.Sprintf("over quota: %s has %d of %d bytes (max_bytes), and this needs "+
			"at least %d", e.name, e.Usage.Bytes, owner.MaxBytes, e.Bytes)
	default:
		return fmt.Sprintf("over quota: %s has %d of %d bytes (max_bytes)", e.name, e.Usage.Bytes,
			owner.MaxBytes)
	}
}

// Unwrap returns ErrOverPins or ErrOverBytes.
func (e *QuotaError) Unwrap() error { return e.err }

// HTTPStatus returns the status that the APIs return.
func (e *QuotaError) HTTPStatus() int { return http.StatusInsufficientStorage }

// ErrorCode returns the code that the APIs return.
func (e *QuotaError) ErrorCode() httperr.Code { return httperr.OverQuota }

// OverBytes returns the error for content of the given size that exceeds the account's quota.
func (q *Quotas) OverBytes(account authz.Owner, bytes uint64) *QuotaError {
	// The usage appears only in the error's message, which shows 0 if the read fails.
	usage, _ := q.machine.Account(account.Name)
	return &QuotaError{Account: account, Usage: usage, Bytes: bytes, err: ErrOverBytes,
		name: q.accountLabel(account.Name)}
}

// CheckSize returns a QuotaError if no commit could ever charge content of this size to the
// account. That is so if the size exceeds both MaxBytes and the account's current usage. The usage
// matters because an account over its quota may still replace its content.
func (q *Quotas) CheckSize(account authz.Owner, bytes uint64) error {
	if account.MaxBytes == 0 || bytes <= account.MaxBytes {
		return nil
	}
	usage, err := q.machine.Account(account.Name)
	if err != nil || bytes <= usage.Bytes {
		return err
	}
	return q.OverBytes(account, bytes)
}

// RoomForPin returns the bytes that are left in an account's quota, or a QuotaError if the account
// may have no further pin. It reads linearizably unless ctx is stale.
func (c *Consensus) RoomForPin(ctx context.Context, account authz.Owner) (uint64, error) {
	if !account.Limited() {
		return math.MaxUint64, nil
	}
	usage, err := c.UsageWithInterim(ctx, account.Name)
	if err == nil && account.MaxPins > 0 && usage.Pins >= account.MaxPins {
		usage, err = c.Usage(WithStale(ctx), account.Name)
	}
	switch {
	case err != nil:
		return 0, err
	case account.MaxPins > 0 && usage.Pins >= account.MaxPins:
		return 0, &QuotaError{Account: account, Usage: usage, err: ErrOverPins,
			name: c.Quotas.accountLabel(account.Name)}
	case account.MaxBytes == 0:
		return math.MaxUint64, nil
	}
	return account.MaxBytes - min(usage.Bytes, account.MaxBytes), nil
}

// SetAccountNamer sets the function that maps an account ID to its name, or to the ID itself if it
// is unknown. Without one, quota errors show IDs.
func (c *Consensus) SetAccountNamer(name func(id string) string) { c.accountName.Store(&name) }

// AccountName returns the name of an account, or its ID if that is unknown.
func (c *Consensus) AccountName(id string) string {
	if lookUp := c.accountName.Load(); lookUp != nil {
		return (*lookUp)(id)
	}
	return id
}

// accountLabel returns the kind and the name of an account: "token ci" for the ID "token 4f2a".
func (q *Quotas) accountLabel(id string) string {
	if name := q.accountName(id); name != id {
		kind, _, _ := strings.Cut(id, " ")
		return kind + " " + name
	}
	return id
}

// Usage returns the usage that counts toward an account's quota, linearizably unless ctx is stale.
// Interim pins count only with their bytes.
func (c *Consensus) Usage(ctx context.Context, account string) (pinset.Account, error) {
	// UsageWithInterim is called only to check the context's owner and to run the Barrier.
	if _, err := c.UsageWithInterim(ctx, account); err != nil {
		return pinset.Account{}, err
	}
	usage, err := c.Quotas.usageOf(ctx, account, nil)
	return usage.Account, err
}

// UsageWithInterim is Usage, but includes interim pins in the number of pins, as the API of every
// release does. It is cheaper, because it needs no search for interim pins.
func (c *Consensus) UsageWithInterim(ctx context.Context, account string) (pinset.Account, error) {
	if err := authz.CheckOwner(ctx); err != nil {
		return pinset.Account{}, fmt.Errorf("read usage of %s: %w", account, err)
	}
	if err := c.Barrier(ctx); err != nil {
		return pinset.Account{}, fmt.Errorf("read usage of %s: %w", account, err)
	}
	return c.machine.Account(account)
}

// protectPinned keeps the quotas of other accounts from removing the CIDs that a call pins. A quota
// removes a pin only while its size is unknown, so protectPinned settles such pins at 0 bytes,
// provisionally. If a pin still exists afterwards, no other account's quota can remove it.
func (c *Consensus) protectPinned(ctx context.Context, call []pinset.Op) error {
	account := authz.OwnerOf(ctx)
	var ops []pinset.Op
	for _, op := range call {
		cid := op.Pin.Cid
		if op.Kind != pinset.OpPin || !cid.Defined() {
			continue
		}
		counted, err := c.Charges(ctx, cid)
		if err != nil {
			return err
		}
		if slices.ContainsFunc(counted, func(c pinset.StoredCharge) bool {
			return c.Account != account.Name && !c.Settled
		}) {
			notes, err := c.Quotas.provisionalOps(cid, counted)
			if err != nil {
				return err
			}
			ops = append(append(ops, notes...), pinset.SettleOp(cid, 0))
		}
	}
	if len(ops) == 0 {
		return nil
	}
	// The results of the operations are ignored: a SettleOp fails only if its pin is gone or already
	// settled.
	if _, err := c.Commit(authz.AsSideEffect(ctx), CommitOptions{}, ops...); err != nil {
		return fmt.Errorf("protect pins from the quotas of other accounts: %w", err)
	}
	return nil
}

// explainQuotaErrors replaces the quota errors among the results with a detailed QuotaError. An
// atomic call instead gets errStaleLimit, which causes a retry, if interim pins may have caused the
// refusal.
func (q *Quotas) explainQuotaErrors(ctx context.Context, account authz.Owner, c *chargedCall,
	done Commit) {
	for i, err := range done.Errs {
		if !errors.Is(err, ErrOverPins) && !errors.Is(err, ErrOverBytes) {
			continue
		}
		// Wait for the entry, so that the error shows the current usage. If the wait fails, it shows an
		// older usage.
		_ = q.waitApplied(ctx, done.Index)
		full := q.OverBytes(account, c.ops[i].Bytes)
		full.err = err
		done.Errs[i] = full
		if !errors.Is(err, ErrOverPins) {
			continue
		}
		// Report the usage without interim pins. If that read fails, the QuotaError keeps the usage that
		// includes them.
		if usage, err := q.usageOf(ctx, account.Name, nil); err == nil {
			full.Usage = usage.Account
			if c.options.Atomic && !c.options.Interim && c.mayFitNow(account, usage) {
				done.Errs[i] = errStaleLimit
			}
		}
	}
}
