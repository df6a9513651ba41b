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
	windowPins  = 512
	windowBytes = 192 << 20
	windowLeast = 3
	// stalledAfter is how long the pending moves may make no progress before they are given up.
	stalledAfter = time.Minute
)

// pending has the moves whose new holders are committed, and whose old ones are not dropped yet.
type pending struct {
	moves      []*move
	cids       map[clusterapi.Cid]bool
	progressed time.Time // when one of them last got a block
}

func (p *pending) add(mv *move, now time.Time) {
	if len(p.moves) == 0 {
		p.cids = make(map[clusterapi.Cid]bool)
		p.progressed = now
	}
	mv.answers = make(map[peer.ID]Answer)
	p.moves = append(p.moves, mv)
	p.cids[mv.Cid] = true
}

func (p *pending) has(c clusterapi.Cid) bool { return p.cids[c] }

// window is the sum of some moves.
type window struct {
	pins  int
	bytes uint64
}

func (p *pending) window() (w window) {
	for _, mv := range p.moves {
		w.add(mv)
	}
	return w
}

func (w *window) add(mv *move) {
	w.pins++
	w.bytes += mv.copies()
}

func (w *window) open() bool {
	return w.pins < windowLeast || w.pins < windowPins && w.bytes < windowBytes
}

// poll asks the holders of all pending moves for their copies.
func (p *pending) poll(ctx context.Context, w World, c placement.Cluster) {
	var questions []Question
	var about []*move
	for _, mv := range p.moves {
		for _, id := range mv.unconfirmed(c) {
			questions = append(questions, Question{id, mv.Cid, mv.Revision})
			about = append(about, mv)
		}
		mv.polls++
	}
	for i, answer := range w.Ask(ctx, questions) {
		mv, id := about[i], questions[i].Member
		if answer.Copy == Held || answer.Blocks > mv.answers[id].Blocks {
			p.progressed = w.Now()
		}
		mv.answers[id] = answer
	}
}

// ending is a move that is over, with the holders that it drops.
type ending struct {
	*move
	drop []peer.ID
	err  error
}

// takeEnded removes the moves that need not wait any longer.
func (p *pending) takeEnded(c placement.Cluster, now time.Time) (ended []ending) {
	stalled := now.Sub(p.progressed) > stalledAfter
	p.moves = slices.DeleteFunc(p.moves, func(mv *move) bool {
		drop, over, err := mv.verdict(c)
		if !over && stalled {
			over, err = true, errStalled
		}
		if over {
			ended = append(ended, ending{mv, drop, err})
			delete(p.cids, mv.Cid)
		}
		return over
	})
	return ended
}

// finishSome ends the pending moves whose holders have answered.
func (m *Mover) finishSome(ctx context.Context) error {
	if len(m.pending.moves) == 0 {
		return nil
	}
	s, err := m.look(ctx)
	if err != nil {
		return err
	}
	m.pending.poll(ctx, m.world, s.Cluster)
	if ctx.Err() != nil {
		return ctx.Err()
	}
	ended := m.pending.takeEnded(s.Cluster, m.world.Now())
	err = m.commitDrops(ctx, ended)
	now := m.world.Now()
	for _, e := range ended {
		if e.err == nil {
			e.eachEffect(func(id peer.ID, bytes int64) { m.ledger = m.ledger.with(id, bytes, now) })
		}
		m.noteEnd(e.move, e.err)
	}
	return err
}

// commitDrops commits the second half of moves, and sets the error of those that it fails for. The
// confirmations hold for one revision, so each commit depends on that.
func (m *Mover) commitDrops(ctx context.Context, ended []ending) error {
	var dropping []*ending
	var entries []pinset.Entry
	for i, e := range ended {
		if len(e.drop) == 0 {
			continue
		}
		entry := e.Entry
		entry.Pin.Allocations = placement.Step{Add: e.step.Add, Drop: e.drop}.Done(e.Pin.Allocations)
		entries = append(entries, entry)
		dropping = append(dropping, &ended[i])
	}
	if len(entries) == 0 {
		return nil
	}
	done, err := m.world.Commit(ctx, entries)
	if err != nil {
		err = fmt.Errorf("drop former holders of %d pins: %w", len(entries), err)
	}
	for i, e := range dropping {
		switch {
		case err != nil:
			e.err = err
		case done.Errs[i] != nil:
			e.err = errOvertaken
		case len(e.drop) == len(e.step.Drop):
			e.err = nil
		}
	}
	return err
}
