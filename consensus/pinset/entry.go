package pinset

import (
	"encoding/binary"
	"fmt"
	"slices"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/underlay/underlay/internal/varint"
)

// A log entry holds one or more calls, each with one or more operations:
//
//	version byte, client ID (16 bytes), uvarint sequence,
//	uvarint call count, calls
//
// A call is a flags byte (1: atomic), uvarint operation count, operations. An operation is
//
//	kind byte, of which the high bits are flags (op.go),
//	conditional: uvarint revision,
//	charged: uvarint length, charge (quota.go),
//	uvarint length, payload
//
// The payload is
//
//	pin:           a pin (pin.go)
//	unpin:         the bytes of a CID
//	set member:    uvarint length, peer ID, record
//	delete member: uvarint length, peer ID
//	set value:     uvarint length, key, data
//	delete value:  uvarint length, key
//	settle:        uvarint bytes, uvarint length, the bytes of a CID
//	require:       uvarint length, key, and uvarint count if the key is a prefix
const (
	entryVersion = 1
	flagAtomic   = 1
)

const clientIDLen = 16

// ClientID identifies a proposer of entries. Each start of a peer has a new one.
type ClientID [clientIDLen]byte

// MaxCallBytes bounds the encoded operations of one call. It is well below the log store's limit
// for an entry.
const MaxCallBytes = 8 << 20

type entry struct {
	client ClientID
	seq    uint64
	calls  []entryCall
}

type entryCall struct {
	atomic bool
	ops    []Op
}

// EncodeCall encodes a call for a log entry. If atomic is set, all operations take effect or none.
// Errors match ErrInvalid, except a FailedOp's own error.
func EncodeCall(atomic bool, ops ...Op) ([]byte, error) {
	b := []byte{0}
	if atomic {
		b[0] = flagAtomic
	}
	b = binary.AppendUvarint(b, uint64(len(ops)))
	for _, op := range ops {
		if op.Kind == OpRequire && !atomic {
			return nil, fmt.Errorf("%w: a requirement has no effect outside an atomic call", ErrInvalid)
		}
		payload, err := op.payload()
		if err != nil {
			return nil, err
		}
		b = appendBytes(op.appendHead(b), payload)
	}
	if len(b) > MaxCallBytes {
		return nil, fmt.Errorf("%w: %d bytes in one call, at most %d", ErrInvalid, len(b), MaxCallBytes)
	}
	return b, nil
}

// appendHead appends the operation's kind, flags, revision and charge, which precede its payload.
func (o Op) appendHead(b []byte) []byte {
	kind := byte(o.Kind)
	if o.hasCondition {
		kind |= flagConditional
	}
	if o.charge != nil {
		kind |= flagCharged
	}
	if o.recount {
		kind |= flagRecount
	}
	b = append(b, kind)
	if o.hasCondition {
		b = binary.AppendUvarint(b, o.revision)
	}
	if o.charge != nil {
		b = appendBytes(b, o.charge.encode())
	}
	return b
}

// EncodeEntry joins encoded calls into an entry.
func EncodeEntry(client ClientID, seq uint64, calls ...[]byte) []byte {
	size := 1 + clientIDLen + 2*binary.MaxVarintLen64
	for _, c := range calls {
		size += len(c)
	}
	b := append(make([]byte, 0, size), entryVersion)
	b = append(b, client[:]...)
	b = binary.AppendUvarint(b, seq)
	b = binary.AppendUvarint(b, uint64(len(calls)))
	for _, c := range calls {
		b = append(b, c...)
	}
	return b
}

// CheckEntry returns an error that matches ErrCorrupt if an entry could not be applied. Such an
// entry must never reach the log.
func CheckEntry(data []byte) error {
	_, err := decodeEntry(data)
	return err
}

// IsUrgentEntry reports whether each call of an entry has an urgent operation, see [Op.Urgent].
func IsUrgentEntry(data []byte) bool {
	e, err := decodeEntry(data)
	return err == nil && !slices.ContainsFunc(e.calls, func(call entryCall) bool {
		return !slices.ContainsFunc(call.ops, Op.Urgent)
	})
}

// decodeEntry decodes an entry strictly: every entry that it accepts can be applied and read back.
// The operations alias data. Errors match ErrCorrupt.
func decodeEntry(data []byte) (entry, error) {
	var e entry
	r := newReader(data)
	if v := r.Take(1); r.Err == nil && v[0] != entryVersion {
		return entry{}, fmt.Errorf("decode entry: %w: version %d", ErrCorrupt, v[0])
	}
	copy(e.client[:], r.Take(clientIDLen))
	e.seq = r.Uvarint()
	count := r.Count(2)
	if r.Err == nil && count == 0 {
		r.Fail("no calls")
	}
	for range count {
		call, err := decodeCall(&r)
		if err != nil {
			return entry{}, fmt.Errorf("decode entry: %w", err)
		}
		e.calls = append(e.calls, call)
	}
	if err := r.End(); err != nil {
		return entry{}, fmt.Errorf("decode entry: %w", err)
	}
	return e, nil
}

func decodeCall(r *varint.Reader) (entryCall, error) {
	flags := r.Take(1)
	count := r.Count(2)
	if r.Err == nil && (flags[0] > flagAtomic || count == 0) {
		r.Fail("call of %d operations with flags %x", count, flags[0])
	}
	if r.Err != nil {
		return entryCall{}, r.Err
	}
	call := entryCall{atomic: flags[0] == flagAtomic, ops: make([]Op, 0, count)}
	for i := range count {
		op, err := decodeHead(r)
		payload := r.Bytes()
		if err == nil {
			err = r.Err
		}
		if err == nil {
			err = op.decode(payload)
		}
		if err != nil {
			return entryCall{}, fmt.Errorf("operation %d: %w", i, err)
		}
		call.ops = append(call.ops, op)
	}
	return call, nil
}

// decodeHead decodes an operation's kind, flags, revision and charge, which precede its payload.
func decodeHead(r *varint.Reader) (op Op, err error) {
	kind := r.Take(1)
	if r.Err != nil {
		return op, r.Err
	}
	op.Kind = OpKind(kind[0] &^ (flagConditional | flagCharged | flagRecount))
	op.recount = kind[0]&flagRecount != 0
	if op.recount && op.Kind != OpPin {
		return op, fmt.Errorf("%w: accounts of an operation of kind %d", ErrCorrupt, op.Kind)
	}
	op.hasCondition = kind[0]&flagConditional != 0
	if op.hasCondition {
		op.revision = r.Uvarint()
	}
	if kind[0]&flagCharged != 0 {
		op.charge, err = decodeCharge(r.Bytes(), op.Kind)
	}
	return op, err
}

func (o *Op) decode(payload []byte) (err error) {
	if o.hasCondition && !o.Kind.hasRevision() {
		return fmt.Errorf("%w: condition on kind %d", ErrCorrupt, o.Kind)
	}
	switch o.Kind {
	case OpPin:
		o.encoded = payload
		o.Pin, err = decodePin(payload)
		if err != nil {
			return err
		}
		more, err := decodeExtensions(payload)
		o.claims, o.layout, o.impliedCopies = more.Claims, more.Layout, more.impliedCopies
		return err
	case OpUnpin:
		o.Pin.Cid, err = clusterapi.CastCid(payload)
		if err != nil {
			return fmt.Errorf("%w: CID: %w", ErrCorrupt, err)
		}
		return nil
	case OpSettle:
		r := newReader(payload)
		o.Bytes = r.Uvarint()
		raw := r.Bytes()
		if err := r.End(); err != nil {
			return fmt.Errorf("size: %w", err)
		}
		o.Pin.Cid, err = clusterapi.CastCid(raw)
		if err != nil {
			return fmt.Errorf("%w: CID: %w", ErrCorrupt, err)
		}
		return nil
	case OpSetMember, OpDelMember:
		return o.decodeMember(payload)
	case OpSetValue, OpDelValue:
		return o.decodeValue(payload)
	case OpRequire:
		return o.decodeRequire(payload)
	default:
		return fmt.Errorf("%w: kind %d", ErrCorrupt, o.Kind)
	}
}

func (o *Op) decodeMember(payload []byte) error {
	r := newReader(payload)
	raw := r.Bytes()
	if o.Kind == OpDelMember {
		r.Err = r.End()
	}
	if r.Err != nil {
		return fmt.Errorf("member record: %w", r.Err)
	}
	id, err := peer.IDFromBytes(raw)
	if err != nil {
		return fmt.Errorf("%w: peer ID: %w", ErrCorrupt, err)
	}
	if len(r.Rest) > MaxRecordBytes {
		return fmt.Errorf("%w: record of %d bytes", ErrCorrupt, len(r.Rest))
	}
	o.Member = MemberRecord{ID: id, Record: r.Rest}
	return nil
}

func (o *Op) decodeValue(payload []byte) error {
	r := newReader(payload)
	o.Value.Key = string(r.Bytes())
	if o.Kind == OpDelValue {
		r.Err = r.End()
	}
	if r.Err != nil {
		return fmt.Errorf("value: %w", r.Err)
	}
	o.Value.Data = r.Rest
	if err := o.Value.check(); err != nil {
		return fmt.Errorf("%w: %w", ErrCorrupt, err)
	}
	return nil
}

// describe returns the CID, key or peer ID of the operation, for error messages.
func (o *Op) describe() string {
	switch o.Kind {
	case OpPin, OpUnpin, OpSettle:
		return o.Pin.Cid.String()
	case OpSetValue, OpDelValue, OpRequire:
		return o.Value.Key
	default:
		return o.Member.ID.String()
	}
}

func newReader(b []byte) varint.Reader { return varint.Reader{Rest: b, Corrupt: ErrCorrupt} }

func appendBytes(b, v []byte) []byte {
	return append(binary.AppendUvarint(b, uint64(len(v))), v...)
}
