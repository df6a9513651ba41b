package access

import (
	"cmp"
	"context"
	"net"
	"net/http"
	"strings"

	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/internal/request"
)

// audited reports whether a request gets an entry of its own in the audit log. Changes of pins are
// there anyway.
func (r Row) audited() bool {
	if r.Needs == Read {
		return r.On == "the credential itself"
	}
	switch r.On {
	case "credentials", "settings", "members", "the denylist", "names", "keys", "one's own keys",
		"the cluster":
		return true
	}
	return false
}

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
	ctx := context.WithValue(r.Context(), identityKey{}, who)
	return consensus.WithAction(consensus.WithOwner(ctx, owner), action)
}

// signingIn returns a request whose next commit is a sign-in for the audit log.
func (g *Guard) signingIn(r *http.Request, who Identity) *http.Request {
	ctx := g.callerContext(r, who, true)
	consensus.Describe(ctx, "sign in")
	return r.WithContext(ctx)
}

// describe returns the route or command of a request. Of a command's arguments it has only the
// first, because others may be secret.
func describe(r *http.Request) string {
	const longest = 500
	what := r.Method + " " + r.URL.Path
	if command, ok := strings.CutPrefix(r.URL.Path, apiPath); ok {
		what = command
		if !strings.HasPrefix(command, "config/") { // else the key is in the path, and this its value
			what = strings.TrimSpace(command + " " + r.URL.Query().Get("arg"))
		}
	}
	return what[:min(len(what), longest)]
}
