package members

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/consensus/pinset"
	"github.com/underlay/underlay/consensus/records"
	"github.com/underlay/underlay/internal/httperr"
	"github.com/underlay/underlay/internal/loops"
)

// joinInterval is the pause between attempts to join.
const joinInterval = time.Second

// ErrRemoved reports that an operator has removed this peer from its cluster. The peer keeps asking
// to join until an operator adds it again.
var ErrRemoved = httperr.WithCode(api.CodeNotMember,
	errors.New("this peer was removed from its cluster"))

// ErrReadmitted ends Serve when an operator has added a removed peer again. The caller must close
// the peer and open it again.
var ErrReadmitted = errors.New("this peer is a member again, and restarts")

// ErrPrivateCluster ends Serve before a new peer with Options.PublicByDefault joins private peers,
// whose content it would publish. The caller must open it again as a private peer.
var ErrPrivateCluster = errors.New("the cluster is outside the public IPFS network")

// asError converts the refusal of the peer with the given ID to ErrClone, or to ErrRemoved with the
// remedy. It returns nil for the zero Refusal.
func (r Refusal) asError(id peer.ID) error {
	switch {
	case r.Refused == "":
		return nil
	case r.Clone:
		return cloneError(r.Refused)
	}
	return fmt.Errorf("%w (%s); to let it in again, run \"underlay peers add %s\" on a member",
		ErrRemoved, r.Refused, id)
}

// refuseIfRemoved refuses a peer whose record says that an operator has removed it.
func (m *Membership) refuseIfRemoved(record member) Refusal {
	if !record.Removed {
		return Refusal{}
	}
	return Refusal{Refused: "according to " + m.o.Name}
}

// Joiner brings this peer into one cluster, by founding or by joining. With cluster data, the peer
// never founds, and asks only its own cluster for admission. Any goroutine may use it.
type Joiner struct {
	o          *Options
	contacts   *Contacts
	discoverer *discoverer
	book       *AddressBook
	service    *service

	split atomic.Pointer[clusterSplit]
	// proposed is set when this peer proposes the first members. It is cleared when finishNewCluster
	// succeeds, or when this peer asks to join an existing cluster.
	proposed atomic.Bool
}

// stayMember asks to join whenever this peer is not a member: it is new, was away for too long, or
// was removed. It ends with ErrClone, ErrReadmitted, ErrJoinsOther or ErrPrivateCluster.
func (j *Joiner) stayMember(ctx context.Context) error {
	var joined time.Time
	j.recallRemoval(ctx)
	ctx, loop := loops.Start(ctx, "stay a member", loops.Quick)
	defer loop.Stop()
	for loop.Begin(); ; {
		// A peer outside any cluster has no members to list, so the error is ignored.
		members, _ := j.o.Consensus.RaftConfig.Peers(ctx)
		if err := j.checkSplit(ctx, members); err != nil {
			return err
		}
		var why error
		if reasons := j.contacts.recentRejections(); len(reasons) > 0 {
			why = fmt.Errorf("%w: %w", errWaiting, reasons[0])
		}
		known := j.knownMembers()
		via := j.clusterToJoin(known, joined)
		if via != "" {
			if len(known) == 0 && j.o.PublicByDefault && j.knowsPrivatePeer() {
				return ErrPrivateCluster
			}
			why = j.requestJoin(ctx, via)
		}
		admitted := via != "" && why == nil
		switch {
		case ctx.Err() != nil:
			return nil
		case errors.Is(why, ErrClone):
			return why
		case j.o.Exclusion.Removal() != nil:
			// Wait until this peer has applied its readmission. Otherwise its next start would still find
			// itself marked as removed.
			if admitted && j.o.Consensus.Barrier(ctx) == nil {
				return ErrReadmitted
			}
			why = j.explainRemoval(known, why)
		case admitted:
			joined = time.Now()
			j.o.Logger.Info("joined the cluster", "via", via)
		case via != "" && !errors.Is(why, ErrRemoved):
			j.o.Logger.Info("not a member yet; will ask again", "via", via, "error", why)
		}
		j.setExclusion(why)
		if !loop.Tick(ctx, joinInterval) {
			return nil
		}
	}
}

// knowsPrivatePeer reports whether another peer stays out of the public IPFS network.
func (j *Joiner) knowsPrivatePeer() bool {
	return slices.ContainsFunc(j.contacts.followedIDs(),
		func(id peer.ID) bool { return j.contacts.get(id).Private })
}

// knownMembers returns the peers by which this peer recognizes its cluster, even after its removal.
// Only a new peer knows none, and may join any cluster. The list includes this peer, so that "peers
// add" still works when all other members have been replaced.
func (j *Joiner) knownMembers() []peer.ID {
	last := j.o.Consensus.RaftConfig.LastMembers()
	if len(last) == 0 {
		return nil
	}
	return append(last, j.o.Host.ID())
}

// explainRemoval returns ErrRemoved with the current remedy. refusal is the result of the latest
// request to join, if there was one.
func (j *Joiner) explainRemoval(known []peer.ID, refusal error) error {
	if errors.Is(refusal, ErrRemoved) {
		return refusal
	}
	if others, _ := j.discoverer.foreignNeighbours(known); len(others) > 0 {
		return fmt.Errorf("%w, and the peer at %s is in another cluster; to join that one, stop this "+
			"peer, rename %s and start it again", ErrRemoved, others[0].addr, j.o.Dir)
	}
	return j.o.Exclusion.Removal()
}

// recallRemoval marks this peer as removed if its own copy of the address book says so. After a
// restart, it may not reach any member that could tell it again.
func (j *Joiner) recallRemoval(ctx context.Context) {
	self := j.o.Host.ID()
	// If the address book is unreadable, this peer is not marked as removed. The error can be ignored
	// here, because followAll reads the book too and returns it.
	book, _ := j.book.readLocal(ctx)
	if book[self].Removed && !j.o.Consensus.RaftConfig.IsMember(self) {
		j.setExclusion(Refusal{Refused: "according to its own record"}.asError(self))
	}
}

// setExclusion stores why a cluster does not admit this peer, and logs its removal once.
func (j *Joiner) setExclusion(why error) {
	if errors.Is(why, ErrRemoved) && j.o.Exclusion.Removal() == nil {
		j.o.Logger.Error("waiting for an operator to add this peer again", "error", why)
	}
	if j.o.Consensus.HasState() {
		j.o.Exclusion.setFounding(nil) // foundOrWait may still be in a slow call
	}
	j.o.Exclusion.SetRefusal(why)
}

// clusterToJoin returns the peer that this peer should ask for admission, or "". The parameter
// known has the members of this peer's last cluster. The parameter joined is when this peer was
// last admitted; older hellos are ignored.
func (j *Joiner) clusterToJoin(known []peer.ID, joined time.Time) peer.ID {
	self := j.o.Host.ID()
	if len(known) == 0 {
		// Wait until all addresses have been tried, because a larger cluster may be at one of them.
		if all, _ := j.discoverer.neighbours(); !triedAll(self, all) {
			return ""
		}
	}
	candidates := make(map[peer.ID]Hello)
	for _, id := range j.contacts.followedIDs() {
		c := j.contacts.get(id)
		// A removed peer must ask to join even if the other peer lists it as a member: "peers add" makes
		// it a member, but only a join restores its record.
		outside := j.o.Exclusion.Removal() != nil || !slices.Contains(c.Members, self)
		if outside && c.received.After(joined) && j.contacts.whyUnreachable(id, c) == nil {
			candidates[id] = c.Hello
		}
	}
	return largestCluster(known, candidates)
}

// largestCluster returns a peer of the largest cluster that has a leader, or "". If known lists any
// members, the cluster must include one of them.
func largestCluster(known []peer.ID, hellos map[peer.ID]Hello) (best peer.ID) {
	for id, hello := range hellos {
		if hello.HasLeader && sameCluster(known, hello.Members) &&
			(best == "" || sizeOf(hellos[best]).shouldJoin(sizeOf(hello))) {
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

func (j *Joiner) requestJoin(ctx context.Context, via peer.ID) error {
	// This peer joins an existing cluster, so it has not founded a new one.
	j.proposed.Store(false)
	self := j.book.self(ctx)
	request := JoinRequest{Name: self.Name, Version: self.Version, Slot: self.Slot,
		Machine: self.Machine, Tags: self.Tags, Edge: self.Edge, Voters: self.Voters,
		Copies: self.Copies}
	for _, a := range self.Addrs {
		request.Addrs = append(request.Addrs, clusterapi.NewMultiaddrWithValue(a))
	}
	reply, err := j.service.join.Call(ctx, via, request)
	if err != nil {
		return fmt.Errorf("%w: ask %s to let this peer in: %w", errWaiting, via, err)
	}
	return reply.asError(self.ID)
}

// onJoin makes the calling peer a member. It refuses a peer that was removed, that has the same
// node as a member, or that has an incompatible release. It writes the caller's record before
// adding it to raft, because the leader needs the addresses in the record.
func (m *Membership) onJoin(ctx context.Context, caller peer.ID,
	in JoinRequest) (Refusal, error) {
	book, err := m.Book.readCurrent(ctx)
	if err != nil {
		return Refusal{}, err
	}
	record, recorded := book[caller]
	refusal := m.refuseIfRemoved(record)
	if refusal.Refused == "" {
		refusal = m.refuseIfNodeIsTaken(ctx, caller, book)
	}
	if refusal.Refused != "" {
		return refusal, nil
	}
	joining, err := m.newMember(ctx, caller, in)
	if err != nil {
		return Refusal{}, err
	}
	// Keep the record of a caller that is already a member: it may have written a more complete record
	// since its first request to join.
	if !recorded || !m.o.Consensus.RaftConfig.IsMember(caller) {
		if err := m.Book.setMember(ctx, joining); err != nil {
			return Refusal{}, err
		}
	}
	return Refusal{}, m.o.Consensus.AddPeer(ctx, caller)
}

// newMember returns the first record of a peer that asks to join.
func (m *Membership) newMember(ctx context.Context, id peer.ID, in JoinRequest) (member, error) {
	c := m.Contacts.get(id)
	if c.rejection.reason != nil {
		return member{}, c.rejection.reason
	}
	if !c.known() {
		return member{}, fmt.Errorf("%s has no greeting from %s yet", m.o.Name, in.Name)
	}
	if err := m.checkRelease(ctx, in.Name, c.Capability); err != nil {
		return member{}, err
	}
	record := member{ID: id, Name: in.Name, Version: in.Version, Slot: in.Slot, Machine: in.Machine,
		Tags: in.Tags, Edge: in.Edge, Voters: in.Voters, Copies: in.Copies, Capability: c.Capability,
		Node: c.Node}
	for _, a := range in.Addrs {
		record.Addrs = append(record.Addrs, a.Value())
	}
	// The new member's upgrade time is that of the member that was upgraded last. Joining thus does
	// not extend the period in which the cluster can be rolled back.
	_, last, err := m.Book.upgradeProgress(ctx)
	record.Upgraded = last
	return record, err
}

// ClearRemoval deletes the record of a removed peer, so that the peer can join again. It does
// nothing if the peer is not removed.
func (b *AddressBook) ClearRemoval(ctx context.Context, id peer.ID) error {
	// Read with a barrier, because another member may have just committed the removal.
	book, err := b.readCurrent(ctx)
	if err != nil || !book[id].Removed {
		return err
	}
	if err := records.Commit(ctx, b.o.Consensus, pinset.DelMemberOp(id)); err != nil {
		return fmt.Errorf("forget that peer %s was removed: %w", id, err)
	}
	return nil
}
