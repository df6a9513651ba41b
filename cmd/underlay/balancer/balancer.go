// Package balancer is the load balancer of "underlay dev": one address for the same port of all
// peers.
//
// Promise: each request goes to the next ready peer. If no ready peer accepts the connection, the
// request goes to any other peer, which serves it or explains why it cannot.
//
// Not promised: a request that has reached a peer is never repeated, so it fails with that peer.
//
// Start reading at [Serve].
package balancer

import (
	"context"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"net/http/httputil"
	"strings"
	"sync"
	"time"

	"github.com/underlay/underlay/internal/httpserver"
)

// Serve passes the requests to l on to the peers at the addresses host:port, until ctx ends. It
// closes l. The peers enforce all limits on clients.
func Serve(ctx context.Context, l net.Listener, addrs []string) error {
	peers := newPool(addrs)
	ctx, cancel := context.WithCancel(ctx)
	var checks sync.WaitGroup
	defer checks.Wait()
	defer cancel()
	for _, p := range peers.all {
		checks.Go(func() { p.watch(ctx) })
	}
	quiet := slog.New(slog.DiscardHandler) // the peers log their requests, and clients get the errors
	return httpserver.New(l, httpserver.Options{Name: "the endpoint", Handler: newProxy(peers, quiet),
		ClearHTTP2: true, Tunnels: true, Logger: quiet}).Serve(ctx)
}

func newProxy(peers *pool, logger *slog.Logger) http.Handler {
	proxy := &httputil.ReverseProxy{
		Transport: &http.Transport{
			// Each request has its own connection. The dial thus chooses the peer, and no request is
			// sent on the idle connection of a dead peer.
			DisableKeepAlives: true,
			DialContext: func(ctx context.Context, _, _ string) (net.Conn, error) {
				return peers.dial(ctx)
			},
			DisableCompression:    true,
			ExpectContinueTimeout: time.Second,
		},
		FlushInterval: -1, // immediately
		Rewrite:       rewrite,
		ErrorHandler: func(w http.ResponseWriter, _ *http.Request, err error) {
			http.Error(w, fmt.Sprintf("the endpoint got no response from a peer: %v", err),
				http.StatusBadGateway)
		},
		ErrorLog: slog.NewLogLogger(logger.Handler(), slog.LevelDebug),
	}
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		// A command may respond before it has read all of its input. HTTP/2 always allows that.
		_ = http.NewResponseController(w).EnableFullDuplex()
		proxy.ServeHTTP(w, r)
	})
}

// rewrite restores the parts of a request that ReverseProxy has removed, so that the peer's checks
// see the client's request. X-Forwarded-For tells the peer that a balancer has chosen it.
func rewrite(r *httputil.ProxyRequest) {
	r.Out.URL.Scheme, r.Out.URL.Host = "http", "peers"
	r.Out.URL.RawQuery = r.In.URL.RawQuery
	for name, values := range r.In.Header {
		if name == "Forwarded" || strings.HasPrefix(name, "X-Forwarded-") {
			r.Out.Header[name] = values
		}
	}
	client, _, _ := net.SplitHostPort(r.In.RemoteAddr) // the server has formatted it
	r.Out.Header.Add("X-Forwarded-For", client)
}
