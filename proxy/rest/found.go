package rest

import (
	"cmp"
	"context"
	"encoding/json"
	"maps"
	"net/http"
	"net/url"
	"slices"

	"github.com/ipfs/go-cid"
	"github.com/libp2p/go-libp2p/core/peer"

	wire "github.com/underlay/underlay/api"
	"github.com/underlay/underlay/proxy/fault"
	"github.com/underlay/underlay/proxy/member"
)

// Found shows whether the public network finds content.
type Found interface {
	// Announcement returns this member's last announcement of a pin; nil: it makes none.
	Announcement(ctx context.Context, c cid.Cid) (*wire.Announcement, error)
	// Check looks for a CID or name as a stranger would.
	Check(ctx context.Context, target string) (wire.Check, error)
}

const announcedPath = "/announced"

// Announced returns the route at which a peer shows its announcements to other members.
func Announced(f Found) (path string, h http.HandlerFunc) {
	return member.NodePath + announcedPath, func(w http.ResponseWriter, r *http.Request) {
		var last *wire.Announcement
		c, err := cid.Decode(r.URL.Query().Get("cid"))
		if err == nil {
			last, err = f.Announcement(r.Context(), c)
		}
		if reply(w, last, err) != nil {
			fault.WriteKubo(w, fault.Status(err), err)
		}
	}
}

func (a *handlers) announcements(w http.ResponseWriter, r *http.Request) error {
	c, err := cidParam(r)
	if err != nil {
		return err
	}
	if _, err := a.Cluster.PinGet(r.Context(), c); err != nil {
		return err
	}
	names, err := a.Peers.Names(r.Context())
	all := member.Each(slices.Collect(maps.Keys(names)), func(id peer.ID) (last *wire.Announcement) {
		said, err := member.Group{Peers: a.Peers}.Ask(r.Context(), id, announcedPath,
			url.Values{"cid": {c.String()}}, nil)
		if err = cmp.Or(err, json.Unmarshal(said, &last)); err != nil {
			last = &wire.Announcement{Error: err.Error()}
		}
		if last != nil {
			last.Peer, last.PeerName = id.String(), names[id]
		}
		return last
	})
	all = slices.DeleteFunc(all, func(a *wire.Announcement) bool { return a == nil })
	slices.SortFunc(all, func(a, b *wire.Announcement) int {
		return cmp.Compare(a.PeerName, b.PeerName)
	})
	return reply(w, all, err)
}

func (a *handlers) checkFound(w http.ResponseWriter, r *http.Request) error {
	result, err := a.Found.Check(r.Context(), r.URL.Query().Get("name"))
	return reply(w, result, err)
}
