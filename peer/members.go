package peer

import (
	"context"
	"net/http"
	"os"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/consensus/leadertask"
	"github.com/underlay/underlay/internal/disk"
	"github.com/underlay/underlay/internal/httperr"
	"github.com/underlay/underlay/internal/logging"
	"github.com/underlay/underlay/internal/loops"
	"github.com/underlay/underlay/peer/lead"
	"github.com/underlay/underlay/peer/members"
	"github.com/underlay/underlay/peer/members/genesis"
	"github.com/underlay/underlay/peer/members/topology"
)

// openBallot reads this peer's vote for the first members.
func (p *Peer) openBallot() (*genesis.Ballot, error) {
	ballot, err := genesis.Open(p.dir.Genesis(), p.ID(), disk.WritePrivate)
	if err == nil || !p.consensus.HasState() {
		return ballot, err
	}
	// The vote for the first members is unreadable. Delete it, because the cluster is already founded.
	if err := os.Remove(p.dir.Genesis()); err != nil {
		return nil, err
	}
	return genesis.Open(p.dir.Genesis(), p.ID(), disk.WritePrivate)
}

func (p *Peer) openMembers(context.Context) error {
	ballot, err := p.openBallot()
	if err != nil {
		return err
	}
	p.members, err = members.New(members.Options{
		Name: p.opts.Name, Version: p.opts.Version, Slot: p.opts.Slot, Machines: p.opts.Machines,
		Discovery: p.opts.Discovery, Expect: p.opts.Expect, KeepEmptyCluster: p.opts.KeepCluster,
		Host: p.host.Host, AdmittedHost: p.host, Key: p.identity.PrivateKey, Secrets: p.secrets.Network,
		Node: p.node, Consensus: p.consensus, Dir: p.dir.Cluster(),
		Ballot: ballot, Record: p.opts.Record, DamagedDirs: p.dir.SetAsideDirs,
		FoundingReached: p.opts.BeforeFounding, Capacity: p.capacity, RepairOldData: p.repairOldData,
		Exclusion: &p.exclusion, HasAnnounceAddrs: len(p.opts.Announce) > 0,
		Tags: p.tags(), Copies: p.opts.copies(), Edge: p.opts.Edge, MaxVoters: p.opts.MaxVoters,
		Private: !p.opts.Public, PublicByDefault: p.opts.PublicByDefault,
		Disks: &p.disks, Logger: p.logger,
	})
	if err != nil {
		return err
	}
	p.lead = lead.New(p.consensus, p.consensus.Leadership.MoveLead, p.members, p.logger)
	p.host.SetCheck(p.members.Admits)
	p.secrets.Network.SetMemberCheck(p.consensus.RaftConfig.IsMember)
	return p.secrets.Join(p.consensus, p.members.Book, p.consensus.HasState())
}

// listenToMembers starts serving hellos and requests to join. The parts that their handlers use
// must already be open.
func (p *Peer) listenToMembers(context.Context) error {
	p.onClose("peer service", p.members.Listen())
	return nil
}

// MemberNames returns the names of the members, this peer included. Outside a cluster a peer knows
// only itself. It fails on a removed peer, whose list of members is outdated.
func (p *Peer) MemberNames(ctx context.Context) (map[peer.ID]string, error) {
	if why := p.exclusion.Removal(); why != nil {
		return nil, httperr.With(http.StatusServiceUnavailable, why)
	}
	return p.members.MemberNames(ctx)
}

// Now returns the cluster's time, by which pins, credentials and names expire.
func (p *Peer) Now() time.Time { return p.members.Now() }

// Leadership returns the state that decides when the leader tasks run. Some tasks remove
// expired records, so a new leader waits until it knows the clocks of a majority.
func (p *Peer) Leadership() leadertask.State { return leadership{p.consensus, p.members} }

type leadership struct {
	leadertask.State
	membership *members.Membership
}

func (l leadership) Leads() bool { return l.State.Leads() && l.membership.KnowsTime() }

// onRemoval takes the node of a removed peer off the network until the next Open, because it would
// keep serving blocks that the cluster has taken down.
func (p *Peer) onRemoval() {
	p.removal.Wake()
	// Closing the node's network always returns nil, and is safe to repeat.
	_ = p.node.PeerHost.Network().Close()
}

// notMemberError returns an error if this peer is removed, or has not joined a cluster since its
// start.
func (p *Peer) notMemberError() error {
	if why := p.exclusion.Removal(); why != nil {
		return why
	}
	if p.restored {
		return errRestored
	}
	why := p.exclusion.Reason()
	// why is nil while the peer is being opened, when p.consensus may not be set yet.
	if why == nil || p.consensus.CaughtUp() {
		return nil
	}
	return why
}

// handoverTimeout bounds the transfer of leadership.
const handoverTimeout = 3 * time.Second

// YieldLeadership hands over leadership if this peer has it, so that the cluster keeps a leader
// when this peer stops. The peer stays a member and may lead again. The call blocks until another
// peer leads, for a few seconds at most.
func (p *Peer) YieldLeadership(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, handoverTimeout)
	defer cancel()
	return p.consensus.Leadership.Handover(ctx, p.Topology(ctx).PoorSuccessors(p.ID())...)
}

// BeginStop tells the other members that this peer will close soon, and should not become leader.
func (p *Peer) BeginStop() { p.consensus.Leadership.BeginStop() }

// Lead returns the selector that transfers leadership to a better placed voter.
func (p *Peer) Lead() *lead.Selector { return p.lead }

// Topology returns the links between the members. It calls no other peer.
func (p *Peer) Topology(ctx context.Context) topology.Table { return p.members.Topology(ctx) }

// HasReplacement reports whether a new member is about to take the place of a silent one.
func (p *Peer) HasReplacement(ctx context.Context, silent peer.ID) bool {
	return p.members.HasReplacement(ctx, silent)
}

// outageInterval is how often to check for absent members.
const outageInterval = time.Second

func (p *Peer) openOutages(context.Context) (err error) {
	p.outages, err = members.OpenOutageLog(p.dir.Outages(), p.ID().String(), time.Now())
	return err
}

// Outages lists the periods, as logged by this peer, in which a member was absent or there was no
// leader.
func (p *Peer) Outages(context.Context) ([]api.Outage, error) { return p.outages.All(), nil }

// watchOutages records absent members until ctx ends.
func (p *Peer) watchOutages(ctx context.Context) error {
	unsaved := logging.Throttle{Logger: p.logger, FailureMessage: "cannot save the outage log",
		RecoveryMessage: "the outage log is saved again"}
	ctx, loop := loops.Start(ctx, "record outages", loops.Quick)
	defer loop.Stop()
	for loop.Tick(ctx, outageInterval) {
		members, err := p.consensus.RaftConfig.Peers(ctx)
		if err != nil {
			// Outside a cluster there are no members whose absence could be recorded.
			continue
		}
		var absent []string
		for _, id := range members {
			if !p.members.Contacts.Responds(id) {
				absent = append(absent, id.String())
			}
		}
		if !p.consensus.HasLeader() {
			absent = append(absent, "")
		}
		err = p.outages.Note(time.Now(), absent)
		unsaved.Record(err)
		loop.Fail(err)
	}
	return nil
}
