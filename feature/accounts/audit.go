package accounts

import (
	"cmp"
	"context"
	"net"
	"net/http"
	"strings"

	"github.com/underlay/underlay/consensus/authz"
	"github.com/underlay/underlay/gateway/forwarded"
	"github.com/underlay/underlay/internal/request"
	"github.com/underlay/underlay/proxy/access"
)

// callerContext returns the context in which a request acts for its caller.
func (g *Guard) callerContext(r *http.Request, who Identity, row access.Row) context.Context {
	who.person = g.registry.cached().personFor(who)
	owner := who.Owner()
	owner.Tenant = owner.Confined && g.registry.hasTenants()
	request.SetAccount(r.Context(), cmp.Or(owner.Name, authz.ByCluster))
	action := &authz.Action{Source: SourceOf(r, who.String()), Frequent: row.Frequent}
	action.Via = g.registry.peers.ID()
	if row.Audited {
		action.What = describe(r)
	}
	ctx := authz.WithOwner(access.WithCaller(r.Context(), who), owner)
	return authz.WithAction(authz.WithActor(ctx, owner.Name), action)
}

// SourceOf returns the origin of a request that this peer has received, for the audit log.
func SourceOf(r *http.Request, credential string) authz.Source {
	if claim, ok := forwarded.ClaimOf(r); ok {
		from := authz.JoinFrom(claim.Proxy.String(), claim.Client.String())
		return authz.Source{Credential: credential, From: from}
	}
	host, _, err := net.SplitHostPort(r.RemoteAddr)
	if err != nil {
		host = r.RemoteAddr
	}
	return authz.Source{Credential: credential, From: host}
}

// auditAsSignIn returns a request whose next commit is audited as a sign-in.
func (g *Guard) auditAsSignIn(r *http.Request, who Identity) *http.Request {
	ctx := g.callerContext(r, who, access.Row{Audited: true})
	authz.Describe(ctx, "sign in")
	return r.WithContext(ctx)
}

// describe returns the route or command of a request.
func describe(r *http.Request) string {
	const longest = 500
	what := r.Method + " " + r.URL.Path
	if command, ok := strings.CutPrefix(r.URL.Path, access.CommandPath); ok {
		what = strings.TrimSpace(command + " " + strings.Join(shownArguments(command, r), " "))
	}
	return what[:min(len(what), longest)]
}

// shownArguments returns those arguments of a kubo command that are safe for the audit log.
func shownArguments(command string, r *http.Request) []string {
	query := r.URL.Query()
	switch {
	// The argument of config/KEY is the setting's value, which may be secret.
	case strings.HasPrefix(command, "config/"):
		return nil
	case command == "files/cp", command == "files/mv", command == "key/rename":
		return query["arg"]
	case command == "add":
		return query["to-files"]
	}
	return []string{query.Get("arg")}
}
