package publicnet

import (
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/ipfs/go-cid"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/underlay/underlay/internal/loops"
	"github.com/underlay/underlay/internal/syncs"
	"github.com/underlay/underlay/peer/ipfs/dags"
	"github.com/underlay/underlay/peer/pins/placement"
)

// This file decides which members announce a pin or a tree of files: the first two live holders.
// All members compute the same order without communicating.
//
// Promise: a restart of one member moves no existing pin to another announcer.

const (
	announcers = 2
	// shortAbsenceAfter is the absence after which others take over content that has no other
	// announcer.
	shortAbsenceAfter = 20 * time.Second
	// longAbsenceAfter is the absence after which others take over all content of a member.
	longAbsenceAfter = 10 * time.Minute
	// watchEvery is the polling interval for the members and the files.
	watchEvery = time.Second
)

// absence grades how long a member has been unreachable.
type absence int

const (
	present absence = iota
	shortAbsence
	longAbsence
)

// absences records which members do not reply. The zero value has none.
type absences struct {
	mu     sync.Mutex
	since  map[peer.ID]time.Time
	grades map[peer.ID]absence
}

// update records the unreachable members, and reports whether the grade of one has risen.
func (a *absences) update(now time.Time, silent []peer.ID) (worse bool) {
	a.mu.Lock()
	defer a.mu.Unlock()
	since, grades := make(map[peer.ID]time.Time), make(map[peer.ID]absence)
	for _, id := range silent {
		began, known := a.since[id]
		if !known {
			began = now
		}
		since[id] = began
		if now.Sub(began) >= longAbsenceAfter {
			grades[id] = longAbsence
		} else if now.Sub(began) >= shortAbsenceAfter {
			grades[id] = shortAbsence
		}
		worse = worse || grades[id] > a.grades[id]
	}
	a.since, a.grades = since, grades
	return worse
}

// choose returns the announcers of existing content among its ranked holders.
func (a *absences) choose(ranked []peer.ID) []peer.ID {
	a.mu.Lock()
	defer a.mu.Unlock()
	isPresent := func(id peer.ID) bool { return a.grades[id] == present }
	chosen := firstAnnouncers(ranked, func(id peer.ID) bool { return a.grades[id] < longAbsence })
	if slices.ContainsFunc(chosen, isPresent) {
		return chosen
	}
	return firstAnnouncers(ranked, isPresent)
}

// firstAnnouncers returns the first ranked members that fit, at most announcers.
func firstAnnouncers(ranked []peer.ID, fits func(peer.ID) bool) (chosen []peer.ID) {
	for _, id := range ranked {
		if len(chosen) < announcers && fits(id) {
			chosen = append(chosen, id)
		}
	}
	return chosen
}

// isAnnouncer reports whether this member announces the content with a key. New content does not
// wait for an absent member.
func (s *Service) isAnnouncer(key string, holders []peer.ID, isNew bool) bool {
	ranked, self := placement.Rank(key, holders), s.o.Members.ID()
	return slices.Contains(s.absences.choose(ranked), self) ||
		isNew && slices.Contains(firstAnnouncers(ranked, s.o.Alive), self)
}

// Announces reports whether this member announces a pin. Nobody announces private content.
func (s *Service) Announces(c cid.Cid) bool { return s.announcesPin(c, false) }

func (s *Service) announcesPin(c cid.Cid, isNew bool) bool {
	// After an error the pin may be private. The next review tries again.
	holders, err := s.o.Holders(context.Background(), c) // it reads local state only
	return err == nil && !dags.IsInline(c) && s.isAnnouncer(c.KeyString(), holders, isNew)
}

// Trees returns the roots of the trees of files that this member announces.
func (s *Service) Trees(ctx context.Context) []cid.Cid { return s.myTrees(ctx, s.o.Trees(), false) }

func (s *Service) myTrees(ctx context.Context, trees map[string]cid.Cid, isNew bool) []cid.Cid {
	if len(trees) == 0 {
		return nil
	}
	stores, _ := s.o.Stores(ctx) // none outside a cluster
	var mine []cid.Cid
	for id, root := range trees {
		if s.isAnnouncer("files"+id, stores, isNew) {
			mine = append(mine, root)
		}
	}
	return mine
}

// watch announces changed trees of files until ctx ends. It signals absent when this member may
// have to take over content of others.
func (s *Service) watch(ctx context.Context, absent chan<- struct{}) {
	var trees map[string]cid.Cid
	var members []peer.ID
	ctx, loop := loops.Start(ctx, "watch the files and the announcers", loops.Quick)
	defer loop.Stop()
	for loop.Tick(ctx, watchEvery) {
		if now, err := s.o.Stores(ctx); err == nil {
			left := slices.ContainsFunc(members, func(id peer.ID) bool { return !slices.Contains(now, id) })
			members = now
			if s.absences.update(time.Now(), slices.DeleteFunc(slices.Clone(now), s.o.Alive)) || left {
				syncs.Notify(absent)
			}
		}
		if !s.strategy.files {
			continue
		}
		now := s.o.Trees()
		changed := maps.Clone(now)
		maps.DeleteFunc(changed, func(id string, root cid.Cid) bool { return trees[id] == root })
		for _, root := range s.myTrees(ctx, changed, trees != nil) {
			s.urgent.add(job{root, tree})
		}
		trees = now
	}
}
