package pinset

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"
	"google.golang.org/protobuf/encoding/protowire"

	"github.com/underlay/underlay/consensus/pinmerge"
)

// Claim is one owner's request to keep a CID pinned. The content is held as its strictest claim
// requires, until the last claim is gone.
type Claim struct {
	// Owner is empty for the cluster itself.
	Owner string `json:"Owner"`
	// Account is the account that the claim is charged to; empty: none.
	Account string `json:"Account"`
	// Pin has the owner's options, without holders.
	Pin    clusterapi.Pin `json:"Pin"`
	Copies Copies         `json:"Copies"`
}

// Entry is a pin with its claims. Its methods return changed copies. [Entry.Op] stores it with a
// compare-and-swap on Revision.
type Entry struct {
	Cid clusterapi.Cid
	// Pin is the pin that results from the claims. It is undefined if there are none.
	Pin      clusterapi.Pin
	Claims   []Claim // the cluster's claim first, then the others in order of creation
	Revision uint64  // revision of the stored pin; 0: the CID is not pinned
	Layout

	recount bool // storing the entry updates the pin's charges, see batchApplier.recount
	// impliedCopies keeps the Copies value of a pin that is stored without claims, until
	// withImpliedClaim creates the pin's only claim.
	impliedCopies Copies
}

// PinOf returns the pin with an owner's options, undefined if the owner has no claim.
func (e Entry) PinOf(owner string) clusterapi.Pin { return e.ClaimOf(owner).Pin }

// ClaimOf returns an owner's claim. Its Pin is undefined if there is none.
func (e Entry) ClaimOf(owner string) Claim {
	for _, c := range e.Claims {
		if c.Owner == owner {
			return c
		}
	}
	return Claim{}
}

// SeenBy returns the pin as an owner sees it. If the owner has an unexpired claim, the result has
// that claim's options and the pin's holders.
func (e Entry) SeenBy(owner string, now time.Time) clusterapi.Pin {
	own := e.PinOf(owner)
	if !own.Defined() || own.ExpiredAt(now) {
		return e.Pin
	}
	own.Allocations = e.Pin.Allocations
	if e.Pin.IsPinEverywhere() {
		own.ReplicationFactorMin = e.Pin.ReplicationFactorMin
		own.ReplicationFactorMax = e.Pin.ReplicationFactorMax
	}
	return own
}

// With returns the entry with a claim added. The claim replaces an earlier one of the same owner.
// If its Copies is UnknownCopies, the earlier claim's Copies is kept.
func (e Entry) With(c Claim) Entry {
	claims := slices.Clone(e.Claims)
	switch i := slices.IndexFunc(claims, func(old Claim) bool { return old.Owner == c.Owner }); {
	case i >= 0:
		c.Copies = cmp.Or(c.Copies, claims[i].Copies)
		claims[i] = c
	case c.Owner == "":
		claims = slices.Insert(claims, 0, c)
	default:
		claims = append(claims, c)
	}
	return e.withClaims(claims)
}

// Without returns the entry without the claims for which gone returns true.
func (e Entry) Without(gone func(Claim) bool) Entry {
	return e.withClaims(slices.DeleteFunc(slices.Clone(e.Claims), gone))
}

// WithoutExpired returns the entry without expired claims.
func (e Entry) WithoutExpired(now time.Time) Entry {
	return e.Without(func(c Claim) bool { return c.Pin.ExpiredAt(now) })
}

func (e Entry) withClaims(claims []Claim) Entry {
	counted := func(c Claim) bool { return c.Account != "" }
	shared := len(e.Claims) > 1 || len(claims) > 1
	e.recount = e.recount || shared && (slices.ContainsFunc(e.Claims, counted) ||
		slices.ContainsFunc(claims, counted))
	holders := e.Pin.Allocations
	e.Claims = claims
	e.Pin = clusterapi.Pin{}
	for _, c := range claims {
		e.Pin = pinmerge.Strictest(e.Pin, c.Pin)
	}
	if len(claims) > 0 {
		e.Pin.Allocations = holders
	}
	return e
}

// Op returns the operation that stores the entry.
func (e Entry) Op() Op {
	if len(e.Claims) == 0 {
		return UnpinOp(e.Cid).IfRevision(e.Revision)
	}
	op := PinOp(e.Pin).IfRevision(e.Revision)
	op.recount = e.recount
	op.layout = e.Layout
	if len(e.Claims) > 1 || e.Claims[0].Owner != "" {
		op.claims = e.Claims
	} else {
		op.impliedCopies = e.Claims[0].Copies
	}
	return op
}

// OpsWithCharges returns the operations that store the entry and update the pin's charges,
// regardless of quotas. They belong in one atomic call. An existing charge stays only if its
// account has a claim. Each account in counted gets a charge if it has a claim but no charge yet.
func (e Entry) OpsWithCharges(counted []StoredCharge) []Op {
	e.recount = e.recount || e.Revision > 0 || len(counted) > 0
	op := e.Op()
	if len(counted) == 0 || op.Kind != OpPin {
		return []Op{op}
	}
	ops := make([]Op, len(counted))
	for i, c := range counted {
		ops[i] = op.WithCharge(Charge{Account: c.Account, Bytes: c.Bytes, Known: true})
		// Only the first operation has a condition, because it changes the pin's revision.
		op.hasCondition = false
	}
	return ops
}

// RechargeOps splits an OpPin into two operations that replace an account's charge for the pin.
// drop has the condition of o, and removes the old charge. add stores the pin, and the caller
// attaches the new charge to it. They belong in one atomic call, in this order.
func (o Op) RechargeOps(account string) (drop, add Op) {
	o.recount = true
	drop = o
	add = o
	add.hasCondition = false // applying the operation drop changes the pin's revision
	// The first operation (drop) leaves the account an uncharged claim. Otherwise the account would
	// see an unpin event before the second operation (add).
	kept := Claim{Owner: account}
	drop.charge = nil
	drop.claims = nil
	for _, c := range o.claims {
		if c.payer() == account {
			kept.Pin = pinmerge.Strictest(kept.Pin, c.Pin)
		} else {
			drop.claims = append(drop.claims, c)
		}
	}
	if kept.Pin.Defined() {
		drop.claims = append(drop.claims, kept)
	}
	return drop, add
}

// Claims are in a field of a pin's protobuf form that release 0.1 does not know. That release keeps
// the field unchanged and reads only the resulting pin. Each claim is
//
//	uvarint length, owner
//	uvarint length, account
//	a pin (pin.go)
const claimsField protowire.Number = 100

// appendClaims appends claims to the protobuf form of their pin.
func appendClaims(proto []byte, claims []Claim) ([]byte, error) {
	for _, c := range claims {
		c.Pin.Allocations = nil
		pin, err := encodePin(Op{Pin: c.Pin})
		if err != nil {
			return nil, fmt.Errorf("claim of %q: %w", c.Owner, err)
		}
		b := append(appendBytes(appendBytes(nil, []byte(c.Owner)), []byte(c.Account)), pin...)
		proto = protowire.AppendBytes(protowire.AppendTag(proto, claimsField, protowire.BytesType), b)
	}
	return proto, nil
}

// decodeExtensions reads the claims and the layout of a pin in its log entry form.
func decodeExtensions(pin []byte) (e Entry, err error) {
	r := newReader(pin)
	var copies []byte
	err = eachField(r.Bytes(), func(number protowire.Number, field []byte) (err error) {
		switch number {
		case claimsField:
			var c Claim
			c, err = decodeClaim(field)
			e.Claims = append(e.Claims, c)
		case layoutField:
			e.Layout, copies, err = decodeLayout(field)
		}
		return err
	})
	if err != nil {
		return Entry{}, err
	}
	for i, c := range copies {
		if i < len(e.Claims) {
			e.Claims[i].Copies = Copies(c)
		} else if i == 0 {
			e.impliedCopies = Copies(c)
		}
	}
	return e, nil
}

// eachField calls f with the fields of a protobuf that hold bytes.
func eachField(proto []byte, f func(protowire.Number, []byte) error) error {
	for len(proto) > 0 {
		number, kind, n := protowire.ConsumeTag(proto)
		if n < 0 {
			return fmt.Errorf("%w: claims: %w", ErrCorrupt, protowire.ParseError(n))
		}
		m := protowire.ConsumeFieldValue(number, kind, proto[n:])
		if m < 0 {
			return fmt.Errorf("%w: claims: %w", ErrCorrupt, protowire.ParseError(m))
		}
		if kind == protowire.BytesType {
			field, _ := protowire.ConsumeBytes(proto[n:]) // ConsumeFieldValue has checked the length
			if err := f(number, field); err != nil {
				return err
			}
		}
		proto = proto[n+m:]
	}
	return nil
}

func decodeClaim(b []byte) (c Claim, err error) {
	r := newReader(b)
	c.Owner = string(r.Bytes())
	c.Account = string(r.Bytes())
	if r.Err != nil {
		return c, fmt.Errorf("claim: %w", r.Err)
	}
	c.Pin, err = decodePin(r.Rest)
	return c, err
}
