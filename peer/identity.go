package peer

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"

	clusterconfig "github.com/ipfs-cluster/ipfs-cluster/config"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/internal/peerstate"
	"github.com/underlay/underlay/peer/datadir"
	"github.com/underlay/underlay/peer/members"
	"github.com/underlay/underlay/peer/members/secrets"
)

// A peer whose consensus data is damaged may have forgotten its vote, or log entries that it has
// acknowledged. It must not take part as the same member again: its vote could elect a leader that
// is missing these entries. The same holds for a peer that has applied entries that the cluster has
// since lost, because it cannot undo them. Both kinds of peer ask the other members to remove them,
// and join under a new identity. Until the removal is committed they keep their data, which may be
// the last copy.
//
// The other members need a majority for the removal, and have none if most disks are copies. A peer
// whose data is intact then opens as restored: it reads its data, but does not join the cluster.

// ErrReplaced ends Serve of a restored peer when the other members have replaced it. SwitchIdentity
// then prepares it to join them at the next Open.
var ErrReplaced = errors.New("the other members have replaced this peer with a new member")

// These errors say why a peer waits for the other members to replace its ID with a new one.
var (
	errRestored   = errors.New("this peer runs on a restored disk" + awaitsMajority)
	errUnreadable = errors.New("the consensus data of this peer is damaged" + awaitsMajority)
)

const awaitsMajority = ", and waits for a majority of the other members to replace it; " +
	"cluster.peers must have the current address of one; if they are lost, see " +
	"\"A majority is lost for good\" in docs/operate/repair.md"

// replaceIdentity gives the data directory a new identity as soon as the other members have removed
// the old one.
func replaceIdentity(ctx context.Context, o Options, damage error) (err error) {
	if o.Discovery == nil {
		return fmt.Errorf("%w; name another member in cluster.peers or, if there is none, restore a "+
			"backup into a new data directory", damage)
	}
	dir, err := datadir.Open(o.Dir)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, dir.Close()) }()
	old, err := dir.Identity()
	if err != nil {
		return err
	}
	known, err := openSecrets(dir, o)
	if err != nil {
		return err
	}
	// The list of members is unreadable, and the peer may have missed a change of the secret.
	known.Network.SetMemberCheck(func(peer.ID) bool { return true })
	o.Logger.Error("this peer cannot continue as the same member; asking the others to replace it "+
		"with a new one", "error", damage)
	waiting := func(why error) { o.State.Set(peerstate.State{Phase: peerstate.Starting, Reason: why}) }
	if err := requestReplacement(ctx, o, dir, old, known, waiting); err != nil {
		// Put err last, so that the joined message ends with its advice for the operator.
		return errors.Join(damage, err)
	}
	return switchIdentity(dir, o.Logger)
}

// requestReplacement asks the other members to replace this peer's old identity with a new one, and
// returns nil when they have. If an operator has removed this peer, it passes ErrRemoved to the
// callback waiting, and retries.
func requestReplacement(ctx context.Context, o Options, dir *datadir.Dir,
	old *clusterconfig.Identity, known *secrets.Secrets, waiting func(why error)) error {
	next, err := dir.NextIdentity(old.ID)
	if err != nil {
		return err
	}
	return members.Retire(ctx, members.Options{Discovery: o.Discovery, Key: old.PrivateKey,
		Secrets: known.Network, Logger: o.Logger}, next, waiting)
}

// awaitReplacement is the only work of a restored peer. It neither pins nor collects, because its
// pinset is outdated.
func (p *Peer) awaitReplacement(ctx context.Context) error {
	err := requestReplacement(ctx, p.opts, p.dir, p.identity, p.secrets, p.exclusion.SetRefusal)
	if ctx.Err() != nil {
		// The peer is stopping. At its next start it asks for its replacement again.
		return nil
	}
	return cmp.Or(err, ErrReplaced)
}

// SwitchIdentity gives a closed peer its new identity, after Serve has returned ErrReplaced.
func SwitchIdentity(root string, logger *slog.Logger) (err error) {
	dir, err := datadir.Open(root)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, dir.Close()) }()
	return switchIdentity(dir, logger)
}

// switchIdentity moves the old consensus data out of the way, and gives the data directory its new
// identity.
func switchIdentity(dir *datadir.Dir, logger *slog.Logger) error {
	old, err := dir.Identity()
	if err != nil {
		return err
	}
	next, err := dir.NextIdentity(old.ID)
	if err != nil {
		return err
	}
	kept, err := dir.SetAside()
	if err != nil {
		return err
	}
	logger.Warn("this peer joins the cluster as a new member; its old data is kept", "old", old.ID,
		"new", next, "directory", kept)
	return nil
}

// endConsensus handles a fatal consensus error on this peer.
func (p *Peer) endConsensus(err error) {
	switch {
	case errors.Is(err, consensus.ErrDiverged):
		select {
		case p.diverged <- err:
		default: // the channel already holds an ErrDiverged, which awaitDivergence will read
		}
	case p.opts.Fatal != nil:
		p.opts.Fatal(err)
	default:
		panic(err)
	}
}

// awaitDivergence returns consensus.ErrDiverged when this peer turns out to have applied changes
// that the cluster has lost. It marks the data directory, so that the peer restarts as a new
// member.
func (p *Peer) awaitDivergence(ctx context.Context) error {
	select {
	case err := <-p.diverged:
		if markErr := p.dir.MarkForeign(err); markErr != nil {
			return fmt.Errorf("%v; start again when that is possible: %w", err, markErr)
		}
		return err
	case <-ctx.Done():
		return nil
	}
}

// LeaveEmptyCluster takes a closed peer out of its empty cluster, after Serve has returned
// members.ErrJoinsOther. The peer keeps its ID and its blocks. If the cluster is no longer empty,
// LeaveEmptyCluster changes nothing and returns consensus.ErrNotEmpty.
func LeaveEmptyCluster(root string, logger *slog.Logger) (err error) {
	dir, err := datadir.Open(root)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, dir.Close()) }()
	ident, err := dir.Identity()
	if err != nil {
		return err
	}
	if err := consensus.CheckEmptyOffline(dir.Cluster(), ident.ID, logger); err != nil {
		return err
	}
	kept, err := dir.StartOver(ident)
	if err == nil {
		logger.Info("this peer has left its empty cluster", "directory", kept)
	}
	return err
}

// Recover makes the peer of a data directory, which must not be running, the only member of its
// cluster; see consensus.Recover. It returns the peer's ID.
func Recover(root string, logger *slog.Logger) (id peer.ID, err error) {
	dir, err := datadir.Open(root)
	if err != nil {
		return "", err
	}
	defer func() { err = errors.Join(err, dir.Close()) }()
	identity, err := dir.Identity()
	if err != nil {
		return "", err
	}
	if err := consensus.Recover(dir.Cluster(), identity.ID, logger); err != nil {
		return identity.ID, err
	}
	// Clear the mark that says that this disk is a copy. A copy is now safe to use, because no member
	// with newer log entries is left.
	return identity.ID, dir.MarkOriginal()
}
