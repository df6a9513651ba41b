package pinset

import (
	"encoding/binary"
	"fmt"
	"math"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"
	"github.com/libp2p/go-libp2p/core/peer"
)

// A pin in a log entry is the protobuf form of ipfs-cluster's library, plus the fields that this
// form loses:
//
//	uvarint length, protobuf
//	uvarint type
//	uvarint mode
//	uvarint count, then for each user allocation: uvarint length, peer ID
//
// The protobuf derives the mode from MaxDepth, turns an unset type into a bad one and drops user
// allocations. Claims and the layout are in the protobuf (claim.go, layout.go). Times keep whole
// seconds only.

// encodePin encodes the pin of an operation for a log entry. Errors match ErrInvalid.
func encodePin(o Op) ([]byte, error) {
	p, claims := o.Pin, o.claims
	if err := checkPin(p); err != nil {
		return nil, err
	}
	proto, err := p.ProtoMarshal()
	if err != nil {
		return nil, fmt.Errorf("%w: encode pin %s: %w", ErrInvalid, p.Cid, err)
	}
	proto, err = appendClaims(proto, claims)
	if err != nil {
		return nil, err
	}
	if len(claims) == 0 {
		claims = []Claim{{Copies: o.impliedCopies}}
	}
	proto = appendLayout(proto, o.layout, claims)
	b := make([]byte, 0, len(proto)+8)
	b = appendBytes(b, proto)
	b = binary.AppendUvarint(b, uint64(p.Type))
	b = binary.AppendUvarint(b, uint64(p.Mode))
	b = binary.AppendUvarint(b, uint64(len(p.UserAllocations)))
	for _, id := range p.UserAllocations {
		b = appendBytes(b, []byte(id))
	}
	// A pin that cannot be decoded must never reach the log, because it would stop every peer at the
	// same entry.
	if _, err := decodePin(b); err != nil {
		return nil, fmt.Errorf("%w: pin %s cannot be encoded: %w", ErrInvalid, p.Cid, err)
	}
	return b, nil
}

// checkPin refuses values that the protobuf form would change silently.
func checkPin(p clusterapi.Pin) error {
	if !p.Cid.Defined() {
		return fmt.Errorf("%w: pin without CID", ErrInvalid)
	}
	for _, n := range []int{p.ReplicationFactorMin, p.ReplicationFactorMax, int(p.MaxDepth)} {
		if n < math.MinInt32 || n > math.MaxInt32 {
			return fmt.Errorf("%w: pin %s: %d is out of range", ErrInvalid, p.Cid, n)
		}
	}
	if p.Mode < 0 {
		return fmt.Errorf("%w: pin %s: mode %d", ErrInvalid, p.Cid, p.Mode)
	}
	for _, o := range p.Origins {
		if o.Value() == nil {
			return fmt.Errorf("%w: pin %s: empty origin", ErrInvalid, p.Cid)
		}
	}
	return nil
}

// decodePin decodes a pin. The result shares no memory with b. Errors match ErrCorrupt.
func decodePin(b []byte) (clusterapi.Pin, error) {
	var p clusterapi.Pin
	r := newReader(b)
	proto := r.Bytes()
	typ := r.Uvarint()
	mode := r.Uvarint()
	count := r.Count(1)
	var users []peer.ID
	for range count {
		id, err := peer.IDFromBytes(r.Bytes())
		if err != nil && r.Err == nil {
			return clusterapi.Pin{}, fmt.Errorf("%w: user allocation: %w", ErrCorrupt, err)
		}
		users = append(users, id)
	}
	if err := r.End(); err != nil {
		return clusterapi.Pin{}, fmt.Errorf("decode pin: %w", err)
	}
	if mode > math.MaxInt32 {
		return clusterapi.Pin{}, fmt.Errorf("decode pin: %w: mode %d", ErrCorrupt, mode)
	}
	if err := p.ProtoUnmarshal(proto); err != nil {
		return clusterapi.Pin{}, fmt.Errorf("decode pin: %w: %w", ErrCorrupt, err)
	}
	if !p.Cid.Defined() {
		return clusterapi.Pin{}, fmt.Errorf("decode pin: %w: no CID", ErrCorrupt)
	}
	p.Type = clusterapi.PinType(typ)
	p.Mode = clusterapi.PinMode(mode)
	p.UserAllocations = users
	// ipfs-cluster's decoder returns local times. Convert them to UTC, so that peers in different
	// time zones print the pin alike.
	if !p.ExpireAt.IsZero() {
		p.ExpireAt = p.ExpireAt.UTC()
	}
	if !p.Timestamp.IsZero() {
		p.Timestamp = p.Timestamp.UTC()
	}
	return p, nil
}

// appendStored appends a stored pin or value: its revision as uvarint, then the data as in the log
// entry that wrote it. The revision is the index of that entry.
func appendStored(b []byte, revision uint64, data []byte) []byte {
	return append(binary.AppendUvarint(b, revision), data...)
}

// splitStored is the inverse of appendStored.
func splitStored(b []byte) (revision uint64, data []byte, err error) {
	r := newReader(b)
	revision = r.Uvarint()
	return revision, r.Rest, r.Err
}

// decodeStored decodes a stored pin without its claims.
func decodeStored(b []byte) (clusterapi.Pin, error) {
	_, data, err := splitStored(b)
	if err != nil {
		return clusterapi.Pin{}, fmt.Errorf("decode pin: %w", err)
	}
	return decodePin(data)
}
