package backups

import (
	"cmp"
	"context"
	"math"
	"slices"
	"strings"
	"time"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"

	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/feature/backups/repository"
	"github.com/underlay/underlay/internal/loops"
	"github.com/underlay/underlay/peer/link"
)

const (
	// minPollPause and maxPollPause are the shortest and longest pause between the leader's polls of
	// the members about a source. Between these limits, the pause is a fiftieth of the source's age.
	minPollPause = 100 * time.Millisecond
	maxPollPause = 5 * time.Second
)

// sourceNeed says whether a member still needs a restore source, and which problems it has found
// there.
type sourceNeed struct {
	Why              string               `json:"why,omitempty"` // empty: the source is not needed
	Error            string               `json:"error,omitempty"`
	Problems         []repository.Problem `json:"problems,omitempty"` // a few of the Count problems
	Count            int                  `json:"count,omitempty"`
	Lost             int                  `json:"lost,omitempty"`    // see restoreSource.Lost
	UnrecordedDamage []string             `json:"unnoted,omitempty"` // see ledger.UnrecordedDamage
	// Full is set if the member is missing only pins that do not fit on its disk.
	Full bool `json:"full,omitempty"`
}

// endSources removes each source once no member needs it, and its pins have enough holders or can
// get no more. It returns when no source is left.
func (b *Backups) endSources(ctx context.Context) error {
	stalled := make(stalls)
	for {
		r, err := b.read(consensus.WithStale(ctx))
		if err != nil || len(r.sources) == 0 {
			return err
		}
		pause := maxPollPause
		for _, s := range r.sources {
			pause = min(pause, max(minPollPause, b.peer.Now().Sub(s.Since)/50))
			restoring := r.running() && r.Job.ID == s.ID
			if !restoring && b.state.Leads() {
				if err := b.reviewSource(ctx, s, r.jobByID(s.ID), stalled); err != nil {
					return err
				}
			}
		}
		if !loops.Of(ctx).Sleep(ctx, pause, nil) {
			return nil
		}
	}
}

// reviewSource asks the members whether they still need a restore source, and commits any change of
// its status. restore is the source's job, or nil if the ledger no longer has it.
func (b *Backups) reviewSource(ctx context.Context, before restoreSource, restore *job,
	stalled stalls) error {
	// Check the mover first, so that the replies include all its work.
	exhausted := b.moverExhausted(stalled[before.ID])
	replies, underReplicated, err := b.pollMembers(ctx, before.ID)
	if err != nil {
		return err
	}
	waiting, failure, worst := mergeNeeds(replies)
	missing := cmp.Or(waiting, underReplicated)
	var short shortfall
	if stalled.note(before.ID, missing, replies) && exhausted {
		short = missingCopies(missing)
	} else {
		waiting = missing
	}
	ends := waiting == "" && worst.Lost == 0
	if !ends && waiting == before.Waiting && failure == before.Error && worst.Lost == before.Lost &&
		(restore == nil || short == restore.Shortfall) {
		return nil
	}
	if worst.Count > 0 {
		if err := b.recordDamage(ctx, replies); err != nil {
			return err
		}
	}
	return b.change(ctx, func(r *backupState) error {
		r.setShortfall(before.ID, short)
		if j := r.jobByID(before.ID); j != nil && worst.Count > j.ProblemCount {
			j.Problems, j.ProblemCount = worst.Problems, worst.Count
		}
		if s := r.sourceByID(before.ID); s != nil {
			s.Waiting, s.Error, s.Lost = waiting, failure, worst.Lost
		}
		if ends {
			b.o.Logger.Info("the holders have the content of a restore", "snapshot", before.Snapshot,
				"problems", worst.Count)
			r.sources = slices.DeleteFunc(r.sources, func(s restoreSource) bool { return s.ID == before.ID })
		}
		return nil
	})
}

// recordDamage adds the damaged files that the members have found to the ledger.
func (b *Backups) recordDamage(ctx context.Context, replies []link.Reply[sourceNeed]) error {
	err := b.change(ctx, func(r *backupState) error {
		for _, a := range replies {
			r.addUnrecorded(a.Value.UnrecordedDamage)
		}
		return nil
	})
	if err == nil {
		// Listing the snapshots updates their summaries in the ledger. After an error, the next job
		// updates them.
		_, _ = b.snapshots(ctx, location{})
	}
	return err
}

// mergeNeeds merges the members' replies about a source. It returns a text that names the members
// that still need the source, the first reported error, and the reply with the most damage.
func mergeNeeds(replies []link.Reply[sourceNeed]) (waiting, failure string, worst sourceNeed) {
	var reasons []string
	for _, a := range replies {
		if a.Err != nil {
			a.Value.Why = "does not answer"
		}
		if a.Value.Why != "" {
			reasons = append(reasons, a.Label()+" "+a.Value.Why)
		}
		if a.Value.Error != "" {
			failure = cmp.Or(failure, a.Label()+": "+a.Value.Error)
		}
		if cmp.Or(cmp.Compare(a.Value.Lost, worst.Lost), cmp.Compare(a.Value.Count, worst.Count)) > 0 {
			worst = a.Value
		}
	}
	return strings.Join(reasons, ", "), failure, worst
}

// serveNeed says whether this peer is missing content that a source has.
func (b *Backups) serveNeed(ctx context.Context, id *string) (n sourceNeed, err error) {
	if err := b.state.Barrier(ctx); err != nil {
		return n, err
	}
	all, err := b.fallback.current()
	s := readerByID(all, *id)
	if err != nil || s == nil {
		return n, err
	}
	seen := s.view()
	if seen.failure != nil {
		n.Error = seen.failure.Error()
	}
	if seen.reader == nil {
		n.Why = "is reading the lists"
		return n, nil
	}
	err = s.withReader(ctx, func(ctx context.Context, seen readerState) (err error) {
		n.Problems, n.Count = seen.problems[:min(shownProblems, len(seen.problems))], len(seen.problems)
		n.Lost, n.UnrecordedDamage = seen.lost, seen.reader.UnrecordedDamage()
		if n.Why, err = b.whyNeeded(ctx, seen, s.Partial); seen.reader.DamageCount() != seen.damageCount {
			n.Why = "has found damage"
		}
		n.Full = n.Why == reasonNoSpace
		return err
	})
	return n, err
}

// reasonNoSpace is the reason of a member whose missing pins have all failed on a full disk.
const reasonNoSpace = "has no room for some pins"

// whyNeeded returns the reason why this peer still needs the blocks of a source, or "".
func (b *Backups) whyNeeded(ctx context.Context, seen readerState, partial bool) (string, error) {
	const lacked = clusterapi.TrackerStatusPinQueued | clusterapi.TrackerStatusPinning |
		clusterapi.TrackerStatusPinError
	unfinished, known, err := b.peer.API().CandidatesAt(ctx, 0, lacked)
	if err != nil {
		return "", err
	}
	stuck, full := make(map[clusterapi.Cid]bool), false
	for _, c := range b.peer.API().StuckPins(math.MaxInt) {
		stuck[c] = true
	}
	for _, c := range unfinished {
		whole, err := seen.reader.HasAllBlocks(c.Cid)
		if whole && !stuck[c] || err != nil {
			return "is fetching pins", err
		}
		full = full || whole
	}
	if !known {
		return "is fetching pins", nil
	}
	if full {
		return reasonNoSpace, nil
	}
	if partial || b.peer.Options().Edge { // an edge keeps no files
		return "", nil
	}
	ctx, cancel := context.WithTimeout(ctx, link.CallTimeout/2)
	defer cancel()
	if whole, _ := b.peer.Files().IsComplete(ctx); !whole {
		// an error counts as an incomplete file tree
		return "is fetching files", nil
	}
	return "", nil
}
