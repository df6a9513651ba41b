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
	return struct{}{}, s.o.Place.RemoveStore(ctx, r.Store)
}

// Remove deletes a store that no member uses. Without force it refuses a store that was in use
// recently, or whose cluster is unknown. An interrupted removal may be repeated.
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
		if err := checkStore(f.ColdStore, force, time.Now()); err != nil {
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

// checkStore refuses a store that another disk may need.
func checkStore(store api.ColdStore, force bool, now time.Time) error {
	switch {
	case store.State == api.StoreForeign:
		return httperr.With(http.StatusConflict,
			errors.New("it belongs to another cluster; remove it through that one"))
	case force:
		return nil
	case store.State == api.StoreUnknown:
		return httperr.NeedsForce(
			errors.New("it does not name its cluster; use --force if it is of this one"))
	case now.Sub(store.Active) < quietPeriod:
		return httperr.NeedsForce(fmt.Errorf("a peer used it %s, and that peer or a snapshot of its "+
			"disk may still need it; wait until it has been unused for eight days, or use --force",
			human.Ago(store.Active, now)))
	}
	return nil
}
