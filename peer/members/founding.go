package members

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/internal/syncs"
	"github.com/underlay/underlay/peer/link"
	"github.com/underlay/underlay/peer/members/genesis"
)

// NeverFound is the value of Options.Expect for a peer that never founds a cluster, and only joins.
const NeverFound = -1

const (
	// secretGrace is how long all responding neighbours must refuse the secret before a peer without a
	// cluster gives up. A neighbour that is only starting or stopping thus causes no failure.
	secretGrace = 3 * time.Second
	// agreeInterval is the pause between two attempts to agree on the first members. With
	// Options.Record the longer agreeIntervalRecord applies, because each attempt may call a cloud
	// service.
	agreeInterval       = 50 * time.Millisecond
	agreeIntervalRecord = time.Second
)

// foundOrWait returns when this peer has cluster data, and founds a cluster if necessary. Peers
// without cluster data wait until enough of them have met, and agree on the first members. Only
// those peers may then found the cluster, and only with exactly those members.
func (j *Joiner) foundOrWait(ctx context.Context) error {
	interval := agreeInterval
	if j.o.Record != nil {
		interval = agreeIntervalRecord
	}
	var refusedSince time.Time
	for {
		// A peer has cluster data from an earlier run, or once another peer has made it a member.
		if j.o.Consensus.HasState() {
			j.o.Exclusion.setFounding(nil)
			return nil
		}
		set, err := j.agree(ctx)
		j.o.Exclusion.setFounding(j.explainWait(err))
		switch {
		case err == nil:
			return j.bootstrap(set)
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

// explainWait adds the neighbours with another secret to a reason for waiting, because they may be
// the cause of any of them.
func (j *Joiner) explainWait(why error) error {
	all, _ := j.discoverer.neighbours()
	if text := describeOtherSecrets(all); text != "" && errors.Is(why, errWaiting) {
		return fmt.Errorf("%w; %s", why, text)
	}
	return why
}

// errStorage reports that this peer cannot store its vote.
var errStorage = errors.New("the data directory cannot be written")

// agree makes one attempt to agree on the first members. It returns them when the cluster may be
// founded. Until then the error gives the reason for waiting.
func (j *Joiner) agree(ctx context.Context) (genesis.Set, error) {
	if damaged, err := j.o.DamagedDirs(); err != nil || len(damaged) > 0 {
		return nil, errors.Join(fmt.Errorf("%w: waiting for the cluster that this peer was in before "+
			"its data was damaged; see %v", errWaiting, damaged), err)
	}
	if j.o.Record != nil {
		return j.agreeByRecord(ctx)
	}
	if len(j.o.Ballot.Vote()) == 0 {
		founders, err := j.proposeFounders()
		if err != nil {
			return nil, err
		}
		if _, err := j.o.Ballot.Cast(founders); err != nil {
			return nil, fmt.Errorf("%w: %w", errStorage, err)
		}
	}
	set := j.o.Ballot.Vote()
	// Read the vote again, because an incoming hello may have changed it in the meantime.
	if missing := j.o.Ballot.Missing(); len(missing) > 0 || !set.Equal(j.o.Ballot.Vote()) {
		j.contacts.sendHelloSoon(missing)
		return nil, fmt.Errorf("%w: waiting for %v to agree that the first members are %v", errWaiting,
			missing, set)
	}
	return set, j.beforeFounding(ctx)
}

// agreeByRecord agrees on the first members through Options.Record instead of through votes.
func (j *Joiner) agreeByRecord(ctx context.Context) (genesis.Set, error) {
	set, err := j.o.Record.Read(ctx)
	if err == nil && len(set) == 0 {
		founders, proposeErr := j.proposeFounders()
		if proposeErr != nil {
			return nil, proposeErr
		}
		set, err = j.o.Record.Agree(ctx, founders)
	}
	switch {
	case err != nil:
		return nil, fmt.Errorf("%w: the record of the first members: %w", errWaiting, err)
	case !set.Has(j.o.Host.ID()):
		return nil, fmt.Errorf("%w: waiting for the first members to let this one in: %v",
			errWaiting, set)
	}
	return set, j.beforeFounding(ctx)
}

// proposeFounders returns this peer's proposal for the first members. Of those members, only the
// one with the lowest ID proposes. On any other peer, the error names the proposer.
func (j *Joiner) proposeFounders() (genesis.Set, error) {
	all, complete := j.discoverer.neighbours()
	if !complete {
		return nil, fmt.Errorf("%w: waiting for peer discovery", errWaiting)
	}
	founders, err := j.o.founders(all)
	if err != nil {
		return nil, err
	}
	set := genesis.NewSet(founders)
	if set[0] != j.o.Host.ID() {
		return nil, fmt.Errorf("%w: waiting for %s to name the first members", errWaiting, set[0])
	}
	j.proposed.Store(true)
	return set, nil
}

// beforeFounding calls the test hook Options.FoundingReached, if it is set.
func (j *Joiner) beforeFounding(ctx context.Context) error {
	if j.o.FoundingReached == nil {
		return nil
	}
	return j.o.FoundingReached(ctx)
}

func (j *Joiner) bootstrap(founders []peer.ID) error {
	j.o.Logger.Info("founding a new cluster", "peers", founders)
	// ErrHasState is no failure: another first member has founded the cluster in the meantime.
	if err := j.o.Consensus.Bootstrap(founders); err != nil && !errors.Is(err, consensus.ErrHasState) {
		return fmt.Errorf("found cluster of %v: %w", founders, err)
	}
	return nil
}
