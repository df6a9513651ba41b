package rest

import (
	"cmp"
	"encoding/json"
	"maps"
	"slices"
	"strconv"

	"github.com/ipfs-cluster/ipfs-cluster/api"

	"github.com/underlay/underlay/internal/pinstatus"
)

// statusLines encodes the status of pins faster than encoding/json. Most of each line describes the
// peers, and is the same in all lines.
type statusLines struct {
	selves map[string]statusSelf // by peer ID
}

func newStatusLines() *statusLines { return &statusLines{selves: make(map[string]statusSelf)} }

// statusSelf is the encoded description of a peer.
type statusSelf struct {
	of   api.PinInfoShort
	text []byte
}

// statusLine is the status of one pin.
type statusLine struct {
	*statusLines
	pinstatus.Status
}

// MarshalJSON implements json.Marshaler.
func (l statusLine) MarshalJSON() ([]byte, error) { return l.appendLine(nil) }

// appendLine implements lineAppender.
func (l statusLine) appendLine(b []byte) ([]byte, error) {
	e := encoder{b: b}
	e.add(`{"cid":`, l.Cid).add(`,"name":`, l.Name).add(`,"allocations":`, l.Allocations)
	e.add(`,"origins":`, l.Origins).add(`,"created":`, l.Created).add(`,"metadata":`, l.Metadata)
	if l.PeerMap == nil {
		return append(e.b, `,"peer_map":null}`+"\n"...), e.err
	}
	e.b = append(e.b, `,"peer_map":{`...)
	for i, id := range slices.Sorted(maps.Keys(l.PeerMap)) {
		if i > 0 {
			e.b = append(e.b, ',')
		}
		info := l.PeerMap[id]
		l.addSelf(&e, id, info)
		e.add(`,"status":`, info.Status).add(`,"timestamp":`, info.TS).add(`,"error":`, info.Error)
		e.b = strconv.AppendInt(append(e.b, `,"attempt_count":`...), int64(info.AttemptCount), 10)
		e.b = strconv.AppendBool(append(e.b, `,"priority_pin":`...), info.PriorityPin)
		if fetched, ok := l.Progress[id]; ok {
			e.add(`,"progress":`, fetched)
		}
		e.b = append(e.b, '}')
	}
	return append(e.b, "}}\n"...), e.err
}

// addSelf adds the ID and the description of a peer, up to its status.
func (l *statusLines) addSelf(e *encoder, id string, info api.PinInfoShort) {
	if known, ok := l.selves[id]; ok && known.fits(info) {
		e.b = append(e.b, known.text...)
		return
	}
	begin := len(e.b)
	e.add("", id).add(`:{"peername":`, info.PeerName)
	if info.IPFS != "" {
		e.add(`,"ipfs_peer_id":`, info.IPFS)
	}
	if len(info.IPFSAddresses) > 0 {
		e.add(`,"ipfs_peer_addresses":`, info.IPFSAddresses)
	}
	l.selves[id] = statusSelf{info, slices.Clone(e.b[begin:])}
}

// fits reports whether the description is still correct. It compares addresses by their place in
// memory.
func (s statusSelf) fits(info api.PinInfoShort) bool {
	same := len(s.of.IPFSAddresses) == len(info.IPFSAddresses) &&
		(len(info.IPFSAddresses) == 0 || &s.of.IPFSAddresses[0] == &info.IPFSAddresses[0])
	return same && s.of.PeerName == info.PeerName && s.of.IPFS == info.IPFS
}

// encoder appends JSON to a buffer, and keeps its first error.
type encoder struct {
	b   []byte
	err error
}

// add appends a prefix and the JSON of v. It has fast paths for the most frequent types.
func (e *encoder) add(prefix string, v any) *encoder {
	e.b = append(e.b, prefix...)
	text, plain := "", false
	switch v := v.(type) {
	case string:
		text, plain = v, plainText(v)
	case api.Cid:
		text, plain = v.String(), v.Defined()
	case api.TrackerStatus:
		text, plain = v.String(), true
	}
	if plain {
		e.b = append(append(append(e.b, '"'), text...), '"')
		return e
	}
	encoded, err := json.Marshal(v)
	e.b, e.err = append(e.b, encoded...), cmp.Or(e.err, err)
	return e
}

// plainText reports whether a string needs no escapes in JSON.
func plainText(s string) bool {
	for _, c := range []byte(s) {
		if c < 0x20 || c >= 0x7f || c == '"' || c == '\\' || c == '<' || c == '>' || c == '&' {
			return false
		}
	}
	return true
}
