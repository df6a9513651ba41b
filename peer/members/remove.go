package members

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/consensus/authz"
	"github.com/underlay/underlay/internal/httperr"
	"github.com/underlay/underlay/internal/syncs"
	"github.com/underlay/underlay/peer/pins/placement"
)

// A removal waits up to votersTimeout for other members to become voters, and checks every
// votersInterval.
const (
	votersTimeout  = 30 * time.Second
	votersInterval = 200 * time.Millisecond
)

// RemoveMember removes a member at an operator's request. The peer cannot rejoin on its own. The
// removal is refused if the other voters would have no majority.
func (m *Membership) RemoveMember(ctx context.Context, id peer.ID) error {
	authz.Describe(ctx, "remove the member %s", id)
	if err := m.AwaitOtherVoters(ctx, id); err != nil {
		return fmt.Errorf("remove peer %s: %w", id, err)
	}
	book, err := m.Book.readLocal(ctx)
	if err != nil {
		return err
	}
	removed := member{ID: id, Removed: true, Node: m.Contacts.nodeOf(id, book)}
	if err := m.Book.setMember(ctx, removed); err != nil {
		return err
	}
	return m.o.Consensus.RmPeer(ctx, id)
}

// AwaitOtherVoters returns nil when the other voters have a majority without the given member. It
// waits while a connected member may still get a vote.
func (m *Membership) AwaitOtherVoters(ctx context.Context, id peer.ID) error {
	for giveUp := time.Now().Add(votersTimeout); ; {
		book, err := m.Book.readCurrent(ctx)
		if err != nil {
			return err
		}
		voters := m.o.Consensus.RaftConfig.Voters()
		if !slices.Contains(voters, id) {
			return nil
		}
		ids, err := m.o.Consensus.RaftConfig.Peers(ctx)
		if err != nil {
			return err
		}
		if len(ids) == 1 {
			return fmt.Errorf("%w: the only member cannot be removed", consensus.ErrInvalid)
		}
		var rest remainingMembers
		for _, other := range ids {
			if other != id {
				rest.add(book[other], slices.Contains(voters, other), m.Contacts.presence(other))
			}
		}
		refusal := rest.check()
		if refusal == nil {
			return nil
		}
		if !rest.mayImprove || time.Now().After(giveUp) || !syncs.Sleep(ctx, votersInterval) {
			return httperr.With(http.StatusConflict, refusal)
		}
	}
}

// remainingMembers counts the members that stay after a removal.
type remainingMembers struct {
	// voters is the number of remaining voters, and alive the number of them that reply.
	voters, alive   int
	hasLastingVoter bool // at least one voter is neither an edge nor about to be removed
	mayImprove      bool // a connected member may yet get a vote, or reply again
}

func (r *remainingMembers) add(m member, votes bool, presence placement.Presence) {
	alive := votes && presence == placement.Alive
	eligible := !m.Edge && !m.Removed
	if votes {
		r.voters++
	}
	if alive {
		r.alive++
	}
	r.hasLastingVoter = r.hasLastingVoter || votes && eligible
	r.mayImprove = r.mayImprove || eligible && !alive && presence != placement.Away
}

// check returns nil if the remaining members can elect a leader, and otherwise the reason.
func (r *remainingMembers) check() error {
	if !r.hasLastingVoter {
		return errors.New("it is the last voter, and edges cannot vote; add a member that is not an " +
			"edge, and wait until it has a vote")
	}
	if r.alive <= r.voters/2 {
		return fmt.Errorf("only %d of the other %d voters answer, so nothing could be changed "+
			"afterwards; start or remove the silent ones first", r.alive, r.voters)
	}
	return nil
}
