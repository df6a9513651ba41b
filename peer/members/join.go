package members

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/ipfs-cluster/ipfs-cluster/api"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/underlay/underlay/consensus/pinset"
	"github.com/underlay/underlay/consensus/records"
	"github.com/underlay/underlay/internal/syncs"
)

// joinInterval is the pause between attempts to join.
const joinInterval = time.Second

// ErrRemoved reports that an operator has removed this peer from its cluster. The peer keeps asking
// to join until an operator adds it again.
var ErrRemoved = errors.New("this peer was removed from its cluster")

// ErrReadmitted ends Serve when an operator has added a removed peer again. The caller must close
// the peer and open it again.
var ErrReadmitted = errors.New("this peer is a member again, and restarts")

// asError returns nil, ErrTwin, or ErrRemoved with the remedy. id is the peer that was refused.
func (r Refusal) asError(id peer.ID) error {
	switch {
	case r.Refused == "":
		return nil
	case r.Twin:
		return twinError(r.Refused)
	}
	return fmt.Errorf("%w (%s); to let it in again, run \"underlay peers add %s\" on a member",
		ErrRemoved, r.Refused, id)
}

// refuseIfRemoved refuses a peer whose record says that an operator has removed it.
func (p *Membership) refuseIfRemoved(record member) Refusal {
	if !record.Removed {
		return Refusal{}
	}
	return Refusal{Refused: "according to " + p.o.Name}
}

// stayMember asks to join whenever this peer is not a member: it is new, was away for too long, or
// was removed. It ends with ErrTwin, ErrReadmitted or ErrJoinsOther.
func (p *Membership) stayMember(ctx context.Context) error {
	var joined time.Time
	p.recallRemoval(ctx)
	for {
		known, _ := p.o.Consensus.Peers(ctx) // if there are none, this peer may join any cluster
		if err := p.checkSplit(ctx, known); err != nil {
			return err
		}
		var why error
		if reasons := p.contacts.recentRejections(); len(reasons) > 0 {
			why = fmt.Errorf("%w: %w", errWaiting, reasons[0])
		}
		via := p.clusterToJoin(known, joined)
		if via != "" {
			why = p.askToJoin(ctx, via)
		}
		admitted := via != "" && why == nil
		switch {
		case ctx.Err() != nil:
			return nil
		case errors.Is(why, ErrTwin):
			return why
		case p.isRemoved():
			// The barrier applies the readmission here, so that the next start does not find the removal.
			if admitted && p.o.Consensus.Barrier(ctx) == nil {
				return ErrReadmitted
			}
			why = *p.exclusion.Load()
		case admitted:
			joined = time.Now()
			p.o.Logger.Info("joined the cluster", "via", via)
		case via != "" && !errors.Is(why, ErrRemoved):
			p.o.Logger.Info("not a member yet; will ask again", "via", via, "error", why)
		}
		p.setExclusion(why)
		if !syncs.Sleep(ctx, joinInterval) {
			return nil
		}
	}
}

// recallRemoval reports this peer's removal if its stored address book has it. After a restart, no
// member may be reachable to report the removal again.
func (p *Membership) recallRemoval(ctx context.Context) {
	self := p.o.Host.ID()
	book, _ := p.addressBook(ctx) // followAll reports a failure
	if book[self].Removed && !p.o.Consensus.IsMember(self) {
		p.setExclusion(Refusal{Refused: "according to its own record"}.asError(self))
	}
}

// isRemoved reports whether this peer has learned of its removal. It stays true until Serve ends.
func (p *Membership) isRemoved() bool { return errors.Is(*p.exclusion.Load(), ErrRemoved) }

// setExclusion stores and reports why a cluster does not admit this peer. nil clears the reason.
func (p *Membership) setExclusion(why error) {
	if errors.Is(why, ErrRemoved) && !p.isRemoved() {
		p.o.Logger.Error("waiting for an operator to add this peer again", "error", why)
	}
	// Store first, or foundOrWait could overwrite the reported reason with its own.
	p.exclusion.Store(&why)
	if why != nil || p.o.Consensus.HasState() {
		p.o.Waiting(why)
	}
}

// reportWaiting reports why this peer founds no cluster. If an existing cluster does not let this
// peer in, it reports that reason instead, because the operator must act on it.
func (p *Membership) reportWaiting(why error) {
	if why != nil {
		why = cmp.Or(*p.exclusion.Load(), why)
	}
	p.o.Waiting(why)
}

// clusterToJoin returns the peer that this one should ask to let it join, or "". known are the
// members of this peer's last cluster. Greetings from before this peer joined are ignored.
func (p *Membership) clusterToJoin(known []peer.ID, joined time.Time) peer.ID {
	self := p.o.Host.ID()
	if all, _ := p.neighbours(); len(known) == 0 && !triedAll(self, all) {
		return "" // a larger cluster may be at an untried address
	}
	candidates := make(map[peer.ID]Hello)
	for _, id := range p.contacts.followedIDs() {
		c := p.contacts.get(id)
		// "peers add" lists a removed peer as a member at once, but only a join restores its record.
		outside := p.isRemoved() || !slices.Contains(c.Members, self)
		if outside && c.received.After(joined) && p.whyUnreachable(id, c) == nil {
			candidates[id] = c.Hello
		}
	}
	return largestCluster(known, candidates)
}

// largestCluster returns a peer of the largest cluster that has a leader, or "". It ignores
// clusters that have none of the known members.
func largestCluster(known []peer.ID, greetings map[peer.ID]Hello) (best peer.ID) {
	for id, hello := range greetings {
		if hello.HasLeader && sameCluster(known, hello.Members) &&
			(best == "" || sizeOf(greetings[best]).shouldJoin(sizeOf(hello))) {
			best = id
		}
	}
	return best
}

// sameCluster reports whether members includes at least one of the known members. If none are
// known, any cluster matches.
func sameCluster(known, members []peer.ID) bool {
	return len(known) == 0 || slices.ContainsFunc(known, func(id peer.ID) bool {
		return slices.Contains(members, id)
	})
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
	reply, err := p.service.join.Call(ctx, via, request)
	if err != nil {
		return fmt.Errorf("%w: ask %s to let this peer in: %w", errWaiting, via, err)
	}
	return reply.asError(self.ID)
}

// onJoin makes the caller a member, unless it was removed, a member has its node, or its release is
// incompatible. It writes the caller's record first, because the leader needs the addresses in it.
func (p *Membership) onJoin(ctx context.Context, caller peer.ID,
	in JoinRequest) (JoinReply, error) {
	book, err := p.currentBook(ctx)
	if err != nil {
		return JoinReply{}, err
	}
	record, recorded := book[caller]
	refusal := p.refuseIfRemoved(record)
	if refusal.Refused == "" {
		refusal = p.refuseIfNodeIsTaken(ctx, caller, book)
	}
	if refusal.Refused != "" {
		return JoinReply{Refusal: refusal}, nil
	}
	joining, err := p.newMember(ctx, caller, in)
	if err != nil {
		return JoinReply{}, err
	}
	// A repeated request must not overwrite the fuller record that the member has written since.
	if !recorded || !p.o.Consensus.IsMember(caller) {
		if err := p.setMember(ctx, joining); err != nil {
			return JoinReply{}, err
		}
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
	c := p.contacts.get(id)
	if c.rejection.reason != nil {
		return member{}, c.rejection.reason
	}
	if !c.known() {
		return member{}, fmt.Errorf("%s has no greeting from %s yet", p.o.Name, in.Name)
	}
	if err := p.checkRelease(ctx, in.Name, c.capability()); err != nil {
		return member{}, err
	}
	m := member{ID: id, Name: in.Name, Version: in.Version, Slot: in.Slot, Machine: in.Machine,
		Tags: in.Tags, Edge: in.Edge, Voters: in.Voters, Copies: in.Copies, Capability: c.Capability,
		Privacy: c.Privacy, Node: c.Node}
	for _, a := range in.Addrs {
		m.Addrs = append(m.Addrs, a.Value())
	}
	// The new member inherits the last upgrade time, so it does not extend the rollback period.
	_, last, err := p.upgradeProgress(ctx)
	m.Upgraded = last
	return m, err
}

// ClearRemoval deletes the record of a removed peer, so that the peer can join again. It does
// nothing if the peer is not removed.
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
