package pinset

import (
	"context"
	"fmt"
	"slices"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"
)

// charge counts a pin toward its account's quota, or returns the code of the quota that it exceeds.
// s is the slot of the pin before the operation.
func (a *batchApplier) charge(op *Op, s *slot) (byte, error) {
	want := op.charge
	held, err := a.charges(op.Pin.Cid)
	if err != nil {
		return 0, err
	}
	fresh := s.value == nil
	if !fresh {
		fresh, err = becomesRecursive(s.value, op.Pin)
		if err != nil {
			return 0, err
		}
	}
	mine := slices.IndexFunc(held, func(c StoredCharge) bool { return c.Account == want.Account })
	if !fresh && (mine < 0 || held[mine].Settled || !want.Known) {
		return resultOK, nil
	}
	var before StoredCharge
	if mine >= 0 {
		before = held[mine]
	}
	code, err := a.admit(want, before, want.Known)
	if err != nil || code != resultOK {
		return code, err
	}
	return resultOK, a.setCharges(op.Pin.Cid, want.stored(want.Known))
}

// recount removes the charges of accounts that no longer have a claim on the pin. It adds the
// operation's charge if that account has a claim but no charge yet, and the pin fits its quota. It
// settles unknown sizes at 0 bytes, so that one owner's quota cannot remove a pin with several
// owners.
func (a *batchApplier) recount(op *Op) (byte, error) {
	claimed := func(account string) bool {
		return slices.ContainsFunc(op.claims, func(c Claim) bool { return c.Account == account })
	}
	held, err := a.charges(op.Pin.Cid)
	if err != nil {
		return 0, err
	}
	held = slices.DeleteFunc(held, func(c StoredCharge) bool { return !claimed(c.Account) })
	for i := range held {
		held[i].Settled = true
	}
	want := op.charge
	if want == nil || !claimed(want.Account) || slices.ContainsFunc(held, func(c StoredCharge) bool {
		return c.Account == want.Account
	}) {
		return resultOK, a.setCharges(op.Pin.Cid, held...)
	}
	code, err := a.admit(want, StoredCharge{}, true)
	if err != nil || code != resultOK {
		return code, err
	}
	return resultOK, a.setCharges(op.Pin.Cid, append(held, want.stored(true))...)
}

// admit checks that a new charge fits its account's quota, and then stores the charge's limits in
// the account. The parameter before is the account's existing charge for the pin, which the new one
// replaces.
func (a *batchApplier) admit(want *Charge, before StoredCharge, known bool) (byte, error) {
	account, err := a.account(want.Account)
	if err != nil {
		return 0, err
	}
	account.MaxPins, account.MaxBytes = want.MaxPins, want.MaxBytes
	after := account
	pins := uint64(1)
	if before.Account != "" {
		after.Bytes -= before.Bytes
		pins = 0
	}
	if code := after.checkLimits(pins, want.stored(known).Bytes, known); code != resultOK {
		return code, nil
	}
	return resultOK, a.set(accountKey(want.Account), account.encode())
}

// becomesRecursive reports whether a direct pin becomes recursive.
func becomesRecursive(stored []byte, pin clusterapi.Pin) (bool, error) {
	old, err := decodeStored(stored)
	if err != nil {
		return false, err
	}
	return old.Mode == clusterapi.PinModeDirect && pin.Mode != clusterapi.PinModeDirect, nil
}

// settle sets the size of a pin charged to an account, or removes the pin if the size exceeds the
// quota.
func (a *batchApplier) settle(op *Op, s *slot) (byte, error) {
	held, err := a.charges(op.Pin.Cid)
	if err != nil {
		return 0, err
	}
	open := slices.IndexFunc(held, func(c StoredCharge) bool { return !c.Settled })
	if s.value == nil || open < 0 {
		return resultNotFound, nil
	}
	account, err := a.account(held[open].Account)
	if err != nil {
		return 0, err
	}
	if account.checkLimits(0, op.Bytes, true) != resultOK {
		_, err := a.remove(new(UnpinOp(op.Pin.Cid)), s)
		return resultOverBytes, err
	}
	held[open].Bytes = op.Bytes
	held[open].Settled = true
	return resultOK, a.setCharges(op.Pin.Cid, held...)
}

// setCharges charges a pin to exactly these accounts.
func (a *batchApplier) setCharges(c clusterapi.Cid, next ...StoredCharge) error {
	before, err := a.charges(c)
	if err != nil || len(before) == 0 && len(next) == 0 {
		return err
	}
	sums := make(map[string]Account)
	for _, held := range before {
		account, err := a.account(held.Account)
		if err != nil {
			return err
		}
		if account.Pins == 0 || account.Bytes < held.Bytes {
			return fmt.Errorf("%w: pin %s does not count for account %s", ErrCorrupt, c, held.Account)
		}
		account.Pins--
		account.Bytes -= held.Bytes
		sums[held.Account] = account
	}
	var charges, open []byte
	for _, now := range next {
		account, known := sums[now.Account]
		if !known {
			account, err = a.account(now.Account)
			if err != nil {
				return err
			}
		}
		account.Pins++
		account.Bytes += now.Bytes
		sums[now.Account] = account
		charges = append(charges, now.encode()...)
		if !now.Settled {
			open = []byte{}
		}
	}
	for name, account := range sums {
		stored := account.encode()
		if account.Pins == 0 {
			stored = nil
		}
		if err := a.set(accountKey(name), stored); err != nil {
			return err
		}
	}
	if err := a.set(chargeKey(c), charges); err != nil {
		return err
	}
	return a.set(unsettledKey(c), open)
}

// set sets the value of a key; nil deletes it.
func (a *batchApplier) set(key, value []byte) error {
	s, err := a.slot(key)
	if err != nil {
		return err
	}
	a.change(s, version{value: value, touched: true})
	return nil
}

// charges returns the accounts that a pin is charged to.
func (a *batchApplier) charges(c clusterapi.Cid) ([]StoredCharge, error) {
	s, err := a.slot(chargeKey(c))
	if err != nil || s.value == nil {
		return nil, err
	}
	return decodeStoredCharges(s.value)
}

func (a *batchApplier) account(name string) (Account, error) {
	s, err := a.slot(accountKey(name))
	if err != nil || s.value == nil {
		return Account{}, err
	}
	return decodeAccount(s.value)
}

// Account returns the usage of an account, the zero value if it is unknown.
func (s *Store) Account(name string) (Account, error) {
	stored, err := s.lookUp(s.db, accountKey(name))
	if err != nil || stored == nil {
		return Account{}, err
	}
	return decodeAccount(stored)
}

// Charges returns the accounts that a pin is charged to.
func (s *Store) Charges(ctx context.Context, c clusterapi.Cid) ([]StoredCharge, error) {
	stored, err := s.lookUp(s.sourceFor(ctx), chargeKey(c))
	if err != nil || stored == nil {
		return nil, err
	}
	return decodeStoredCharges(stored)
}

// Unsettled returns up to limit CIDs, in byte order, whose pins are charged to an account but have
// no known size yet. The list starts after the given CID, or at the beginning for CidUndef.
func (s *Store) Unsettled(ctx context.Context, after clusterapi.Cid,
	limit int) ([]clusterapi.Cid, error) {
	from := []byte{keyUnsettled}
	if after.Defined() {
		from = append(unsettledKey(after), 0)
	}
	return s.firstCids(ctx, between(from, []byte{keyUnsettled + 1}), 1, limit)
}

// WithKnownSize returns the pin operation with the exact size of its content, so that the
// committing peer need not measure it. The size is not encoded; it only serves to compute the
// operation's Charge.
func (o Op) WithKnownSize(bytes uint64) Op {
	o.knownSize = &bytes
	return o
}

// KnownSize returns the size set by WithKnownSize.
func (o Op) KnownSize() (bytes uint64, known bool) {
	if o.knownSize == nil {
		return 0, false
	}
	return *o.knownSize, true
}
