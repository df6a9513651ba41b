// Package coldstores lists the stores of cold packs in the members' places, and removes those that
// no member uses. It serves "underlay cold", and adds the alerts of cold packs to the overview.
//
// Promise: a store is removed only while every member answers and names another store as its own,
// and every pin has a copy. Another cluster with the same secret marks its stores like this one.
// A store whose token is under three rounds old is therefore neither called unused nor removed. In
// a trial that holds for every store. Without a request, the places are listed once a day and up to
// twice after a change of the members' stores, and only by the leader.
//
// Start reading at [Stores.List]; remove.go has the refusals, and alerts.go the alerts.
package coldstores

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/consensus/leadertask"
	"github.com/underlay/underlay/consensus/records"
	"github.com/underlay/underlay/consensus/trial"
	"github.com/underlay/underlay/internal/folder"
	"github.com/underlay/underlay/internal/loops"
	"github.com/underlay/underlay/internal/syncs"
	"github.com/underlay/underlay/peer/ipfs/cold"
	"github.com/underlay/underlay/peer/link"
)

const (
	// checkEvery is how often the leader compares the members' stores with the last search.
	checkEvery = 15 * time.Second
	// searchEvery is the longest time between two searches for unused stores.
	searchEvery = 24 * time.Hour
	// listTimeout bounds the listing of one place.
	listTimeout = 30 * time.Minute
	// idleRounds is the age of a token from which its disk counts as stopped. It allows for a failed
	// renewal, and for clocks that differ by a round.
	idleRounds = 3
)

// Options configure the Stores.
type Options struct {
	Members link.Members
	State   records.State
	Place   *cold.Place   // of this peer; nil: it has none
	Cluster func() string // returns the name that marks this cluster's stores
	Round   time.Duration // how often a running disk replaces its token
	// Overview makes an overview. Latest returns the last one, or the zero value.
	Overview func(context.Context) (api.Overview, error)
	Latest   func() api.Overview
}

// Stores manages the stores in the places of all members. It is safe for concurrent use.
type Stores struct {
	o      Options
	list   *link.Method[struct{}, []storeInfo]
	remove *link.Method[removal, struct{}]
	share  *link.Method[[]string, struct{}]

	unused atomic.Pointer[[]string] // the result of the last search, by any member
	search atomic.Pointer[search]   // the last one of this peer
}

// search records an attempt to find the unused stores.
type search struct {
	at    time.Time
	inUse []string
	// changed says that the members' stores differ from those of the search before.
	changed bool
	pause   time.Duration // until the next search
}

// storeInfo is the form of a cold.StoreInfo between members.
type storeInfo struct {
	ID        string    `json:"id"`
	Cluster   string    `json:"cluster"`
	Peer      string    `json:"peer"`
	Packs     int       `json:"packs"`
	Bytes     uint64    `json:"bytes"`
	LastToken time.Time `json:"last_token"`
}

// New registers the members' methods. It sends no request.
func New(o Options) *Stores {
	s := &Stores{o: o}
	s.list = link.NewMethod(o.Members, "/node/cold/stores", listTimeout, s.listOwnPlace)
	s.remove = link.NewMethod(o.Members, "/node/cold/remove", 0, s.removeInOwnPlace)
	s.share = link.NewMethod(o.Members, "/node/cold/unused", link.CallTimeout,
		func(_ context.Context, unused []string) (struct{}, error) {
			s.unused.Store(&unused)
			return struct{}{}, nil
		})
	return s
}

var errNoPlace = errors.New("the peer has no setting storage.cold")

func (s *Stores) listOwnPlace(ctx context.Context, _ struct{}) (all []storeInfo, err error) {
	if s.o.Place == nil {
		return nil, errNoPlace
	}
	found, err := s.o.Place.Stores(ctx)
	for _, f := range found {
		all = append(all, storeInfo{ID: f.ID, Cluster: f.Cluster, Peer: f.Peer, Packs: f.Packs,
			Bytes: uint64(f.Bytes), LastToken: f.LastToken})
	}
	return all, err
}

// List returns the stores in the places of all members. It asks one member for each bucket, and
// each member for its directory, which may be on a volume of its own.
func (s *Stores) List(ctx context.Context) (api.ColdStores, error) {
	o, err := s.o.Overview(ctx)
	if err != nil {
		return api.ColdStores{}, err
	}
	l := s.listPlaces(ctx, o)
	s.publish(ctx, l)
	all := api.ColdStores{Stores: []api.ColdStore{}, Errors: l.errors}
	for _, f := range l.stores {
		all.Stores = append(all.Stores, f.ColdStore)
	}
	return all, nil
}

// listing has the stores in all places.
type listing struct {
	stores []foundStore
	errors []string // about the members and places that have not answered
}

// foundStore is a store, with the members that reach it.
type foundStore struct {
	api.ColdStore
	seenBy []peer.ID
}

// placeListing is the result of the listing of one place.
type placeListing struct {
	member api.PeerOverview
	stores []storeInfo
	err    error
}

func (s *Stores) listPlaces(ctx context.Context, o api.Overview) (l listing) {
	for _, p := range o.Peers {
		if !p.Answers() {
			l.errors = append(l.errors, p.Label()+" does not answer, so its store is unknown")
		}
	}
	isTrial := s.checkNoTrial(ctx) != nil
	for _, found := range syncs.Parallel(byPlace(o), func(members []api.PeerOverview) placeListing {
		return s.listPlace(ctx, members)
	}) {
		if found.err != nil {
			l.errors = append(l.errors, fmt.Sprintf("%s cannot list %s: %v", found.member.Label(),
				found.member.Cold.Place, found.err))
		}
		for _, info := range found.stores {
			l.add(s.describe(info, found.member.Cold.Place, o, isTrial), idOf(found.member))
		}
	}
	slices.SortFunc(l.stores, func(a, b foundStore) int {
		return cmp.Or(cmp.Compare(a.Place, b.Place), cmp.Compare(a.ID, b.ID))
	})
	return l
}

// listPlace asks the members of one place in turn, because the key of one may be wrong.
func (s *Stores) listPlace(ctx context.Context, members []api.PeerOverview) (l placeListing) {
	for _, l.member = range members {
		if l.stores, l.err = s.list.Call(ctx, idOf(l.member), struct{}{}); l.err == nil {
			break
		}
	}
	return l
}

// idOf returns the ID of a member, which the overview has encoded.
func idOf(p api.PeerOverview) peer.ID {
	id, _ := peer.Decode(p.ID)
	return id
}

func (l *listing) add(store api.ColdStore, member peer.ID) {
	i := slices.IndexFunc(l.stores,
		func(f foundStore) bool { return f.ID == store.ID && f.Place == store.Place })
	if i < 0 {
		i, l.stores = len(l.stores), append(l.stores, foundStore{ColdStore: store})
	}
	f := &l.stores[i]
	f.seenBy = append(f.seenBy, member)
	if store.Active.After(f.Active) { // two volumes may have copies of one store
		f.ColdStore = store
	}
}

// byPlace groups the responding members by the places that they are known to share. Members in
// doubt come last.
func byPlace(o api.Overview) [][]api.PeerOverview {
	groups := make(map[string][]api.PeerOverview)
	for _, p := range o.Peers {
		if !p.Answers() || p.Cold == nil {
			continue
		}
		key := p.ID
		if folder.IsBucket(p.Cold.Place) {
			key = strings.TrimSuffix(p.Cold.Place, "/") + " " + p.Cold.Endpoint
		}
		if p.Cold.Doubt == "" {
			groups[key] = slices.Insert(groups[key], 0, p)
		} else {
			groups[key] = append(groups[key], p)
		}
	}
	return slices.Collect(maps.Values(groups))
}

// describe returns a store with the member or the cluster that uses it.
func (s *Stores) describe(
	info storeInfo, place string, o api.Overview, isTrial bool,
) api.ColdStore {
	store := api.ColdStore{ID: info.ID, Place: place, Peer: info.Peer, Packs: info.Packs,
		Bytes: info.Bytes, Active: info.LastToken}
	switch users := usersOf(o, info.ID); {
	case len(users) > 0:
		store.State, store.Peer = api.StoreInUse, strings.Join(users, ", ")
	case info.Cluster != "" && info.Cluster != s.o.Cluster():
		store.State = api.StoreForeign
	case s.isRecent(info.LastToken):
		store.State = api.StoreRecent
	case info.Cluster == "" || info.LastToken.IsZero() || o.Answering() < len(o.Peers) || isTrial:
		store.State = api.StoreUnknown
	default:
		store.State = api.StoreUnused
	}
	return store
}

// checkNoTrial fails if a store without a member may belong to the original of a trial.
func (s *Stores) checkNoTrial(ctx context.Context) error {
	return trial.Check(consensus.WithStale(ctx), s.o.State)
}

// idlePeriod is how long after its last token a store may still have a running disk.
func (s *Stores) idlePeriod() time.Duration { return idleRounds * s.o.Round }

// isRecent reports whether a token may be of a running disk. That includes one from the future.
func (s *Stores) isRecent(token time.Time) bool { return time.Since(token) < s.idlePeriod() }

// usersOf names the members whose last report has a store.
func usersOf(o api.Overview, store string) (names []string) {
	for _, p := range o.Peers {
		if p.Cold != nil && p.Cold.Store == store {
			names = append(names, p.Label())
		}
	}
	return names
}

// publish sends the unused stores of a complete listing to all members, for their reports.
func (s *Stores) publish(ctx context.Context, l listing) {
	if len(l.errors) > 0 {
		return
	}
	unused := []string{}
	for _, f := range l.stores {
		if f.State == api.StoreUnused {
			unused = append(unused, f.ID)
		}
	}
	_, _ = s.share.CallAll(ctx, unused) // a member that misses the list gets the next one
}

// Task returns the leader task that searches for unused stores.
func (s *Stores) Task() leadertask.Task {
	return leadertask.Task{Name: "look for unused cold stores", Limit: loops.Long,
		First: checkEvery, Every: checkEvery,
		Do: func(ctx context.Context) (more bool, err error) {
			if o := s.o.Latest(); s.beginSearch(o) {
				l := s.listPlaces(ctx, o)
				s.publish(ctx, l) // the members' own alerts name the failures
				s.endSearch(l)
			}
			return false, nil
		}}
}

// beginSearch reports whether a search is due, and records its start. It waits while the result
// could not be complete.
func (s *Stores) beginSearch(o api.Overview) bool {
	now := search{at: time.Now(), pause: searchEvery}
	for _, p := range o.Peers {
		if !p.Answers() || p.Cold != nil && p.Cold.Doubt != "" {
			return false
		}
		if p.Cold != nil {
			now.inUse = append(now.inUse, p.Cold.Store)
		}
	}
	slices.Sort(now.inUse)
	last := s.search.Load()
	now.changed = last == nil || !slices.Equal(last.inUse, now.inUse)
	if len(now.inUse) == 0 || !now.changed && now.at.Sub(last.at) < last.pause {
		return false
	}
	s.search.Store(&now)
	return true
}

// endSearch schedules one early search for the store of a peer that has just left. A store that
// stays recent has a running disk, and is not worth more listings.
func (s *Stores) endSearch(l listing) {
	last := *s.search.Load()
	isRecent := func(f foundStore) bool { return f.State == api.StoreRecent }
	if last.changed && slices.ContainsFunc(l.stores, isRecent) {
		last.at, last.pause = time.Now(), s.idlePeriod()
		s.search.Store(&last)
	}
}
