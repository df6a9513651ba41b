package console

import (
	"context"
	"html/template"
	"log/slog"
	"mime/multipart"
	"net/http"
	"net/url"
	"sync"

	lru "github.com/hashicorp/golang-lru/v2"
	"github.com/ipfs-cluster/ipfs-cluster/api"

	wire "github.com/underlay/underlay/api"
	"github.com/underlay/underlay/feature/accounts"
	"github.com/underlay/underlay/feature/s3/buckets"
	"github.com/underlay/underlay/feature/s3/shares"
	"github.com/underlay/underlay/internal/metrics"
	"github.com/underlay/underlay/peer/link"
	"github.com/underlay/underlay/proxy/access"
	"github.com/underlay/underlay/proxy/fault"
	"github.com/underlay/underlay/proxy/rest"
)

// Root is the path of the console.
const Root = "/ui/"

// policy is the Content-Security-Policy of every page.
const policy = "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self' data:; " +
	"connect-src 'self'; form-action 'self'; " +
	"frame-ancestors 'none'; base-uri 'none'"

// Options are the other features and the parts of the daemon that the console shows. All are
// required.
type Options struct {
	Overview func(context.Context) (wire.Overview, error)
	Sites    Sites
	Backups  Backups
	Buckets  *buckets.Store
	Shares   *shares.Store
	Commands http.Handler // the IPFS RPC API, under /api/v0/
	API      http.Handler // the cluster's REST API, and the credentials under /access/
	Links    Survey[wire.Links]
	Hours    Survey[metrics.Hour]
	Settings func() ([]Setting, error) // the effective settings of this peer
	Gateway  Gateway
	Sessions *accounts.Guard
	// AccountName returns the name of the account with an ID.
	AccountName func(id string) string
	// CannotPublish reports whether no credential of an account may change a name.
	CannotPublish func(id string) bool
	Version       string // of this program
	Logger        *slog.Logger
}

// Sources are Options with the parts of the peer that the console shows. All are required.
type Sources struct {
	Options
	Pins     pinAPI
	Contents func(context.Context, []api.Cid) map[api.Cid]ContentInfo
	// Unfinished lists the pins that some peer still has to fetch or remove.
	Unfinished func(context.Context, PendingQuery) (PendingList, error)
	// Add stores and pins the files of a form, like [rest.Adder.Add].
	Add func(ctx context.Context, options url.Values, form *multipart.Reader,
		added func(api.AddedOutput)) error
	Events  Events
	Outages Survey[[]wire.Outage]
	Audit   rest.Audit
}

// Sites are the published names, see sites.Sites.
type Sites interface {
	List(ctx context.Context) ([]wire.Name, error)
	Get(ctx context.Context, address string) (wire.Name, error)
	Change(ctx context.Context, address string, r wire.NameRequest) (wire.Name, error)
	Check(ctx context.Context, address string, r wire.NameRequest) ([]wire.Warning, error)
	History(ctx context.Context, address string, limit int) ([]wire.NameChange, error)
	Domains(ctx context.Context, address string) ([]wire.Domain, error)
	Remove(ctx context.Context, address string) error
}

// Survey collects the same data from all members.
type Survey[T any] func(context.Context) (link.Answers[T], error)

// Console serves the pages. It is safe for concurrent use.
type Console struct {
	o              Sources
	assets         assets
	projects       projectCache
	byDate, byName census                     // of the two indexes that the list reads
	pictures       *lru.Cache[string, []byte] // the small ones, by CID
	scaling        sync.Mutex                 // held while an image is decoded
	listings       listings
	pages          map[string]func() *template.Template // by template name
	mux            http.ServeMux
}

// New creates the console, which serves all paths below Root.
func New(o Sources) *Console {
	c := &Console{o: o, assets: loadAssets()}
	c.pages = loadPages(c.assets)
	c.pictures, _ = lru.New[string, []byte](maxCached) // fails only if the size is 0
	for _, route := range c.pageRoutes() {
		c.mux.HandleFunc(route.Pattern, func(w http.ResponseWriter, r *http.Request) {
			_ = route.Handle(w, r) // never fails, see route
		})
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
	// With no-referrer, browsers would send forms without the Origin that access.CheckOrigin needs.
	h.Set("Referrer-Policy", "same-origin")
	h.Set("Cross-Origin-Opener-Policy", "same-origin")
	h.Set("Cross-Origin-Resource-Policy", "same-origin") // caches keep pictures for all clients
	err := access.CheckOrigin(r)
	if err == nil {
		err = access.CheckHost(r)
	}
	if err != nil {
		c.serve(func(*call) error { return fault.With(http.StatusForbidden, err) })(w, r)
		return
	}
	c.mux.ServeHTTP(w, r)
}
