package peer

import (
	"context"
	"os"
	"slices"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/underlay/underlay/consensus/duty"
	"github.com/underlay/underlay/internal/privatefile"
	"github.com/underlay/underlay/peer/genesis"
	"github.com/underlay/underlay/peer/members"
)

// openBallot reads this peer's vote for the first members.
func (p *Peer) openBallot() (*genesis.Ballot, error) {
	ballot, err := genesis.Open(p.dir.Genesis(), p.ID(), privatefile.Write)
	if err == nil || !p.consensus.HasState() {
		return ballot, err
	}
	// The cluster exists, so a damaged vote is no longer needed.
	if err := os.Remove(p.dir.Genesis()); err != nil {
		return nil, err
	}
	return genesis.Open(p.dir.Genesis(), p.ID(), privatefile.Write)
}

func (p *Peer) openOthers(context.Context) error {
	ballot, err := p.openBallot()
	if err != nil {
		return err
	}
	p.others, err = members.New(members.Options{
		Name: p.opts.Name, Version: p.opts.Version, Slot: p.opts.Slot, Machines: p.opts.Machines,
		Places: p.opts.Places, Expect: p.opts.Expect, Stays: p.opts.Stays,
		Host: p.host, Key: p.identity.PrivateKey, Secrets: p.secrets.Network, Node: p.node,
		Consensus: p.consensus, Dir: p.dir.Cluster(),
		Ballot: ballot, Record: p.opts.Record, Damaged: p.dir.Damaged,
		FoundingReached: p.opts.FoundingReached, Capacity: p.capacity, Waiting: p.setWaiting,
		Inherit: func(ctx context.Context, from, to peer.ID) error {
			return p.placement.Inherit(ctx, from, to)
		},
		Logger: p.logger,
	})
	if err != nil {
		return err
	}
	p.secrets.Join(p.consensus, p.others)
	p.secrets.Network.Members(func(id peer.ID) bool {
		members, _ := p.consensus.Peers(context.Background()) // none outside a cluster
		return slices.Contains(members, id)
	})
	return nil
}

// answerOthers comes after the parts that the answers need.
func (p *Peer) answerOthers(context.Context) error {
	end, err := p.others.Answer()
	p.onClose("peer service", end)
	return err
}

// Names returns the names of the members, this peer included. Outside a cluster a peer knows only
// itself.
func (p *Peer) Names(ctx context.Context) (map[peer.ID]string, error) { return p.others.Names(ctx) }

// Now returns the time at which pins, credentials and names end, by the clocks of all members.
func (p *Peer) Now() time.Time { return p.others.Now() }

// Office returns the state for the leader's duties. Several of them remove expired things, so a new
// leader waits until it can compare its clock with others.
func (p *Peer) Office() duty.State { return office{p.consensus, p.others} }

type office struct {
	duty.State
	others *members.Others
}

func (o office) Leads() bool { return o.State.Leads() && o.others.KnowsTime() }

// outside returns the reason why this peer has not joined a cluster since its start, or nil if it
// has.
func (p *Peer) outside() error {
	p.waitingMu.Lock()
	defer p.waitingMu.Unlock()
	if p.waiting == nil { // while the consensus is being opened
		return nil
	}
	select {
	case <-p.consensus.Ready(context.Background()):
		return nil
	default:
		return p.waiting
	}
}

func (p *Peer) setWaiting(err error) {
	p.waitingMu.Lock()
	defer p.waitingMu.Unlock()
	p.waiting = err
}
