package mirrors

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	"github.com/ipfs/go-cid"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/internal/human"
	"github.com/underlay/underlay/internal/syncs"
	"github.com/underlay/underlay/peer/ipfs"
)

const (
	// The record names recordedHoles blocks, and its problem the first namedHoles.
	recordedHoles, namedHoles = 100, 3
	// A hole gets holeRetries searches in a refresh: for quickRetry, for searchPatience, and for the
	// stall time.
	holeRetries = 3
	quickRetry  = 100 * time.Millisecond
	// retryWorkers is the number of holes that are searched at the same time.
	retryWorkers = 256
	// maxStalls is the number of stall times without a block after which the retries end. Each refresh
	// picks its holes at random, so all get their turn.
	maxStalls = 4
	// maxRefetches lets the patience double from minPatience to some seconds for one piece.
	maxRefetches = 8
	// sampleShares divides the time of a batch. Late blocks get one share before a piece is opened.
	sampleShares = 16
)

var errHole = errors.New("the block is late")

// holeList is the stored form of api.MirrorHoles.
type holeList struct {
	Count  int       `json:"count"`
	Blocks []cid.Cid `json:"blocks"`
}

func (l holeList) describe() *api.MirrorHoles {
	if l.Count == 0 {
		return nil
	}
	described := &api.MirrorHoles{Count: l.Count}
	for _, c := range l.Blocks {
		described.Blocks = append(described.Blocks, c.String())
	}
	return described
}

func isRaw(c cid.Cid) bool { return c.Type() == cid.Raw }

// listHoles puts the blocks that may have links first, because those stop all removals.
func listHoles(holes []*piece) holeList {
	var linked, raw []cid.Cid
	for _, hole := range holes {
		if isRaw(hole.Cid) {
			raw = append(raw, hole.Cid)
		} else {
			linked = append(linked, hole.Cid)
		}
	}
	for _, some := range [][]cid.Cid{linked, raw} {
		slices.SortFunc(some, func(a, b cid.Cid) int { return bytes.Compare(a.Bytes(), b.Bytes()) })
	}
	all := append(linked, raw...)
	return holeList{Count: len(all), Blocks: all[:min(len(all), recordedHoles)]}
}

// err returns the problem of a mirror with these holes, or nil.
func (l holeList) err() error {
	if l.Count == 0 {
		return nil
	}
	names := strings.Join(l.describe().Blocks[:min(l.Count, namedHoles)], ", ")
	if l.Count > namedHoles {
		names += ", and more in \"underlay mirrors ls --json\""
	}
	advice := "Deny a lost block to skip it"
	if !isRaw(l.Blocks[0]) {
		advice = "Held content may lie below a hole, so the mirror removes nothing until the block " +
			"arrives. If you deny the block, such content counts as dropped"
	}
	return fmt.Errorf("the source has %s, where %w: %s. %s", human.Plural(l.Count, "hole"),
		ipfs.ErrNoProgress, names, advice)
}

// noteHole leaves a block out until a retry gets it.
func (rf *refresh) noteHole(late lateBlock) {
	rf.skipped[late.Cid] = errHole
	if late.Stalled {
		rf.retries[late.Cid] = holeRetries
	}
}

func (rf *refresh) isHole(c cid.Cid) bool { return errors.Is(rf.skipped[c], errHole) }

// holes returns the distinct holes that the mirror needs, and that have had so many retries.
func (p *plan) holes(leastRetries, mostRetries int) []*piece {
	seen := make(map[cid.Cid]bool)
	return slices.DeleteFunc(slices.Concat(p.unread, p.setAside), func(hole *piece) bool {
		repeated, retries := seen[hole.Cid], p.retries[hole.Cid]
		seen[hole.Cid] = true
		return repeated || !p.isHole(hole.Cid) || retries < leastRetries || retries > mostRetries
	})
}

// mayHideClaims reports whether an unknown part of the source may contain claims that seem dropped.
func (p *plan) mayHideClaims() bool { return p.failed.count > 0 || p.unreadLinks || p.asideLinks }

// fillAroundHoles takes the available pieces, and then retries the holes with growing patience.
func (f *filler) fillAroundHoles(ctx context.Context) error {
	err := f.fill(ctx)
	for stalls := 0; stalls < maxStalls && (err == nil || errors.Is(err, errNoRoom)); {
		holes, wait := f.nextRetries()
		if len(holes) == 0 {
			break
		}
		if err := f.saveTotals(ctx, f.totals()); err != nil {
			return transientError{err}
		}
		arrived := f.searchAgain(ctx, holes, wait)
		if ctx.Err() != nil {
			return ctx.Err()
		}
		for _, hole := range holes {
			f.retries[hole.Cid]++
		}
		switch {
		case slices.ContainsFunc(f.unread, func(p *piece) bool { return arrived[p.Cid] }):
			return errReadAgain
		case len(arrived) > 0:
			err = f.fill(ctx)
		case wait == f.bounds.stallTime:
			stalls++
		}
	}
	return err
}

// nextRetries picks some of the holes with the fewest retries, and returns their patience.
func (f *filler) nextRetries() ([]*piece, time.Duration) {
	for n, wait := range [holeRetries]time.Duration{quickRetry, searchPatience, f.bounds.stallTime} {
		if holes := f.holes(n, n); len(holes) > 0 {
			rand.Shuffle(len(holes), func(i, j int) { holes[i], holes[j] = holes[j], holes[i] })
			return holes[:min(len(holes), retryWorkers)], wait
		}
	}
	return nil, 0
}

// searchAgain returns those late blocks that arrive now. Each search has its own session, because a
// session of bitswap drops a peer that lacks many blocks in a row.
func (rf *refresh) searchAgain(ctx context.Context, late []*piece,
	wait time.Duration) map[cid.Cid]bool {
	group := rf.newSearchGroup(patience{Least: wait, First: max(wait, lateFactor*rf.longestGap)})
	alone := rf.reader
	alone.NodeGetter = rf.peer.Node().DAG
	arrived := make(map[cid.Cid]bool)
	for i, err := range syncs.Parallel(late, func(p *piece) error {
		_, err := alone.below(p.Root).getWith(ctx, p.Cid, group.downloader(func(lateBlock) {}))
		return err
	}) {
		// The fetch of the piece reports any other error.
		if c := late[i].Cid; !errors.As(err, new(*ipfs.MissingError)) && ctx.Err() == nil {
			arrived[c] = true
			if rf.isHole(c) {
				delete(rf.skipped, c)
			}
		}
	}
	rf.noteRetry(group.pace())
	return arrived
}

// checkIncomplete handles the pieces of a batch that had late blocks below their roots. Opening a
// piece costs many claims, so the blocks first get a share of the batch's time. A piece is opened
// if that search fails for all its blocks, and is otherwise fetched again.
func (rf *refresh) checkIncomplete(ctx context.Context, pieces []*piece, results []pieceResult,
	took time.Duration) {
	var late []*piece
	inDoubt := make(map[*piece][]cid.Cid) // their late blocks
	for i, r := range results {
		p := pieces[i]
		if r.Outcome != incomplete || p.StoredOnly || p.refetches >= maxRefetches {
			continue
		}
		for _, b := range r.Late {
			if !b.Stalled {
				late = append(late, &piece{Root: p.Root, content: content{Cid: b.Cid}})
				inDoubt[p] = append(inDoubt[p], b.Cid)
			}
		}
	}
	mayExist := rf.sampleLate(ctx, late, max(quickRetry, took/sampleShares))
	for i, r := range results {
		switch p := pieces[i]; {
		case r.Outcome != incomplete:
		case slices.ContainsFunc(inDoubt[p], func(c cid.Cid) bool { return mayExist[c] }):
			p.refetches++
		default:
			p.mustOpen, p.StoredOnly = true, true
			for _, b := range r.Late {
				rf.noteHole(b)
			}
		}
	}
}

// sampleLate searches for the first late blocks again, and returns the arrived ones. If any block
// arrives, the blocks beyond the sample count as arrived too.
func (rf *refresh) sampleLate(ctx context.Context, late []*piece,
	wait time.Duration) map[cid.Cid]bool {
	if len(late) == 0 {
		return nil
	}
	sample := min(len(late), retryWorkers)
	arrived := rf.searchAgain(ctx, late[:sample], wait)
	if len(arrived) > 0 {
		rf.setLeastPatience(2 * rf.patience.Least)
		for _, p := range late[sample:] {
			arrived[p.Cid] = true
		}
	}
	return arrived
}
