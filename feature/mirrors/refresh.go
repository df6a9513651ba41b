package mirrors

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/ipfs/go-cid"

	"github.com/underlay/underlay/internal/human"
	"github.com/underlay/underlay/internal/syncs"
)

const (
	// recheckEvery is the interval at which the claims are compared with an unchanged source. The
	// denylists, the quota and the daily share of replacements may have changed.
	recheckEvery = time.Hour
	// quietRetries is how often a refresh is repeated after a transientError before it reports that.
	quietRetries, quietPause = 3, 2 * time.Second
	maxProblem               = 600
	// listShares divides the limit. The mirror keeps a published list that fits into one share.
	listShares = 4
)

// errReadAgain ends a plan that is too old, or for which a missing block has arrived.
var errReadAgain = errors.New("the source must be read again")

// transientError is a failure that often ends within seconds, as after the loss of a member, or
// while a node that has just started joins the network.
type transientError struct{ error }

func (e transientError) Unwrap() error { return e.error }

// refresh is one attempt to make a mirror follow its source. One goroutine uses it.
type refresh struct {
	*Mirrors
	record    *mirror
	reader    reader
	skipped   map[cid.Cid]error // the pieces that have failed, are denied, or are holes
	failed    failures
	bytesRead int64 // by readAll, since the source was read

	patience    patience
	longestGap  time.Duration   // of the last group with a success
	retries     map[cid.Cid]int // of each hole
	unread      []*piece        // the holes that readAll has met, since the source was read
	unreadLinks bool            // one of them may have links

	list         cid.Cid // the published list, if the source is one
	listSize     uint64
	invalidItems int

	// The results, for the record.
	sequences map[string]uint64
	version   string
	notes     string
	counted   totals
	holeList  holeList
	recheck   time.Time
	again     bool // claims were released, so that more pieces may fit
	caughtUp  bool // the earlier root is no longer needed
}

// newRefresh leaves the known holes for the end, unless they are denied by now.
func (m *Mirrors) newRefresh(ctx context.Context, r *mirror) *refresh {
	rf := &refresh{Mirrors: m, record: r, reader: m.newReader(ctx), counted: r.Totals,
		holeList: r.Holes, patience: m.initialPatience(r), retries: make(map[cid.Cid]int),
		skipped: make(map[cid.Cid]error), sequences: make(map[string]uint64)}
	for _, c := range r.Holes.Blocks {
		if !m.o.DeniesBlock(c) {
			rf.noteHole(lateBlock{Cid: c})
		}
	}
	return rf
}

// refresh makes a mirror follow its source, and records the result. It returns an error only if it
// cannot record it.
func (m *Mirrors) refresh(ctx context.Context, r *mirror) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	before := *r
	f := m.newRefresh(ctx, r)
	err := f.run(ctx)
	// A long refresh reads its source again, but does not wait for the same missing pieces.
	for errors.Is(err, errReadAgain) {
		err = f.run(ctx)
	}
	if ctx.Err() != nil {
		return ctx.Err()
	}
	if err := m.update(ctx, r, func(r *mirror) { f.recordResult(r, err) }); err != nil {
		return err
	}
	switch {
	case r.Problem != "" && r.Problem != before.Problem:
		m.o.Logger.Warn("a mirror cannot follow its source; retrying", "mirror", r.Name,
			"error", r.Problem)
	case r.Problem == "" && (r.Totals != before.Totals || before.Problem != ""):
		m.o.Logger.Info("refreshed a mirror", "mirror", r.Name, "held", human.Size(r.Totals.Held.Bytes),
			"missing", human.Size(r.Totals.Missing.Bytes))
	}
	return nil
}

func (rf *refresh) run(ctx context.Context) error {
	var known string
	isCurrent := rf.now().Before(rf.record.Recheck) && !rf.record.Refreshing
	if isCurrent {
		known = rf.record.Version
	}
	reading, cancel := context.WithTimeoutCause(ctx, rf.bounds.readTime,
		fmt.Errorf("the source could not be read within %s", human.Duration(rf.bounds.readTime)))
	defer cancel()
	pieces, sourceErr := rf.readPieces(reading, known)
	if sourceErr != nil && isCurrent {
		rf.version, rf.recheck = known, rf.record.Recheck
		return sourceErr
	}
	p, err := rf.begin(ctx, sourceErr == nil)
	if err != nil {
		return transientError{err}
	}
	if sourceErr == nil {
		sourceErr = p.place(reading, pieces)
	}
	if sourceErr == nil {
		sourceErr = p.findSuccessors(reading)
	}
	if sourceErr != nil {
		p.assumeUnchanged()
		err = cmp.Or(p.trim(ctx), sourceErr)
	} else {
		err = p.apply(ctx)
	}
	rf.counted = p.totals()
	return err
}

// readPieces returns the pieces of the source with their positions, or errUnchanged.
func (rf *refresh) readPieces(ctx context.Context, known string) ([]*piece, error) {
	l, err := rf.readSource(ctx, known)
	if err != nil {
		return nil, cmp.Or(context.Cause(ctx), err)
	}
	rf.version, rf.invalidItems, rf.bytesRead = l.version, l.invalid.count, 0
	rf.unread, rf.unreadLinks = nil, false
	rf.notePace(rf.reader.patient.pace())
	rf.notes = strings.Join(l.notes, "\n")
	if rf.failed.count == 0 {
		rf.failed = l.invalid
	}
	pieces, ring, err := rf.split(ctx, l.roots)
	if err != nil {
		return nil, err
	}
	arrange(ring, rf.record.settings)
	if l.list != nil {
		rf.list, rf.listSize = l.list.Cid, l.list.Size
		if rf.listSize <= rf.record.Max/listShares {
			pieces = append(pieces, l.list)
		}
	}
	return append(pieces, ring...), nil
}

// begin fences off earlier refreshes, whose commits may still be under way, and reads the claims.
func (rf *refresh) begin(ctx context.Context, hasSource bool) (*plan, error) {
	rf.recheck = rf.now().Add(recheckEvery)
	err := rf.update(ctx, rf.record, func(m *mirror) {
		m.Run, m.Refreshing = rand.Text(), true
		m.noteSequences(rf.sequences)
		if hasSource {
			m.Notes = rf.notes
		}
		if isURL(m.Source) {
			m.setRoot("")
		} else if hasSource {
			m.setRoot(rf.version)
		}
	})
	if err != nil {
		return nil, err
	}
	return rf.newPlan(ctx)
}

// apply takes and releases pieces.
func (p *plan) apply(ctx context.Context) error {
	if err := p.trim(ctx); err != nil {
		return err
	}
	fetching, cancel := context.WithTimeoutCause(ctx, p.bounds.fetchTime, errReadAgain)
	defer cancel()
	f := filler{plan: p}
	var noRoom error // a mirror without space must still release its dropped pieces
	for _, step := range []func(context.Context) error{f.renew, f.fillAroundHoles} {
		err := step(fetching)
		if err != nil && !errors.Is(err, errNoRoom) {
			return cmp.Or(context.Cause(fetching), err)
		}
		noRoom = cmp.Or(noRoom, err)
	}
	p.holeList = listHoles(p.holes(0, holeRetries))
	err := p.settleDropped(ctx)
	p.caughtUp = !p.needsEarlierRoot()
	return cmp.Or(err, noRoom, p.failed.err(), p.holeList.err())
}

// needsEarlierRoot reports whether that root is held, and a waiting successor or a hole separates
// some claims from the current root.
func (p *plan) needsEarlierRoot() bool {
	root, err := cid.Decode(p.record.EarlierRoot)
	if err != nil || p.claims[root] == nil {
		return false
	}
	isHidden := func(c *claim) bool { return !c.listed && !c.List && c.dropped.IsZero() }
	return len(p.successors) > 0 || len(p.claimsWith(isHidden)) > 0
}

// assumeUnchanged completes a plan whose source cannot be read. The age of a claim stands for its
// position, because pieces are taken in the order of the ring.
func (p *plan) assumeUnchanged() {
	p.missing, p.successors, p.invalidItems, p.passed = nil, nil, 0, p.record.Totals.Missing
	for _, c := range p.claims {
		c.listed, c.position = c.dropped.IsZero(), float64(c.takenAt)
	}
}

// skip leaves a piece out of this refresh.
func (rf *refresh) skip(c cid.Cid, why error) {
	rf.skipped[c] = why
	if !errors.Is(why, errDenied) {
		rf.failed.add(why)
	}
}

// recordResult stores the end of a refresh in the record, and the time of the next one.
func (rf *refresh) recordResult(m *mirror, err error) {
	now := rf.now()
	m.noteSequences(rf.sequences)
	m.Totals, m.Holes, m.Recheck, m.Version = rf.counted, rf.holeList, rf.recheck, ""
	if rf.caughtUp {
		m.EarlierRoot = ""
	}
	switch {
	case errors.As(err, new(transientError)) && m.Failures < quietRetries:
		m.Due = now.Add(quietPause << m.Failures)
		m.Failures++
	case rf.again:
		m.Due = now
	case err != nil && !errors.Is(err, errUnchanged):
		m.Refreshing, m.Problem = false, problemOf(err)
		m.NewPart = m.NewPart && !errors.Is(err, errNoRoom)
		m.Due = now.Add(syncs.Backoff(minEvery, m.Every, m.Failures))
		m.Failures++
	default:
		m.Refreshing, m.Problem, m.Failures, m.NewPart = false, "", 0, false
		m.Version, m.Refreshed, m.Due = rf.version, now, now.Add(m.Every)
	}
}

// problemOf returns a short, printable text for an error, which may be nil.
func problemOf(err error) string {
	if err == nil {
		return ""
	}
	return human.Visible(shorten(err.Error(), maxProblem))
}
