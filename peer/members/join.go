package members

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/ipfs-cluster/ipfs-cluster/api"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/underlay/underlay/consensus/pinset"
	"github.com/underlay/underlay/consensus/records"
	"github.com/underlay/underlay/internal/syncs"
)

// joinInterval is the pause between attempts to join.
const joinInterval = time.Second

// ErrRemoved reports a peer that an operator removed from its cluster.
var ErrRemoved = errors.New("this peer was removed from its cluster")

// refusedError returns a member's refusal as ErrTwin, or as ErrRemoved with the remedy.
func refusedError(id peer.ID, reason string, twin bool) error {
	if twin {
		return twinError(reason)
	}
	return fmt.Errorf("%w (%s); to let it in again, run \"underlay peers add %s\" on a member",
		ErrRemoved, reason, id)
}

// isRefusal reports whether err is from refusedError. Asking again would not help.
func isRefusal(err error) bool { return errors.Is(err, ErrRemoved) || errors.Is(err, ErrTwin) }

// stayMember joins the cluster whenever this peer is not a member, because it is new or was away
// for too long. It returns a member's refusal, and ErrJoinsOther if this peer is alone in an empty
// cluster and meets another one.
func (p *Membership) stayMember(ctx context.Context) error {
	for {
		known, _ := p.o.Consensus.Peers(ctx) // with no known members, any cluster will do
		if err := p.checkApart(ctx, known); err != nil {
			return err
		}
		var refusal error
		if reasons := p.roster.recentRejections(); len(reasons) > 0 {
			refusal = fmt.Errorf("%w: %w", errWaiting, reasons[0])
		}
		if via, ok := p.clusterToJoin(known); ok {
			switch err := p.askToJoin(ctx, via); {
			case isRefusal(err):
				return err
			case err != nil && ctx.Err() == nil:
				refusal = err
				p.o.Logger.Info("not a member yet; will ask again", "via", via, "error", err)
			case err == nil:
				p.o.Logger.Info("joined the cluster", "via", via)
			}
		}
		p.noteLeftOut(refusal)
		if !syncs.Sleep(ctx, joinInterval) {
			return nil
		}
	}
}

// noteLeftOut reports why this peer is left out of a cluster, or with nil that it is not.
func (p *Membership) noteLeftOut(why error) {
	p.refusal.Store(&why) // first, or foundOrWait could replace the reason with its own
	if why != nil || p.o.Consensus.HasState() {
		p.o.Waiting(why)
	}
}

// reportWaiting reports why this peer founds no cluster. If a cluster exists and has refused this
// peer, it reports that instead, because that is what the operator must mend.
func (p *Membership) reportWaiting(why error) {
	if refusal := p.refusal.Load(); why != nil && refusal != nil && *refusal != nil {
		why = *refusal
	}
	p.o.Waiting(why)
}

func (p *Membership) askToJoin(ctx context.Context, via peer.ID) error {
	p.proposed.Store(false) // the cluster exists already
	self := p.self(ctx)
	request := JoinRequest{Name: self.Name, Version: self.Version, Slot: self.Slot,
		Machine: self.Machine, Tags: self.Tags, Edge: self.Edge, Voters: self.Voters,
		Copies: self.Copies}
	for _, a := range self.Addrs {
		request.Addrs = append(request.Addrs, api.NewMultiaddrWithValue(a))
	}
	reply, err := call[JoinReply](ctx, p.o.Host, via, "Join", request)
	if err != nil {
		return fmt.Errorf("%w: ask %s to let this peer in: %w", errWaiting, via, err)
	}
	if reply.Refused != "" {
		return refusedError(p.o.Host.ID(), reply.Refused, reply.Twin)
	}
	p.noteMembers(via, reply.Members)
	return nil
}

// noteMembers updates the members in the latest greetings, so that this peer does not ask again.
func (p *Membership) noteMembers(via peer.ID, members []peer.ID) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for key, a := range p.peers {
		if a.id == via || a.hello.HasLeader {
			a.hello.Members = members
			p.peers[key] = a
		}
	}
}

// onJoin makes the caller a member, unless an operator removed it, its copy is a member, or its
// release is incompatible. Its addresses go into the address book first, because the leader may be
// another peer and needs them.
func (p *Membership) onJoin(ctx context.Context, caller peer.ID,
	in JoinRequest) (JoinReply, error) {
	book, err := p.currentBook(ctx)
	if err != nil {
		return JoinReply{}, err
	}
	if book[caller].Removed {
		return JoinReply{Refused: "according to " + p.o.Name}, nil
	}
	if reason := p.copyInItsPlace(ctx, caller); reason != "" {
		return JoinReply{Refused: reason, Twin: true}, nil
	}
	joining, err := p.newMember(ctx, caller, in)
	if err != nil {
		return JoinReply{}, err
	}
	if err := p.setMember(ctx, joining); err != nil {
		return JoinReply{}, err
	}
	if err := p.o.Consensus.AddPeer(ctx, caller); err != nil {
		return JoinReply{}, err
	}
	ids, err := p.o.Consensus.Peers(ctx)
	if err != nil {
		return JoinReply{}, err
	}
	return JoinReply{Members: ids}, nil
}

// newMember returns the first record of a peer that asks to join.
func (p *Membership) newMember(ctx context.Context, id peer.ID, in JoinRequest) (member, error) {
	if reason := p.roster.rejection(id).reason; reason != nil {
		return member{}, reason
	}
	s, greeted := p.roster.latest(id)
	if !greeted {
		return member{}, fmt.Errorf("%s has no greeting from %s yet", p.o.Name, in.Name)
	}
	if err := p.checkRelease(ctx, in.Name, s.capability()); err != nil {
		return member{}, err
	}
	m := member{ID: id, Name: in.Name, Version: in.Version, Slot: in.Slot, Machine: in.Machine,
		Tags: in.Tags, Edge: in.Edge, Voters: in.Voters, Copies: in.Copies, Capability: s.Capability,
		Privacy: s.Privacy}
	for _, a := range in.Addrs {
		m.Addrs = append(m.Addrs, a.Value())
	}
	// A member that joins an upgraded cluster does not prolong the period for a rollback.
	_, last, err := p.upgradeProgress(ctx)
	m.Upgraded = last
	return m, err
}

// ClearRemoval lifts an operator's removal of a peer, so that it can join again. Other records
// stay.
func (p *Membership) ClearRemoval(ctx context.Context, id peer.ID) error {
	book, err := p.currentBook(ctx) // the peer may have been removed through another member
	if err != nil || !book[id].Removed {
		return err
	}
	if err := records.Commit(ctx, p.o.Consensus, pinset.DelMemberOp(id)); err != nil {
		return fmt.Errorf("forget that peer %s was removed: %w", id, err)
	}
	return nil
}
