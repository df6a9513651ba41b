package pinset

import (
	"encoding/binary"
	"fmt"
	"slices"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"
	"google.golang.org/protobuf/encoding/protowire"
)

// Layout describes the blocks of a pin, for choosing its holders and for fetching them.
type Layout struct {
	Bytes uint64 // approximate size of the pin's distinct blocks; 0: unknown
	// Family is the same for pins that share most of their blocks, such as the versions of a website;
	// empty: none.
	Family string
	// Previous, if defined, is the CID of the content's previous version. Holders of that version
	// fetch only the difference.
	Previous clusterapi.Cid
}

// Copies says whether a claim's number of copies is the cluster's default or the owner's choice.
// Its values are part of the log format.
type Copies byte

const (
	// UnknownCopies marks the claims that releases before 0.4 have stored.
	UnknownCopies Copies = 0
	// DefaultCopies marks a claim that follows the cluster's default number of copies. The claim
	// stores the default as of the pin's last change.
	DefaultCopies Copies = 1
	// OwnCopies marks a claim whose owner has chosen the number of copies.
	OwnCopies Copies = 2
)

// WithCopies returns the entry after calling change on each claim. The callback should set only the
// number of copies, because WithCopies does not update the pin's charges.
func (e Entry) WithCopies(change func(*Claim)) Entry {
	claims := slices.Clone(e.Claims)
	for i := range claims {
		change(&claims[i])
	}
	next := e.withClaims(claims)
	next.recount = e.recount
	return next
}

// The layout is in a field of a pin's protobuf form that releases before 0.4 do not know. They
// store it unchanged, and leave it out when they change the pin. It is
//
//	uvarint bytes
//	uvarint length, family
//	uvarint length, one byte of Copies for each claim
//	uvarint length, CID of the previous version; left out if there is none
//
// Later releases may append to it.
const layoutField protowire.Number = 101

// appendLayout appends a layout and the claims' Copies to the protobuf form of their pin. It
// appends nothing if all of them are zero.
func appendLayout(proto []byte, l Layout, claims []Claim) []byte {
	copies := make([]byte, len(claims))
	known := l != Layout{}
	for i, c := range claims {
		copies[i] = byte(c.Copies)
		known = known || c.Copies != UnknownCopies
	}
	if !known {
		return proto
	}
	b := appendBytes(binary.AppendUvarint(nil, l.Bytes), []byte(l.Family))
	b = appendBytes(b, copies)
	if l.Previous.Defined() {
		b = appendBytes(b, l.Previous.Bytes())
	}
	proto = protowire.AppendTag(proto, layoutField, protowire.BytesType)
	return protowire.AppendBytes(proto, b)
}

// decodeLayout reads the layout field. It also returns the Copies of the claims.
func decodeLayout(field []byte) (l Layout, copies []byte, err error) {
	r := newReader(field)
	l.Bytes = r.Uvarint()
	l.Family = string(r.Bytes())
	copies = r.Bytes()
	if r.Err != nil {
		return Layout{}, nil, fmt.Errorf("layout: %w", r.Err)
	}
	// Previous stays undefined if the field has no valid CID.
	l.Previous, _ = clusterapi.CastCid(r.Bytes())
	return l, copies, nil
}
