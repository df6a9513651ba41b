package rpc

import (
	"errors"
	"net/http"
	"slices"

	"github.com/libp2p/go-libp2p/core/peer"
	ma "github.com/multiformats/go-multiaddr"

	"github.com/underlay/underlay/internal/reach"
	"github.com/underlay/underlay/proxy/access"
)

// checkDials refuses commands that would connect to an address which the rule forbids.
func checkDials(rule reach.Rule, resolver reach.Resolver, next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		command := commandOf(r)
		if !traitsOf(command).dials || access.DialsAnywhere(r.Context()) {
			next.ServeHTTP(w, r)
			return
		}
		resolved, err := resolveArguments(rule, resolver, r)
		if err != nil {
			writeFailure(w, err)
			return
		}
		if command != "swarm/peering/add" { // keeps the name and resolves it for each connection
			r = resolved
		}
		next.ServeHTTP(w, r)
	})
}

// resolveArguments replaces the host names in addresses with allowed IP addresses, so that kubo
// cannot resolve them to others. It leaves invalid arguments to kubo.
func resolveArguments(rule reach.Rule, resolver reach.Resolver,
	r *http.Request) (*http.Request, error) {
	query := r.URL.Query()
	var args []string
	for _, arg := range query["arg"] {
		addr, err := ma.NewMultiaddr(arg)
		if at, _ := peer.SplitAddr(addr); err != nil || at == nil {
			args = append(args, arg)
			continue
		}
		found, err := rule.Resolve(r.Context(), resolver, addr)
		if err != nil {
			return nil, err
		}
		for _, a := range found {
			args = append(args, a.String())
		}
	}
	if slices.Equal(args, query["arg"]) {
		return r, nil
	}
	if len(args) == 0 {
		return nil, errors.New("the name of the address resolves to nothing")
	}
	query["arg"] = args
	return withQuery(r, query), nil
}
