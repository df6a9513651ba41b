package members

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/internal/logging"
	"github.com/underlay/underlay/internal/syncs"
	"github.com/underlay/underlay/peer/link"
	"github.com/underlay/underlay/peer/members/genesis"
)

// NeverFound is the Expect of a peer that only joins an existing cluster.
const NeverFound = -1

const (
	// secretGrace is how long all responding peers must refuse the secret before a first start fails.
	// It is longer than a peer takes to start or stop.
	secretGrace = 3 * time.Second
	// agreeInterval is the pause between steps towards the first members. It is longer with a genesis
	// record, which may be remote.
	agreeInterval       = 100 * time.Millisecond
	agreeIntervalRecord = time.Second
)

// foundOrWait founds the cluster if there is none. A peer with state only waits for the others.
// Peers without state wait until enough of them have met, and agree on the first members. Then each
// of these may found a cluster with exactly those members, and no other peer may.
func (p *Membership) foundOrWait(ctx context.Context) error {
	interval := agreeInterval
	if p.o.Record != nil {
		interval = agreeIntervalRecord
	}
	var refusedSince time.Time
	for {
		// The state is from an earlier run, or another peer has founded the cluster or let this one join.
		if p.o.Consensus.HasState() {
			p.o.Waiting(nil)
			return nil
		}
		set, err := p.agree(ctx)
		p.reportWaiting(err)
		switch {
		case err == nil:
			return p.bootstrap(set)
		case errors.Is(err, errStorage):
			return err
		case !errors.Is(err, link.ErrSecretDiffers):
			refusedSince = time.Time{}
		case refusedSince.IsZero():
			refusedSince = time.Now()
		case time.Since(refusedSince) > secretGrace:
			return fmt.Errorf("cluster.secret or cluster.peers: %w; each member has the current "+
				"secret in cluster/secret of its data directory", err)
		}
		if !syncs.Sleep(ctx, interval) {
			return nil
		}
	}
}

// errStorage reports that this peer cannot store its vote.
var errStorage = errors.New("the data directory cannot be written")

// agree takes a step towards the first members. It returns them when the cluster may be founded.
// Until then the error gives the reason for waiting.
func (p *Membership) agree(ctx context.Context) (genesis.Set, error) {
	if damaged, err := p.o.Damaged(); err != nil || len(damaged) > 0 {
		return nil, errors.Join(fmt.Errorf("%w: waiting for the cluster that this peer was in before "+
			"its data was damaged; see %v", errWaiting, damaged), err)
	}
	if p.o.Record != nil {
		return p.agreeByRecord(ctx)
	}
	if len(p.o.Ballot.Vote()) == 0 {
		founders, err := p.proposeFounders()
		if err != nil {
			return nil, err
		}
		if _, err := p.o.Ballot.Cast(founders); err != nil {
			return nil, fmt.Errorf("%w: %w", errStorage, err)
		}
	}
	if missing := p.o.Ballot.Missing(); len(missing) > 0 {
		p.greetAll(ctx, missing)
	}
	set := p.o.Ballot.Vote() // a greeting may have changed it
	if missing := p.o.Ballot.Missing(); len(missing) > 0 {
		return nil, fmt.Errorf("%w: waiting for %v to agree that the first members are %v", errWaiting,
			missing, set)
	}
	return set, p.beforeFounding(ctx)
}

// agreeByRecord is agree for when a genesis record decides instead of votes.
func (p *Membership) agreeByRecord(ctx context.Context) (genesis.Set, error) {
	set, err := p.o.Record.Read(ctx)
	if err == nil && len(set) == 0 {
		founders, proposeErr := p.proposeFounders()
		if proposeErr != nil {
			return nil, proposeErr
		}
		set, err = p.o.Record.Agree(ctx, founders)
	}
	switch {
	case err != nil:
		return nil, fmt.Errorf("%w: the record of the first members: %w", errWaiting, err)
	case !set.Has(p.o.Host.ID()):
		return nil, fmt.Errorf("%w: waiting for the first members to let this one in: %v",
			errWaiting, set)
	}
	return set, p.beforeFounding(ctx)
}

// proposeFounders returns the first members if this peer should propose them.
func (p *Membership) proposeFounders() (genesis.Set, error) {
	founders, err := p.founders()
	if err != nil {
		return nil, err
	}
	set := genesis.NewSet(founders)
	if set[0] != p.o.Host.ID() {
		return nil, fmt.Errorf("%w: waiting for %s to name the first members", errWaiting, set[0])
	}
	p.proposed.Store(true)
	return set, nil
}

// beforeFounding calls the test hook.
func (p *Membership) beforeFounding(ctx context.Context) error {
	if p.o.FoundingReached == nil {
		return nil
	}
	return p.o.FoundingReached(ctx)
}

// noteGreeting records another peer's greeting.
func (p *Membership) noteGreeting(from peer.ID, hello Hello) {
	logging.NameMember(p.o.Logger, from.String(), hello.Name)
	p.roster.note(from, hello)
	storeAddrs(p.o.Host, hello)
	if from == "" || p.o.Consensus.HasState() {
		return
	}
	if err := p.o.Ballot.Receive(from, genesis.NewSet(hello.Genesis)); err != nil {
		p.o.Logger.Error("cannot agree on the first members of the cluster", "error", err)
	}
}

// greetAll greets the given peers concurrently, if they are connected.
func (p *Membership) greetAll(ctx context.Context, ids []peer.ID) {
	ctx, cancel := context.WithTimeout(ctx, dialInterval)
	defer cancel()
	if err := errors.Join(syncs.Parallel(ids, func(id peer.ID) error {
		_, err := p.greet(ctx, id) // greet calls noteGreeting
		return err
	})...); err != nil {
		p.o.Logger.Debug("not all peers agree on the first members yet", "error", err)
	}
}

func (p *Membership) bootstrap(founders []peer.ID) error {
	p.o.Logger.Info("founding a new cluster", "peers", founders)
	// Another peer may have founded it meanwhile.
	if err := p.o.Consensus.Bootstrap(founders); err != nil && !errors.Is(err, consensus.ErrHasState) {
		return fmt.Errorf("found cluster of %v: %w", founders, err)
	}
	p.o.Waiting(nil)
	return nil
}
