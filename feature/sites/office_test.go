package sites_test

import (
	"context"
	"encoding/json"
	"fmt"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"golang.org/x/crypto/bcrypt"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/consensus/authz"
	"github.com/underlay/underlay/feature/accounts"
	"github.com/underlay/underlay/feature/sites"
	"github.com/underlay/underlay/test/testkit/peertest"
)

const (
	adminToken = "the admin token of the peer's settings"
	password   = "a long password"
)

// office is a publisher with real accounts and credentials.
type office struct {
	publisher
	guard *accounts.Guard
}

func startOffice(t *testing.T) office {
	p, logger := peertest.Start(t, nil), slog.New(slog.DiscardHandler)
	o := office{publisher: publisher{Peer: p, t: t, admin: authz.AsOperator(t.Context())}}
	var err error
	o.guard, err = accounts.Open(p, accounts.Options{Logger: logger,
		PasswordCost: bcrypt.MinCost,
		Settings:     accounts.Settings{AdminToken: adminToken}})
	o.check(err)
	served := make(chan error, 1)
	go func() { served <- o.guard.Feature().Serve(o.admin) }()
	t.Cleanup(func() { o.check(<-served) })
	o.sites, err = sites.Open(p, sites.Options{Account: accounts.OwnerNamed, Logger: logger})
	o.check(err)
	o.check(p.Pinset().Resources.Register(o.sites))
	o.check(o.guard.UseRoutes(append(o.guard.Feature().Routes, o.sites.Feature().Routes...)))
	return o
}

// send passes a request through the guard. A credential is a token, or the name of a user.
func (o office) send(to http.Handler, credential, route, body string) []byte {
	o.t.Helper()
	method, path, _ := strings.Cut(route, " ")
	r := httptest.NewRequestWithContext(o.t.Context(), method, path, strings.NewReader(body))
	r.Header.Set("Authorization", "Bearer "+credential)
	if credential != adminToken && !strings.HasPrefix(credential, "ul_") {
		r.SetBasicAuth(credential, password)
	}
	w := httptest.NewRecorder()
	if o.guard.Wrap(to, accounts.Private).ServeHTTP(w, r); w.Code >= 300 {
		o.t.Fatalf("%s: %d %s", route, w.Code, w.Body)
	}
	return w.Body.Bytes()
}

// manage calls the access API as the operator.
func (o office) manage(route, body string) []byte {
	o.t.Helper()
	return o.send(o.guard.Feature().Handler, adminToken, route, body)
}

// as returns the context of a request with a credential.
func (o office) as(credential string) (ctx context.Context) {
	o.t.Helper()
	o.send(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		ctx = context.WithoutCancel(r.Context())
	}), credential, "GET /names/shop", "")
	return ctx
}

// token creates a token. more has further fields of the request.
func (o office) token(name, scopes, more string) api.Grant {
	o.t.Helper()
	var made api.Grant
	o.check(json.Unmarshal(o.manage("POST /access/tokens",
		fmt.Sprintf(`{"name":%q,"scopes":[%s]%s}`, name, scopes, more)), &made))
	return made
}

// colleague creates a token that may publish, and returns the context of its requests.
func (o office) colleague(name, more string) context.Context {
	o.t.Helper()
	return o.as(o.token(name, `"add","pin"`, more).Token)
}

// user is colleague for a user.
func (o office) user(name, more string) context.Context {
	o.t.Helper()
	o.manage("POST /access/users",
		fmt.Sprintf(`{"name":%q,"password":%q,"scopes":["add","pin"]%s}`, name, password, more))
	return o.as(name)
}

// says checks the latest entry in the history of a name.
func (o office) says(address, want string) {
	o.t.Helper()
	c := o.history(address, 1)[0]
	names := o.guard.AccountName
	if got := c.Author(names) + " " + c.Action(names) + " " + c.Title; got != want {
		o.t.Errorf("the history says %q, want %q", got, want)
	}
}
