package pinset

import (
	"encoding/binary"
	"errors"
	"fmt"
	"math"
	"unicode/utf8"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"
)

// A pin may count toward the pin and byte quotas of accounts. It stays charged to the account that
// created it until the pin is removed. A pin claimed by several owners is charged to each owner's
// account, see Claim. Pins without an account have no record here.
//
// The keys are
//
//	'a', account  usage and limits of the account: an Account
//	'c', CID      the accounts that the pin is charged to: one StoredCharge or more
//	'u', CID      no value; the size of the pin is not known yet

// Charge names the account that a new pin is charged to. It adds no account to an existing pin,
// unless that pin changes from direct to recursive or the operation recounts (see [Op.Recounts]).
type Charge struct {
	Account string
	// MaxPins and MaxBytes are the account's limits; 0 means none.
	MaxPins, MaxBytes uint64
	// Bytes is the size of the pin. If it is not Known, the pin counts with 0 bytes until OpSettle.
	Bytes uint64
	Known bool
}

func (c Charge) check(kind OpKind) error {
	switch {
	case kind != OpPin:
		return fmt.Errorf("account of an operation of kind %d", kind)
	case c.Account == "" || len(c.Account) > MaxKeyBytes || !utf8.ValidString(c.Account):
		return fmt.Errorf("%q is not a valid account", c.Account)
	case c.Known && c.Bytes == math.MaxUint64:
		return errors.New("size out of range")
	default:
		return nil
	}
}

func (c Charge) encode() []byte {
	b := appendBytes(nil, []byte(c.Account))
	b = binary.AppendUvarint(b, c.MaxPins)
	b = binary.AppendUvarint(b, c.MaxBytes)
	if !c.Known {
		return append(b, 0)
	}
	return binary.AppendUvarint(b, c.Bytes+1)
}

func decodeCharge(b []byte, kind OpKind) (*Charge, error) {
	r := newReader(b)
	c := Charge{Account: string(r.Bytes()), MaxPins: r.Uvarint(), MaxBytes: r.Uvarint()}
	if n := r.Uvarint(); n > 0 {
		c.Bytes = n - 1
		c.Known = true
	}
	if err := r.End(); err != nil {
		return nil, fmt.Errorf("charge: %w", err)
	}
	if err := c.check(kind); err != nil {
		return nil, fmt.Errorf("%w: %w", ErrCorrupt, err)
	}
	return &c, nil
}

// stored converts the charge to the form that is stored for its pin.
func (c Charge) stored(settled bool) StoredCharge {
	n := StoredCharge{Account: c.Account, Settled: settled}
	if c.Known {
		n.Bytes = c.Bytes
	}
	return n
}

// Account is the usage of an account, with the limits of the latest pin charged to it.
type Account struct {
	Pins, Bytes       uint64
	MaxPins, MaxBytes uint64
}

func accountKey(name string) []byte { return append([]byte{keyAccount}, name...) }

func (a Account) encode() []byte {
	var b []byte
	for _, n := range []uint64{a.Pins, a.Bytes, a.MaxPins, a.MaxBytes} {
		b = binary.AppendUvarint(b, n)
	}
	return b
}

func decodeAccount(b []byte) (a Account, err error) {
	r := newReader(b)
	for _, n := range []*uint64{&a.Pins, &a.Bytes, &a.MaxPins, &a.MaxBytes} {
		*n = r.Uvarint()
	}
	if err := r.End(); err != nil {
		return a, fmt.Errorf("decode account: %w", err)
	}
	return a, nil
}

// checkLimits returns resultOK if the account's quota allows the given additional pins and bytes,
// and otherwise the result code of the exceeded limit.
func (a Account) checkLimits(pins, bytes uint64, known bool) byte {
	switch {
	case pins > 0 && a.MaxPins > 0 && a.Pins >= a.MaxPins:
		return resultOverPins
	case a.MaxBytes == 0:
		return resultOK
	case bytes > 0 && (a.Bytes > a.MaxBytes || bytes > a.MaxBytes-a.Bytes):
		return resultOverBytes
	case pins > 0 && !known && a.Bytes >= a.MaxBytes:
		return resultOverBytes
	default:
		return resultOK
	}
}

// StoredCharge names an account that a pin is charged to, with the pin's size if that is known.
type StoredCharge struct {
	Account string
	Bytes   uint64
	Settled bool
}

func chargeKey(c clusterapi.Cid) []byte    { return append([]byte{keyCharge}, c.Bytes()...) }
func unsettledKey(c clusterapi.Cid) []byte { return append([]byte{keyUnsettled}, c.Bytes()...) }

func (c StoredCharge) encode() []byte {
	b := appendBytes(nil, []byte(c.Account))
	if !c.Settled {
		return append(b, 0)
	}
	return binary.AppendUvarint(b, c.Bytes+1)
}

func decodeStoredCharges(b []byte) (all []StoredCharge, err error) {
	r := newReader(b)
	for len(r.Rest) > 0 {
		c := StoredCharge{Account: string(r.Bytes())}
		if n := r.Uvarint(); n > 0 {
			c.Bytes = n - 1
			c.Settled = true
		}
		all = append(all, c)
	}
	if err := r.End(); err != nil {
		return nil, fmt.Errorf("decode accounts of a pin: %w", err)
	}
	return all, nil
}

// chargeSum checks in one pass that the usage of a snapshot's accounts equals the sum of the
// snapshot's charges.
type chargeSum struct {
	accounts, charges Account // totals of the account records, and of the pins' charges
	open, unsettled   uint64
}

func (s *chargeSum) add(key, value []byte) error {
	switch key[0] {
	case keyAccount:
		a, err := decodeAccount(value)
		if err != nil {
			return err
		}
		s.accounts.Pins += a.Pins
		s.accounts.Bytes += a.Bytes
		return nil
	case keyCharge:
		all, err := decodeStoredCharges(value)
		if err != nil {
			return err
		}
		for _, c := range all {
			s.charges.Pins++
			s.charges.Bytes += c.Bytes
			if !c.Settled {
				s.open++
			}
		}
		return nil
	default:
		s.unsettled++
		return nil
	}
}

func (s *chargeSum) check() error {
	if s.accounts != s.charges || s.open != s.unsettled {
		return fmt.Errorf("%w: the accounts of the snapshot do not match its pins", ErrCorrupt)
	}
	return nil
}
