package rpc

import (
	"bufio"
	"context"
	"errors"
	"net/http"
	"slices"

	"github.com/libp2p/go-libp2p/core/peer"
	ma "github.com/multiformats/go-multiaddr"

	"github.com/underlay/underlay/internal/reach"
	"github.com/underlay/underlay/proxy/access"
	"github.com/underlay/underlay/proxy/fault"
)

// checkDials refuses commands that would connect to an address which the rule forbids.
func checkDials(rule reach.Rule, resolver reach.Resolver, next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		command := commandOf(r)
		if !traitsOf(command).dials {
			next.ServeHTTP(w, r)
			return
		}
		if arguments(r) == 0 {
			r = moveBodyArgument(r)
			// The guard sees only the URL, so it has taken this for a ping of an ID.
			if command == "ping" && isAddress(r.URL.Query().Get("arg")) &&
				!access.CallerOf(r.Context()).May(r.URL.Path, access.Admin) {
				writeFailure(w, fault.Errorf(http.StatusForbidden,
					"a ping of an address needs the scope admin; give only the ID"))
				return
			}
		}
		if access.DialsAnywhere(r.Context()) {
			next.ServeHTTP(w, r)
			return
		}
		query := r.URL.Query()
		args, err := resolveAddresses(r.Context(), rule, resolver, query["arg"])
		if err != nil {
			writeFailure(w, err)
			return
		}
		// Peering keeps the name and resolves it for each connection.
		if command != "swarm/peering/add" && !slices.Equal(args, query["arg"]) {
			query["arg"] = args
			r = withQuery(r, query)
		}
		next.ServeHTTP(w, r)
	})
}

// moveBodyArgument moves the argument of a command that dials from the body to the query. Kubo
// reads one line of the body if the URL has no argument. It reports a missing argument if the body
// is unreadable.
func moveBodyArgument(r *http.Request) *http.Request {
	query := r.URL.Query()
	if form, err := r.MultipartReader(); err == nil {
		if part, err := form.NextPart(); err == nil {
			if lines := bufio.NewScanner(part); lines.Scan() && lines.Err() == nil {
				query.Set("arg", lines.Text())
			}
		}
	}
	r = withQuery(r, query)
	r.Header.Del("Content-Type")
	r.Body, r.ContentLength, r.TransferEncoding = http.NoBody, 0, nil
	return r
}

// resolveAddresses replaces the host names in addresses with allowed IP addresses, so that kubo
// cannot resolve them to others. It leaves invalid arguments to kubo.
func resolveAddresses(ctx context.Context, rule reach.Rule, resolver reach.Resolver,
	given []string) (args []string, _ error) {
	for _, arg := range given {
		addr, err := ma.NewMultiaddr(arg)
		if at, _ := peer.SplitAddr(addr); err != nil || at == nil {
			args = append(args, arg)
			continue
		}
		found, err := rule.Resolve(ctx, resolver, addr)
		if err != nil {
			return nil, err
		}
		for _, a := range found {
			args = append(args, a.String())
		}
	}
	if len(args) == 0 && len(given) > 0 {
		return nil, errors.New("the name of the address resolves to nothing")
	}
	return args, nil
}
