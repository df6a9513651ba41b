package member

import (
	"context"
	"fmt"
	"log/slog"
	"net/http"
	"net/http/httputil"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/underlay/underlay/internal/parse"
	"github.com/underlay/underlay/peer/link"
	"github.com/underlay/underlay/proxy/fault"
)

// Header names a peer, by ID or name. In a request it selects the peer, which then responds for its
// own node only. In a response it names the sender.
const Header = "X-Underlay-Peer"

// Router routes a request to the peer that it names: to Local if that is this peer, and
// otherwise over the network. Cluster serves requests that name no peer. Create it with
// [NewRouter].
type Router struct {
	link.Members
	Local   http.Handler // responds for this peer's own node
	Cluster http.Handler // responds for the whole cluster
	forward http.Handler
}

// NamedPeer returns the peer that the header of a request names, or "".
func NamedPeer(r *http.Request) string { return r.Header.Get(Header) }

// NewRouter returns a Router that forwards requests over the transport of peers.
func NewRouter(peers link.Members, local, cluster http.Handler, logger *slog.Logger) *Router {
	rt := &Router{Members: peers, Cluster: withReport(peers.ID(), cluster),
		Local: withReport(peers.ID(), local)}
	rt.forward = &httputil.ReverseProxy{
		Transport:     peers.Transport(),
		FlushInterval: -1, // immediately
		Rewrite: func(r *httputil.ProxyRequest) {
			r.Out.URL.Scheme = "http"
			// Pass the query on even if it is invalid, so that the other peer reports the error.
			r.Out.URL.RawQuery = r.In.URL.RawQuery
			r.Out.Host = r.In.Host
			// With these headers Go's transport would send a write again after a broken connection.
			r.Out.Header.Del("Idempotency-Key")
			r.Out.Header.Del("X-Idempotency-Key")
			// Package upload uses this header to detect proxies.
			if through := r.In.Header["X-Forwarded-For"]; through != nil {
				r.Out.Header["X-Forwarded-For"] = through
			}
		},
		ErrorHandler: func(w http.ResponseWriter, r *http.Request, err error) {
			w.Header().Set(Header, peers.ID().String())
			err = fault.Errorf(http.StatusServiceUnavailable, "peer %s cannot be reached: %w",
				r.Header.Get(Header), err)
			fault.Report(r.Context(), err)
			fault.WriteKubo(w, http.StatusServiceUnavailable, err)
		},
		ErrorLog: slog.NewLogLogger(logger.Handler(), slog.LevelDebug),
	}
	return rt
}

// ServeHTTP implements http.Handler.
func (rt *Router) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	if id, ok := rt.Resolve(w, r); ok {
		rt.ServeOn(id, w, r)
	}
}

// ServeOn serves a request on the member with the ID, or for the whole cluster if the ID is empty.
func (rt *Router) ServeOn(id peer.ID, w http.ResponseWriter, r *http.Request) {
	switch id {
	case "":
		rt.Cluster.ServeHTTP(w, r)
	case rt.Members.ID():
		rt.Local.ServeHTTP(w, r)
	default:
		rt.Send(id, w, r)
	}
}

// Resolve returns the member that a request names, or "" if it names none. If the name leads to no
// member, Resolve sends the error and returns false.
func (rt *Router) Resolve(w http.ResponseWriter, r *http.Request) (peer.ID, bool) {
	name := NamedPeer(r)
	if name == "" {
		return "", true
	}
	id, err := Find(r.Context(), rt.Members, name)
	if err != nil {
		w.Header().Set(Header, rt.Members.ID().String())
		status := fault.Status(err)
		if status != http.StatusBadRequest {
			status = http.StatusServiceUnavailable
		}
		fault.WriteKubo(w, status, err)
	}
	return id, err == nil
}

// Send forwards the request to a peer and streams its response back.
func (rt *Router) Send(id peer.ID, w http.ResponseWriter, r *http.Request) {
	rt.send(route{id, id}, w, r)
}

func (rt *Router) send(on route, w http.ResponseWriter, r *http.Request) {
	// A command may respond before it has read all of its input. HTTP/2 always allows that.
	_ = http.NewResponseController(w).EnableFullDuplex()
	r = r.Clone(r.Context())
	r.URL.Host = on.via.String()
	r.Header.Set(Header, on.to.String())
	fault.Delegate(r.Context()) // only that peer knows the cause of a failure
	rt.forward.ServeHTTP(w, r)
}

// Find returns the member with the given ID or name.
func Find(ctx context.Context, peers link.Members, name string) (peer.ID, error) {
	if err := parse.CheckIDLength(name); err != nil {
		return "", fault.With(http.StatusBadRequest, err)
	}
	if name == peers.ID().String() { // as in every forwarded request
		return peers.ID(), nil
	}
	names, err := peers.MemberNames(ctx)
	if err != nil {
		return "", fmt.Errorf("look for peer %q: %w", name, err)
	}
	if id, err := peer.Decode(name); err == nil {
		if _, member := names[id]; member {
			return id, nil
		}
	}
	var found peer.ID
	for id, called := range names {
		switch {
		case called != name:
		case found != "":
			return "", fault.Errorf(http.StatusBadRequest, "several peers are called %q; use an "+
				"ID instead", name)
		default:
			found = id
		}
	}
	if found == "" {
		return "", fault.Errorf(http.StatusBadRequest, "no peer of the cluster has the name "+
			"or ID %q", name)
	}
	return found, nil
}
