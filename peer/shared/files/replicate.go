package files

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"strconv"
	"time"

	"github.com/ipfs/go-cid"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/underlay/underlay/internal/httperr"
	"github.com/underlay/underlay/internal/syncs"
	"github.com/underlay/underlay/peer/link"
	"github.com/underlay/underlay/peer/quickest"
	"github.com/underlay/underlay/peer/shared/files/sparse"
)

const (
	// inlineLimit bounds the block content sent inline in a list. The receiver fetches the remaining
	// blocks.
	inlineLimit = 1 << 20
	// listBytes is the size at which another list begins. It is below maxListBytes.
	listBytes = 32 << 20
	// sendTimeout bounds the attempts to reach a peer, and sendRetryPause is the pause between them.
	sendTimeout    = 15 * time.Second
	sendRetryPause = 100 * time.Millisecond
)

// ErrTooFewCopies reports a change whose blocks did not reach a majority. It is not committed.
var ErrTooFewCopies = httperr.With(http.StatusServiceUnavailable,
	errors.New("too few peers could store the blocks of the change"))

// replicate returns when the new blocks of next, compared with base, are on the disks of a
// majority of the voters. It leaves out blocks that no member has. The other peers fetch the tree
// later, for many changes at once.
func (s *fileSystem) replicate(ctx context.Context, base tree, next cid.Cid) error {
	voters := s.opts.Consensus.RaftConfig.Voters()
	synced := make(chan error, 1)
	s.running.Go(func() { synced <- s.syncBlocks(ctx) })
	added, err := s.newBlocks(ctx, base.Root, next)
	if err != nil {
		return errors.Join(err, <-synced)
	}
	if err := s.confirmCold(ctx, added); err != nil {
		return errors.Join(err, <-synced)
	}
	others, need := otherVoters(s.opts.ID, voters)
	var lists [][]byte
	if need > 0 {
		if lists, err = s.lists(ctx, added, listBytes); err != nil {
			return errors.Join(err, <-synced)
		}
	}
	defer s.held.protectList(base.Revision, added)() // on this peer too, even if the change fails
	held, failures := s.ranking.Send(ctx, quickest.Request{Members: others, Need: need,
		Call: func(ctx context.Context, id peer.ID) error {
			return s.sendLists(ctx, id, base.Revision, lists)
		},
		GiveUp: func(failures []error) bool { return len(others)-len(failures) < need }})
	if err := <-synced; err != nil {
		return err
	}
	if held < need {
		return fmt.Errorf("%w: %w", ErrTooFewCopies, errors.Join(failures...))
	}
	return nil
}

// syncBlocks returns when the blocks of a change are on this peer's disk.
func (s *fileSystem) syncBlocks(ctx context.Context) error {
	if err := s.opts.Sync(ctx); err != nil {
		return fmt.Errorf("sync the blocks of the change: %w", err)
	}
	return s.onStep(ctx, Synced)
}

// newBlocks lists the blocks of one DAG that are not in another one, and fetches them from other
// members. An unresponsive member may have more.
func (s *fileSystem) newBlocks(ctx context.Context, base, next cid.Cid) ([]cid.Cid, error) {
	d := s.fetchingDiff(ctx, false)
	if change := s.latest.Load(); change != nil && change.From == base && change.To == next {
		d.old, d.new = s.onlyNamed(change, d.old), s.onlyNamed(change, d.new)
	}
	found, err := d.find(ctx, base, next)
	if err != nil && !errors.Is(err, errInconclusive) {
		return nil, fmt.Errorf("find the blocks of the change: %w", err)
	}
	return found, nil
}

// onlyNamed leaves out the links that a change has not touched, so that the difference reads no
// large folder.
func (s *fileSystem) onlyNamed(change *sparse.Change, all linksOf) linksOf {
	return func(ctx context.Context, c cid.Cid) ([]cid.Cid, error) {
		if named, wasSparse := change.Links[c]; wasSparse {
			if has, err := s.blocks.Has(ctx, c); has || err != nil {
				return named, err
			}
		}
		return all(ctx, c)
	}
}

// fetchingDiff returns a difference that fetches the blocks of the new DAG from other members.
// checkLeaves is for a change that another member may have made, without comparing our copies.
func (s *fileSystem) fetchingDiff(ctx context.Context, checkLeaves bool) *dagDiff {
	source := s.blocks.members.NewSource()
	quorum := s.absenceQuorum(ctx)
	into := s.blocks
	if checkLeaves && quorum > 1 { // there are other members
		into = into.checkingLeaves()
	}
	return &dagDiff{old: s.blocks.links,
		new: func(ctx context.Context, c cid.Cid) ([]cid.Cid, error) {
			return into.linksAnywhere(ctx, source, quorum, c)
		}}
}

// lists encodes blocks as lists of about size bytes, with the content of the first blocks. It
// reads no cold block: a receiver that lacks some fetches them concurrently.
func (s *fileSystem) lists(ctx context.Context, cids []cid.Cid, size int) (full [][]byte, _ error) {
	var out bytes.Buffer
	for _, c := range cids {
		if out.Len() >= size {
			full, out = append(full, out.Bytes()), bytes.Buffer{}
		}
		item := holdItem{cid: c}
		if len(full) == 0 && out.Len() < inlineLimit && !s.blocks.cold.IsCold(c) {
			block, err := s.blocks.Get(ctx, c)
			if err != nil {
				return nil, fmt.Errorf("read block %s of the change: %w", c, err)
			}
			item.data = block.RawData()
			item.inline = len(item.data) <= inlineLimit
		}
		item.appendTo(&out)
	}
	return append(full, out.Bytes()), nil
}

// sendLists sends lists to a peer, which stores and protects the blocks. That may take any time
// while the peer is reachable, because its own fetch gives up on a missing block.
func (s *fileSystem) sendLists(ctx context.Context, id peer.ID, base uint64, lists [][]byte) error {
	ctx, stop := link.UntilSilent(ctx, id, s.opts.Alive)
	defer stop()
	for _, list := range lists {
		if err := s.sendHold(ctx, id, base, list); err != nil {
			return errors.Join(err, context.Cause(ctx))
		}
	}
	return nil
}

// sendHold sends one list. It retries while the peer may be restarting. A full one has already
// tried to free space.
func (s *fileSystem) sendHold(ctx context.Context, id peer.ID, base uint64, list []byte) error {
	target := HoldPath + "?base=" + url.QueryEscape(strconv.FormatUint(base, 10)+s.id)
	for giveUp := time.Now().Add(sendTimeout); ; {
		_, err := link.Post(ctx, s.opts.Transport, id, target, list)
		if r, ok := errors.AsType[*link.RemoteError](err); ok &&
			r.Status == http.StatusInsufficientStorage {
			return err
		}
		if err == nil || time.Now().After(giveUp) || !syncs.Sleep(ctx, sendRetryPause) {
			return err
		}
	}
}
