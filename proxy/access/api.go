package access

import (
	"context"
	"encoding/json"
	"errors"
	"io"
	"net/http"
	"slices"
	"strings"
	"time"

	wire "github.com/underlay/underlay/api"
	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/internal/human"
	"github.com/underlay/underlay/proxy/fault"
	"github.com/underlay/underlay/proxy/origin"
)

// maxBody is the limit of a request body, in bytes.
const maxBody = 64 << 10

// accessAPI manages credentials. The table of routes has the scopes that it needs.
type accessAPI struct{ guard *Guard }

func newAPI(g *Guard) http.Handler {
	a := accessAPI{g}
	mux := http.NewServeMux()
	allowed := make(map[string][]string) // methods by route
	for pattern, handle := range map[string]func(*http.Request) (int, any, error){
		"GET /access/self":           a.self,
		"POST /token":                a.issue,
		"GET /access/tokens":         a.list(tokenKeys),
		"POST /access/tokens":        a.makeToken,
		"GET /access/tokens/{id}":    a.get(tokenKeys),
		"PUT /access/tokens/{id}":    a.change(tokenKeys),
		"DELETE /access/tokens/{id}": a.remove(tokenKeys),
		"GET /access/s3keys":         a.list(s3Keys),
		"POST /access/s3keys":        a.makeS3Key,
		"GET /access/s3keys/{id}":    a.get(s3Keys),
		"PUT /access/s3keys/{id}":    a.change(s3Keys),
		"DELETE /access/s3keys/{id}": a.remove(s3Keys),
		"GET /access/users":          a.list(userKeys),
		"POST /access/users":         a.makeUser,
		"GET /access/users/{id}":     a.get(userKeys),
		"PUT /access/users/{id}":     a.change(userKeys),
		"DELETE /access/users/{id}":  a.remove(userKeys),

		"GET /access/accounts":            a.accounts,
		"PUT /access/accounts/{id}":       a.changeAccount,
		"POST /access/accounts/{id}/give": a.give,
		"GET /access/tenants":             a.tenants,
		"PUT /access/tenants":             a.setTenants,
	} {
		mux.HandleFunc(pattern, answer(handle))
		method, route, _ := strings.Cut(pattern, " ")
		allowed[route] = append(allowed[route], method)
	}
	for route, methods := range allowed {
		slices.Sort(methods)
		mux.HandleFunc(route, func(w http.ResponseWriter, r *http.Request) {
			w.Header().Set("Allow", strings.Join(methods, ", "))
			Private(w, r, http.StatusMethodNotAllowed, "method "+r.Method+" not allowed")
		})
	}
	mux.HandleFunc("/", func(w http.ResponseWriter, r *http.Request) {
		Private(w, r, http.StatusNotFound, "not found")
	})
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if err := origin.Check(r); err != nil {
			Private(w, r, http.StatusForbidden, err.Error())
			return
		}
		mux.ServeHTTP(w, r)
	})
}

// answer returns a handler for a function that returns the status and the body of the answer.
func answer(handle func(*http.Request) (int, any, error)) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		r.Body = http.MaxBytesReader(w, r.Body, maxBody)
		w.Header().Set("Cache-Control", "no-store")
		status, v, err := 0, any(nil), fault.CheckURL(r)
		if err == nil {
			status, v, err = handle(r)
		}
		switch {
		case err != nil:
			Dialect(Private).refuse(w, r, refusalOf(err))
		case v == nil:
			w.WriteHeader(status)
		default:
			fault.WriteJSON(w, status, v)
		}
	}
}

// refusalOf converts an error.
func refusalOf(err error) *refusal {
	if f, ok := errors.AsType[*refusal](err); ok {
		return f
	}
	if _, ok := errors.AsType[*http.MaxBytesError](err); ok {
		return refuse(http.StatusRequestEntityTooLarge, "the body has more than %d bytes", maxBody)
	}
	f := refuse(fault.Status(err), "%s", err)
	if f.status == http.StatusServiceUnavailable {
		f.wait = unavailableWait
	}
	return f
}

// show describes a credential, with the usage that this peer has applied.
func (a accessAPI) show(ctx context.Context, c *credential) (wire.Grant, error) {
	g := wire.Grant{Name: c.Name, Scopes: c.scopeNames(), Created: c.Created,
		CreatedBy: c.CreatedBy, Expires: c.Expires, Account: c.Account}
	if c.isToken() || c.isS3() {
		g.ID, g.Bucket = c.id(), c.Bucket
	}
	if c.Parent != "" {
		g.Parent = (&credential{key: c.Parent}).String()
	}
	var err error
	g.Quota, err = a.guard.registry.quota(consensus.WithStale(ctx), c)
	return g, err
}

func (a accessAPI) self(r *http.Request) (int, any, error) {
	who := IdentityOf(r.Context())
	s := wire.Self{Kind: who.Kind, ID: who.ID, Name: who.Name, Scopes: who.Scopes.names()}
	if who.credential == nil {
		return http.StatusOK, s, nil
	}
	var err error
	s.Scopes = who.credential.scopeNames()
	s.Expires, s.Account = who.credential.Expires, who.credential.Account
	s.Quota, err = a.guard.registry.quota(r.Context(), who.credential)
	return http.StatusOK, s, err
}

func (a accessAPI) list(below string) func(*http.Request) (int, any, error) {
	return func(r *http.Request) (int, any, error) {
		b, err := a.guard.registry.refresh(r.Context())
		if err != nil {
			return 0, nil, err
		}
		list := []wire.Grant{}
		for key := range b.byKey {
			c := b.find(key)
			if c == nil || !strings.HasPrefix(key, below) {
				continue
			}
			s, err := a.show(r.Context(), c)
			if err != nil {
				return 0, nil, err
			}
			list = append(list, s)
		}
		slices.SortFunc(list, func(x, y wire.Grant) int {
			if order := x.Created.Compare(y.Created); order != 0 {
				return order
			}
			return strings.Compare(x.ID+x.Name, y.ID+y.Name)
		})
		return http.StatusOK, list, nil
	}
}

func (a accessAPI) get(below string) func(*http.Request) (int, any, error) {
	return func(r *http.Request) (int, any, error) {
		b, err := a.guard.registry.refresh(r.Context())
		if err != nil {
			return 0, nil, err
		}
		c := b.find(below + r.PathValue("id"))
		if c == nil {
			return 0, nil, noCredential(below, r.PathValue("id"))
		}
		s, err := a.show(r.Context(), c)
		return http.StatusOK, s, err
	}
}

func noCredential(below, id string) *refusal {
	return refuse(http.StatusNotFound, "there is no %s", &credential{key: below + id})
}

// decode decodes the body of a request.
func decode(r *http.Request, into any) error {
	raw, err := io.ReadAll(r.Body)
	if err != nil {
		return err
	}
	err = fault.DecodeJSON(raw, into)
	if wrong, ok := errors.AsType[*json.UnmarshalTypeError](err); ok && wrong.Field != "" {
		return refuse(http.StatusBadRequest, "%s: must not be a %s", wrong.Field, wrong.Value)
	}
	if err != nil {
		return refuse(http.StatusBadRequest, "the body: %s", strings.TrimPrefix(err.Error(), "json: "))
	}
	return nil
}

// apply copies the fields that a request sets.
func (r *record) apply(w wire.GrantRequest, now time.Time) error {
	if w.Scopes != nil {
		if err := r.setScopes(w.Scopes); err != nil {
			return refuse(http.StatusBadRequest, "%s", err)
		}
	}
	if err := r.applyEnd(w, now); err != nil {
		return err
	}
	switch {
	case r.Scopes == 0 && r.Publishes == "":
		return refuse(http.StatusBadRequest, "scopes: must name at least one of %s",
			strings.Join(scopeNames(), ", "))
	case r.expired(now):
		return refuse(http.StatusBadRequest, "expires: is in the past")
	}
	if w.Password != "" {
		hash, err := hashPassword(w.Password)
		if err != nil {
			return refuse(http.StatusBadRequest, "%s", err)
		}
		r.Hash = hash
	}
	return nil
}

func (r *record) applyEnd(w wire.GrantRequest, now time.Time) error {
	switch {
	case w.Expires != nil && w.ExpireIn != nil:
		return refuse(http.StatusBadRequest, "expires and expire_in exclude each other")
	case string(w.Expires) == "null":
		r.Expires = time.Time{}
	case w.Expires != nil:
		var text string
		err := json.Unmarshal(w.Expires, &text)
		if err == nil {
			r.Expires, err = human.ParseTime(text)
		}
		if err != nil {
			return refuse(http.StatusBadRequest, "expires: must be a time such as 2030-01-31T12:00:00Z")
		}
	case w.ExpireIn != nil:
		in, err := human.ParseDuration(*w.ExpireIn)
		if err != nil || in <= 0 {
			return refuse(http.StatusBadRequest, "expire_in: must be a duration above 0 such as 720h or 30d")
		}
		r.Expires = now.Add(in).UTC().Truncate(time.Second)
	}
	return nil
}

// tokenNames are the characters besides letters and digits in names of tokens and accounts.
const tokenNames = " ._-@:/+"

// checkName allows letters, digits and some other characters.
func checkName(name, allowed string) error {
	invalid := strings.ContainsFunc(name, func(c rune) bool {
		letter := c >= 'a' && c <= 'z' || c >= 'A' && c <= 'Z' || c >= '0' && c <= '9'
		return !letter && !strings.ContainsRune(allowed, c)
	})
	if name == "" || len(name) > 64 || invalid {
		return refuse(http.StatusBadRequest, "name: must be 1 to 64 letters, digits and %s",
			strings.Join(strings.Split(allowed, ""), " "))
	}
	return nil
}
