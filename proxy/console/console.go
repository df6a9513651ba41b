package console

import (
	"context"
	"errors"
	"html/template"
	"log/slog"
	"net/http"
	"strings"

	wire "github.com/underlay/underlay/api"
	"github.com/underlay/underlay/internal/metrics/history"
	"github.com/underlay/underlay/proxy/access"
	"github.com/underlay/underlay/proxy/buckets"
	"github.com/underlay/underlay/proxy/fault"
	"github.com/underlay/underlay/proxy/member"
	"github.com/underlay/underlay/proxy/origin"
	"github.com/underlay/underlay/proxy/rest"
)

// Root is the path of the console.
const Root = "/ui/"

// policy is the Content-Security-Policy of every page.
const policy = "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self' data:; " +
	"connect-src 'self'; form-action 'self'; " +
	"frame-ancestors 'none'; base-uri 'none'"

// Options are the data sources and services of the console. All are required.
type Options struct {
	Overview   Overview
	Pins       Pins
	Names      rest.Names
	Buckets    *buckets.Store
	Contents   Contents
	Unfinished Unfinished
	Adder      Adder
	Commands   http.Handler // the IPFS RPC API, under /api/v0/
	API        http.Handler // the cluster's REST API, and the credentials under /access/
	Links      Survey[wire.Links]
	Hours      Survey[history.Hour]
	Events     Events
	Outages    Survey[[]wire.Outage]
	Audit      rest.Audit
	Settings   func() ([]Setting, error) // the effective settings of this peer
	Gateway    Gateway
	Sessions   *access.Guard
	// AccountName returns the name of the account with an ID.
	AccountName func(id string) string
	Version     string // of this program
	Logger      *slog.Logger
}

// Survey collects the same data from all members.
type Survey[T any] interface {
	Ask(ctx context.Context) (member.Answers[T], error)
}

// Overview describes the whole cluster.
type Overview interface {
	Overview(ctx context.Context) (wire.Overview, error)
}

// Console serves the pages. It is safe for concurrent use.
type Console struct {
	o        Options
	assets   *assets
	projects *projectList
	pictures *pictures
	listings listings
	pages    map[string]*template.Template // by template name
	handler  http.Handler
}

// New creates the console, which serves all paths below Root.
func New(o Options) (*Console, error) {
	c := &Console{o: o, projects: &projectList{pins: o.Pins, contents: o.Contents},
		pictures: &pictures{small: make(map[string][]byte)}}
	var err error
	if c.assets, err = loadAssets(); err != nil {
		return nil, err
	}
	if c.pages, err = loadPages(c.assets); err != nil {
		return nil, err
	}
	mux := http.NewServeMux()
	for _, r := range c.routes() {
		handle := r.handle
		if r.method == http.MethodPost && r.pattern != access.SignInPath { // changes need a leader
			handle = c.withLeader(handle)
		}
		mux.HandleFunc(r.method+" "+r.pattern, c.answer(handle))
	}
	mux.Handle("GET "+assetRoot+"{name}", c.assets)
	mux.HandleFunc("/", c.answer(func(http.ResponseWriter, *http.Request) error {
		return fault.With(http.StatusNotFound, errors.New("there is no such page"))
	}))
	c.handler = mux
	return c, nil
}

// ServeHTTP implements http.Handler.
func (c *Console) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	h := w.Header()
	h.Set("Content-Security-Policy", policy)
	h.Set("X-Content-Type-Options", "nosniff")
	// With no-referrer, browsers would send forms without the Origin that origin.Check needs.
	h.Set("Referrer-Policy", "same-origin")
	h.Set("Cross-Origin-Opener-Policy", "same-origin")
	err := origin.Check(r)
	if err == nil {
		err = origin.CheckHost(r)
	}
	if err != nil {
		c.fail(w, r, fault.With(http.StatusForbidden, err))
		return
	}
	c.handler.ServeHTTP(w, r)
}

// handler serves a page or an action. If it returns an error, it has not written a response.
type handler func(http.ResponseWriter, *http.Request) error

// route is a page or an action of a page.
type route struct {
	method, pattern string
	handle          handler
}

// routes lists all routes. Package access has the scopes that each one requires.
func (c *Console) routes() []route {
	return append(append(c.placeRoutes(), c.bucketRoutes()...), []route{
		{"GET", Root + "{$}", c.overview},
		{"POST", Root + "retry", c.retry},
		{"GET", pinsRoot, c.pinList},
		{"POST", pinsRoot, withForm(c.pinByCID)},
		{"POST", pinsRoot + "/selected", withForm(c.changeSelected)},
		{"POST", pinsRoot + "/undo", withForm(c.undo)},
		{"GET", pinsRoot + "/{cid}", c.pinPage},
		{"GET", pinsRoot + "/{cid}/found", c.found},
		{"GET", pinsRoot + "/{cid}/picture", c.picture},
		{"POST", pinsRoot + "/{cid}/replace", c.replacePin},
		{"POST", pinsRoot + "/{cid}/mend", c.uploadMissing},
		{"POST", pinsRoot + "/{cid}/address", withForm(c.addAddress)},
		{"POST", pinsRoot + "/{cid}/name", c.publishPin},
		{"POST", pinsRoot + "/{cid}", c.changePin},
		{"POST", pinsRoot + "/{cid}/recover", c.recoverPin},
		{"GET", pinsRoot + "/{cid}/unpin", c.withLeader(c.askUnpin)},
		{"POST", pinsRoot + "/{cid}/unpin", c.unpin},
		{"GET", Root + "add", c.addPage},
		{"POST", Root + "add", c.add},
		{"GET", Root + "health", c.health},
		{"GET", Root + "health/hour", c.hour},
		{"GET", historyRoot, c.history},
		{"GET", Root + "events", c.events},
		{"GET", access.SignInPath, c.signInPage},
		{"POST", access.SignInPath, withForm(c.signIn)},
		{"GET", access.SignInPath + "/provider", c.toProvider},
		{"GET", access.ReturnPath, c.fromProvider},
		{"GET", access.AccountPath, c.account},
		{"POST", access.AccountPath, withForm(c.changePassword)},
		{"POST", access.AccountPath + "/sign-out", c.signOut},
		{"GET", adminRoot, c.withLeader(c.admin)},
		{"GET", adminRoot + "/settings", c.settings},
		{"GET", adminRoot + "/audit", c.audit},
		{"GET", accountsRoot, c.withLeader(c.accounts)},
		{"POST", accountsRoot, withForm(c.changeAccounts)},
		{"POST", adminRoot + "/tokens", withForm(c.createToken)},
		{"POST", adminRoot + "/users", withForm(c.createUser)},
		{"POST", adminRoot + "/revoke", withForm(c.revoke)},
		{"POST", adminRoot + "/members", withForm(c.removeMember)},
		{"GET", movesRoot, c.withLeader(c.moves)},
		{"POST", movesRoot, c.startMove},
		{"POST", movesRoot + "/{id}/stop", c.stopMove},
		{"POST", adminRoot + "/collect", c.collect},
	}...)
}

// placeRoutes lists the routes of names and of the tree of `ipfs files`.
func (c *Console) placeRoutes() []route {
	name := namePath("{name}")
	routes := []route{
		{"GET", filesRoot, c.withLeader(c.item)},
		{"POST", namesRoot, c.publishUpload},
		{"GET", name, c.item},
		{"POST", name, withForm(c.changeName)},
		{"GET", name + "/domains", c.domains},
	}
	for _, base := range []string{filesRoot, name} {
		routes = append(routes, []route{
			{"POST", base + "/folder", c.changeItem("name", makeFolder)},
			{"POST", base + "/move", c.changeItem("to", moveItem)},
			{"POST", base + "/remove", c.changeItem("folder", removeItem)},
			{"POST", base + "/upload", c.uploadItem},
			{"POST", base + "/replace", c.uploadItem},
		}...)
	}
	return routes
}

// Routes lists the method and pattern of each route.
func Routes() (routes []string) {
	for _, r := range new(Console).routes() {
		routes = append(routes, r.method+" "+strings.TrimSuffix(r.pattern, "{$}"))
	}
	return append(routes, "GET "+assetRoot+"{name}")
}

// answer returns a handler that shows the error of handle as a page.
func (c *Console) answer(handle handler) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		if err := handle(w, r); err != nil {
			c.fail(w, r, err)
		}
	}
}

// fail shows an error page.
func (c *Console) fail(w http.ResponseWriter, r *http.Request, err error) {
	status := c.logFailure(r, err)
	if status == http.StatusServiceUnavailable {
		w.Header().Set("Retry-After", fault.RetryAfter)
	}
	title, advice := explain(status)
	_ = c.show(w, r, status, "error", title, struct{ Fault, Advice string }{err.Error(), advice})
}

// explain returns the heading of the error page for an HTTP status, and the next step.
func explain(status int) (title, advice string) {
	switch status {
	case http.StatusNotFound:
		return "Not found", "Check the address, or search for it in Content."
	case http.StatusForbidden:
		return "Not allowed", "Ask an administrator for access."
	case http.StatusServiceUnavailable, http.StatusGatewayTimeout:
		return "Not available", "Try again in a moment. The overview shows what is wrong."
	case http.StatusBadRequest, http.StatusConflict:
		return "Request refused", "Go back, correct your input, and try again."
	}
	return "Something went wrong", "Try again. If it still fails, check the log of this peer."
}

// logFailure logs the error of a page or form, and returns its HTTP status.
func (c *Console) logFailure(r *http.Request, err error) int {
	return fault.Log(c.o.Logger, "console request failed", r, err)
}
