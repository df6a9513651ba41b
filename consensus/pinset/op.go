package pinset

import (
	"encoding/binary"
	"fmt"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/underlay/underlay/consensus/space"
)

// OpKind is the kind of an operation. The numbers are part of the log format.
type OpKind byte

const (
	// OpPin adds a pin or replaces the one with the same CID.
	OpPin OpKind = 1
	// OpUnpin removes the pin of a CID. Its result is state.ErrNotFound if there is none.
	OpUnpin OpKind = 2
	// OpSetMember sets the record of a peer.
	OpSetMember OpKind = 3
	// OpDelMember deletes the record of a peer, if there is one.
	OpDelMember OpKind = 4
	// OpSetValue sets the value of a key.
	OpSetValue OpKind = 5
	// OpDelValue deletes the value of a key. Its result is state.ErrNotFound if there is none.
	OpDelValue OpKind = 6
	// OpSettle sets the size of a pin that was charged to an account before its size was known. If the
	// size exceeds the quota, the pin is removed and the result is ErrOverBytes. If the size is
	// already known, the result is state.ErrNotFound.
	OpSettle OpKind = 7
	// OpRequire changes nothing. Its result is ErrConflict if a value, or the set of values with a
	// prefix, has changed since the proposer read it. See require.go. A peer of release 0.4 halts at a
	// log entry with this operation.
	OpRequire OpKind = 8
)

const (
	// flagConditional is the flag in the kind byte that marks an operation with a condition.
	flagConditional = 0x80
	// flagCharged is the flag of a pin charged to an account.
	flagCharged = 0x40
	// flagRecount is the flag of a pin operation that brings the pin's charges in line with its
	// claims, see batchApplier.recount. A peer of release 0.1 halts at a log entry with this flag.
	flagRecount = 0x20
)

// MaxRecordBytes bounds a member record.
const MaxRecordBytes = 4096

// MemberRecord is the cluster's record of a peer, such as its addresses. The state machine does not
// read its content.
type MemberRecord struct {
	ID     peer.ID
	Record []byte
}

// Op is one operation. OpUnpin uses only Pin.Cid, OpDelMember only Member.ID, OpDelValue and
// OpRequire only Value.Key.
type Op struct {
	Kind   OpKind
	Pin    clusterapi.Pin
	Member MemberRecord
	Value  Value
	Bytes  uint64 // size of the pin, for OpSettle

	hasCondition  bool
	revision      uint64
	isPrefix      bool   // the key of this OpRequire is a prefix
	count         uint64 // number of values that a prefix requirement expects
	charge        *Charge
	knownSize     *uint64 // the content's size, if set by WithKnownSize
	claims        []Claim
	layout        Layout
	impliedCopies Copies // the Copies value of the cluster's claim, if the pin has no other claim
	recount       bool
	failure       error  // the error of a FailedOp
	encoded       []byte // Pin and its claims in log entry form; set by decoding
}

// PinOp returns the operation that pins p.
func PinOp(p clusterapi.Pin) Op { return Op{Kind: OpPin, Pin: p} }

// UnpinOp returns the operation that unpins c.
func UnpinOp(c clusterapi.Cid) Op { return Op{Kind: OpUnpin, Pin: clusterapi.Pin{Cid: c}} }

// SettleOp returns the operation that sets the size of the pin of c.
func SettleOp(c clusterapi.Cid, bytes uint64) Op {
	return Op{Kind: OpSettle, Pin: clusterapi.Pin{Cid: c}, Bytes: bytes}
}

// SetMemberOp returns the operation that sets the record of a peer.
func SetMemberOp(id peer.ID, record []byte) Op {
	return Op{Kind: OpSetMember, Member: MemberRecord{ID: id, Record: record}}
}

// DelMemberOp returns the operation that deletes the record of a peer.
func DelMemberOp(id peer.ID) Op { return Op{Kind: OpDelMember, Member: MemberRecord{ID: id}} }

// SetValueOp returns the operation that sets the value of a key.
func SetValueOp(key string, data []byte) Op {
	return Op{Kind: OpSetValue, Value: Value{Key: key, Data: data}}
}

// DelValueOp returns the operation that deletes the value of a key.
func DelValueOp(key string) Op { return Op{Kind: OpDelValue, Value: Value{Key: key}} }

// FailedOp stands in for an operation that could not be built. A call that contains it fails with
// err, and is never proposed.
func FailedOp(err error) Op { return Op{Kind: OpSetValue, failure: err} }

// IfRevision returns o with a condition: o takes effect only if its CID or key has revision n when
// it is applied. 0 means absent. Otherwise its result is ErrConflict. Member records have no
// revisions.
func (o Op) IfRevision(n uint64) Op {
	o.hasCondition = true
	o.revision = n
	return o
}

// ConflictsWith reports whether o is conditional on another revision than n.
func (o Op) ConflictsWith(n uint64) bool { return o.hasCondition && o.revision != n }

// WithCharge returns o, which must be OpPin, with a charge: a new pin counts toward that account's
// quota. Its result is ErrOverPins or ErrOverBytes if it exceeds the account's quota.
func (o Op) WithCharge(c Charge) Op {
	o.charge = &c
	return o
}

// Claims returns the claims that an OpPin stores. The list is empty if the only claim is the
// cluster's.
func (o Op) Claims() []Claim { return o.claims }

// Recounts reports whether the operation may charge an existing pin to another account.
func (o Op) Recounts() bool { return o.recount }

// ChangesPin reports whether the operation pins or unpins.
func (o Op) ChangesPin() bool { return o.Kind == OpPin || o.Kind == OpUnpin }

// Removes reports whether the operation can only make the state smaller.
func (o Op) Removes() bool {
	return o.Kind == OpUnpin || o.Kind == OpDelMember || o.Kind == OpDelValue
}

// Urgent reports whether the operation removes something, or names a value whose space is marked
// urgent in package space. A call with such an operation is accepted on a full disk, because it
// frees space or cannot wait.
func (o Op) Urgent() bool {
	return o.Removes() || o.Value.Key != "" && space.Of(o.Value.Key).Urgent
}

// Leased reports whether the operation changes a value that peers read under a lease, or requires a
// value of a leased space. The commit of such an operation returns only when all peers know that
// value. Requiring a bucket's settings does not count, because every write to the bucket does so.
func (o Op) Leased() bool {
	if o.IsRequirement() {
		return space.Of(o.Value.Key).Leased
	}
	return o.Value.Key != "" && space.IsLeased(o.Value.Key)
}

// hasRevision reports whether operations of this kind can have a condition.
func (k OpKind) hasRevision() bool { return k != OpSetMember && k != OpDelMember }

// payload encodes the operation's content for a log entry.
func (o Op) payload() ([]byte, error) {
	if o.failure != nil {
		return nil, o.failure
	}
	if o.hasCondition && !o.Kind.hasRevision() {
		return nil, fmt.Errorf("%w: condition on kind %d", ErrInvalid, o.Kind)
	}
	if o.charge != nil {
		if err := o.charge.check(o.Kind); err != nil {
			return nil, fmt.Errorf("%w: %w", ErrInvalid, err)
		}
	}
	switch o.Kind {
	case OpPin:
		return encodePin(o)
	case OpSettle:
		if !o.Pin.Cid.Defined() {
			return nil, fmt.Errorf("%w: size without CID", ErrInvalid)
		}
		return appendBytes(binary.AppendUvarint(nil, o.Bytes), o.Pin.Cid.Bytes()), nil
	case OpUnpin:
		if !o.Pin.Cid.Defined() {
			return nil, fmt.Errorf("%w: unpin without CID", ErrInvalid)
		}
		return o.Pin.Cid.Bytes(), nil
	case OpSetMember, OpDelMember:
		if _, err := peer.IDFromBytes([]byte(o.Member.ID)); err != nil {
			return nil, fmt.Errorf("%w: peer ID: %w", ErrInvalid, err)
		}
		b := appendBytes(nil, []byte(o.Member.ID))
		if o.Kind == OpDelMember {
			return b, nil
		}
		if len(o.Member.Record) > MaxRecordBytes {
			return nil, fmt.Errorf("%w: record of %d bytes, at most %d", ErrInvalid, len(o.Member.Record),
				MaxRecordBytes)
		}
		return append(b, o.Member.Record...), nil
	case OpSetValue, OpDelValue:
		if err := o.Value.check(); err != nil {
			return nil, fmt.Errorf("%w: %w", ErrInvalid, err)
		}
		b := appendBytes(nil, []byte(o.Value.Key))
		if o.Kind == OpDelValue {
			return b, nil
		}
		return append(b, o.Value.Data...), nil
	case OpRequire:
		return o.encodeRequire()
	default:
		return nil, fmt.Errorf("%w: kind %d", ErrInvalid, o.Kind)
	}
}
