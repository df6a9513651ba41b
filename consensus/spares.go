package consensus

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/underlay/underlay/consensus/pinset"
	"github.com/underlay/underlay/consensus/space"
)

// sparePrefix and a member's ID form the key of an empty value. The value marks the member as a
// spare. The leader sets it when it demotes a voter, or does not promote a stable member. Raft's
// configuration does not distinguish such a spare from a new member. The value means nothing while
// the member votes.
const sparePrefix = space.Member + "/spare/"

// Spares returns the members that have no vote by design: the edges, and those beyond the limit of
// voters. Other members without a vote are new. It reads this peer's applied state.
func (c *RaftConfig) Spares(ctx context.Context) ([]peer.ID, error) {
	without := c.nonVoters()
	if len(without) == 0 {
		return nil, nil
	}
	marked, err := c.markedSpares(ctx)
	if err != nil {
		return nil, err
	}
	edges, err := c.edges(ctx)
	if err != nil {
		return nil, err
	}
	return slices.DeleteFunc(without, func(id peer.ID) bool {
		return !slices.Contains(marked, id) && !slices.Contains(edges, id)
	}), nil
}

// edges returns the peers whose records mark them as edges.
func (c *RaftConfig) edges(ctx context.Context) ([]peer.ID, error) {
	records, err := c.recordsByID(ctx)
	if err != nil {
		return nil, err
	}
	var ids []peer.ID
	for id, record := range records {
		if c.opts.Profile(record).Edge {
			ids = append(ids, id)
		}
	}
	return ids, nil
}

func (c *RaftConfig) markedSpares(ctx context.Context) ([]peer.ID, error) {
	marks, err := c.machine.Values(ctx, sparePrefix)
	if err != nil {
		return nil, fmt.Errorf("read which members are spares: %w", err)
	}
	var ids []peer.ID
	for _, mark := range marks {
		id, err := peer.Decode(strings.TrimPrefix(mark.Key, sparePrefix))
		if err != nil {
			return nil, fmt.Errorf("read which members are spares: %s: %w", mark.Key, err)
		}
		ids = append(ids, id)
	}
	return ids, nil
}

// markSpares commits a value under sparePrefix for each of the members.
func (c *Consensus) markSpares(ctx context.Context, ids []peer.ID) error {
	if len(ids) == 0 {
		return nil
	}
	var ops []pinset.Op
	for _, id := range ids {
		ops = append(ops, pinset.SetValueOp(sparePrefix+id.String(), nil))
	}
	if _, err := c.Commit(ctx, CommitOptions{Atomic: true}, ops...); err != nil {
		return fmt.Errorf("mark %v as spares: %w", ids, err)
	}
	return nil
}
