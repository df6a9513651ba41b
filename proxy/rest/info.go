package rest

import (
	"context"
	"fmt"
	"net/http"

	"github.com/gorilla/mux"
	"github.com/ipfs-cluster/ipfs-cluster/api"
	"github.com/libp2p/go-libp2p/core/peer"

	wire "github.com/underlay/underlay/api"
	"github.com/underlay/underlay/proxy/fault"
	"github.com/underlay/underlay/proxy/member"
)

// maxBody is the limit of a JSON body, in bytes.
const maxBody = 1 << 20

func (a *handlers) id(w http.ResponseWriter, r *http.Request) error {
	return reply(w, a.Cluster.ID(r.Context()), nil)
}

func (a *handlers) version(w http.ResponseWriter, _ *http.Request) error {
	return reply(w, api.Version{Version: a.Cluster.Version()}, nil)
}

// health reports to load balancers whether this peer is ready. It does not log, because they poll
// it. Some balancers require a 204 and send no Accept header, so only other clients get a body with
// the caution.
func (a *handlers) health(w http.ResponseWriter, r *http.Request) error {
	if err := a.Ready(); err != nil {
		fault.WriteREST(w, http.StatusServiceUnavailable, err)
		return nil
	}
	if r.Header.Get("Accept") != "" {
		if caution := a.Caution(r.Context()); caution != "" {
			return reply(w, wire.Health{Caution: caution}, nil)
		}
	}
	return writeEmpty(w)
}

// addressed forwards requests that name another peer to that one.
func (a *handlers) addressed(here handler) handler {
	return func(w http.ResponseWriter, r *http.Request) error {
		answer := a.answer(here)
		member.Address(a.Peers, member.Named, answer, answer, a.Logger).ServeHTTP(w, r)
		return nil
	}
}

func (a *handlers) consensus(w http.ResponseWriter, r *http.Request) error {
	s := a.Consensus()
	answer := wire.Consensus{
		ID: s.ID.String(), State: s.State, Voter: s.Voter, Term: s.Term, Applied: s.Applied,
		LastIndex:     s.LastIndex,
		LastContactMs: s.LastContact.Milliseconds(),
		Caution:       a.Caution(r.Context()),
	}
	if s.Leader != "" {
		answer.Leader = s.Leader.String()
	}
	for id, why := range s.Waiting {
		if answer.Waiting == nil {
			answer.Waiting = make(map[string]string)
		}
		answer.Waiting[id.String()] = why
	}
	return reply(w, answer, nil)
}

func (a *handlers) alerts(w http.ResponseWriter, _ *http.Request) error {
	return reply(w, a.Cluster.Alerts(), nil)
}

func (a *handlers) bandwidth(w http.ResponseWriter, _ *http.Request) error {
	return reply(w, a.Cluster.BandwidthByProtocol(), nil)
}

func (a *handlers) metrics(w http.ResponseWriter, r *http.Request) error {
	return reply(w, a.Cluster.LatestMetrics(r.Context(), mux.Vars(r)["name"]), nil)
}

func (a *handlers) metricNames(w http.ResponseWriter, r *http.Request) error {
	return reply(w, a.Cluster.MetricNames(r.Context()), nil)
}

func (a *handlers) peers(w http.ResponseWriter, r *http.Request) error {
	return writeStream(a, w, r, func(ctx context.Context, out chan<- api.ID) error {
		if err := a.isMember(ctx); err != nil {
			return err
		}
		a.Cluster.Peers(ctx, out)
		return nil
	}, keep)
}

// isMember returns an error if this peer is in no cluster. Handlers that cannot report this error
// for the whole request call it first.
func (a *handlers) isMember(ctx context.Context) error {
	_, err := a.Cluster.Members(ctx)
	return err
}

func (a *handlers) peerAdd(w http.ResponseWriter, r *http.Request) error {
	var body wire.PeerRequest
	if err := fault.ReadJSON(w, r, maxBody, &body); err != nil {
		return fmt.Errorf("error decoding request body: %w", err)
	}
	pid, err := peer.Decode(body.PeerID)
	if err != nil {
		return badRequest("error decoding peer_id: %w", err)
	}
	id, err := a.Cluster.PeerAdd(r.Context(), pid)
	return reply(w, id, err)
}

func (a *handlers) peerRemove(w http.ResponseWriter, r *http.Request) error {
	pid, err := peerParam(r)
	if err == nil {
		err = a.Cluster.PeerRemove(r.Context(), pid)
	}
	if err != nil {
		return err
	}
	return writeEmpty(w)
}

func (a *handlers) repoGC(w http.ResponseWriter, r *http.Request) error {
	local, err := local(r)
	if err != nil {
		return err
	}
	if !local {
		all, err := a.Cluster.RepoGC(r.Context())
		return reply(w, all, err)
	}
	one, err := a.Cluster.RepoGCLocal(r.Context())
	return reply(w, api.GlobalRepoGC{PeerMap: map[string]api.RepoGC{one.Peer.String(): one}}, err)
}
