package coldstores

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"time"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/consensus/trial"
	"github.com/underlay/underlay/internal/httperr"
	"github.com/underlay/underlay/internal/human"
)

// quietPeriod is how long a store must have been unused. It outlasts the snapshots of a disk.
const quietPeriod = 8 * 24 * time.Hour

// removal asks a member to delete a store in its place.
type removal struct {
	Store string `json:"store"`
}

func (s *Stores) removeInOwnPlace(ctx context.Context, r removal) (struct{}, error) {
	if s.o.Place == nil {
		return struct{}{}, errNoPlace
	}
	// The caller's listing may be minutes old, and a caller of release 0.8 ignores recent tokens.
	token, err := s.o.Place.LastToken(ctx, r.Store)
	if err != nil {
		return struct{}{}, err
	}
	if s.isRecent(token) {
		return struct{}{}, s.recentError(token, time.Now())
	}
	return struct{}{}, s.o.Place.RemoveStore(ctx, r.Store)
}

// Remove deletes a store that no member uses. It refuses a store that may have a running disk.
// Without force it also refuses one that was in use within quietPeriod, or whose state is unknown.
// An interrupted removal may be repeated.
func (s *Stores) Remove(ctx context.Context, id string, force bool) error {
	if err := s.removeEverywhere(ctx, id, force); err != nil {
		return fmt.Errorf("remove the cold store %s: %w", id, err)
	}
	return nil
}

func (s *Stores) removeEverywhere(ctx context.Context, id string, force bool) error {
	if err := trial.Check(ctx, s.o.State); err != nil {
		return err
	}
	o, err := s.checkCluster(ctx, id)
	if err != nil {
		return err
	}
	l := s.listPlaces(ctx, o)
	if len(l.errors) > 0 {
		return httperr.With(http.StatusServiceUnavailable, errors.New(l.errors[0]))
	}
	copies := slices.DeleteFunc(slices.Clone(l.stores), func(f foundStore) bool { return f.ID != id })
	if len(copies) == 0 {
		return httperr.With(http.StatusNotFound,
			errors.New("no place has it; \"underlay cold ls\" lists the stores"))
	}
	for _, f := range copies {
		if err := s.checkStore(f.ColdStore, force, time.Now()); err != nil {
			return err
		}
	}
	if _, err := s.checkCluster(ctx, id); err != nil { // the listing may have taken minutes
		return err
	}
	for _, f := range copies {
		for _, member := range f.seenBy {
			if _, err := s.remove.Call(ctx, member, removal{id}); err != nil {
				return err
			}
		}
	}
	l.stores = slices.DeleteFunc(l.stores, func(f foundStore) bool { return f.ID == id })
	s.publish(ctx, l)
	return nil
}

// checkCluster returns a new overview, and an error if the cluster may need a store.
func (s *Stores) checkCluster(ctx context.Context, id string) (api.Overview, error) {
	o, err := s.o.Overview(ctx)
	if err != nil {
		return o, err
	}
	if reason := whyNeeded(o, id); reason != "" {
		return o, httperr.With(http.StatusConflict, errors.New(reason))
	}
	return o, nil
}

// whyNeeded returns the reason why the cluster may need a store, or "".
func whyNeeded(o api.Overview, id string) string {
	if users := usersOf(o, id); len(users) > 0 {
		return "the member " + users[0] + " uses it; remove that peer first"
	}
	for _, p := range o.Peers {
		if !p.Answers() {
			return p.Label() + " does not answer, and may use it; start that peer, or remove it"
		}
	}
	switch {
	case o.Leader == "":
		return "the cluster has no leader, so its members are unknown; see \"underlay status\""
	case o.Copies == nil:
		return "the copies of the pins are not counted yet; try again"
	case o.Copies.Away+o.Copies.Incomplete > 0:
		return "it may have the last copy of " +
			human.Plural(o.Copies.Away+o.Copies.Incomplete, "pin") + " that no member holds; " +
			"\"underlay pin ls --missing-copies\" lists such pins"
	}
	return ""
}

// recentError refuses a store with a recent token, and says when to retry.
func (s *Stores) recentError(token, now time.Time) error {
	used := human.Ago(token, now)
	if token.After(now) {
		used = "at a time that this peer's clock has not reached"
	}
	retry := token.Add(s.idlePeriod() + time.Second).UTC().Format(time.RFC3339)
	return httperr.With(http.StatusConflict, fmt.Errorf("a peer used it %s, and may still run, "+
		"also in another cluster with the same secret; if that peer has stopped, try again at %s",
		used, retry))
}

// checkStore refuses a store that another disk may need.
func (s *Stores) checkStore(store api.ColdStore, force bool, now time.Time) error {
	switch {
	case store.State == api.StoreForeign:
		return httperr.With(http.StatusConflict,
			errors.New("it belongs to another cluster; remove it through that one"))
	case store.State == api.StoreRecent:
		return s.recentError(store.Active, now)
	case force:
		return nil
	case store.State == api.StoreUnknown:
		return httperr.NeedsForce(
			errors.New("it does not name its cluster or its last use; use --force if it is of this " +
				"cluster, and no peer uses it"))
	case now.Sub(store.Active) < quietPeriod:
		return httperr.NeedsForce(fmt.Errorf("a peer used it %s, and that peer or a snapshot of its "+
			"disk may still need it; wait until it has been unused for eight days, or use --force",
			human.Ago(store.Active, now)))
	}
	return nil
}
