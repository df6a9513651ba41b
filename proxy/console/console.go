package console

import (
	"context"
	"html/template"
	"log/slog"
	"mime/multipart"
	"net/http"
	"net/url"
	"strings"
	"sync"

	lru "github.com/hashicorp/golang-lru/v2"
	"github.com/ipfs-cluster/ipfs-cluster/api"

	wire "github.com/underlay/underlay/api"
	"github.com/underlay/underlay/internal/metrics/history"
	"github.com/underlay/underlay/proxy/access"
	"github.com/underlay/underlay/proxy/buckets"
	"github.com/underlay/underlay/proxy/contents"
	"github.com/underlay/underlay/proxy/fault"
	"github.com/underlay/underlay/proxy/member"
	"github.com/underlay/underlay/proxy/origin"
	"github.com/underlay/underlay/proxy/rest"
	"github.com/underlay/underlay/proxy/unfinished"
)

// Root is the path of the console.
const Root = "/ui/"

// policy is the Content-Security-Policy of every page.
const policy = "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self' data:; " +
	"connect-src 'self'; form-action 'self'; " +
	"frame-ancestors 'none'; base-uri 'none'"

// Options are the data sources and services of the console. All are required.
type Options struct {
	Overview func(context.Context) (wire.Overview, error)
	Pins     Pins
	Names    rest.Names
	Buckets  *buckets.Store
	Contents func(context.Context, []api.Cid) map[api.Cid]contents.About
	// Unfinished lists the pins that some peer still has to fetch or remove.
	Unfinished func(context.Context, unfinished.Query) (unfinished.List, error)
	// Add stores and pins the files of a form, like [rest.Adder.Add].
	Add func(ctx context.Context, options url.Values, form *multipart.Reader,
		added func(api.AddedOutput)) error
	Commands http.Handler // the IPFS RPC API, under /api/v0/
	API      http.Handler // the cluster's REST API, and the credentials under /access/
	Links    Survey[wire.Links]
	Hours    Survey[history.Hour]
	Events   Events
	Outages  Survey[[]wire.Outage]
	Audit    rest.Audit
	Settings func() ([]Setting, error) // the effective settings of this peer
	Gateway  Gateway
	Sessions *access.Guard
	// AccountName returns the name of the account with an ID.
	AccountName func(id string) string
	Version     string // of this program
	Logger      *slog.Logger
}

// Survey collects the same data from all members.
type Survey[T any] func(context.Context) (member.Answers[T], error)

// Console serves the pages. It is safe for concurrent use.
type Console struct {
	o        Options
	assets   assets
	projects projectCache
	pictures *lru.Cache[string, []byte] // the small ones, by CID
	scaling  sync.Mutex                 // held while an image is decoded
	listings listings
	pages    map[string]*template.Template // by template name
	mux      http.ServeMux
}

// New creates the console, which serves all paths below Root.
func New(o Options) *Console {
	c := &Console{o: o, assets: loadAssets()}
	c.pages = loadPages(c.assets)
	c.pictures, _ = lru.New[string, []byte](maxCached) // fails only if the size is 0
	for _, r := range routes() {
		if r.method == http.MethodPost && r.pattern != access.SignInPath { // changes need a leader
			r.handle = withLeader(r.handle)
		}
		c.mux.Handle(r.method+" "+r.pattern, c.serve(r.handle))
	}
	c.mux.Handle("/", c.serve(func(*call) error {
		return fault.Errorf(http.StatusNotFound, "there is no such page")
	}))
	return c
}

// ServeHTTP implements http.Handler.
func (c *Console) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	h := w.Header()
	h.Set("Content-Security-Policy", policy)
	h.Set("X-Content-Type-Options", "nosniff")
	// With no-referrer, browsers would send forms without the Origin that origin.Check needs.
	h.Set("Referrer-Policy", "same-origin")
	h.Set("Cross-Origin-Opener-Policy", "same-origin")
	h.Set("Cross-Origin-Resource-Policy", "same-origin") // caches keep pictures for all clients
	err := origin.Check(r)
	if err == nil {
		err = origin.CheckHost(r)
	}
	if err != nil {
		c.serve(func(*call) error { return fault.With(http.StatusForbidden, err) })(w, r)
		return
	}
	c.mux.ServeHTTP(w, r)
}

// route is a page or an action of a page.
type route struct {
	method, pattern string
	handle          handler
}

// routes lists all routes. Package access defines the scopes that each one requires.
func routes() []route {
	pin, admin := withOverview(withPin(pinPage)), withLeader(adminPage)
	unpinning := withOverview(withPin(unpinPage))
	accounts, moves := withLeader(accountsPage), withLeader(movesPage)
	return append(append(placeRoutes(), bucketRoutes()...), []route{
		{"GET", Root + "{$}", withOverview(overviewPage)},
		{"POST", Root + "retry", retryAll},
		{"GET", pinsRoot, withOverview(pinsPage)},
		{"POST", pinsRoot, withForm(pinByCID)},
		{"POST", pinsRoot + "/selected", withForm(changeSelected)},
		{"POST", pinsRoot + "/undo", withForm(undo)},
		{"GET", pinsRoot + "/{cid}", pin},
		{"GET", pinsRoot + "/{cid}/found", foundPage},
		{"GET", pinsRoot + "/{cid}/picture", picture},
		{"POST", pinsRoot + "/{cid}/replace", withUpload(withPin(replacePin)).orShow(pin)},
		{"POST", pinsRoot + "/{cid}/mend", withUpload(withPin(uploadMissing)).orShow(pin)},
		{"POST", pinsRoot + "/{cid}/address", withForm(withPin(addAddress)).orShow(pin)},
		{"POST", pinsRoot + "/{cid}/name", withPin(publishPin)},
		{"POST", pinsRoot + "/{cid}", withPinForm(changePin).orShow(pin)},
		{"POST", pinsRoot + "/{cid}/recover", withPin(recoverPin).orShow(pin)},
		{"GET", pinsRoot + "/{cid}/unpin", withLeader(withPin(unpinPage))},
		{"POST", pinsRoot + "/{cid}/unpin", withPinForm(unpin).orShow(unpinning)},
		{"GET", Root + "add", withOverview(addPage)},
		{"POST", Root + "add", withUpload(add).orShow(withOverview(addPage))},
		{"GET", Root + "health", healthPage},
		{"GET", Root + "health/hour", hourJSON},
		{"GET", historyRoot, withOverview(historyPage)},
		{"GET", Root + "events", withOverview(eventsPage)},
		{"GET", access.SignInPath, signInPage},
		{"POST", access.SignInPath, withForm(signIn).orShow(signInPage)},
		{"GET", access.SignInPath + "/provider", handler(toProvider).orShow(signInPage)},
		{"GET", access.ReturnPath, handler(fromProvider).orShow(signInPage)},
		{"GET", access.AccountPath, accountPage},
		{"POST", access.AccountPath, withForm(changePassword).orShow(accountPage)},
		{"POST", access.AccountPath + "/sign-out", signOut},
		{"GET", adminRoot, admin},
		{"GET", adminRoot + "/settings", settingsPage},
		{"GET", adminRoot + "/audit", withOverview(auditPage)},
		{"GET", accountsRoot, accounts},
		{"POST", accountsRoot, withForm(changeAccounts).orShow(accounts)},
		{"POST", adminRoot + "/tokens", withForm(createToken).orShow(admin)},
		{"POST", adminRoot + "/users", withForm(createUser).orShow(admin)},
		{"POST", adminRoot + "/revoke", withForm(revoke).orShow(admin)},
		{"POST", adminRoot + "/members", withForm(removeMember).orShow(admin)},
		{"GET", movesRoot, moves},
		{"POST", movesRoot, handler(startMove).orShow(moves)},
		{"POST", movesRoot + "/{id}/stop", stopMove},
		{"POST", adminRoot + "/collect", handler(collect).orShow(admin)},
		{"GET", assetRoot + "{name}", serveAsset},
	}...)
}

// placeRoutes lists the routes of names and of the tree of `ipfs files`.
func placeRoutes() []route {
	name, item := namePath("{name}"), withOverview(withPlace(itemPage))
	routes := []route{
		{"GET", filesRoot, withLeader(withPlace(itemPage))},
		{"POST", namesRoot, withUpload(publishUpload)},
		{"GET", name, item},
		{"POST", name, withForm(withPlace(changeName)).orShow(item)},
		{"GET", name + "/domains", withPlace(domainsPage)},
	}
	for _, base := range []string{filesRoot, name} {
		routes = append(routes, []route{
			{"POST", base + "/folder", withForm(changeItem(makeFolder)).orShow(item)},
			{"POST", base + "/move", withForm(changeItem(moveItem)).orShow(item)},
			{"POST", base + "/remove", withForm(changeItem(removeItem)).orShow(item)},
			{"POST", base + "/upload", withUpload(changeItem(uploadInto)).orShow(item)},
			{"POST", base + "/replace", withUpload(changeItem(replaceItem)).orShow(item)},
		}...)
	}
	return routes
}

// Routes lists the method and pattern of each route.
func Routes() (all []string) {
	for _, r := range routes() {
		all = append(all, r.method+" "+strings.TrimSuffix(r.pattern, "{$}"))
	}
	return all
}
