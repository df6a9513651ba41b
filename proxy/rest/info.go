package rest

import (
	"context"
	"encoding/hex"
	"fmt"
	"io"
	"log/slog"
	"net/http"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/peer/link"
	"github.com/underlay/underlay/peer/overview"
	"github.com/underlay/underlay/proxy/fault"
	"github.com/underlay/underlay/proxy/member"
)

// maxBody is the limit of a JSON body, in bytes.
const maxBody = 1 << 20

func (h *handlers) id(r *http.Request) (any, error) {
	return h.Cluster.ID(r.Context()), nil
}

func (h *handlers) version(*http.Request) (any, error) {
	return clusterapi.Version{Version: h.Cluster.Version()}, nil
}

// health reports to load balancers whether this peer is ready. It does not log, because they poll
// it. Some balancers require a 204 and send no Accept header, so only other clients get a body with
// the caution.
func (h *handlers) health(w http.ResponseWriter, r *http.Request) error {
	if err := h.Ready(); err != nil {
		fault.WriteREST(w, http.StatusServiceUnavailable, err)
		return nil
	}
	if r.Header.Get("Accept") != "" {
		if caution := h.Caution(r.Context()); caution != "" {
			fault.WriteJSON(w, http.StatusOK, api.Health{Caution: caution})
			return nil
		}
	}
	return writeEmpty(w)
}

// selectPeer lets a request select the peer for the routes about one peer. The other routes refuse
// the parameter.
func (h *handlers) selectPeer(path string, here fault.Handler) fault.Handler {
	return func(w http.ResponseWriter, r *http.Request) error {
		if path != member.VerifyPath && path != member.ConsensusPath {
			if err := member.RefuseParameter(r); err != nil {
				return err
			}
			return here(w, r)
		}
		r, err := member.MoveParameter(r)
		if err != nil {
			return err
		}
		return OnNamedPeer(h.Peers, h.Logger, here)(w, r)
	}
}

// OnNamedPeer forwards a request that names another peer to that peer, and passes others to here.
// The route must be marked as Forwarded.
func OnNamedPeer(members link.Members, logger *slog.Logger, here fault.Handler) fault.Handler {
	return func(w http.ResponseWriter, r *http.Request) error {
		local := withErrors(logger, here)
		member.NewRouter(members, local, local, logger).ServeHTTP(w, r)
		return nil
	}
}

// LinesOn sends a file of JSON lines that one member has. open runs on that member. The route must
// be marked as Forwarded.
func LinesOn(members link.Members, logger *slog.Logger, holder string,
	open func() (io.ReadCloser, error)) fault.Handler {
	send := func(w http.ResponseWriter, _ *http.Request) error {
		lines, err := open()
		if err != nil {
			return err
		}
		defer lines.Close()
		w.Header().Set("Content-Type", "application/x-ndjson")
		if _, err := io.Copy(w, lines); err != nil {
			panic(http.ErrAbortHandler) // lines are missing
		}
		return nil
	}
	return func(w http.ResponseWriter, r *http.Request) error {
		r.Header.Set(member.Header, holder)
		return OnNamedPeer(members, logger, send)(w, r)
	}
}

func (h *handlers) consensus(r *http.Request) (any, error) {
	s := h.Consensus()
	spare, err := h.IsSpare(r.Context())
	if err != nil {
		return nil, err
	}
	status := api.Consensus{
		ID: s.ID.String(), State: s.State, Voter: s.Voter, Term: s.Term, Applied: s.Applied,
		LastIndex: s.LastIndex, LastContactMs: s.LastContact.Milliseconds(), Leader: s.Leader.String(),
		Caution: h.Caution(r.Context()), Waiting: make(map[string]string), Spare: spare,
	}
	for id, why := range s.Waiting {
		status.Waiting[id.String()] = why
	}
	return status, nil
}

func (h *handlers) alerts(*http.Request) (any, error) {
	return h.Cluster.Alerts(), nil
}

func (h *handlers) bandwidth(*http.Request) (any, error) {
	return h.Cluster.BandwidthByProtocol(), nil
}

func (h *handlers) metrics(r *http.Request) (any, error) {
	return h.Cluster.LatestMetrics(r.Context(), r.PathValue("name")), nil
}

func (h *handlers) metricNames(r *http.Request) (any, error) {
	return h.Cluster.MetricNames(r.Context()), nil
}

func (h *handlers) peers(w http.ResponseWriter, r *http.Request) error {
	return Stream(h.Logger, w, r, h.Cluster.Peers)
}

func (h *handlers) peerAdd(r *http.Request) (any, error) {
	var body api.PeerRequest
	if err := fault.ReadJSON(r, maxBody, &body); err != nil {
		return nil, fmt.Errorf("error decoding request body: %w", err)
	}
	pid, err := peer.Decode(body.PeerID)
	if err != nil {
		return nil, badRequest("error decoding peer_id: %w", err)
	}
	return h.Cluster.PeerAdd(r.Context(), pid)
}

func peerInPath(r *http.Request) (peer.ID, error) {
	id, err := peer.Decode(r.PathValue("peer"))
	if err != nil {
		return "", badRequest("error decoding Peer ID: %w", err)
	}
	return id, nil
}

func (h *handlers) peerRemove(r *http.Request) error {
	pid, err := peerInPath(r)
	if err != nil {
		return err
	}
	force, err := BoolParam(r, "force")
	if err != nil {
		return err
	}
	return h.Cluster.PeerRemove(r.Context(), pid, force)
}

func (h *handlers) repoGC(r *http.Request, local bool) (any, error) {
	if !local {
		return h.Cluster.RepoGC(r.Context())
	}
	one, err := h.Cluster.RepoGCLocal(r.Context())
	if err != nil {
		return nil, err
	}
	return clusterapi.GlobalRepoGC{PeerMap: map[string]clusterapi.RepoGC{one.Peer.String(): one}}, nil
}

func (h *handlers) erase(r *http.Request, local bool) (any, error) {
	return h.Erase(r.Context(), local)
}

func (h *handlers) overview(r *http.Request) (any, error) {
	return h.Overview.Overview(r.Context())
}

func (h *handlers) graph(r *http.Request) (any, error) {
	links, err := h.Links.Collect(r.Context())
	if err != nil {
		return nil, err
	}
	return overview.Graph(h.Peers.ID(), links), nil
}

const (
	secretBytes = 32       // length of a secret
	secretBody  = 64 << 10 // limit of the body
)

func (h *handlers) rotateSecret(r *http.Request) (any, error) {
	var body api.NewSecret
	if err := fault.ReadJSON(r, secretBody, &body); err != nil {
		return nil, fmt.Errorf("read the new secret: %w", err)
	}
	var wanted []byte
	if body.Secret != "" {
		var err error
		wanted, err = hex.DecodeString(body.Secret)
		if err != nil || len(wanted) != secretBytes {
			return nil, badRequest("secret: must be %d hexadecimal digits", 2*secretBytes)
		}
	}
	if len(body.Late) > 0 {
		return nil, badRequest("late: only the answer has this field")
	}
	made, late, err := h.Cluster.RotateSecret(r.Context(), wanted)
	if err != nil {
		return nil, err
	}
	return api.NewSecret{Secret: hex.EncodeToString(made), Late: late}, nil
}

func (h *handlers) verify(w http.ResponseWriter, r *http.Request) error {
	repair, err := BoolParam(r, "repair")
	if err != nil {
		return err
	}
	cold, err := BoolParam(r, "cold")
	if err != nil {
		return err
	}
	return Stream(h.Logger, w, r, func(ctx context.Context, emit func(api.BlockCheck) error) error {
		report := func(c api.BlockCheck) { _ = emit(c) } // fails after ctx ends
		return h.Verify(ctx, repair, cold, report)
	})
}
