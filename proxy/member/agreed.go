package member

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"slices"
	"sync"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/internal/syncs"
	"github.com/underlay/underlay/peer/link"
	"github.com/underlay/underlay/proxy/fault"
)

// Agreement is the replicated record that names the agreed member.
type Agreement interface {
	// Agreed returns the member, or "" if there is none, and the revision of the record.
	Agreed(ctx context.Context) (id peer.ID, revision uint64, err error)
	// Nominees lists the members that this peer may make the agreed one, the preferred one first.
	Nominees(ctx context.Context) ([]peer.ID, error)
	// Agree makes a member the agreed one, if the record still has the revision.
	Agree(ctx context.Context, id peer.ID, revision uint64) error
}

// leaderTimeout bounds each wait for the leader. It is longer than an election.
const leaderTimeout = 5 * time.Second

// probePath is a command that needs neither a block nor a leader. A member refuses it until it has
// caught up.
const probePath = "/api/v0/resolve?arg=/ipfs/bafkqaaa"

// AgreedRouter sends requests to the agreed member. Only requests choose or replace that member, so
// it costs an idle cluster nothing.
type AgreedRouter struct {
	Peers  *Router
	Record Agreement
}

// route leads to a member. via is the next hop: the member itself, or another one that reaches it.
type route struct{ to, via peer.ID }

// Prefer serves a request on the agreed member. Without a leader, it serves it on this peer.
func (a AgreedRouter) Prefer(w http.ResponseWriter, r *http.Request) {
	found, err := a.find(r.Context())
	if err != nil {
		a.Peers.Cluster.ServeHTTP(w, r)
		return
	}
	a.serve(found, w, r)
}

// Require serves a request on the agreed member, and aborts the response if that member changes.
// Without a leader, it uses the last known member, and refuses if that one is unreachable.
func (a AgreedRouter) Require(w http.ResponseWriter, r *http.Request) {
	ctx, cancel := context.WithCancel(r.Context())
	var watching sync.WaitGroup
	defer watching.Wait()
	defer cancel()
	found, err := a.find(ctx)
	if err != nil {
		found = a.routeTo(ctx, a.lastKnown(ctx))
	}
	if found.via == "" {
		w.Header().Set(Header, a.Peers.ID().String())
		fault.WriteKubo(w, http.StatusServiceUnavailable, fmt.Errorf("no member serves this command "+
			"for the cluster; try again, or name a peer in %s: %w", Header, err))
		return
	}
	watching.Go(func() {
		for syncs.Tick(ctx, time.Second) {
			if a.lastKnown(ctx) != found.to {
				cancel()
			}
		}
	})
	a.serve(found, w, r.WithContext(ctx))
	if ctx.Err() != nil && r.Context().Err() == nil {
		panic(http.ErrAbortHandler) // kubo ends a cancelled subscription without an error
	}
}

func (a AgreedRouter) serve(on route, w http.ResponseWriter, r *http.Request) {
	if on.to == a.Peers.ID() {
		a.Peers.Local.ServeHTTP(w, r)
		return
	}
	a.Peers.send(on, w, r)
}

// lastKnown returns the agreed member according to this peer's own state, or "" if it is unknown.
func (a AgreedRouter) lastKnown(ctx context.Context) peer.ID {
	id, _, _ := a.Record.Agreed(consensus.WithStale(ctx))
	return id
}

// find returns the route to the agreed member. If no route exists, it replaces that member. That
// needs the leader, so an isolated peer cannot replace a working member.
func (a AgreedRouter) find(ctx context.Context) (route, error) {
	for {
		limited, cancel := context.WithTimeout(ctx, leaderTimeout)
		id, revision, err := a.Record.Agreed(limited)
		cancel()
		if err != nil {
			return route{}, err
		}
		if found := a.routeTo(ctx, id); found.via != "" {
			return found, nil
		}
		if ctx.Err() != nil { // the probes were cancelled, so they prove no failure
			return route{}, ctx.Err()
		}
		if err := a.replace(ctx, revision); err != nil {
			return route{}, err
		}
	}
}

// replace makes the first reachable nominee the agreed member.
func (a AgreedRouter) replace(ctx context.Context, revision uint64) error {
	ids, err := a.Record.Nominees(ctx)
	if err != nil {
		return err
	}
	i := slices.IndexFunc(ids, func(id peer.ID) bool { return a.routeTo(ctx, id).via != "" })
	if i < 0 {
		return errors.New("no member that holds pins is reachable")
	}
	ctx, cancel := context.WithTimeout(ctx, leaderTimeout)
	defer cancel()
	return a.Record.Agree(ctx, ids[i], revision)
}

// routeTo returns a working route to a member, the direct one if possible. The route has no next
// hop if no reachable member reaches that member.
func (a AgreedRouter) routeTo(ctx context.Context, id peer.ID) route {
	if direct := (route{id, id}); id == "" || id == a.Peers.ID() || a.probe(ctx, direct) {
		return direct
	}
	others, _ := Others(ctx, a.Peers) // fails on a removed peer, which reaches no member
	others = slices.DeleteFunc(others, func(other peer.ID) bool { return other == id })
	works := syncs.Parallel(others, func(via peer.ID) bool { return a.probe(ctx, route{id, via}) })
	if i := slices.Index(works, true); i >= 0 {
		return route{id, others[i]}
	}
	return route{to: id}
}

// probe reports whether a member runs commands that are sent on a route. A connection does not show
// that, because a stopping member keeps its connections after it has stopped taking requests.
func (a AgreedRouter) probe(ctx context.Context, on route) bool {
	ctx, cancel := context.WithTimeout(ctx, link.CallTimeout)
	defer cancel()
	req, err := http.NewRequestWithContext(ctx, http.MethodPost,
		"http://"+on.via.String()+probePath, nil)
	if err != nil {
		return false
	}
	req.Header.Set(Header, on.to.String())
	resp, err := a.Peers.Transport().RoundTrip(req)
	if err != nil {
		return false
	}
	defer resp.Body.Close()
	_, err = io.Copy(io.Discard, resp.Body) // frees the stream for the request that follows
	return err == nil && resp.StatusCode == http.StatusOK
}
