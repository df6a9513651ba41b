package members

import (
	"context"
	"fmt"
	"net/http"
	"slices"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/consensus/authz"
	"github.com/underlay/underlay/consensus/pinset"
	"github.com/underlay/underlay/consensus/records"
	"github.com/underlay/underlay/consensus/space"
	"github.com/underlay/underlay/internal/httperr"
)

// departure marks a member that gives up its pins. It is stored separately from the member's
// record, because the member overwrites its own record.
type departure struct {
	Since time.Time `json:"since"`
	// NewID is the new ID under which the member's disk has rejoined. It is empty for a drain.
	NewID peer.ID `json:"heir,omitempty"`
}

// departuresIn returns the table of departures, keyed by member ID.
func departuresIn(state *consensus.Consensus) records.Table[departure] {
	return records.NewTable[departure](state, space.Member+"/leaving/")
}

// SetDraining starts or cancels a drain, which moves a member's pins to the other members.
func (m *Membership) SetDraining(ctx context.Context, id peer.ID, draining bool) error {
	verb := "drain"
	if !draining {
		verb = "stop draining"
	}
	authz.Describe(ctx, "%s the member %s", verb, id)
	table := departuresIn(m.o.Consensus)
	_, err := m.o.Consensus.Transact(ctx, func(ctx context.Context) ([]pinset.Op, error) {
		if !m.o.Consensus.RaftConfig.IsMember(id) {
			return nil, httperr.With(http.StatusNotFound, fmt.Errorf("%s is not a member", id))
		}
		r, err := table.Get(ctx, id.String())
		switch {
		case err != nil:
			return nil, err
		case draining && r.Revision == 0:
			r.Value.Since = m.Now()
		// This peer knows of no drain to cancel, but its state may be stale. Writing and deleting the
		// drain's entry changes nothing, but makes the commit conflict if such an entry exists.
		case !draining && r.Revision == 0:
			return []pinset.Op{table.Set(r), pinset.DelValueOp(table.Prefix + r.ID)}, nil
		case !draining:
			return []pinset.Op{table.Delete(r)}, nil
		}
		return []pinset.Op{table.Set(r)}, nil
	}, consensus.CommitOptions{})
	if err != nil {
		return fmt.Errorf("%s %s: %w", verb, id, err)
	}
	return nil
}

// recordNewID records that a member's pins belong to newID, under which its disk has rejoined.
func (m *Membership) recordNewID(ctx context.Context, id, newID peer.ID) error {
	op := departuresIn(m.o.Consensus).Put(id.String(), departure{Since: m.Now(), NewID: newID})
	if err := records.Commit(ctx, m.o.Consensus, op); err != nil {
		return fmt.Errorf("record the heir of %s: %w", id, err)
	}
	return nil
}

// ForgetDeparted deletes the entries that mark former members as giving up their pins, so that a
// peer is not draining when it is added again. The parameter listed has the peers that pins still
// name as holders. For those peers, it keeps an entry that names the new ID that inherits the pins.
func (m *Membership) ForgetDeparted(ctx context.Context, listed []peer.ID) error {
	table := departuresIn(m.o.Consensus)
	all, err := table.All(consensus.WithStale(ctx))
	if err != nil {
		return err
	}
	var ops []pinset.Op
	for _, r := range all {
		id, err := peer.Decode(r.ID)
		if err == nil && !m.o.Consensus.RaftConfig.IsMember(id) &&
			(r.Value.NewID == "" || !slices.Contains(listed, id)) {
			ops = append(ops, table.Delete(r))
		}
	}
	if len(ops) == 0 {
		return nil
	}
	return records.Commit(authz.WithActor(ctx, authz.ByCluster), m.o.Consensus, ops...)
}

// DrainingMembers returns the members that give up their pins, from this peer's applied state.
func DrainingMembers(ctx context.Context, state *consensus.Consensus) ([]peer.ID, error) {
	all, err := departuresIn(state).All(consensus.WithStale(ctx))
	if err != nil {
		return nil, err
	}
	var ids []peer.ID
	for _, r := range all {
		id, err := peer.Decode(r.ID)
		if err != nil {
			return nil, fmt.Errorf("decode peer ID %q: %w", r.ID, err)
		}
		ids = append(ids, id)
	}
	return ids, nil
}
