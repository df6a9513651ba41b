package peer

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/underlay/underlay/internal/httperr"
	"github.com/underlay/underlay/internal/human"
	"github.com/underlay/underlay/internal/syncs"
	"github.com/underlay/underlay/peer/link"
	"github.com/underlay/underlay/peer/pins/placement"
)

// removals lists the members whose removal this peer is checking. A peer adds a member to its own
// list before it reads the other peers' lists. If two members are removed concurrently, at least
// one check thus sees both removals, and relies on the copies of neither member.
type removals struct {
	running      *link.Method[struct{}, []peer.ID]
	listCold     *link.Method[struct{}, struct{}]
	hasFiles     *link.Method[struct{}, bool]
	awaitingRead *link.Method[struct{}, int]
	withdraw     *link.Method[struct{}, time.Duration]

	mu  sync.Mutex
	ids []peer.ID
}

func (p *Peer) openRemovals(context.Context) error {
	r := &p.removals
	r.running = link.NewMethod(p, "/node/removals", link.CallTimeout,
		func(context.Context, struct{}) ([]peer.ID, error) {
			if p.disks.Err() == nil {
				p.maintainer.FindLost() // the caller is about to rely on this peer's copies
			}
			return r.list(), nil
		})
	r.listCold = link.NewMethod(p, "/node/cold/list", listColdTimeout,
		func(ctx context.Context, _ struct{}) (struct{}, error) {
			if p.disks.Err() != nil { // a sick peer confirms no copy
				return struct{}{}, nil
			}
			return struct{}{}, p.maintainer.FindAbsent(ctx)
		})
	r.hasFiles = link.NewMethod(p, "/node/files/whole", link.CallTimeout,
		func(ctx context.Context, _ struct{}) (bool, error) {
			if err := p.disks.Err(); err != nil {
				return false, err
			}
			return p.files.IsComplete(ctx)
		})
	r.awaitingRead = link.NewMethod(p, "/node/read/awaited", time.Minute,
		func(ctx context.Context, _ struct{}) (int, error) { return p.reconciler.AwaitingRead(ctx) })
	r.withdraw = link.NewMethod(p, "/node/withdraw", link.CallTimeout, p.withdraw)
	return nil
}

// listColdTimeout bounds the listing of a member's cold packs, which may take hundreds of requests.
const listColdTimeout = 3 * time.Minute

// removalTimeout is how long a drained peer waits for its removal once Tuning.DrainDelay has
// passed. Its health checks fail meanwhile, and pass again if it is still a member afterwards.
const removalTimeout = 30 * time.Second

// withdraw makes this peer's health checks fail, and returns how long load balancers need to notice
// the failure.
func (p *Peer) withdraw(context.Context, struct{}) (time.Duration, error) {
	delay := p.tuning.Load().DrainDelay
	if delay > 0 && p.opts.State != nil {
		p.opts.State.Withdraw(delay + removalTimeout)
	}
	return delay, nil
}

// awaitWithdrawal gives load balancers time to stop using a drained member, which can serve no
// requests after its removal.
func (p *Peer) awaitWithdrawal(ctx context.Context, id peer.ID) error {
	cluster, err := p.members.Cluster(ctx)
	if err != nil {
		return err
	}
	if m, _ := cluster.Member(id); !m.Draining || m.Presence != placement.Alive {
		return nil
	}
	// Check that the removal is allowed before the member starts failing its health checks. A refused
	// removal then does not take it out of the load balancers.
	if err := p.members.AwaitOtherVoters(ctx, id); err != nil {
		return fmt.Errorf("remove peer %s: %w", id, err)
	}
	if err := p.checkRemovable(ctx, id); err != nil {
		return err
	}
	delay, err := p.removals.withdraw.Call(ctx, id, struct{}{})
	if err != nil {
		return refuseRemoval("cannot take %s out of the load balancers: %w; try again", id, err)
	}
	syncs.Sleep(ctx, delay)
	return ctx.Err()
}

func (r *removals) list() []peer.ID {
	r.mu.Lock()
	defer r.mu.Unlock()
	return slices.Clone(r.ids)
}

func (r *removals) announce(id peer.ID) (done func()) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.ids = append(r.ids, id)
	return func() {
		r.mu.Lock()
		defer r.mu.Unlock()
		i := slices.Index(r.ids, id)
		r.ids = slices.Delete(r.ids, i, i+1)
	}
}

// PeerRemove removes a member at an operator's request. The peer cannot rejoin on its own. Unless
// force is set, it refuses to remove a member that may have the last copy of a pin or of the
// files, and gives load balancers time to stop using a draining member.
func (a API) PeerRemove(ctx context.Context, id peer.ID, force bool) error {
	p := a.peer
	defer p.removals.announce(id)()
	// A follower may not have applied the member's addition or its drain yet.
	if err := p.consensus.Barrier(ctx); err != nil {
		return fmt.Errorf("remove peer %s: %w", id, err)
	}
	if !force && p.consensus.RaftConfig.IsMember(id) {
		if err := p.prepareRemoval(ctx, id); err != nil {
			return err
		}
	}
	return p.members.RemoveMember(ctx, id)
}

// prepareRemoval returns nil when a member can be removed without a loss.
func (p *Peer) prepareRemoval(ctx context.Context, id peer.ID) error {
	if p.members.Contacts.Connected(id) {
		if err := p.awaitWithdrawal(ctx, id); err != nil {
			return err
		}
	} else if stores, err := p.Stores(ctx); err != nil || !slices.Contains(stores, id) {
		return err // a stopped edge holds nothing
	}
	return p.checkRemovable(ctx, id)
}

// checkRemovable returns nil if the other members have all the content of a member.
func (p *Peer) checkRemovable(ctx context.Context, id peer.ID) error {
	replies, err := callAll(ctx, p, p.removals.running, struct{}{})
	if err != nil {
		return err
	}
	name := id.String()
	var leaving []peer.ID
	// Ignore the members that do not respond: an unreachable peer cannot finish a removal that it has
	// begun.
	for _, reply := range replies {
		leaving = append(leaving, reply.Value...)
		if reply.ID == id {
			name = reply.Label()
		}
	}
	if err := p.listColdOfOthers(ctx, replies, leaving); err != nil {
		return err
	}
	if err := p.consensus.Barrier(ctx); err != nil {
		return err
	}
	last, err := p.holdings.LastCopies(ctx, id, leaving)
	if (err != nil || last.Count > 0) && len(p.members.Contacts.SickVolumes(id)) > 0 {
		return refuseRemoval("%s is sick, and cannot tell whether it has pins that no other peer has; "+
			"\"underlay pin ls --missing-copies\" lists them; repair its disk to find out", name)
	}
	if err != nil {
		return refuseRemoval("cannot tell whether %s has the last copy of a pin: %w; try again",
			name, err)
	}
	runs := id == p.ID() || p.members.Contacts.Alive(id)
	if last.Count > 0 && !runs {
		return refuseRemoval("%s is down, and may have the last copy of %s that no running peer has, "+
			"such as %s; start it, or unpin those that nobody has", name, human.Plural(last.Count, "pin"),
			last.Example)
	}
	if last.Count > 0 {
		return refuseRemoval("no other peer has confirmed a copy of %s on %s, such as %s; wait until "+
			"their other holders have them, or pin them with more copies",
			human.Plural(last.Count, "pin"), name, last.Example)
	}
	sole, err := p.checkFilesElsewhere(ctx, name, leaving)
	if err != nil || !runs || len(p.members.Contacts.SickVolumes(id)) > 0 {
		return err // a stopped or sick member could repair no other copy
	}
	sole = append(sole, last.Sole...)
	slices.Sort(sole)
	return p.awaitReads(ctx, id, name, slices.Compact(sole))
}

// listColdOfOthers makes the members that stay look for their cold packs. It skips those that have
// not replied just before.
func (p *Peer) listColdOfOthers(ctx context.Context, members []link.Reply[[]peer.ID],
	leaving []peer.ID) error {
	return cmp.Or(syncs.Parallel(members, func(m link.Reply[[]peer.ID]) error {
		if m.Err != nil || slices.Contains(leaving, m.ID) {
			return nil
		}
		_, err := p.removals.listCold.Call(ctx, m.ID, struct{}{})
		if err == nil {
			return nil
		}
		return refuseRemoval("cannot tell whether %s still has its cold copies: %w; try again",
			m.Label(), err)
	})...)
}

// checkFilesElsewhere fails unless a member that stays has the cluster's files. It returns that
// member, if there is only one.
func (p *Peer) checkFilesElsewhere(ctx context.Context, name string,
	leaving []peer.ID) (sole []peer.ID, err error) {
	replies, err := callAll(ctx, p, p.removals.hasFiles, struct{}{})
	if err != nil {
		return nil, err
	}
	for _, reply := range replies {
		if reply.Value && !slices.Contains(leaving, reply.ID) {
			if sole != nil {
				return nil, nil
			}
			sole = []peer.ID{reply.ID}
		}
	}
	if sole == nil {
		err = refuseRemoval("no peer besides %s has confirmed a copy of the cluster's files; wait until "+
			"another one has fetched them", name)
	}
	return sole, err
}

// ForceAdvice is the last part of the error message when a removal is refused, but force=true would
// allow it.
const ForceAdvice = ", or use force=true to remove it anyway"

// refuseRemoval returns the error for a refused removal.
func refuseRemoval(format string, args ...any) error {
	return httperr.NeedsForce(fmt.Errorf(format+ForceAdvice, args...))
}
