package accounts

import (
	"cmp"
	"context"
	"log/slog"
	"maps"
	"net/http"
	"net/url"
	"strings"
	"sync/atomic"
	"time"

	kuboconfig "github.com/ipfs/kubo/config"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/consensus/authz"
	"github.com/underlay/underlay/internal/peerstate"
	"github.com/underlay/underlay/proxy/access"
	"github.com/underlay/underlay/proxy/fault"
	"github.com/underlay/underlay/proxy/member"
)

// Options configure the accounts.
type Options struct {
	Settings
	State *peerstate.Tracker // nil: the peer is always ready
	S3    S3
	Kubo  map[string]*kuboconfig.RPCAuthScope // kubo's own authorizations
	OIDC  OIDC
	// ServesPages reports whether the gateway serves pages under a host, which then gets neither the
	// console nor sessions. It may be nil.
	ServesPages func(host string) bool
	// ScanUsage counts the content of the accounts. Open sets it to peer.Peer.AccountUsage.
	ScanUsage func(context.Context) (map[string]*api.AccountUsage, error)
	Logger    *slog.Logger
	// PasswordCost is the bcrypt cost of new passwords; 0: the safe default. Only tests set it.
	PasswordCost int
}

// Settings are this peer's access settings.
type Settings struct {
	AdminToken string // a token that allows everything on this peer; may be empty
	// MetricsToken only allows reading this peer's metrics. Like AdminToken, it needs no quorum.
	MetricsToken string
	// Hosts are this machine's additional host names, in lower case. While no credential is required,
	// a web page may call the APIs only if it is served under one of the machine's host names.
	Hosts []string
	// Tenants makes the whole cluster isolate accounts from each other; see tenancy.
	Tenants bool
	// Open allows everything to everybody while there is no credential.
	Open bool
}

// hashedSettings is the internal form of Settings, with hashes in place of the tokens.
type hashedSettings struct {
	admin   []byte // hash of the admin token; nil: none
	metrics []byte // hash of the metrics token; nil: none
	open    bool
	hosts   []string
}

// Guard authorizes requests to the private APIs. It is safe for concurrent use.
type Guard struct {
	registry  *Registry
	state     *peerstate.Tracker
	s3        S3
	kubo      atomic.Pointer[[]kuboUser]
	settings  atomic.Pointer[hashedSettings]
	logger    *slog.Logger
	table     atomic.Pointer[access.Table]
	passwords *passwords
	attempts  *attemptLimiter
	provider  *provider // nil if OpenID Connect is not configured
	api       http.Handler

	servesPages func(host string) bool // may be nil
	scanUsage   func(context.Context) (map[string]*api.AccountUsage, error)

	// handOver transfers all resources of one account to another, see peer.Peer.HandOver.
	handOver func(ctx context.Context, from string, to authz.Owner) (map[string]int, error)
	// hasPrivateObjects is nil if the peer has no buckets, see UsePrivateObjects.
	hasPrivateObjects func(ctx context.Context, account string) (bool, error)
}

// New returns a guard for the credentials in a registry. Until UseRoutes is called, the guard knows
// only this package's routes and those built into package access.
func New(registry *Registry, o Options) (*Guard, error) {
	g := &Guard{
		registry: registry, logger: o.Logger, s3: o.S3, servesPages: o.ServesPages,
		passwords: newPasswords(cmp.Or(o.PasswordCost, passwordCost)),
		attempts:  newAttemptLimiter(time.Now), scanUsage: o.ScanUsage,
		provider: newProvider(o.OIDC), state: peerstate.OrReady(o.State),
	}
	g.registry.issuer.Store(&o.OIDC.Issuer)
	g.Use(o.Settings)
	g.UseKubo(o.Kubo)
	g.api = newAPI(g)
	if err := g.UseRoutes(g.routes()); err != nil {
		return nil, err
	}
	return g, nil
}

// UseRoutes replaces the routes that the guard knows besides those built into package access. A
// request for an unknown route needs the scope admin.
func (g *Guard) UseRoutes(routes []access.Route) error {
	table, err := access.NewTable(routes)
	if err != nil {
		return err
	}
	g.table.Store(table)
	return nil
}

// now returns the cluster time, against which credentials expire.
func (g *Guard) now() time.Time { return g.registry.peers.Now() }

// Use replaces this peer's access settings. They apply to new requests.
func (g *Guard) Use(t Settings) {
	now := &hashedSettings{open: t.Open, hosts: t.Hosts}
	if t.AdminToken != "" {
		now.admin = hashSecret(t.AdminToken)
	}
	if t.MetricsToken != "" {
		now.metrics = hashSecret(t.MetricsToken)
	}
	g.settings.Store(now)
	g.registry.setWantsTenants(t.Tenants)
}

// Configured reports whether this peer knows of any credential.
func (g *Guard) Configured() bool {
	return g.settings.Load().admin != nil || g.hasCredentials()
}

// hasCredentials reports whether any credential exists besides the admin token, the metrics token,
// S3 keys and gateway keys.
func (g *Guard) hasCredentials() bool {
	return len(g.kuboUsers()) > 0 || g.registry.hasCredentials()
}

// LocksOut reports whether these settings would lock out everybody: a credential is needed, but
// this peer knows of none.
func (g *Guard) LocksOut(t Settings) bool {
	return !t.Open && t.AdminToken == "" && !g.hasCredentials()
}

// Wrap passes authorized requests to next, without their credentials, and refuses the others in the
// given dialect. It also serves the credentials API.
func (g *Guard) Wrap(next http.Handler, dialect Dialect) http.Handler {
	return g.wrap(next, dialect, g.Row)
}

// WrapPinning is Wrap for a listener with the pinning service at its root.
func (g *Guard) WrapPinning(next http.Handler) http.Handler {
	return g.wrap(next, Pinning, func(r *http.Request) (access.Row, bool) {
		if p := r.URL.Path + "/"; strings.HasPrefix(p, "/pins/") || strings.HasPrefix(p, "/uploads/") {
			r = &http.Request{Method: r.Method, URL: &url.URL{Path: "/psa" + r.URL.Path}}
		}
		return g.Row(r)
	})
}

func (g *Guard) wrap(next http.Handler, dialect Dialect,
	find func(*http.Request) (access.Row, bool)) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if err := access.ForbidEmbedding(w, r); err != nil {
			dialect.refuse(w, r, refuse(http.StatusForbidden, "%s", err))
			return
		}
		r, misdirected := g.checkPageHost(g.allowHosts(r))
		if misdirected != nil {
			dialect.refuse(w, r, misdirected)
			return
		}
		row, _ := find(r)
		need := row.Needs
		if need == access.Public || g.preflight(r) {
			next.ServeHTTP(w, r)
			return
		}
		if fault := g.checkState(r, row); fault != nil {
			g.refuse(dialect, w, r, fault)
			return
		}
		who, fault := g.admit(r, need)
		// Whether accounts are tenants is checked after admit, because admit updates the registry.
		if fault == nil && row.Shared && g.registry.hasTenants() {
			need = access.Admin
			if !who.May(r.URL.Path, need) {
				if opensPage(r) && r.URL.Path == consolePath {
					http.Redirect(w, r, tenantsPage, http.StatusSeeOther)
					return
				}
				fault = refuse(http.StatusForbidden, "%s lacks the scope admin, which this request needs "+
					"because it concerns all tenants", who)
			}
		}
		if fault != nil {
			g.refuse(dialect, w, r, fault)
			return
		}
		r = withoutCredential(r.WithContext(g.callerContext(r, who, row)))
		switch {
		case r.URL.Path == "/token" || strings.HasPrefix(r.URL.Path, "/access/"):
			g.api.ServeHTTP(w, r)
		case strings.HasPrefix(r.URL.Path, AccountPath):
			// Requests to the account page are not cancelled on revocation, because signing out would abort
			// its own response.
			next.ServeHTTP(w, r)
		case who.credential != nil:
			g.serve(next, w, r, who.credential, need)
		case who.Kind == KindAnybody, who.Kind == KindCertificate:
			g.serveAnonymous(next, w, r)
		default:
			next.ServeHTTP(w, r)
		}
	})
}

// refuse sends a refusal, or redirects a browser so that it can sign in. A refused kubo command
// gets the header with this peer's ID, like every response to a command.
func (g *Guard) refuse(dialect Dialect, w http.ResponseWriter, r *http.Request, f *refusal) {
	if f.planted {
		RemovePlanted(w, r)
	}
	if to := g.signInFor(r, f); to != "" {
		http.Redirect(w, r, to, http.StatusSeeOther)
		return
	}
	if strings.HasPrefix(r.URL.Path, access.CommandPath) {
		w.Header().Set(member.Header, g.registry.peers.ID().String())
	}
	dialect.refuse(w, r, f)
}

// allowHosts marks in the request which host names a web page may use to call the APIs. Once
// credentials are required, all host names are allowed.
func (g *Guard) allowHosts(r *http.Request) *http.Request {
	if settings := g.settings.Load(); settings.open && !g.Configured() {
		return access.AllowHost(r, settings.hosts)
	}
	return access.AllowAnyHost(r)
}

func withoutCredential(r *http.Request) *http.Request {
	if r.Header.Get("Authorization") != "" || r.Header.Get("Cookie") != "" {
		zones := r.CookiesNamed(ZoneCookie)
		r.Header = maps.Clone(r.Header)
		r.Header.Del("Authorization")
		r.Header.Del("Cookie")
		for _, zone := range zones {
			r.AddCookie(zone)
		}
	}
	return r
}

// serve handles a request for as long as its credential is valid. If the credential is revoked,
// serve aborts the connection, so that the response does not look complete.
func (g *Guard) serve(next http.Handler, w http.ResponseWriter, r *http.Request, c *credential,
	need access.Scopes) {
	ctx, end := g.registry.begin(r.Context(), c, need&c.Scopes.Full(), access.IsLongRunning(r))
	defer func() {
		if end() {
			fault.Report(r.Context(), refuse(http.StatusUnauthorized, "the credential was revoked"))
			panic(http.ErrAbortHandler)
		}
	}()
	next.ServeHTTP(w, r.WithContext(ctx))
}

// Row returns the access table's row for a request. An unknown request needs the scope admin.
func (g *Guard) Row(r *http.Request) (row access.Row, known bool) { return g.table.Load().Row(r) }

// Route returns the name of a request's route in the access table, see [access.Table.Name].
func (g *Guard) Route(method, path string) string { return g.table.Load().Name(method, path) }

// preflight reports whether a request is a CORS preflight that may pass without a credential. As in
// kubo, the preflight of a kubo command may not pass if API.Authorizations is set.
func (g *Guard) preflight(r *http.Request) bool {
	if r.Method != http.MethodOptions || r.Header.Get("Access-Control-Request-Method") == "" {
		return false
	}
	return len(g.kuboUsers()) == 0 || !strings.HasPrefix(r.URL.Path, access.CommandPath)
}

// admit authenticates and authorizes a request.
func (g *Guard) admit(r *http.Request, need access.Scopes) (Identity, *refusal) {
	who, fault := g.identify(r)
	if fault == nil && who.Owner().Publishes != "" {
		return who, admitPublisher(r, who)
	}
	if fault == nil && !who.May(r.URL.Path, need) {
		if who.kubo == nil {
			return who, refuse(http.StatusForbidden, "%s lacks the scope %s", who,
				need&^who.Scopes.Full())
		}
		fault = refuse(http.StatusForbidden, "kubo's API.Authorizations do not allow %s to use this path",
			who.Name)
	}
	denied := fault != nil && (fault.status == http.StatusUnauthorized ||
		fault.status == http.StatusForbidden)
	if denied && len(g.kuboUsers()) > 0 && strings.HasPrefix(r.URL.Path, access.CommandPath) {
		fault = &refusal{status: http.StatusForbidden, text: kuboRefusal, kubo: true}
	}
	return who, fault
}
