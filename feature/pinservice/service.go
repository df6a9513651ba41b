// Package pinservice serves the IPFS Pinning Service API, version 1.0.0, for a cluster.
//
// Requests are replicated values, so all peers have the same ones. Each request has a claim on the
// pin of its CID (pinset.Claim), and is committed together with it, so the pin exists as long as a
// request needs it. An administrator can remove the claims through another API. The requests then
// have the status failed, until the CID is requested again.
//
// A claim cannot replace the request's record, because a failed request outlives its claim.
//
// Start reading at the routes below. record.go has the stored form, change.go and claim.go create
// and delete requests, list.go and sources.go list them, and status.go finds their status.
// plain.go adds the pins of other APIs. DESIGN.md explains uploads.
package pinservice

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"strings"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/rs/cors"

	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/consensus/authz"
	"github.com/underlay/underlay/consensus/pinset"
	"github.com/underlay/underlay/consensus/records"
	"github.com/underlay/underlay/peer/pins"
	"github.com/underlay/underlay/peer/pins/pinstatus"
	"github.com/underlay/underlay/proxy/access"
	"github.com/underlay/underlay/proxy/fault"
)

// Allocator chooses the holders of pins; see pins.Allocator.
type Allocator interface {
	Claim(context.Context, pins.Write, pinset.Entry, pinset.Claim, clusterapi.Pin) (pinset.Entry,
		error)
	TrimHolders(context.Context, pins.Write, pinset.Entry) pinset.Entry
}

// Cluster knows the status of pins.
type Cluster interface {
	// Summaries returns the status of the pin of each CID.
	Summaries(ctx context.Context, cids []clusterapi.Cid) ([]pinstatus.Summary, error)
	// Nodes returns the addresses of the members' IPFS nodes, with their peer IDs.
	Nodes(ctx context.Context) (map[peer.ID][]clusterapi.Multiaddr, error)
}

// Service is a pinning service. It is safe for concurrent use, and all peers may change its state.
type Service struct {
	state     *consensus.Consensus
	cluster   Cluster
	allocator Allocator
	logger    *slog.Logger
	headers   map[string][]string
	owner     func(account string) authz.Owner
	allPins   bool
	markers   records.Table[[]byte] // by CID, see markerSpace
	refusals  records.Table[[]byte] // by the owner of a claim, see consensus.RefusedKeys
	index     requestIndex
	round     settleRound
	uploadParts
}

func newService(state *consensus.Consensus, cluster Cluster, a Allocator, o Options) *Service {
	return &Service{state: state, cluster: cluster, logger: o.Logger, headers: o.HTTPHeaders,
		allocator: a, owner: o.Owner, allPins: o.AllPins, index: state,
		markers: records.Table[[]byte]{State: state, Prefix: markerSpace, Codec: records.Bytes()},
		refusals: records.Table[[]byte]{State: state, Prefix: consensus.RefusedKeys,
			Codec: records.Bytes()}}
}

// Path is the place of the API on the private listener. On its own listener it is at the root.
const Path = "/psa"

// routes returns the routes, with Path in front.
func (s *Service) routes() []access.Route {
	read := access.Row{Needs: access.Read, On: "pins"}
	write := access.Row{Needs: access.Pin, On: "pins", Does: access.QueriesNetwork, Audited: true,
		Frequent: true}
	return []access.Route{
		{Pattern: "GET /psa/pins", Row: read,
			Handle: fault.List(fault.JSON(http.StatusOK, s.getPins), append(filters(), "meta[KEY]")...)},
		{Pattern: "POST /psa/pins", Row: write, Handle: fault.JSON(http.StatusAccepted, s.postPin)},
		{Pattern: "GET /psa/pins/{id}", Row: read, Handle: fault.JSON(http.StatusOK, s.getPin)},
		{Pattern: "POST /psa/pins/{id}", Row: write, Handle: s.onChange(s.postReplacement)},
		{Pattern: "DELETE /psa/pins/{id}", Row: write, Handle: s.onChange(s.deletePin)},
	}
}

// Handler serves the API, without the prefix /psa. It refuses writes by pages of other sites. The
// server checks credentials and sets timeouts.
func (s *Service) Handler() http.Handler {
	mux := http.NewServeMux()
	for _, route := range append(s.routes(),
		access.Route{Pattern: "/psa/pins", Handle: refuseMethod("GET", "POST")},
		access.Route{Pattern: "/psa/pins/{id}", Handle: refuseMethod("GET", "POST", "DELETE")},
		access.Route{Pattern: "/psa/", Handle: refuseRoute},
	) {
		pattern := strings.Replace(route.Pattern, Path, "", 1)
		mux.Handle(pattern, s.withErrors(func(w http.ResponseWriter, r *http.Request) error {
			err := cmp.Or(fault.CheckURL(r, "cid", "status"), fault.CheckNames(r, parameters()))
			if err != nil {
				return err
			}
			return route.Handle(w, r)
		}))
	}
	s.handleUploads(mux)
	return access.WithCORS(s.headers, cors.Options{AllowedHeaders: []string{"Authorization"}},
		s.withErrors(func(w http.ResponseWriter, r *http.Request) error {
			if err := access.CheckOrigin(r); err != nil {
				return fault.With(http.StatusForbidden, err)
			}
			mux.ServeHTTP(w, r)
			return nil
		}))
}

// reasonOverQuota is the specification's reason for an exceeded quota.
const reasonOverQuota = "INSUFFICIENT_FUNDS"

// withErrors adapts handle to http.Handler. It logs each error and sends it with its status.
func (s *Service) withErrors(handle fault.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if err := handle(w, r); err != nil {
			status := fault.Log(s.logger, "pinning service request failed", r, err)
			reason := ""
			if _, ok := errors.AsType[*consensus.QuotaError](err); ok {
				status = http.StatusConflict
				reason = reasonOverQuota
			}
			fault.WritePinning(w, status, reason, err.Error())
		}
	})
}

func refuseRoute(http.ResponseWriter, *http.Request) error {
	return fault.Errorf(http.StatusNotFound, "not found; requests are at /pins")
}

func refuseMethod(allowed ...string) fault.Handler {
	return func(w http.ResponseWriter, r *http.Request) error {
		return fault.NotAllowed(w, r, allowed)
	}
}

func (s *Service) getPins(r *http.Request) (any, error) {
	q, err := parseQuery(r.URL.Query())
	if err != nil {
		return nil, err
	}
	return s.list(r.Context(), q)
}

func (s *Service) postPin(r *http.Request) (any, error) { return s.accept(r, s.create) }

func (s *Service) postReplacement(r *http.Request, id requestID) (any, error) {
	return s.accept(r, func(ctx context.Context, pin Pin) (request, error) {
		return s.replace(ctx, id, pin)
	})
}

// accept commits a request for the pin in the body. It reports the status queued, without querying
// other peers.
func (s *Service) accept(r *http.Request,
	commit func(context.Context, Pin) (request, error)) (any, error) {
	pin, err := readPin(r)
	if err != nil {
		return nil, err
	}
	made, err := commit(r.Context(), pin)
	if err != nil {
		return nil, err
	}
	_, tracker, err := s.newTracker(consensus.WithStale(r.Context()))
	if err != nil {
		return nil, err
	}
	created := record{request: made}
	tracker.pending[created.subject()] = outcome{status: statusQueued}
	return tracker.pinStatus(r.Context(), created)
}

func (s *Service) getPin(r *http.Request) (any, error) {
	ctx, tracker, err := s.newTracker(r.Context())
	if err != nil {
		return nil, err
	}
	var found record
	if id, ok := parseRequestID(r.PathValue("id")); ok {
		found, err = s.findOwn(ctx, id)
	} else {
		found, err = s.findPlain(ctx, r.PathValue("id"))
	}
	if err != nil {
		return nil, err
	}
	if err := tracker.load(ctx, found); err != nil {
		return nil, err
	}
	return tracker.pinStatus(ctx, found)
}

func (s *Service) deletePin(r *http.Request, id requestID) (any, error) {
	return nil, s.remove(r.Context(), id)
}

// onChange makes the handler of a route that changes the request whose ID is in its path.
func (s *Service) onChange(call func(*http.Request, requestID) (any, error)) fault.Handler {
	change := fault.JSON(http.StatusAccepted, func(r *http.Request) (any, error) {
		id, ok := parseRequestID(r.PathValue("id"))
		if !ok {
			return nil, s.refusePlain(r.Context(), r.PathValue("id"))
		}
		return call(r, id)
	})
	return access.WithAllOwners(change)
}

// badField returns the error for an invalid field or parameter.
func badField(name, format string, args ...any) error {
	return fault.Errorf(http.StatusBadRequest, "%s: %w", name, fmt.Errorf(format, args...))
}
