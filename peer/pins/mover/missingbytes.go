package mover

import (
	"context"
	"slices"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"
	"github.com/ipfs/go-cid"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/underlay/underlay/consensus/pinset"
	"github.com/underlay/underlay/peer/pins/placement"
)

// This file finds out how much free space pins need on the members that may get them. A size is
// only an upper bound of that, because a member may have some of the blocks.

const (
	// minQueryBytes is the pin size below which no member is asked how many bytes it is missing.
	minQueryBytes = 1 << 20
	// minQueryShare is the share of a member's space from which it is asked even about a pin that
	// fits.
	minQueryShare = 0.001
)

// family is the later versions of a pin. The family's key is the CID of the first version.
type family struct {
	cids  []clusterapi.Cid
	bytes uint64 // total size of the versions
}

// families has the families of the pinset, by their keys.
type families map[string]family

func (all families) add(e pinset.Entry) {
	if e.Family != "" {
		f := all[e.Family]
		all[e.Family] = family{append(f.cids, e.Cid), f.bytes + e.Bytes}
	}
}

// has reports whether a pin belongs to a family of versions.
func (all families) has(e pinset.Entry) bool {
	return e.Family != "" || len(all[e.Cid.KeyString()].cids) > 0
}

// pinGroup is a set of pins that must fit on a member together.
type pinGroup struct {
	key      string
	maxBytes uint64 // total size if the pins share no blocks
	isFamily bool   // the group is all versions with this key, and not a single pin
}

// groupOf returns the pin group of a pin. A missing copy of one version is worth making in any
// case, but balancing frees the blocks of a family only by moving all of it.
func (p *planner) groupOf(e pinset.Entry) pinGroup {
	if p.stage == stageCopies || !p.families.has(e) {
		return pinGroup{key: e.Cid.KeyString(), maxBytes: e.Bytes}
	}
	key := placement.PinOf(e).Key
	return pinGroup{key, p.families[key].bytes + e.Bytes, true} // e stands for the first version
}

// cids lists the pins of a pin group. The first version of a family may have been removed.
func (p *planner) cids(group pinGroup) (cids []clusterapi.Cid) {
	if first, err := clusterapi.CastCid([]byte(group.key)); err == nil {
		cids = append(cids, first)
	}
	if group.isFamily {
		cids = append(cids, p.families[group.key].cids...)
	}
	return cids
}

// queryMissingBytes asks the possible new holders how many bytes of each large pin they are
// missing.
func (p *planner) queryMissingBytes(ctx context.Context, page []pinset.Entry, s ClusterState) {
	var open []pinGroup
	holders := make(map[string][]peer.ID) // current holders need no space
	for _, e := range page {
		group := p.groupOf(e)
		_, queried := p.missingBytes[group.key]
		oneBlock := !group.isFamily && (e.Cid.Type() == cid.Raw || e.Pin.MaxDepth == 0)
		if queried || oneBlock || group.maxBytes < minQueryBytes ||
			len(p.planAtBest(e, s).step.Add) == 0 {
			continue
		}
		open = append(open, group)
		if group.isFamily {
			p.missingBytes[group.key] = nil // query each family only once
		} else {
			holders[group.key] = e.Pin.Allocations
		}
	}
	for _, m := range s.Members {
		if !m.Stores() || m.Presence != placement.Alive || m.FreeSpace == 0 {
			continue
		}
		p.queryMember(ctx, m.ID, slices.DeleteFunc(slices.Clone(open), func(group pinGroup) bool {
			minor := float64(group.maxBytes) < minQueryShare*float64(m.Size) && m.Fits(group.maxBytes)
			return minor || slices.Contains(holders[group.key], m.ID)
		}))
	}
}

// queryMember stores a member's missing bytes. Without a reply, a group's whole size counts.
func (p *planner) queryMember(ctx context.Context, id peer.ID, pinGroups []pinGroup) {
	for some := range slices.Chunk(pinGroups, groupsPerRequest) {
		groups := make([][]clusterapi.Cid, len(some))
		for i, group := range some {
			groups[i] = p.cids(group)
		}
		replies, err := p.env.MissingBytes(ctx, id, groups)
		if err != nil {
			return
		}
		for i, group := range some {
			if replies[i] == nil {
				continue
			}
			if p.missingBytes[group.key] == nil {
				p.missingBytes[group.key] = make(map[peer.ID]uint64)
			}
			p.missingBytes[group.key][id] = *replies[i]
		}
	}
}

// groupsPerRequest bounds the size of a request, and the time for its reply.
const groupsPerRequest = 16

// withSizes describes a pin for placement, with the space that its group needs on each member.
func (p *planner) withSizes(e pinset.Entry, s ClusterState) placement.Pin {
	pin := placement.PinOf(e)
	if e.Bytes == 0 {
		return pin
	}
	group := p.groupOf(e)
	pin.Size = group.maxBytes + overhead
	replies := p.missingBytes[group.key]
	if len(replies) == 0 {
		return pin
	}
	pin.Size = e.Bytes + overhead
	pin.MissingBytes = make(map[peer.ID]uint64, len(s.Members))
	for _, m := range s.Members {
		missing, replied := replies[m.ID]
		if replied {
			pin.Size = max(pin.Size, missing+overhead) // a family is larger than one version
		} else {
			missing = group.maxBytes
		}
		pin.MissingBytes[m.ID] = missing + overhead
	}
	return pin
}
