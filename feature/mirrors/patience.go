package mirrors

import (
	"cmp"
	"context"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	block "github.com/ipfs/go-block-format"
	"github.com/ipfs/go-cid"

	"github.com/underlay/underlay/internal/syncs"
	"github.com/underlay/underlay/peer/ipfs"
	"github.com/underlay/underlay/peer/ipfs/exchange"
)

// This file decides when a block is late. The network never says that a block is gone, so a search
// ends when it has taken much longer than the successful searches beside it. The last few searches
// of a group end sooner, as soon as the line has fallen silent.

const (
	// minPatience covers the pauses of a busy machine.
	minPatience = 25 * time.Millisecond
	// searchPatience lets bitswap look for providers, which it begins after a second.
	searchPatience = 2 * time.Second
	// lateFactor multiplies the longest successful search, and the longest gap between two blocks.
	lateFactor = 2
	// Searches are the last few if stragglerFactor times as many have succeeded.
	stragglerFactor = 4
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
	Gap     time.Duration `json:"gap,omitempty"`     // the longest silence that a block has ended
	Missed  bool          `json:"missed,omitempty"`
}

// searchGroup ends late searches. Any goroutine may use it.
type searchGroup struct {
	patience
	clock stallClock

	mu                 sync.Mutex
	seen               pace
	waiting, succeeded int // searches
	fetched            int // pieces, including those whose blocks needed no search
	lastSuccess        time.Time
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
		began := g.begin()
		searching, cancel := context.WithCancel(ctx)
		defer cancel()
		defer syncs.RunAfter(ctx, minPatience, func(ctx context.Context) {
			for wait := g.untilLate(began); wait > 0 && syncs.Sleep(ctx, wait); {
				wait = g.untilLate(began)
			}
			cancel()
		})()
		b, err := from.Outside(searching, c)
		isLate := err != nil && searching.Err() != nil
		if g.end(began, err == nil, isLate); isLate {
			onLate(lateBlock{Cid: c, Stalled: time.Since(began) >= g.clock.timeout})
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

func (g *searchGroup) begin() time.Time {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.waiting++
	return time.Now()
}

func (g *searchGroup) end(began time.Time, succeeded, isLate bool) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.waiting--
	g.seen.Missed = g.seen.Missed || isLate
	if succeeded {
		waited := time.Since(began)
		g.seen.Longest = max(g.seen.Longest, waited)
		g.seen.Gap = max(g.seen.Gap, min(waited, time.Since(g.lastSuccess)))
		g.succeeded, g.lastSuccess = g.succeeded+1, time.Now()
		g.clock.noteBlock()
	}
}

func (g *searchGroup) noteFetched() {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.fetched++
}

// untilLate returns the time after which a search must be checked again, or at most 0 if the search
// is late.
func (g *searchGroup) untilLate(began time.Time) time.Duration {
	g.mu.Lock()
	defer g.mu.Unlock()
	waited, limit := time.Since(began), g.First
	switch {
	case g.clock.check(waited) != nil:
		return 0
	case g.succeeded > 0: // the gap covers a second block that takes as long as the first
		limit = max(min(g.First, searchPatience), lateFactor*g.seen.Longest+g.seen.Gap)
	case g.fetched > g.waiting:
		limit = quickRetry
	}
	left := max(g.Least, limit) - waited
	if g.succeeded > 0 && max(g.succeeded, g.fetched) >= stragglerFactor*g.waiting {
		silence := min(waited, time.Since(g.lastSuccess))
		left = min(left, max(g.Least, lateFactor*g.seen.Gap)-silence)
	}
	return min(left, max(minPatience, waited/8), time.Second)
}

func (g *searchGroup) pace() pace {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.seen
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
func (rf *refresh) notePace(p pace) {
	switch {
	case p.Longest > 0:
		rf.longestGap = p.Gap
		rf.patience.First = max(searchPatience, lateFactor*p.Longest)
	case p.Missed && len(rf.skipped) >= rf.record.Holes.Count:
		rf.patience.First = min(4*rf.patience.First, rf.bounds.stallTime)
	}
}

// noteRetry makes later searches more patient if a late block has arrived after all, and less
// patient if none has.
func (rf *refresh) noteRetry(p pace) {
	if p.Longest > 0 {
		rf.setLeastPatience(max(rf.patience.Least, lateFactor*p.Gap))
	} else {
		rf.setLeastPatience(rf.patience.Least / 2)
	}
}

func (rf *refresh) setLeastPatience(d time.Duration) {
	rf.patience.Least = min(max(d, minPatience), rf.bounds.stallTime)
}
