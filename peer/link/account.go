package link

import (
	"context"
	"errors"
	"net/http"
	"net/url"
	"strconv"

	"github.com/underlay/underlay/consensus/authz"
	"github.com/underlay/underlay/internal/request"
)

// accountHeader carries the account of a forwarded request. Only requests for the operator omit it.
// A request whose context has no account is sent for the special account "nobody".
const accountHeader = "X-Underlay-Account"

// actionHeader carries the audit log's description of a forwarded request, see authz.Action.
const actionHeader = "X-Underlay-Action"

// accountTransport sets accountHeader and actionHeader for a request. It first deletes these
// headers, because a client may have forged them.
type accountTransport struct{ http.RoundTripper }

// RoundTrip implements http.RoundTripper.
func (t accountTransport) RoundTrip(req *http.Request) (*http.Response, error) {
	o := authz.OwnerOf(req.Context())
	action := authz.ActionOf(req.Context())
	if o != (authz.Owner{}) || action != nil || req.Header.Get(accountHeader) != "" ||
		req.Header.Get(actionHeader) != "" {
		req = req.Clone(req.Context())
		req.Header.Del(accountHeader)
		req.Header.Del(actionHeader)
	}
	if action != nil {
		req.Header.Set(actionHeader, encodeAction(req.Context(), action))
	}
	if o != (authz.Owner{}) {
		values := url.Values{
			"name": {o.Name}, "pins": {strconv.FormatUint(o.MaxPins, 10)},
			"bytes":    {strconv.FormatUint(o.MaxBytes, 10)},
			"confined": {strconv.FormatBool(o.Confined)}, "apart": {strconv.FormatBool(o.Tenant)},
			"publishes": {o.Publishes},
		}
		if o.NoFiles {
			values.Set("no-files", "true")
		}
		req.Header.Set(accountHeader, values.Encode())
	}
	return t.RoundTripper.RoundTrip(req)
}

// FromMembers wraps the handler for requests of members. It copies accountHeader and actionHeader
// into the request's context. It must not serve other clients, because it trusts these headers.
func FromMembers(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if sent := r.Header.Get(accountHeader); sent == "" {
			r = r.WithContext(authz.AsOperator(r.Context()))
		} else {
			o, err := parseOwner(sent)
			if err != nil {
				http.Error(w, accountHeader+": "+err.Error(), http.StatusBadRequest)
				return
			}
			r = r.WithContext(authz.WithOwner(r.Context(), o))
			r.Header.Del(accountHeader)
			request.SetAccount(r.Context(), o.Name)
		}
		if sent, err := url.ParseQuery(r.Header.Get(actionHeader)); err == nil && len(sent) > 0 {
			r = r.WithContext(withAction(r.Context(), sent))
		}
		next.ServeHTTP(w, r)
	})
}

func parseOwner(sent string) (o authz.Owner, err error) {
	values, err := url.ParseQuery(sent)
	if err != nil {
		return o, err
	}
	o.Name, o.Confined = values.Get("name"), values.Get("confined") == "true"
	o.Tenant = values.Get("apart") == "true"
	o.Publishes, o.NoFiles = values.Get("publishes"), values.Get("no-files") == "true"
	pins, pinsErr := strconv.ParseUint(values.Get("pins"), 10, 64)
	bytes, bytesErr := strconv.ParseUint(values.Get("bytes"), 10, 64)
	o.MaxPins, o.MaxBytes = pins, bytes
	return o, errors.Join(pinsErr, bytesErr)
}

// encodeAction returns the value of actionHeader: an audit log action, and the actor of ctx.
func encodeAction(ctx context.Context, a *authz.Action) string {
	return url.Values{"source": {a.Encode()}, "what": {a.What}, "detail": {a.Detail()},
		"frequent": {strconv.FormatBool(a.Frequent)}, "actor": {authz.ActorOf(ctx)}}.Encode()
}

// withAction returns a context that carries the audit log action and the actor from a parsed
// actionHeader.
func withAction(ctx context.Context, sent url.Values) context.Context {
	ctx = authz.WithAction(ctx, &authz.Action{What: sent.Get("what"),
		Source: authz.DecodeSource(sent.Get("source")), Frequent: sent.Get("frequent") == "true"})
	authz.Describe(ctx, "%s", sent.Get("detail"))
	return authz.WithActor(ctx, sent.Get("actor"))
}
