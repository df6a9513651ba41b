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

// A peer whose consensus data is damaged may have forgotten its vote, or entries that it has
// acknowledged. It must not take part as the same member again: with its help others could elect a
// leader that lacks these entries. Nor can a peer with foreign entries undo them. Such a peer asks
// the other members to remove it, and joins them under a new identity. Until they have committed
// that, it keeps its data unchanged, which may be the last copy.
//
// The others need a majority for that, and have none if most disks are copies. A peer whose data is
// intact then opens as restored: it reads its data, and has no connection to the cluster.

// ErrReplaced ends Serve of a restored peer when the other members have replaced it. Succeed then
// prepares it to join them at the next Open.
var ErrReplaced = errors.New("the other members have replaced this peer with a new member")

// The reasons why a peer waits for its replacement.
var (
	errRestored   = errors.New("this peer runs on a restored disk" + awaitsMajority)
	errUnreadable = errors.New("the consensus data of this peer is damaged" + awaitsMajority)
)

const awaitsMajority = ", and waits for a majority of the other members to replace it; if they " +
	"are lost, see \"A majority is lost for good\" in docs/operate/backup.md"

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
	o.Logger.Error("this peer cannot continue as the same member; asking the others to replace it "+
		"with a new one", "error", damage)
	waiting := func(why error) { o.State.Set(peerstate.State{Phase: peerstate.Starting, Why: why}) }
	if err := retire(ctx, o, dir, old, known, waiting); err != nil {
		return errors.Join(damage, err) // err is last, because its text ends with advice
	}
	return succeed(dir, o.Logger)
}

// retire returns nil when the other members have replaced an identity with its successor. While
// an operator's removal prevents that, it reports the reason to waiting.
func retire(ctx context.Context, o Options, dir *datadir.Dir, old *clusterconfig.Identity,
	known *secrets.Secrets, waiting func(why error)) error {
	next, err := dir.PrepareSuccession(old.ID)
	if err != nil {
		return err
	}
	return members.Retire(ctx, members.Options{Discovery: o.Discovery, Key: old.PrivateKey,
		Secrets: known.Network, Waiting: waiting, Logger: o.Logger}, next)
}

// awaitReplacement is the only work of a restored peer. It neither pins nor collects, because its
// pinset is outdated.
func (p *Peer) awaitReplacement(ctx context.Context) error {
	err := retire(ctx, p.opts, p.dir, p.identity, p.secrets, p.setWaiting)
	if ctx.Err() != nil {
		return nil // the next start asks again
	}
	return cmp.Or(err, ErrReplaced)
}

// Succeed gives a closed peer its new identity, after Serve has returned ErrReplaced.
func Succeed(root string, logger *slog.Logger) (err error) {
	dir, err := datadir.Open(root)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, dir.Close()) }()
	return succeed(dir, logger)
}

// succeed sets the consensus data aside, and puts the next identity in its place.
func succeed(dir *datadir.Dir, logger *slog.Logger) error {
	old, err := dir.Identity()
	if err != nil {
		return err
	}
	next, err := dir.PrepareSuccession(old.ID)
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
	case errors.Is(err, consensus.ErrForeign):
		select {
		case p.foreign <- err:
		default: // an earlier ErrForeign is still pending
		}
	case p.opts.Fatal != nil:
		p.opts.Fatal(err)
	default:
		panic(err)
	}
}

// awaitForeign returns consensus.ErrForeign when this peer holds changes that the cluster does not
// know. The next start then lets a new member take its place.
func (p *Peer) awaitForeign(ctx context.Context) error {
	select {
	case err := <-p.foreign:
		if markErr := p.dir.MarkForeign(err); markErr != nil {
			return fmt.Errorf("%v; start again when that is possible: %w", err, markErr)
		}
		return err
	case <-ctx.Done():
		return nil
	}
}

// Vacate takes a closed peer out of its empty cluster, after Serve has returned
// members.ErrJoinsOther. The peer keeps its ID and its blocks. If the cluster is no longer empty,
// Vacate changes nothing and returns consensus.ErrOccupied.
func Vacate(root string, logger *slog.Logger) (err error) {
	dir, err := datadir.Open(root)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, dir.Close()) }()
	ident, err := dir.Identity()
	if err != nil {
		return err
	}
	if err := consensus.VacantOffline(dir.Cluster(), ident.ID, logger); err != nil {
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
	return identity.ID, dir.MarkOriginal() // no other member has newer entries
}
