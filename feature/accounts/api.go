package accounts

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"io"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/internal/httperr"
	"github.com/underlay/underlay/internal/human"
	"github.com/underlay/underlay/proxy/access"
	"github.com/underlay/underlay/proxy/fault"
)

// maxBody is the limit of a request body, in bytes.
const maxBody = 64 << 10

// routes returns the routes of the credentials API.
func (g *Guard) routes() []access.Route {
	ok := func(call fault.Call) fault.Handler { return fault.JSON(http.StatusOK, call) }
	own := access.Row{Needs: access.Read, On: "the credential itself", Audited: true}
	names := access.Row{Needs: access.Read, On: "the names of accounts"}
	admin := access.Row{Needs: access.Admin, On: "credentials", Audited: true}
	routes := admin.For("GET /access/{rest...}", "POST /access/{rest...}", "PUT /access/{rest...}",
		"DELETE /access/{rest...}")
	routes = append(routes, []access.Route{
		{Pattern: "GET /access/self", Row: own, Handle: ok(g.self)},
		{Pattern: "POST /token", Row: own, Handle: ok(g.issue)},
		{Pattern: "GET /access/directory", Row: names, Handle: fault.List(ok(g.directory))},
		{Pattern: "GET /access/accounts", Handle: fault.List(ok(g.accounts))},
		{Pattern: "PUT /access/accounts/{id}", Handle: ok(withBody(g.changeAccount))},
		{Pattern: "POST /access/accounts/{id}/give", Handle: ok(withBody(g.give))},
		{Pattern: "GET /access/usage", Handle: fault.List(ok(g.usage))},
		{Pattern: "GET /access/tenants", Handle: ok(g.tenants)},
		{Pattern: "PUT /access/tenants", Handle: ok(withBody(g.setTenants))},
	}...)
	return slices.Concat(routes, g.gatewayKeyRoutes(),
		collection{g, tokenKeys, withBody(g.makeToken)}.routesAt("/access/tokens"),
		collection{g, userKeys, withBody(g.makeUser)}.routesAt("/access/users"),
		collection{g, s3Keys, withBody(g.makeS3Key)}.routesAt("/access/s3keys"))
}

// collection serves the credentials of one kind.
type collection struct {
	*Guard
	prefix string // the key prefix of the records of this kind of credential
	create fault.Call
}

func (coll collection) routesAt(path string) []access.Route {
	return []access.Route{
		{Pattern: "GET " + path, Handle: fault.List(fault.JSON(http.StatusOK, coll.list))},
		{Pattern: "POST " + path, Handle: fault.JSON(http.StatusCreated, coll.create)},
		{Pattern: "GET " + path + "/{id}", Handle: fault.JSON(http.StatusOK, coll.get)},
		{Pattern: "PUT " + path + "/{id}", Handle: fault.JSON(http.StatusOK, withBody(coll.change))},
		{Pattern: "DELETE " + path + "/{id}", Handle: fault.JSON(http.StatusNoContent, coll.remove)},
	}
}

func newAPI(g *Guard) http.Handler {
	mux := http.NewServeMux()
	allowed := make(map[string][]string) // the allowed HTTP methods of each path
	for _, route := range g.routes() {
		if route.Handle == nil {
			continue
		}
		mux.Handle(route.Pattern, withRefusals(func(w http.ResponseWriter, r *http.Request) error {
			r.Body = http.MaxBytesReader(nil, r.Body, maxBody)
			w.Header().Set("Cache-Control", "no-store")
			if err := fault.CheckURL(r); err != nil {
				return err
			}
			fault.WarnOfNames(w, r, "force")
			return route.Handle(w, r)
		}))
		method, path, _ := strings.Cut(route.Pattern, " ")
		allowed[path] = append(allowed[path], method)
	}
	for route, methods := range allowed {
		slices.Sort(methods)
		mux.Handle(route, withRefusals(func(w http.ResponseWriter, r *http.Request) error {
			return fault.NotAllowed(w, r, methods)
		}))
	}
	mux.HandleFunc("/", func(w http.ResponseWriter, r *http.Request) {
		Private(w, r, http.StatusNotFound, fault.ErrUnknownRoute)
	})
	return withRefusals(func(w http.ResponseWriter, r *http.Request) error {
		if err := access.CheckOrigin(r); err != nil {
			return fault.With(http.StatusForbidden, err)
		}
		mux.ServeHTTP(w, r)
		return nil
	})
}

// withRefusals adapts handle to http.Handler, and sends its errors as refusals.
func withRefusals(handle fault.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if err := handle(w, r); err != nil {
			Dialect(Private).refuse(w, r, refusalOf(err))
		}
	})
}

// refusalOf converts an error to a refusal.
func refusalOf(err error) *refusal {
	if f, ok := errors.AsType[*refusal](err); ok {
		return f
	}
	if _, ok := errors.AsType[*http.MaxBytesError](err); ok {
		return refuse(http.StatusRequestEntityTooLarge, "the body has more than %d bytes", maxBody)
	}
	return &refusal{status: fault.Status(err), code: httperr.CodeOf(err), text: err.Error()}
}

// show describes a credential, with its usage according to this peer's local state.
func (g *Guard) show(ctx context.Context, c *credential) (shown api.Grant, err error) {
	shown = api.Grant{Name: c.Name, Scopes: c.scopeNames(), Created: c.Created,
		CreatedBy: c.CreatedBy, Expires: c.Expires, Account: c.Account, NoFiles: c.lacksFiles()}
	if kind, id := c.kindAndID(); kind == KindToken || kind == KindS3 {
		shown.ID, shown.Bucket = id, c.Bucket
		shown.Kind, shown.ObjectsOnly, shown.NoDelete = c.Kind, c.ObjectsOnly, c.NoDelete
	}
	if c.Parent != "" {
		shown.Parent = (&credential{key: c.Parent}).String()
	}
	shown.Quota, err = g.registry.quota(consensus.WithStale(ctx), c)
	return shown, err
}

func (g *Guard) self(r *http.Request) (any, error) {
	who := IdentityOf(r.Context())
	s := api.Self{Kind: who.Kind, ID: who.ID, Name: who.Name, Scopes: who.Scopes.Names()}
	if who.credential == nil {
		return s, nil
	}
	var err error
	s.Scopes = who.credential.scopeNames()
	s.Expires, s.Account = who.credential.Expires, who.credential.Account
	s.Quota, err = g.registry.quota(r.Context(), who.credential)
	return s, err
}

func (coll collection) list(r *http.Request) (any, error) {
	b, err := coll.registry.refresh(r.Context())
	if err != nil {
		return nil, err
	}
	list := []api.Grant{}
	for key := range b.byKey {
		if c := b.find(key); c != nil && strings.HasPrefix(key, coll.prefix) {
			s, err := coll.show(r.Context(), c)
			if err != nil {
				return nil, err
			}
			list = append(list, s)
		}
	}
	slices.SortFunc(list, func(x, y api.Grant) int {
		return cmp.Or(x.Created.Compare(y.Created), strings.Compare(x.ID+x.Name, y.ID+y.Name))
	})
	return list, nil
}

func (coll collection) get(r *http.Request) (any, error) {
	b, err := coll.registry.refresh(r.Context())
	if err != nil {
		return nil, err
	}
	key := coll.prefix + r.PathValue("id")
	if c := b.find(key); c != nil {
		return coll.show(r.Context(), c)
	}
	return nil, noCredential(key)
}

func noCredential(key string) *refusal {
	return refuse(http.StatusNotFound, "there is no %s", &credential{key: key})
}

// withBody wraps a handler, and passes it the decoded JSON body of the request.
func withBody[T any](call func(*http.Request, T) (any, error)) fault.Call {
	return func(r *http.Request) (any, error) {
		raw, err := io.ReadAll(r.Body)
		if err != nil {
			return nil, err
		}
		var body T
		err = fault.DecodeJSON(raw, &body)
		if wrong, ok := errors.AsType[*json.UnmarshalTypeError](err); ok && wrong.Field != "" {
			return nil, invalid("%s: must not be a %s", wrong.Field, wrong.Value)
		}
		if err != nil {
			return nil, invalid("the body: %s", strings.TrimPrefix(err.Error(), "json: "))
		}
		return call(r, body)
	}
}

// apply sets the scopes, expiry, password and options that the request specifies.
func (c *credential) apply(w api.GrantRequest, now time.Time, p *passwords) error {
	if w.Scopes != nil {
		if err := c.setScopes(w.Scopes); err != nil {
			return invalid("%s", err)
		}
	}
	if err := c.applyExpiry(w, now); err != nil {
		return err
	}
	switch {
	case c.Scopes == 0 && c.Publishes == "":
		return invalid("scopes: must name at least one of %s",
			strings.Join(access.ScopeNames(), ", "))
	case w.Scopes != nil && c.Publishes != "" && c.isS3():
		return invalid("scopes: an S3 key cannot publish a name; use a token for that")
	case c.expired(now):
		return invalid("expires: is in the past")
	}
	if w.Password != "" {
		hash, err := p.hash(w.Password)
		if err != nil {
			return invalid("%s", err)
		}
		c.Hash = hash
	}
	return cmp.Or(c.applyFiles(w), c.applyS3Options(w))
}

func (c *credential) applyExpiry(w api.GrantRequest, now time.Time) error {
	switch {
	case w.Expires != nil && w.ExpireIn != nil:
		return invalid("expires and expire_in exclude each other")
	case string(w.Expires) == "null":
		c.Expires = time.Time{}
	case w.Expires != nil:
		var text string
		err := json.Unmarshal(w.Expires, &text)
		if err == nil {
			c.Expires, err = human.ParseTime(text)
		}
		if err != nil {
			return invalid("expires: must be a time such as 2030-01-31T12:00:00Z")
		}
	case w.ExpireIn != nil:
		in, err := human.ParseDuration(*w.ExpireIn)
		if err != nil || in <= 0 {
			return invalid("expire_in: must be a duration above 0 such as 720h or 30d")
		}
		c.Expires = now.Add(in).UTC().Truncate(time.Second)
	}
	return nil
}

// tokenNameChars lists the characters allowed in token and account names, besides letters and
// digits.
const tokenNameChars = " ._-@:/+"

// isName reports whether name consists of letters, digits and characters in allowed, and is valid
// as a path element.
func isName(name, allowed string) bool {
	forbidden := strings.ContainsFunc(name, func(c rune) bool {
		letter := c >= 'a' && c <= 'z' || c >= 'A' && c <= 'Z' || c >= '0' && c <= '9'
		return !letter && !strings.ContainsRune(allowed, c)
	})
	return name != "" && name != "." && name != ".." && len(name) <= 64 && !forbidden
}

// checkName checks the name of a credential or an account.
func checkName(name, allowed string) error {
	if !isName(name, allowed) {
		return invalid(`name: must be 1 to 64 letters, digits and %s, but not "." or ".."`,
			strings.Join(strings.Split(allowed, ""), " "))
	}
	return nil
}
