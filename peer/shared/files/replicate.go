package files

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"time"

	"github.com/ipfs/go-cid"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/underlay/underlay/internal/httperr"
	"github.com/underlay/underlay/internal/syncs"
	"github.com/underlay/underlay/peer/link"
)

const (
	// inlineLimit bounds the block content sent inline in a list. The receiver fetches the remaining
	// blocks.
	inlineLimit = 1 << 20
	// listBytes is the size at which another list begins. It is below maxListBytes.
	listBytes = 32 << 20
	// reachLimit bounds the attempts to reach a peer, and reachRound is the pause between them.
	reachLimit = 15 * time.Second
	reachRound = 100 * time.Millisecond
	// reserveDelay is how long a change waits for the quickest voters before it asks the others too.
	reserveDelay = 10 * time.Millisecond
	// lateLimit is how long the other peers may continue after a majority is done, and maxLate is how
	// many changes may have late peers at a time. After that they fetch the blocks themselves.
	lateLimit = 5 * time.Second
	maxLate   = 16
)

// ErrTooFew reports a change whose blocks did not reach a majority. It is not committed.
var ErrTooFew = httperr.With(http.StatusServiceUnavailable,
	errors.New("too few peers could store the blocks of the change"))

// errNotAsked is the outcome of a voter that a change did not need.
var errNotAsked = errors.New("it was not asked")

// replicate returns when the new blocks of next, compared with base, are on the disks of a
// majority of the voters. It leaves out blocks that no member has.
func (s *system) replicate(ctx context.Context, base tree, next cid.Cid) error {
	voters := s.opts.Consensus.Voters()
	synced := make(chan error, 1)
	s.running.Go(func() { synced <- s.opts.Sync(ctx) })
	added, err := s.newBlocks(ctx, base.Root, next)
	if err != nil {
		return errors.Join(err, <-synced)
	}
	lists, err := s.lists(ctx, added, listBytes)
	if err != nil {
		return errors.Join(err, <-synced)
	}
	defer s.held.expect(base.Revision, added)() // on this peer too, even if the change fails
	sending, cancel := context.WithCancel(ctx)
	others, need := holdersBeside(s.opts.ID, voters)
	outcomes, done := s.askVoters(others, need, func(id peer.ID) error {
		return s.sendLists(sending, id, base.Revision, lists)
	})
	defer done()
	if err := <-synced; err != nil {
		cancel()
		return fmt.Errorf("sync the blocks of the change: %w", err)
	}
	if err := s.reached(ctx, Synced); err != nil {
		cancel()
		return err
	}
	return s.awaitHeld(cancel, outcomes, need)
}

// askVoters calls send for the voters in the background, and returns one outcome for each. A change
// needs only some of them, so it begins with those that were quickest last time. It asks the others
// after reserveDelay, unless done is called before. A voter that is not asked fetches the tree
// later, for many changes at once.
func (s *system) askVoters(voters []peer.ID, need int,
	send func(peer.ID) error) (_ <-chan error, done func()) {
	first := voters
	if known := s.quickest.Load(); known != nil {
		still := slices.DeleteFunc(slices.Clone(*known),
			func(id peer.ID) bool { return !slices.Contains(voters, id) })
		if len(still) >= need {
			first = still
		}
	}
	waiting, stopWaiting := context.WithCancel(context.Background())
	outcomes, holders := make(chan error, len(voters)), make(chan peer.ID, len(voters))
	for _, id := range voters {
		s.running.Go(func() {
			err := errNotAsked
			if slices.Contains(first, id) || syncs.Sleep(waiting, reserveDelay) {
				err = send(id)
			}
			if err == nil {
				holders <- id
			}
			outcomes <- err
		})
	}
	return outcomes, func() {
		stopWaiting()
		quickest := make([]peer.ID, min(need, len(holders)))
		for i := range quickest {
			quickest[i] = <-holders
		}
		s.quickest.Store(&quickest)
	}
}

// newBlocks lists the blocks of one DAG that another one lacks, and fetches them from other
// members. An unresponsive member may have more.
func (s *system) newBlocks(ctx context.Context, base, next cid.Cid) ([]cid.Cid, error) {
	found, err := s.fetching(ctx).find(ctx, base, next)
	if err != nil && !errors.Is(err, errUnsure) {
		return nil, fmt.Errorf("find the blocks of the change: %w", err)
	}
	return found, nil
}

// fetching returns a difference that fetches the blocks of the new DAG from other members.
func (s *system) fetching(ctx context.Context) *difference {
	source := s.blocks.members.NewSource()
	quorum := s.absenceQuorum(ctx)
	return &difference{old: s.blocks.links,
		new: func(ctx context.Context, c cid.Cid) ([]cid.Cid, error) {
			return s.blocks.linksAnywhere(ctx, source, quorum, c)
		}}
}

// awaitHeld waits for need successful outcomes. The other peers may continue for a while.
func (s *system) awaitHeld(cancel context.CancelFunc, outcomes <-chan error, need int) error {
	left := cap(outcomes)
	var failures []error
	for need > 0 && left >= need {
		err := <-outcomes
		left--
		if err == nil {
			need--
		} else {
			failures = append(failures, err)
		}
	}
	if need > 0 || left == 0 {
		cancel()
	} else {
		s.cancelLater(cancel)
	}
	if need > 0 {
		return fmt.Errorf("%w: %w", ErrTooFew, errors.Join(failures...))
	}
	return nil
}

// cancelLater cancels after lateLimit, or immediately if too many changes have late peers.
func (s *system) cancelLater(cancel context.CancelFunc) {
	select {
	case s.late <- struct{}{}:
	default:
		cancel()
		return
	}
	s.running.Go(func() {
		defer func() { <-s.late }()
		defer cancel()
		syncs.Sleep(s.ctx, lateLimit)
	})
}

// lists encodes blocks as lists of about size bytes, with the content of the first blocks.
func (s *system) lists(ctx context.Context, cids []cid.Cid, size int) (full [][]byte, _ error) {
	var out bytes.Buffer
	for _, c := range cids {
		if out.Len() >= size {
			full, out = append(full, out.Bytes()), bytes.Buffer{}
		}
		item := holdItem{cid: c}
		if len(full) == 0 && out.Len() < inlineLimit {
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
// while the peer answers, because its own fetch gives up on a missing block.
func (s *system) sendLists(ctx context.Context, id peer.ID, base uint64, lists [][]byte) error {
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
// tried to make room.
func (s *system) sendHold(ctx context.Context, id peer.ID, base uint64, list []byte) error {
	target := HoldPath + "?base=" + url.QueryEscape(strconv.FormatUint(base, 10)+s.id)
	for giveUp := time.Now().Add(reachLimit); ; {
		_, err := link.Post(ctx, s.opts.Transport, id, target, list)
		if r, ok := errors.AsType[*link.Refusal](err); ok && r.Status == http.StatusInsufficientStorage {
			return err
		}
		if err == nil || time.Now().After(giveUp) || !syncs.Sleep(ctx, reachRound) {
			return err
		}
	}
}
