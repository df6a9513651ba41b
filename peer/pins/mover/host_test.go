package mover

import (
	"maps"
	"time"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/underlay/underlay/peer/pins/placement"
)

// part stands for some blocks. Several pins may have the same part.
type part struct{ size uint64 }

// content is the distinct parts of a pin.
type content []*part

func (c content) size() (bytes uint64) {
	for _, p := range c {
		bytes += p.size
	}
	return bytes
}

// host is a simulated member. Unlike a real one it deletes a copy as soon as it is not listed, so
// only the mover stands between a pin and its loss. Like a real one, it learns only from a walk how
// much that has freed.
type host struct {
	id           peer.ID
	zone         string
	size         uint64
	up, draining bool
	failsQueries bool // it cannot report its missing bytes
	walkEvery    time.Duration

	parts  map[*part]uint64 // the bytes that it has
	users  map[*part]int    // the copies that need a part
	copies map[clusterapi.Cid]content
	whole  map[clusterapi.Cid]bool
	full   map[clusterapi.Cid]bool

	used, received uint64
	// freed is the bytes that it has freed since its last walk, and released the sizes of those pins.
	freed, released uint64
	walked          time.Time
	report          placement.Member
}

func newHost(id peer.ID, zone string, size uint64) *host {
	return &host{id: id, zone: zone, size: size, up: true, walkEvery: 5 * time.Second,
		parts: make(map[*part]uint64), users: make(map[*part]int),
		copies: make(map[clusterapi.Cid]content), whole: make(map[clusterapi.Cid]bool),
		full: make(map[clusterapi.Cid]bool)}
}

func (h *host) freeSpace() uint64 { return h.size - min(h.size, h.used) }

func (h *host) fill() float64 { return float64(h.used) / float64(h.size) }

// sendReport renews the host's report.
func (h *host) sendReport(now time.Time) {
	if h.released > 0 && now.Sub(h.walked) >= h.walkEvery {
		h.freed, h.released, h.walked = 0, 0, now
	}
	used := h.used + h.freed
	h.report = placement.Member{ID: h.id, Zone: h.zone, Tags: h.zone, Size: h.size, Used: used,
		FreeSpace: h.size - min(h.size, used), HasStuckPins: len(h.full) > 0, ReportedAt: now,
		MeasuredAt: now}
	if h.released > 0 {
		h.report.MeasuredAt = h.walked
	}
}

// missingBytes returns the bytes of some content that the host does not have.
func (h *host) missingBytes(all ...content) (bytes uint64) {
	seen := make(map[*part]bool)
	for _, c := range all {
		for _, p := range c {
			if !seen[p] {
				seen[p] = true
				bytes += p.size - h.parts[p]
			}
		}
	}
	return bytes
}

// fetch stores up to so many bytes of a pin, and returns their number.
func (h *host) fetch(c clusterapi.Cid, parts content, most uint64) (bytes uint64) {
	_, begun := h.copies[c]
	h.copies[c], h.whole[c] = parts, true
	delete(h.full, c)
	for _, p := range parts {
		if !begun {
			h.users[p]++
		}
		got := min(p.size-h.parts[p], most-bytes)
		h.parts[p] += got
		bytes += got
		h.whole[c] = h.whole[c] && h.parts[p] == p.size
	}
	h.used += bytes
	return bytes
}

func (h *host) discard(c clusterapi.Cid) {
	for _, p := range h.copies[c] {
		h.released += h.parts[p]
		if h.users[p]--; h.users[p] == 0 {
			h.used -= h.parts[p]
			h.freed += h.parts[p]
			delete(h.parts, p)
		}
	}
	delete(h.copies, c)
	delete(h.whole, c)
	delete(h.full, c)
}

// gains returns a function for the bytes that the host has then, and does not have now.
func (h *host) gains() func() uint64 {
	before := maps.Clone(h.parts)
	return func() (bytes uint64) {
		for p, has := range h.parts {
			bytes += has - min(has, before[p])
		}
		return bytes
	}
}
