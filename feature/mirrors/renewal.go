package mirrors

import (
	"context"
	"errors"
	"slices"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"
	"github.com/ipfs/go-cid"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/underlay/underlay/peer/ipfs"
	"github.com/underlay/underlay/peer/pins"
)

// This file is the part of a renewal that runs on a holder. renew.go is the leader's part.

// renewal exchanges some claims for others in one commit, so the limit holds at every moment.
type renewal struct {
	Old []content `json:"old,omitempty"`
	// Stored lies within Old. An old claim that is among them becomes direct.
	Stored  []content `json:"stored,omitempty"`
	New     *piece    `json:"new,omitempty"`     // must be fetched; may be nil
	Holders []peer.ID `json:"holders,omitempty"` // of Old
}

// added returns the new claims.
func (r *renewal) added() []content {
	if r.New == nil {
		return r.Stored
	}
	return append(slices.Clip(r.Stored), r.New.content)
}

// renewalBatch asks a member to measure some renewals, and to commit those that fit. No CID is in
// two of them.
type renewalBatch struct {
	batch
	Renewals []*renewal `json:"renewals"`
	// PushesOut counts the old claims toward the daily share.
	PushesOut bool `json:"pushes_out,omitempty"`
}

// fetched returns the pieces that must be fetched.
func (b *renewalBatch) fetched() (all []*piece) {
	for _, r := range b.Renewals {
		if r.New != nil {
			all = append(all, r.New)
		}
	}
	return all
}

type renewalsResult struct {
	batchResult                 // of the fetched pieces
	Renewals    []renewalResult `json:"renewals"`
}

type renewalResult struct {
	Outcome renewalOutcome `json:"outcome"`
	Added   []content      `json:"added,omitempty"` // with their measured sizes
}

type renewalOutcome string

const (
	renewed      renewalOutcome = "renewed"
	needsRoom    renewalOutcome = "needs room"
	notFetched   renewalOutcome = "not fetched"
	unmeasurable renewalOutcome = "unmeasurable" // stored blocks are lost, or count far too often
)

// serveRenew returns when enough holders have the new claims.
func (m *Mirrors) serveRenew(ctx context.Context,
	b *renewalBatch) (result renewalsResult, _ error) {
	fetch := b.batch
	fetch.Pieces, fetch.Room = b.fetched(), maxSize
	for _, r := range b.Renewals {
		for _, c := range r.added() {
			defer m.peer.LocalPins().Hold(c.Cid)()
		}
	}
	record, got, err := m.fetchBatch(ctx, &fetch)
	if err != nil {
		return result, err
	}
	result.batchResult = got
	var change claimChange
	room := b.Room
	for _, r := range b.Renewals {
		measured := renewalResult{Outcome: notFetched}
		if r.New == nil || got.Pieces[0].Outcome == fetched {
			if measured, err = m.measure(ctx, r); err != nil {
				return result, err
			}
		}
		if r.New != nil {
			added := r.New.content
			added.Size, got.Pieces = got.Pieces[0].Size, got.Pieces[1:]
			measured.Added = append(measured.Added, added)
		}
		if measured.Outcome == needsRoom && costOf(measured.Added) <= room+costOf(r.Old) {
			measured.Outcome, room = renewed, room+costOf(r.Old)-costOf(measured.Added)
			change.addRenewal(record, r, measured.Added, b.PushesOut)
		}
		result.Renewals = append(result.Renewals, measured)
	}
	return result, m.commit(ctx, record, change)
}

// measure returns the stored content of a renewal with its sizes. Links that share blocks count
// them each, so measure gives up at twice the old size.
func (m *Mirrors) measure(ctx context.Context, r *renewal) (renewalResult, error) {
	result, left := renewalResult{Outcome: needsRoom}, 2*costOf(r.Old)
	for _, c := range r.Stored {
		var known bool
		var err error
		if c.Size, known, err = m.storedSize(ctx, c); err != nil || !known || c.Size > left {
			return renewalResult{Outcome: unmeasurable}, err
		}
		result.Added, left = append(result.Added, c), left-c.Size
	}
	return result, nil
}

// storedSize measures claimed content. It asks the other members for blocks that are not here.
func (m *Mirrors) storedSize(ctx context.Context, c content) (bytes uint64, known bool, err error) {
	node := m.peer.LocalPins()
	if bytes, known, err = node.Size(ctx, c.localPin(), 0); known || err != nil {
		return bytes, known, err
	}
	err = node.FetchOnto(ctx, c.localPin(), ipfs.FetchOptions{MembersOnly: true})
	if err != nil && !errors.As(err, new(*ipfs.MissingError)) {
		return 0, false, err
	}
	return node.Size(ctx, c.localPin(), 0)
}

func (c content) localPin() clusterapi.Pin {
	pin := clusterapi.PinCid(clusterapi.NewCid(c.Cid))
	if c.Direct {
		pin.MaxDepth = 0
	}
	return pin
}

func (c *claimChange) addRenewal(of *mirror, r *renewal, added []content, pushesOut bool) {
	goes := make(map[cid.Cid]bool)
	var predecessors []clusterapi.Cid
	for _, old := range r.Old {
		goes[old.Cid] = true
		predecessors = append(predecessors, clusterapi.NewCid(old.Cid))
	}
	for i, a := range added { // in the order of r.added
		c.taken = append(c.taken, pins.MeasuredPin{Pin: (&claim{content: a}).pin(of), Bytes: a.Size,
			Holders: r.Holders, Reduces: goes[a.Cid], Predecessors: predecessors,
			Unchanged: i < len(r.Stored)})
		goes[a.Cid] = false
	}
	for _, old := range r.Old {
		if goes[old.Cid] {
			c.released = append(c.released, old)
		}
	}
	if pushesOut {
		c.pushedOut = append(c.pushedOut, r.Old...)
	}
}
