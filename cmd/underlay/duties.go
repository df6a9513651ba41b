package main

import (
	"log/slog"

	"github.com/underlay/underlay/consensus/duty"
	"github.com/underlay/underlay/peer"
	"github.com/underlay/underlay/proxy/access"
	"github.com/underlay/underlay/proxy/buckets"
	"github.com/underlay/underlay/proxy/psa"
)

// duties lists everything that only the leader does for the cluster, besides what consensus does by
// itself with its members.
func duties(p *peer.Peer, denied *denials, private apis, door *entrance) []duty.Duty {
	return append(append(p.Duties(), door.buckets.Duties()...), denied.list.Purging(),
		private.pinning.Settling())
}

// belongings lists the kinds of things that accounts own. A published name belongs to the owner of
// its key, and its versions are pins.
func belongings(p *peer.Peer, store *buckets.Store) []access.Belongings {
	return []access.Belongings{
		{Name: "keys", HandOver: p.HandOverKeys},
		{Name: "requests", HandOver: psa.New(psaOptions(p, slog.New(slog.DiscardHandler))).HandOver},
		{Name: "files", HandOver: p.Files().HandOver},
		{Name: "buckets", HandOver: store.HandOver},
		{Name: "pins", HandOver: p.API().HandOver}, // last, because it has the claims of all others
	}
}
