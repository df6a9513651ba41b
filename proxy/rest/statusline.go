package rest

import (
	"cmp"
	"encoding/json"
	"maps"
	"slices"
	"strconv"
	"time"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"

	"github.com/underlay/underlay/peer/pins/pinstatus"
)

// statusEncoder encodes the status of pins faster than encoding/json. Most of each line describes
// the peers, and is the same in all lines. The zero value is ready.
type statusEncoder struct {
	b     []byte
	err   error                  // first error in this line
	peers map[string]encodedPeer // by peer ID
}

// encodedPeer is the encoded description of a peer.
type encodedPeer struct {
	of   clusterapi.PinInfoShort
	text []byte
}

// line returns the JSON line of a status. It is valid until the next call.
func (e *statusEncoder) line(s pinstatus.Status) ([]byte, error) {
	e.b = e.b[:0]
	e.err = nil
	if s.Cid.Defined() {
		e.text(`{"cid":`, s.Cid.String())
	} else {
		e.value(`{"cid":`, s.Cid)
	}
	e.text(`,"name":`, s.Name)
	e.value(`,"allocations":`, s.Allocations)
	e.value(`,"origins":`, s.Origins)
	e.time(`,"created":`, s.Created)
	e.value(`,"metadata":`, s.Metadata)
	if s.Minimum > len(s.Allocations) { // otherwise the line is that of IPFS Cluster
		e.value(`,"minimum":`, s.Minimum)
	}
	if s.PeerMap == nil {
		return append(e.b, `,"peer_map":null}`+"\n"...), e.err
	}
	e.b = append(e.b, `,"peer_map":{`...)
	for i, id := range slices.Sorted(maps.Keys(s.PeerMap)) {
		if i > 0 {
			e.b = append(e.b, ',')
		}
		info := s.PeerMap[id]
		e.peer(id, info)
		e.text(`,"status":`, info.Status.String())
		e.time(`,"timestamp":`, info.TS)
		e.text(`,"error":`, info.Error)
		e.b = strconv.AppendInt(append(e.b, `,"attempt_count":`...), int64(info.AttemptCount), 10)
		e.b = strconv.AppendBool(append(e.b, `,"priority_pin":`...), info.PriorityPin)
		if fetched, ok := s.Progress[id]; ok {
			e.value(`,"progress":`, fetched)
		}
		e.b = append(e.b, '}')
	}
	e.b = append(e.b, "}}\n"...)
	return e.b, e.err
}

// peer appends the ID and the description of a peer, up to its status.
func (e *statusEncoder) peer(id string, info clusterapi.PinInfoShort) {
	if known, ok := e.peers[id]; ok && known.fits(info) {
		e.b = append(e.b, known.text...)
		return
	}
	begin := len(e.b)
	e.text("", id)
	e.text(`:{"peername":`, info.PeerName)
	if info.IPFS != "" {
		e.value(`,"ipfs_peer_id":`, info.IPFS)
	}
	if len(info.IPFSAddresses) > 0 {
		e.value(`,"ipfs_peer_addresses":`, info.IPFSAddresses)
	}
	if e.peers == nil {
		e.peers = make(map[string]encodedPeer)
	}
	e.peers[id] = encodedPeer{info, slices.Clone(e.b[begin:])}
}

// fits reports whether the description is still correct. It compares the address slices by
// identity, not by content.
func (p encodedPeer) fits(info clusterapi.PinInfoShort) bool {
	same := len(p.of.IPFSAddresses) == len(info.IPFSAddresses) &&
		(len(info.IPFSAddresses) == 0 || &p.of.IPFSAddresses[0] == &info.IPFSAddresses[0])
	return same && p.of.PeerName == info.PeerName && p.of.IPFS == info.IPFS
}

// value appends a prefix and the JSON of v.
func (e *statusEncoder) value(prefix string, v any) {
	encoded, err := json.Marshal(v)
	e.b = append(append(e.b, prefix...), encoded...)
	e.err = cmp.Or(e.err, err)
}

// text is a fast path of value for strings.
func (e *statusEncoder) text(prefix, s string) {
	for _, c := range []byte(s) {
		if c < 0x20 || c >= 0x7f || c == '"' || c == '\\' || c == '<' || c == '>' || c == '&' {
			e.value(prefix, s) // it may need escapes
			return
		}
	}
	e.b = append(append(e.b, prefix...), '"')
	e.b = append(append(e.b, s...), '"')
}

// time is a fast path of value for times.
func (e *statusEncoder) time(prefix string, t time.Time) {
	b, err := t.AppendText(append(append(e.b, prefix...), '"'))
	e.err = cmp.Or(e.err, err)
	if err == nil {
		e.b = append(b, '"')
	}
}
