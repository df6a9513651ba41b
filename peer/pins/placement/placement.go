// Package placement decides which members hold a pin, and transfers pins to other members when
// holders are lost, nearly full or hold more pins than others.
//
// Promise: only the holders of a pin change, in one compare-and-swap on its revision. A pin is
// transferred only after the new holder has its blocks. Pins that every member holds, or whose
// holders the user has chosen, stay while their holders are present.
//
// Not promised: the first commit of a pin, which package pins makes with the holders of [Choose].
//
// Start reading at [Rank], then at [Placement.Serve].
package placement

import (
	"context"
	"fmt"
	"log/slog"
	"slices"
	"time"

	"github.com/ipfs-cluster/ipfs-cluster/api"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/consensus/pinset"
)

// batch is how many pins are checked, and get new holders, together.
const batch = 256

// Options configure Placement. All are required.
type Options struct {
	ID     peer.ID // of this peer in the cluster
	Pinset *consensus.Consensus
	// Connected reports whether a member is connected, or is this peer.
	Connected func(peer.ID) bool
	// Candidates lists the connected members.
	Candidates func(context.Context) []Candidate
	// Room returns the free bytes of each member.
	Room func(context.Context) map[peer.ID]int64
	// NearlyFull reports whether pins and files have nearly filled this peer's storage.
	NearlyFull func() (bool, error)
	// RepinAfter is how long a member may be away before its pins get other holders; 0: forever.
	RepinAfter func() time.Duration
	// Await waits until a member holds a pin as of the given log index. gone reports that the pinset
	// no longer wants the pin there.
	Await  func(ctx context.Context, holder peer.ID, pin api.Pin, index uint64) (gone bool, err error)
	Logger *slog.Logger
}

// Placement transfers pins between the members. Its methods may be called from any goroutine.
type Placement struct{ o Options }

// New returns a Placement. It holds no resources.
func New(o Options) *Placement { return &Placement{o} }

// Inherit replaces one holder with another in all pins.
func (p *Placement) Inherit(ctx context.Context, from, to peer.ID) error {
	holds := func(pin api.Pin) bool { return slices.Contains(pin.Allocations, from) }
	return consensus.EachPage(ctx, p.o.Pinset.Local(), batch, holds, func(page []api.Pin) error {
		if len(page) == 0 {
			return nil
		}
		_, _, err := p.Reassign(ctx, cidsOf(page), func(pin api.Pin) []peer.ID {
			holders := slices.Clone(pin.Allocations)
			if i := slices.Index(holders, from); i >= 0 {
				holders[i] = to
			}
			return holders
		})
		return err
	})
}

// Reassign gives pins other holders in one log entry, and changes nothing else. It calls holders
// again for pins that change meanwhile. It returns the pins with their new holders, without the
// removed ones, and the log index.
func (p *Placement) Reassign(ctx context.Context, cids []api.Cid,
	holders func(api.Pin) []peer.ID) (pins []api.Pin, index uint64, err error) {
	done, err := p.o.Pinset.Transact(consensus.WithMaintenance(ctx),
		func(ctx context.Context) (ops []pinset.Op, err error) {
			pins = nil
			for _, c := range cids {
				entry, err := p.o.Pinset.Local().Entry(ctx, c)
				if err != nil {
					return nil, err
				}
				if !entry.Pin.Defined() {
					continue
				}
				entry.Pin.Allocations = holders(entry.Pin)
				ops = append(ops, entry.Op())
				pins = append(pins, entry.Pin)
			}
			return ops, nil
		})
	if err != nil {
		return nil, 0, fmt.Errorf("commit new holders of %d pins: %w", len(cids), err)
	}
	return pins, done.Index, nil
}

func cidsOf(pins []api.Pin) []api.Cid {
	cids := make([]api.Cid, len(pins))
	for i, pin := range pins {
		cids[i] = pin.Cid
	}
	return cids
}
