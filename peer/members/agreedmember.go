package members

import (
	"context"
	"errors"
	"fmt"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/consensus/authz"
	"github.com/underlay/underlay/consensus/records"
	"github.com/underlay/underlay/consensus/space"
)

// agreement names the agreed member, whose node represents the cluster to clients behind a
// balancer. Its space is in no backup.
type agreement struct {
	Member peer.ID `json:"member"`
}

// agreementID is the ID of the only record.
const agreementID = "agreed"

func (m *Membership) agreements() records.Table[agreement] {
	return records.NewTable[agreement](m.o.Consensus, space.Member+"/")
}

// Agreed returns the agreed member and the revision of its record, linearizably unless ctx allows
// stale reads. The ID is empty if no member was chosen yet, or if the chosen one has left.
func (m *Membership) Agreed(ctx context.Context) (id peer.ID, revision uint64, err error) {
	r, err := m.agreements().Get(ctx, agreementID)
	if err != nil {
		return "", 0, fmt.Errorf("look up the agreed member: %w", err)
	}
	if !m.o.Consensus.RaftConfig.IsMember(r.Value.Member) {
		return "", r.Revision, nil
	}
	return r.Value.Member, r.Revision, nil
}

// Nominees lists the members that this peer may make the agreed one. That is the peer itself,
// unless it is an edge, whose node is far away and has no pins.
func (m *Membership) Nominees(ctx context.Context) ([]peer.ID, error) {
	if m.o.Edge {
		return m.StoringMembers(ctx)
	}
	return []peer.ID{m.o.Host.ID()}, nil
}

// Agree makes a member the agreed one. It does nothing if the record no longer has the revision.
// The change is the cluster's own, whichever client's request has caused it.
func (m *Membership) Agree(ctx context.Context, id peer.ID, revision uint64) error {
	ctx = authz.AsOperator(authz.WithAction(ctx, nil))
	op := m.agreements().Put(agreementID, agreement{id}).IfRevision(revision)
	switch err := records.Commit(ctx, m.o.Consensus, op); {
	case err == nil:
		m.o.Logger.Info("chose the member that serves id and pubsub behind a balancer", "peer", id)
	case !errors.Is(err, consensus.ErrConflict):
		return fmt.Errorf("choose the agreed member: %w", err)
	}
	return nil
}
