package mirrors

import (
	"cmp"
	"context"
	"fmt"
	"sync/atomic"
	"time"

	block "github.com/ipfs/go-block-format"
	"github.com/ipfs/go-cid"

	"github.com/underlay/underlay/internal/syncs"
	"github.com/underlay/underlay/peer/ipfs"
	"github.com/underlay/underlay/peer/ipfs/exchange"
)

// This file decides when a block is late. The network never says that a block is gone, so a search
// ends when it has taken much longer than the successful searches beside it.

const (
	// minPatience covers the pauses of a busy machine.
	minPatience = 25 * time.Millisecond
	// searchPatience lets bitswap look for providers, which it begins after a second.
	searchPatience = 2 * time.Second
	// lateFactor multiplies the longest successful search.
	lateFactor = 2
)

// stallClock decides when concurrent fetches give up. They share one line, so a fetch without a
// block has stalled only if the others get none either.
type stallClock struct {
	timeout   time.Duration
	lastBlock atomic.Pointer[time.Time]
}

func (s *stallClock) noteBlock() { s.lastBlock.Store(new(time.Now())) }

// check returns an error if a fetch should give up after the given time without a block.
func (s *stallClock) check(idle time.Duration) error {
	if last := s.lastBlock.Load(); idle < s.timeout || last != nil && time.Since(*last) < s.timeout {
		return nil
	}
	return fmt.Errorf("%w for %s", ipfs.ErrNoProgress, s.timeout)
}

// patience says how long a group of concurrent searches waits. Zero stands for the stall time.
type patience struct {
	Least time.Duration `json:"least"`
	First time.Duration `json:"first"` // until any search of the group has succeeded
}

// pace is the experience of a group of searches.
type pace struct {
	Longest time.Duration `json:"longest,omitempty"` // of the successful ones; 0: there was none
	Missed  bool          `json:"missed,omitempty"`
}

// searchGroup ends late searches. Any goroutine may use it.
type searchGroup struct {
	patience
	clock   stallClock
	longest atomic.Int64
	missed  atomic.Bool
	// mostlyDone says that most of the work has ended, even if no block needed a search.
	mostlyDone atomic.Bool
}

func (m *Mirrors) newSearchGroup(p patience) *searchGroup {
	stall := m.bounds.stallTime
	return &searchGroup{patience: patience{cmp.Or(p.Least, stall), cmp.Or(p.First, stall)},
		clock: stallClock{timeout: stall}}
}

// lateBlock is a block whose search has ended without it.
type lateBlock struct {
	Cid cid.Cid `json:"cid"`
	// Stalled says that the search has had the full stall time.
	Stalled bool `json:"stalled,omitempty"`
}

// downloader calls onLate for each late block, and then fails with an ipfs.MissingError. A fetch
// continues after that error.
func (g *searchGroup) downloader(onLate func(lateBlock)) exchange.Downloader {
	return func(ctx context.Context, c cid.Cid, from exchange.Sources) (block.Block, error) {
		began := time.Now()
		searching, cancel := context.WithCancel(ctx)
		defer cancel()
		defer syncs.RunAfter(ctx, minPatience, func(ctx context.Context) {
			for waited := minPatience; !g.isLate(waited) &&
				syncs.Sleep(ctx, min(waited/8, time.Second)); waited = time.Since(began) {
			}
			cancel()
		})()
		b, err := from.Outside(searching, c)
		switch waited := time.Since(began); {
		case err == nil:
			g.noteSuccess(waited)
		case searching.Err() != nil:
			g.missed.Store(true)
			onLate(lateBlock{Cid: c, Stalled: waited >= g.clock.timeout})
			return nil, cmp.Or[error](context.Cause(ctx), &ipfs.MissingError{Cid: c})
		}
		return b, err
	}
}

// withoutSearch returns a downloader for which each block outside the cluster is late.
func withoutSearch(onLate func(lateBlock)) exchange.Downloader {
	return func(_ context.Context, c cid.Cid, _ exchange.Sources) (block.Block, error) {
		onLate(lateBlock{Cid: c})
		return nil, &ipfs.MissingError{Cid: c}
	}
}

func (g *searchGroup) isLate(waited time.Duration) bool {
	usual := lateFactor * time.Duration(g.longest.Load())
	if usual == 0 && g.mostlyDone.Load() {
		usual = quickRetry
	}
	return waited >= max(g.Least, cmp.Or(usual, g.First)) || g.clock.check(waited) != nil
}

func (g *searchGroup) noteSuccess(waited time.Duration) {
	g.clock.noteBlock()
	for old := g.longest.Load(); old < int64(waited); old = g.longest.Load() {
		g.longest.CompareAndSwap(old, int64(waited))
	}
}

func (g *searchGroup) pace() pace {
	return pace{Longest: time.Duration(g.longest.Load()), Missed: g.missed.Load()}
}

// initialPatience waits in full for a first block, unless the source is known to have holes.
func (m *Mirrors) initialPatience(r *mirror) patience {
	if r.Holes.Count > 0 {
		return patience{Least: minPatience, First: searchPatience}
	}
	return patience{Least: minPatience, First: m.bounds.stallTime}
}

// notePace adapts the wait for a first block. Silence beyond the known holes means an outage or a
// slow line, and a quick pass over all pieces would be in vain.
func (f *refresh) notePace(p pace) {
	switch {
	case p.Longest > 0:
		f.longestSearch = p.Longest
		f.patience.First = max(searchPatience, lateFactor*p.Longest)
	case p.Missed && len(f.skipped) >= f.record.Holes.Count:
		f.patience.First = min(4*f.patience.First, f.bounds.stallTime)
	}
}

// noteRetry makes later searches more patient if a late block has arrived after all, and less
// patient if none has.
func (f *refresh) noteRetry(p pace) {
	if f.patience.Least /= 2; p.Longest > 0 {
		f.patience.Least = max(4*f.patience.Least, lateFactor*p.Longest)
	}
	f.patience.Least = min(max(f.patience.Least, minPatience), f.bounds.stallTime)
}
