package accounts

import (
	"cmp"
	"context"
	"net"
	"net/http"
	"strings"

	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/internal/request"
	"github.com/underlay/underlay/proxy/access"
)

// callerContext returns the context in which a request acts for its caller.
func (g *Guard) callerContext(r *http.Request, who Identity, audited bool) context.Context {
	owner := who.Owner()
	owner.Apart = owner.Confined && g.registry.tenants()
	request.SetAccount(r.Context(), cmp.Or(owner.Name, consensus.ByCluster))
	action := &consensus.Action{Source: consensus.Source{Credential: who.String(),
		From: r.RemoteAddr, Via: g.registry.peers.ID()}}
	if host, _, err := net.SplitHostPort(r.RemoteAddr); err == nil {
		action.From = host
	}
	if audited {
		action.What = describe(r)
	}
	ctx := access.WithCaller(r.Context(), who)
	return consensus.WithAction(consensus.WithOwner(ctx, owner), action)
}

// signingIn returns a request whose next commit is audited as a sign-in.
func (g *Guard) signingIn(r *http.Request, who Identity) *http.Request {
	ctx := g.callerContext(r, who, true)
	consensus.Describe(ctx, "sign in")
	return r.WithContext(ctx)
}

// describe returns the route or command of a request. It includes only a command's first argument,
// because the others may be secret.
func describe(r *http.Request) string {
	const longest = 500
	what := r.Method + " " + r.URL.Path
	if command, ok := strings.CutPrefix(r.URL.Path, access.CommandPath); ok {
		what = command
		if !strings.HasPrefix(command, "config/") { // there, arg is the value of the key in the path
			what = strings.TrimSpace(command + " " + r.URL.Query().Get("arg"))
		}
	}
	return what[:min(len(what), longest)]
}
