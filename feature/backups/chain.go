package backups

import (
	"errors"
	"maps"
	"net/http"
	"slices"
	"strings"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/feature/backups/repository"
	"github.com/underlay/underlay/internal/httperr"
)

// The snapshots of a destination form a chain. A cluster adds to the chain only if its ledger knows
// the latest snapshot. Otherwise a new cluster could supersede the snapshots that it should be
// restored from, and a cloned cluster could mix its snapshots with the original's.

// maxUnrecorded bounds ledger.UnrecordedDamage, the damaged files that could not be marked in the
// destination.
const maxUnrecorded = 1000

// errForeignChain reports a destination that this cluster must not change.
var errForeignChain = httperr.With(http.StatusConflict, errors.New("its latest snapshot is from "+
	"another cluster, or from a copy or a later state of this one; restore it with \"underlay "+
	"restore\", choose another backup.to, or continue there with \"underlay backup --take-over\", "+
	"which lets the earlier snapshots expire"))

// knows reports whether this cluster has made or restored the snapshot s, or a later one in its
// chain.
func (l *ledger) knows(place string, s repository.Snapshot) bool {
	switch {
	case s.ID == l.Continues, l.Latest != nil && s.ID == l.Latest.ID:
		return true
	case s.Error == "" && s.Cluster != l.Cluster:
		return false
	// LatestRanks is empty if a member of release 0.4 has written the ledger.
	case len(l.LatestRanks) == 0:
		return l.Latest != nil && s.Rank() < l.Latest.ID || l.Job.mayHaveMade(s) ||
			l.Previous.mayHaveMade(s)
	}
	// Members may know one destination under different paths, so the snapshot is also known if its
	// rank is the latest one recorded for any path.
	return s.Rank() <= l.LatestRanks[trimPlace(place)] ||
		slices.Contains(slices.Collect(maps.Values(l.LatestRanks)), s.Rank())
}

// mayHaveMade reports whether a job is a backup that was running when a snapshot was taken. The job
// may be nil.
func (j *job) mayHaveMade(s repository.Snapshot) bool {
	return j != nil && j.Kind == api.JobBackup && s.Taken.After(j.Started) &&
		s.Taken.Before(j.Updated)
}

// checkOwn returns errForeignChain unless the cluster may continue the snapshots of a place. It
// ignores unreadable and forged snapshots, whose authors are unknown.
func (l *ledger) checkOwn(place string, all []repository.Snapshot) error {
	for _, s := range slices.Backward(all) {
		if l.knows(place, s) {
			return nil
		}
		if s.Error == "" && s.Authentication != api.Forged {
			break
		}
	}
	if len(all) == 0 {
		return nil
	}
	return errForeignChain
}

// announce records a snapshot's rank in the ledger before the snapshot is written. The cluster then
// recognizes the snapshot as its own, even after a crash.
func (l *ledger) announce(place, rank string) {
	heads := make(map[string]string)
	maps.Copy(heads, l.LatestRanks)
	heads[trimPlace(place)], l.LatestRanks = rank, heads
	if l.AuthenticatedFrom == "" {
		l.AuthenticatedFrom = rank
	}
}

// authenticatedRange returns the range of ranks in which this cluster has authenticated its own
// snapshots.
func (l *ledger) authenticatedRange() repository.AuthenticatedRange {
	p := repository.AuthenticatedRange{Cluster: l.Cluster, From: l.AuthenticatedFrom}
	for _, rank := range l.LatestRanks {
		p.To = max(p.To, rank)
	}
	if s := l.Latest; s != nil && (s.Authentication == api.Authentic || s.Suspect()) {
		p.ID = s.ID
	}
	return p
}

// applyListing updates the ledger's summaries of the latest and the last complete snapshot from a
// listing. A listing of another destination is ignored, unless it contains the ledger's latest
// snapshot.
func (l *ledger) applyListing(place string, all []repository.Snapshot) {
	isLatest := func(s repository.Snapshot) bool { return s.ID == l.Latest.ID }
	if l.Latest == nil || !samePlace(place, l.Place) && !slices.ContainsFunc(all, isLatest) {
		return
	}
	end := len(all)
	for end > 0 && !l.knows(place, all[end-1]) {
		end--
	}
	if end > 0 && (slices.ContainsFunc(all, isLatest) || all[end-1].Taken.After(l.Latest.Taken)) {
		l.Latest = &all[end-1].Summary
	} else {
		gone := *l.Latest
		gone.Error = "it is missing; is the destination mounted?"
		l.Latest = new(gone.Evaluated())
	}
	l.Complete = nil
	for _, s := range all[:end] {
		if s.Complete && (s.Cluster == l.Cluster || l.Continues != "") {
			l.Complete = &s.Summary
		}
	}
}

// addUnrecorded records damaged files in the ledger, because they could not be marked as damaged in
// the destination.
func (l *ledger) addUnrecorded(names []string) {
	all := slices.Compact(slices.Sorted(slices.Values(slices.Concat(l.UnrecordedDamage, names))))
	l.UnrecordedDamage = all[max(0, len(all)-maxUnrecorded):]
}

func trimPlace(place string) string { return strings.TrimRight(place, "/") }

func samePlace(a, b string) bool { return trimPlace(a) == trimPlace(b) }
