package main

import (
	"github.com/underlay/underlay/consensus/duty"
	"github.com/underlay/underlay/proxy/access"
)

// duties lists everything that only the leader does for the cluster, apart from the membership
// management inside package consensus.
func (d *daemon) duties() []duty.Duty {
	return append(append(d.peer.Duties(), d.buckets.Duties()...), d.denylist.Purging(),
		d.pinning.Settling(), d.copies.Counting())
}

// resources lists the kinds of things that accounts own. A published name belongs to the owner of
// its key, and its versions are pins.
func (d *daemon) resources() []access.Resource {
	return []access.Resource{
		{Name: "keys", HandOver: d.peer.HandOverKeys},
		{Name: "requests", HandOver: d.pinning.HandOver},
		{Name: "files", HandOver: d.peer.Files().HandOver},
		{Name: "buckets", HandOver: d.buckets.HandOver},
		{Name: "pins", HandOver: d.peer.API().HandOver}, // last, because it has the claims of all others
	}
}
