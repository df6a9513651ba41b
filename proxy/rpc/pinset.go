package rpc

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"time"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"
	"github.com/ipfs-cluster/ipfs-cluster/state"
	pin "github.com/ipfs/boxo/pinning/pinner"
	"github.com/ipfs/go-cid"
	"golang.org/x/sync/errgroup"

	"github.com/underlay/underlay/internal/request"
	"github.com/underlay/underlay/proxy"
	"github.com/underlay/underlay/proxy/access"
)

// Pinset is the cluster's pinset. The pinner calls PinAndCommit and Update while it holds the
// node's pin lock. Their await blocks until enough peers hold the pin.
type Pinset interface {
	// State returns the pinset with every change acknowledged before the call.
	State(ctx context.Context) (state.ReadOnly, error)
	// ClaimsRecursively reports whether the owner of ctx itself has pinned c recursively.
	ClaimsRecursively(ctx context.Context, c cid.Cid) (bool, error)
	// PinAndCommit commits a pin. It first fetches missing blocks, unless the command has stored all.
	PinAndCommit(ctx context.Context, c cid.Cid, mode clusterapi.PinMode, name string,
		stored bool) (await func(context.Context) error, err error)
	// Update pins to with the options of from, and removes from if unpin is set, in one step.
	Update(ctx context.Context, from, to cid.Cid,
		unpin bool) (await func(context.Context) error, err error)
	// Unpin removes a pin. It returns state.ErrNotFound if there is none.
	Unpin(ctx context.Context, c cid.Cid) error
	// Now returns the cluster time, derived from all members' clocks. Pins expire by it.
	Now() time.Time
}

// statePins presents the pinset as kubo's pins. Expired pins count as removed, because the cluster
// may remove them at any time.
type statePins struct {
	state.ReadOnly
	now time.Time
}

// Get implements ipfs.PinSnapshot.
func (s statePins) Get(ctx context.Context, c cid.Cid) (pin.Pinned, error) {
	found, err := s.ReadOnly.Get(ctx, clusterapi.NewCid(c))
	if errors.Is(err, state.ErrNotFound) || err == nil && found.ExpiredAt(s.now) {
		return pin.Pinned{Key: c, Mode: pin.NotPinned}, nil
	}
	if err != nil {
		return pin.Pinned{Key: c, Mode: pin.NotPinned}, fmt.Errorf("read pin of %s: %w", c, err)
	}
	return toPinned(found), nil
}

// Each implements ipfs.PinSnapshot. It omits the pins that IPFS Cluster uses to describe shards.
func (s statePins) Each(ctx context.Context, f func(pin.Pinned) error) error {
	g, ctx := errgroup.WithContext(ctx)
	pins := make(chan clusterapi.Pin, 64)
	g.Go(func() error {
		return request.Run(ctx, func() error { return s.List(ctx, pins) })
	})
	g.Go(func() error {
		return request.Run(ctx, func() error {
			for p := range pins {
				if p.Type != clusterapi.DataType || p.ExpiredAt(s.now) {
					continue
				}
				if err := f(toPinned(p)); err != nil {
					return err
				}
			}
			return nil
		})
	})
	return g.Wait()
}

func toPinned(p clusterapi.Pin) pin.Pinned {
	mode := pin.Recursive
	if p.MaxDepth == 0 {
		mode = pin.Direct
	}
	return pin.Pinned{Key: p.Cid.Cid, Mode: mode, Name: p.Name}
}

// requirePinset rejects commands that report errors per argument if the pinset is unavailable, so
// that the client gets a 503 and can retry the request. A CORS preflight runs no command, and
// has no owner.
func requirePinset(pinset Pinset, next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if traitsOf(commandOf(r)).items && r.Method != http.MethodOptions {
			if _, err := pinset.State(r.Context()); err != nil {
				writeFailure(w, err)
				return
			}
		}
		next.ServeHTTP(w, r)
	})
}

// unpins reports whether a command can remove claims.
func unpins(command string) bool { return command == "pin/rm" || command == "pin/update" }

// withAllOwners gives the commands that unpin the option all-owners, which kubo does not have.
func withAllOwners(next http.Handler) http.Handler {
	unpin := access.WithAllOwners(func(w http.ResponseWriter, r *http.Request) error {
		next.ServeHTTP(w, r)
		return nil
	})
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if !unpins(commandOf(r)) {
			next.ServeHTTP(w, r)
		} else if err := unpin(w, r); err != nil {
			writeFailure(w, err)
		}
	})
}

// pinLister serves pin/ls with listing, whose node fetches nothing. It removes the option offline
// from lists of all pins, because with it kubo would replace that node's DAG.
func pinLister(listing http.Handler) http.Handler {
	return proxy.WithConsistency(
		withAcks(withLinkCache(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			_, argument := commandAndArgument(r)
			if query := r.URL.Query(); !argument && !query.Has("arg") {
				query.Del("offline")
				query.Del("local")
				r = withQuery(r, query)
			}
			listing.ServeHTTP(w, r)
		}))))
}
