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

// This file finds out how much room pins need on the members that may get them. A size is only an
// upper bound of that, because a member may have some of the blocks.

const (
	// minAsked is the size below which a pin counts in full on every member.
	minAsked = 1 << 20
	// askedShare is the share of a member's space from which it is asked even about a pin that fits.
	askedShare = 0.001
)

// family is the later versions of a pin. Their key is the CID of that first one.
type family struct {
	cids  []clusterapi.Cid
	bytes uint64 // the sum of their sizes
}

// families has the families of the pinset, by their keys.
type families map[string]family

func (all families) add(e pinset.Entry) {
	if e.Family != "" {
		f := all[e.Family]
		all[e.Family] = family{append(f.cids, e.Cid), f.bytes + e.Bytes}
	}
}

// has reports whether a pin is a version.
func (all families) has(e pinset.Entry) bool {
	return e.Family != "" || len(all[e.Cid.KeyString()].cids) > 0
}

// load is the pins that a member must have room for together.
type load struct {
	key   string
	most  uint64 // bytes, if they share no blocks
	whole bool   // it is the family of that key, and not one pin
}

// loadOf returns the load of a pin. A missing copy of one version is worth making in any case, but
// balancing frees the blocks of a family only by moving all of it.
func (p *planner) loadOf(e pinset.Entry) load {
	if p.stage == stageCopies || !p.families.has(e) {
		return load{key: e.Cid.KeyString(), most: e.Bytes}
	}
	key := placement.PinOf(e).Key
	return load{key, p.families[key].bytes + e.Bytes, true} // e stands for the first version
}

// cids lists the pins of a load. The first version of a family may have been removed.
func (p *planner) cids(l load) (cids []clusterapi.Cid) {
	if first, err := clusterapi.CastCid([]byte(l.key)); err == nil {
		cids = append(cids, first)
	}
	if l.whole {
		cids = append(cids, p.families[l.key].cids...)
	}
	return cids
}

// askLacks asks the members what they lack of the loads of some pins, where that may matter.
func (p *planner) askLacks(ctx context.Context, page []pinset.Entry, s Situation) {
	var open []load
	holders := make(map[string][]peer.ID) // they need no room
	for _, e := range page {
		l := p.loadOf(e)
		_, asked := p.lacks[l.key]
		oneBlock := !l.whole && (e.Cid.Type() == cid.Raw || e.Pin.MaxDepth == 0)
		if asked || oneBlock || l.most < minAsked || len(p.planAtBest(e, s).step.Add) == 0 {
			continue
		}
		open = append(open, l)
		if l.whole {
			p.lacks[l.key] = nil // it is asked about once
		} else {
			holders[l.key] = e.Pin.Allocations
		}
	}
	for _, m := range s.Members {
		if !m.Stores() || m.Presence != placement.Alive || m.Room == 0 {
			continue
		}
		p.askMember(ctx, m.ID, slices.DeleteFunc(slices.Clone(open), func(l load) bool {
			minor := float64(l.most) < askedShare*float64(m.Size) && m.Fits(l.most)
			return minor || slices.Contains(holders[l.key], m.ID)
		}))
	}
}

// askMember notes the answers of one member. Without one, loads count in full.
func (p *planner) askMember(ctx context.Context, id peer.ID, loads []load) {
	for some := range slices.Chunk(loads, loadsPerQuestion) {
		groups := make([][]clusterapi.Cid, len(some))
		for i, l := range some {
			groups[i] = p.cids(l)
		}
		answers, err := p.world.Lacks(ctx, id, groups)
		if err != nil {
			return
		}
		for i, l := range some {
			if answers[i] == nil {
				continue
			}
			if p.lacks[l.key] == nil {
				p.lacks[l.key] = make(map[peer.ID]uint64)
			}
			p.lacks[l.key][id] = *answers[i]
		}
	}
}

// loadsPerQuestion bounds the size of a question, and the time for its answer.
const loadsPerQuestion = 16

// measured returns the description of a pin with the room that its load needs.
func (p *planner) measured(e pinset.Entry, s Situation) placement.Pin {
	pin := placement.PinOf(e)
	if e.Bytes == 0 {
		return pin
	}
	l := p.loadOf(e)
	pin.Size = l.most + overhead
	answers := p.lacks[l.key]
	if len(answers) == 0 {
		return pin
	}
	pin.Size = e.Bytes + overhead
	pin.Lacks = make(map[peer.ID]uint64, len(s.Members))
	for _, m := range s.Members {
		lacks, answered := answers[m.ID]
		if answered {
			pin.Size = max(pin.Size, lacks+overhead) // a family is larger than one version
		} else {
			lacks = l.most
		}
		pin.Lacks[m.ID] = lacks + overhead
	}
	return pin
}
