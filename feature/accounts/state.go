package accounts

import (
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

// confirmAttempts bounds the queries to the leader for a change without a credential. Together they
// last as long as the change itself would wait for an election.
const confirmAttempts = 4

// checkState refuses a request that this peer cannot authorize in its current state, such as before
// it has the credentials.
func (g *Guard) checkState(r *http.Request, row access.Row) *refusal {
	need := g.knowledgeFor(r, row)
	if s := g.state.Admit(r.Context(), need); s != nil {
		return notNow(s.Private())
	}
	if !g.terms.Load().open || g.Configured() {
		return nil
	}
	return g.confirmOpen(r, row, need)
}

// knowledgeFor returns the minimum that this peer must know to pass a request to its handler. A
// handler that needs a leader gets its own error from the consensus if there is none.
func (g *Guard) knowledgeFor(r *http.Request, row access.Row) peerstate.Need {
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
		// Neither an election nor a silent leader may delay the status of a peer that has its rules.
		if s.Phase != peerstate.Electing && !(hasRules && need == peerstate.Self) {
			ctx, cancel := context.WithTimeout(r.Context(), readTimeout)
			defer cancel()
			_, _ = g.registry.current(ctx) // on failure the last known credentials decide
		}
		return nil
	}
	if !hasRules {
		return notNow(s.Private())
	}
	for attempt := 1; ; attempt++ {
		_, err := g.registry.current(r.Context())
		if err == nil {
			return nil
		}
		if attempt == confirmAttempts || !errors.Is(err, context.DeadlineExceeded) {
			return notNow(causeOf(err))
		}
	}
}

// causeOf strips the prefix "query the credentials" from an error. That prefix would confuse a
// client that has sent no credential.
func causeOf(err error) error {
	if cause := errors.Unwrap(err); cause != nil {
		return cause
	}
	return err
}

// onlyInspects reports whether an administrator's request leaves the cluster unchanged. It may
// read, and diagnose or stop this peer's own process.
func onlyInspects(r *http.Request) bool {
	command, isCommand := strings.CutPrefix(r.URL.Path, access.CommandPath)
	switch {
	case member.Named(r) != "", r.URL.Query().Has(member.Parameter): // either selects another peer
		return false
	case !isCommand:
		return r.Method == http.MethodGet || r.Method == http.MethodHead
	case command == "config":
		return len(r.URL.Query()["arg"]) == 1 // a second one is the new value
	}
	return command == "config/show" || command == "shutdown" ||
		strings.HasPrefix(command, "diag/") || strings.HasPrefix(command, "log/")
}

// serveAnybody handles a request without a credential for as long as the cluster has none. The
// first credential aborts it, like a revocation, unless the request may be creating it.
func (g *Guard) serveAnybody(next http.Handler, w http.ResponseWriter, r *http.Request) {
	path := strings.TrimSuffix(r.URL.Path, "/")
	if r.Method == http.MethodPost && (path == "/restore" || path == "/backups/jobs" ||
		strings.HasPrefix(r.URL.Path, consolePath+"admin/")) {
		next.ServeHTTP(w, r)
		return
	}
	ctx, end := g.registry.track(r.Context(), &inFlight{anybody: true})
	defer func() {
		g.registry.exist() // cancels this request now if a first credential has been applied
		if end() {
			panic(http.ErrAbortHandler)
		}
	}()
	next.ServeHTTP(w, r.WithContext(ctx))
}

// WrapMembers refuses the requests that other members forward for their clients, if this peer would
// refuse them from its own. Those members have checked the credentials.
func (g *Guard) WrapMembers(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if member.Named(r) != "" {
			row, _ := g.Row(r)
			if s := g.state.Admit(r.Context(), g.knowledgeFor(r, row)); s != nil {
				g.refuse(Private, w, r, notNow(s.Private()))
				return
			}
		}
		next.ServeHTTP(w, r)
	})
}

// notNow refuses a request with 503, because another peer or a later attempt may succeed.
func notNow(why error) *refusal {
	return &refusal{status: http.StatusServiceUnavailable, code: httperr.CodeOf(why),
		text: why.Error(), wait: unavailableWait}
}

// Unavailable sends the refusal of a peer whose state does not allow a request.
func (d Dialect) Unavailable(w http.ResponseWriter, r *http.Request, s *peerstate.State) {
	d.refuse(w, r, notNow(s.Private()))
}
