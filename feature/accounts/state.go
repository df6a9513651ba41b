package accounts

import (
	"cmp"
	"context"
	"errors"
	"net/http"
	"slices"
	"strings"

	"github.com/underlay/underlay/internal/httperr"
	"github.com/underlay/underlay/internal/peerstate"
	"github.com/underlay/underlay/proxy/access"
	"github.com/underlay/underlay/proxy/member"
)

// confirmAttempts is how often confirmOpen queries the leader before it refuses a change. Together
// the attempts last as long as a commit would wait for an election.
const confirmAttempts = 4

// checkState refuses a request that this peer cannot authorize in its current state, for example
// before it has loaded the credentials.
func (g *Guard) checkState(r *http.Request, row access.Row) *refusal {
	need := g.requiredState(r, row)
	if s := g.state.Admit(r.Context(), need); s != nil {
		return retryLater(s.PrivateError())
	}
	if !g.settings.Load().open || g.Configured() {
		return nil
	}
	return g.confirmOpen(r, row, need)
}

// requiredState returns the state needed to serve a request: only the peer's own status, or
// also the cluster's credentials and denials. It never demands a leader, because handlers report a
// missing one themselves.
func (g *Guard) requiredState(r *http.Request, row access.Row) peerstate.Need {
	var self bool
	switch {
	case readsConsole(r):
		self = slices.Contains([]string{"/ui", "/ui/", "/ui/health", "/ui/health/hour"}, r.URL.Path)
	case row.Local:
		self = true
	default:
		self = slices.Contains([]string{"id", "repo/stat", "stats/repo"},
			strings.TrimPrefix(r.URL.Path, access.CommandPath))
	}
	if self {
		return peerstate.Self
	}
	return peerstate.Rules
}

// confirmOpen has the leader confirm that the cluster still has no credential, because this peer
// may have missed the first one. A valid lease counts as confirmation. Without a confirmation, a
// request may read and diagnose, but not change the cluster.
func (g *Guard) confirmOpen(r *http.Request, row access.Row, need peerstate.Need) *refusal {
	s := g.state.Now()
	hasRules := !s.Refuses(peerstate.Rules)
	if row.Needs == access.Read || hasRules && onlyInspects(r) {
		// Skip the query to the leader where it would just delay the response: during an election, and
		// for a status request when this peer already knows the credentials and denials.
		if s.Phase != peerstate.Electing && !(hasRules && need == peerstate.Self) {
			ctx, cancel := context.WithTimeout(r.Context(), readTimeout)
			defer cancel()
			// If the leader does not respond, the request is checked against the cached credentials.
			_, _ = g.registry.current(ctx)
		}
		return nil
	}
	if !hasRules {
		return retryLater(s.PrivateError())
	}
	for attempt := 1; ; attempt++ {
		_, err := g.registry.current(r.Context())
		if err == nil {
			return nil
		}
		if attempt == confirmAttempts || !errors.Is(err, context.DeadlineExceeded) {
			// The prefix "query the credentials" would confuse a client that has sent no credential.
			return retryLater(cmp.Or(errors.Unwrap(err), err))
		}
	}
}

// onlyInspects reports whether an administrator's request leaves the cluster unchanged. Such a
// request reads data, or diagnoses or stops this peer's own process.
func onlyInspects(r *http.Request) bool {
	command, isCommand := strings.CutPrefix(r.URL.Path, access.CommandPath)
	switch {
	// A request that is addressed to another member never counts as one that only inspects.
	case member.NamedPeer(r) != "", r.URL.Query().Has(member.Parameter):
		return false
	case !isCommand:
		return r.Method == http.MethodGet || r.Method == http.MethodHead
	case command == "config":
		return len(r.URL.Query()["arg"]) == 1 // a second argument would be the setting's new value
	}
	return command == "config/show" || command == "shutdown" ||
		strings.HasPrefix(command, "diag/") || strings.HasPrefix(command, "log/")
}

// serveAnonymous handles a request without a credential in a cluster that has no credentials. The
// request is aborted when the first credential appears, unless its route can create credentials.
func (g *Guard) serveAnonymous(next http.Handler, w http.ResponseWriter, r *http.Request) {
	path := strings.TrimSuffix(r.URL.Path, "/")
	if r.Method == http.MethodPost && (path == "/restore" || path == "/backups/jobs" ||
		strings.HasPrefix(r.URL.Path, consolePath+"admin/")) {
		next.ServeHTTP(w, r)
		return
	}
	ctx, end := g.registry.track(r.Context(), &inFlight{anonymous: true})
	defer func() {
		// hasCredentials reloads the credentials. That cancels this request if the cluster now has a
		// credential.
		g.registry.hasCredentials()
		if end() {
			panic(http.ErrAbortHandler)
		}
	}()
	next.ServeHTTP(w, r.WithContext(ctx))
}

// WrapMembers refuses the client requests that other members forward, if this peer's state does not
// allow them. It checks no credentials, because the forwarding member has done so.
func (g *Guard) WrapMembers(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if member.NamedPeer(r) != "" {
			row, _ := g.Row(r)
			if s := g.state.Admit(r.Context(), g.requiredState(r, row)); s != nil {
				g.refuse(Private, w, r, retryLater(s.PrivateError()))
				return
			}
		}
		next.ServeHTTP(w, r)
	})
}

// retryLater refuses a request with 503, because another peer or a later attempt may succeed.
func retryLater(why error) *refusal {
	return &refusal{status: http.StatusServiceUnavailable, code: httperr.CodeOf(why),
		text: why.Error(), wait: unavailableWait}
}

// Unavailable sends the refusal of a peer whose state does not allow a request.
func (d Dialect) Unavailable(w http.ResponseWriter, r *http.Request, s *peerstate.State) {
	d.refuse(w, r, retryLater(s.PrivateError()))
}
