package mover

import (
	"context"
	"fmt"
	"slices"
	"time"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/underlay/underlay/consensus/pinset"
	"github.com/underlay/underlay/peer/pins/placement"
)

const (
	// The window bounds the pending moves. A member fetches them in turn with the pins of clients,
	// which must not wait long. Large pins still overlap.
	windowPins    = 512
	windowBytes   = 192 << 20
	windowMinPins = 3
	// stallTimeout is how long the pending moves may make no progress before they are given up.
	stallTimeout = time.Minute
)

// pendingMoves has the moves whose new holders are committed, and whose old ones are not dropped
// yet.
type pendingMoves struct {
	moves        []*move
	cids         map[clusterapi.Cid]bool
	lastProgress time.Time // when a pending move last fetched a block
}

func (p *pendingMoves) add(mv *move, now time.Time) {
	if len(p.moves) == 0 {
		p.cids = make(map[clusterapi.Cid]bool)
		p.lastProgress = now
	}
	mv.replies = make(map[peer.ID]CopyReply)
	p.moves = append(p.moves, mv)
	p.cids[mv.Cid] = true
}

func (p *pendingMoves) has(c clusterapi.Cid) bool { return p.cids[c] }

// window counts the pins and bytes of the moves in flight.
type window struct {
	pins  int
	bytes uint64
}

func (p *pendingMoves) window() (w window) {
	for _, mv := range p.moves {
		w.add(mv)
	}
	return w
}

func (w *window) add(mv *move) {
	w.pins++
	w.bytes += mv.bytesToCopy()
}

func (w *window) open() bool {
	return w.pins < windowMinPins || w.pins < windowPins && w.bytes < windowBytes
}

// poll asks the holders of all pending moves whether their copies are complete.
func (p *pendingMoves) poll(ctx context.Context, w Env, c placement.Cluster) {
	var requests []CopyRequest
	var about []*move
	for _, mv := range p.moves {
		for _, id := range mv.unconfirmed(c) {
			requests = append(requests, CopyRequest{id, mv.Cid, mv.Revision})
			about = append(about, mv)
		}
		mv.polls++
	}
	for i, reply := range w.CheckCopies(ctx, requests) {
		mv, id := about[i], requests[i].Member
		if reply.Copy == Held || reply.Blocks > mv.replies[id].Blocks {
			p.lastProgress = w.Now()
		}
		mv.replies[id] = reply
	}
}

// endedMove is a move that is over, with the holders that it drops.
type endedMove struct {
	*move
	drop []peer.ID
	err  error
}

// takeEnded removes the moves that need not wait any longer.
func (p *pendingMoves) takeEnded(c placement.Cluster, now time.Time) (ended []endedMove) {
	stalled := now.Sub(p.lastProgress) > stallTimeout
	p.moves = slices.DeleteFunc(p.moves, func(mv *move) bool {
		drop, over, err := mv.evaluate(c)
		if !over && stalled {
			over, err = true, errStalled
		}
		if over {
			ended = append(ended, endedMove{mv, drop, err})
			delete(p.cids, mv.Cid)
		}
		return over
	})
	return ended
}

// finishSome ends the pending moves whose holders have replied.
func (m *Mover) finishSome(ctx context.Context) error {
	if len(m.pending.moves) == 0 {
		return nil
	}
	s, err := m.currentState(ctx)
	if err != nil {
		return err
	}
	m.pending.poll(ctx, m.env, s.Cluster)
	if ctx.Err() != nil {
		return ctx.Err()
	}
	ended := m.pending.takeEnded(s.Cluster, m.env.Now())
	err = m.commitDrops(ctx, ended)
	now := m.env.Now()
	for _, e := range ended {
		if e.err == nil {
			e.eachUsageChange(func(id peer.ID, bytes int64) { m.ledger = m.ledger.with(id, bytes, now) })
		}
		m.noteEnd(e.move, e.err)
	}
	return err
}

// commitDrops commits the removal of old holders, and sets the error of each move that fails. The
// confirmations hold for one revision, so each commit depends on that.
func (m *Mover) commitDrops(ctx context.Context, ended []endedMove) error {
	var dropping []*endedMove
	var entries []pinset.Entry
	for i, e := range ended {
		if len(e.drop) == 0 {
			continue
		}
		entry := e.Entry
		entry.Pin.Allocations = placement.Step{Add: e.step.Add, Drop: e.drop}.Apply(e.Pin.Allocations)
		entries = append(entries, entry)
		dropping = append(dropping, &ended[i])
	}
	if len(entries) == 0 {
		return nil
	}
	done, err := m.env.Commit(ctx, entries)
	if err != nil {
		err = fmt.Errorf("drop former holders of %d pins: %w", len(entries), err)
	}
	for i, e := range dropping {
		switch {
		case err != nil:
			e.err = err
		case done.Errs[i] != nil:
			e.err = errPinChanged
		case len(e.drop) == len(e.step.Drop):
			e.err = nil
		}
	}
	return err
}
