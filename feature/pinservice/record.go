package pinservice

import (
	"bytes"
	"crypto/rand"
	"encoding/binary"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"strconv"
	"time"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"

	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/consensus/authz"
	"github.com/underlay/underlay/consensus/pinset"
)

// Keys of the replicated values. The state machine reads them too, for its request index.
const (
	recordSpace = pinset.RequestKeys
	indexSpace  = pinset.RequestCidKeys
	markerSpace = pinset.RequestMarkerKeys // see settle
)

// Pin is the requested pin.
type Pin struct {
	Cid     clusterapi.Cid         `json:"cid"`
	Name    string                 `json:"name,omitempty"`
	Origins []clusterapi.Multiaddr `json:"origins,omitempty"`
	Meta    map[string]string      `json:"meta,omitempty"`
}

// requestID is the unique creation time of a request, and a random secret.
type requestID struct {
	time   int64 // microseconds since 1970
	secret [8]byte
}

func newRequestID(now time.Time) requestID {
	id := requestID{time: now.UnixMicro()}
	_, _ = rand.Read(id.secret[:]) // never returns an error
	return id
}

// requestIDLen is the length of an encoded identifier.
const requestIDLen = 16 + 2*len(requestID{}.secret)

func (id requestID) String() string { return fmt.Sprintf("%016x%x", uint64(id.time), id.secret) }

func parseRequestID(s string) (id requestID, ok bool) {
	raw, err := hex.DecodeString(s)
	if err != nil || len(s) != requestIDLen {
		return id, false
	}
	id = requestID{int64(binary.BigEndian.Uint64(raw)), [8]byte(raw[8:])}
	return id, id.time >= 0 && id.String() == s // refuses upper case
}

// timeKey returns the form of a time in keys.
func timeKey(micros int64) string { return fmt.Sprintf("%016x", ^uint64(micros)) }

func parseTimeKey(s string) (micros int64, err error) {
	n, err := strconv.ParseUint(s, 16, 64)
	if err != nil {
		return 0, fmt.Errorf("%w: time %q of a request: %w", consensus.ErrCorrupt, s, err)
	}
	return int64(^n), nil
}

// request is one request to pin.
type request struct {
	id      requestID
	account string // the request's owner; see authz.Owner.May
	pin     Pin
}

func (r request) key() string      { return recordSpace + timeKey(r.id.time) }
func (r request) indexKey() string { return indexKeys(r.pin.Cid) + timeKey(r.id.time) }

// indexKeys returns the prefix of the index entries of a CID.
func indexKeys(c clusterapi.Cid) string { return indexSpace + c.String() + "/" }

func markerKey(c clusterapi.Cid) string { return markerSpace + c.String() }

// recordRest is the part of a record that is only decoded when it is needed.
type recordRest struct {
	Origins []clusterapi.Multiaddr `json:"origins,omitempty"`
	Meta    map[string]string      `json:"meta,omitempty"`
	Account *string                `json:"account,omitempty"` // absent in records of releases before 0.3
}

// encode returns the record of a request, see pinset.SplitRequest.
func (r request) encode() ([]byte, error) {
	b := append([]byte{pinset.RequestVersion}, r.id.secret[:]...)
	for _, field := range [][]byte{r.pin.Cid.Bytes(), []byte(r.pin.Name)} {
		b = append(binary.AppendUvarint(b, uint64(len(field))), field...)
	}
	more := recordRest{Origins: r.pin.Origins, Meta: r.pin.Meta}
	if r.account != authz.Anybody {
		more.Account = &r.account
	}
	rest, err := encodeJSON(more)
	if err != nil {
		return nil, fmt.Errorf("encode request for %s: %w", r.pin.Cid, err)
	}
	return append(b, rest...), nil
}

// encodeJSON encodes v the way records do, without HTML escaping.
func encodeJSON(v any) ([]byte, error) {
	var out bytes.Buffer
	encoder := json.NewEncoder(&out)
	encoder.SetEscapeHTML(false)
	err := encoder.Encode(v)
	return out.Bytes(), err
}

// record is a stored request whose JSON part is not decoded yet, or a plain claim (plain.go).
type record struct {
	request
	rest     []byte
	revision uint64
	claimed  time.Time // the creation time of a plain claim; zero for a stored request
}

func (r record) isPlain() bool { return !r.claimed.IsZero() }

func (r record) created() time.Time {
	if r.isPlain() {
		return r.claimed
	}
	return time.UnixMicro(r.id.time).UTC()
}

// shown returns the ID and the creation time for clients. The time has its full precision.
func (r record) shown() (id, created string) {
	if r.isPlain() {
		return r.pin.Cid.String(), r.created().Format("2006-01-02T15:04:05.000000000Z")
	}
	return r.id.String(), r.created().Format("2006-01-02T15:04:05.000000Z")
}

func decodeRecord(v pinset.Value) (record, error) {
	r, err := splitRecord(v)
	if err != nil {
		return record{}, fmt.Errorf("decode request %s: %w", v.Key, err)
	}
	return r, nil
}

func splitRecord(v pinset.Value) (r record, err error) {
	r.revision = v.Revision
	r.id.time, err = parseTimeKey(v.Key[len(recordSpace):])
	if err != nil {
		return r, err
	}
	stored, err := pinset.SplitRequest(v.Data)
	r.id.secret, r.pin.Cid, r.pin.Name, r.rest = stored.Secret, stored.Cid, stored.Name, stored.Rest
	return r, err
}

// decodeRest returns the record with its JSON part decoded.
func (r record) decodeRest() (record, error) {
	if r.isPlain() {
		return r, nil
	}
	var rest recordRest
	if err := json.Unmarshal(r.rest, &rest); err != nil {
		return r, fmt.Errorf("decode request %s: %w: %w", r.id, consensus.ErrCorrupt, err)
	}
	r.pin.Origins = rest.Origins
	r.pin.Meta = rest.Meta
	r.account = authz.Anybody
	if rest.Account != nil {
		r.account = *rest.Account
	}
	return r, nil
}
