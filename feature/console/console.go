package console

import (
	"context"
	"log/slog"
	"mime/multipart"
	"net/http"
	"net/url"
	"slices"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/consensus/pinset"
	"github.com/underlay/underlay/feature/accounts"
	"github.com/underlay/underlay/feature/s3/buckets"
	"github.com/underlay/underlay/feature/s3/shares"
	"github.com/underlay/underlay/internal/metrics"
	"github.com/underlay/underlay/peer/link"
	"github.com/underlay/underlay/peer/pins"
	"github.com/underlay/underlay/proxy/access"
	"github.com/underlay/underlay/proxy/fault"
	"github.com/underlay/underlay/proxy/rest"
)

// Root is the path of the console.
const Root = "/ui/"

// securityPolicy is the Content-Security-Policy of every page.
const securityPolicy = "default-src 'none'; script-src 'self'; style-src 'self'; " +
	"img-src 'self' data:; connect-src 'self'; form-action 'self'; " +
	"frame-ancestors 'none'; base-uri 'none'"

// Options has the console's dependencies on other features and on the daemon. All fields are
// required.
type Options struct {
	Overview func(context.Context) (api.Overview, error)
	Sites    Sites
	Backups  Backups
	Buckets  *buckets.Store
	Shares   *shares.Store
	Commands http.Handler // the IPFS RPC API, under /api/v0/
	API      http.Handler // the cluster's REST API, and the credentials under /access/
	Links    Survey[api.Links]
	Hours    Survey[metrics.Hour]
	Settings func() ([]Setting, error) // the effective settings of this peer
	Gateway  Gateway
	Sessions *accounts.Guard
	// APIURL is the API's URL for other hosts; empty: the one by which the browser has come.
	APIURL string
	// AccountName returns the name of the account with an ID.
	AccountName func(id string) string
	// CannotPublish reports whether an account has valid credentials, but none that may change names.
	CannotPublish func(id string) bool
	Version       string // the version of this program
	Logger        *slog.Logger
}

// Sources has all dependencies of the console: the Options, and the parts of the peer that it uses.
// All fields but APIURL are required.
type Sources struct {
	Options
	Pins       pinAPI
	KindOf     func(pinset.Claim) pins.Kind
	Contents   ContentsFunc
	Unfinished UnfinishedFunc
	Add        AddFunc
	Events     Events
	Outages    Survey[[]api.Outage]
	Audit      rest.Audit
}

// ContentsFunc returns the sizes and kinds of content. It omits unknown CIDs.
type ContentsFunc func(context.Context, []clusterapi.Cid) map[clusterapi.Cid]ContentInfo

// UnfinishedFunc lists the pins that some peer still has to fetch or remove.
type UnfinishedFunc func(context.Context, PendingQuery) (PendingList, error)

// AddFunc stores and pins the files of a form, like [rest.Adder.Add].
type AddFunc func(ctx context.Context, options url.Values, merge bool, form *multipart.Reader,
	added func(clusterapi.AddedOutput)) error

// Sites reads and changes the published names. sites.Sites implements it.
type Sites interface {
	List(ctx context.Context) ([]api.Name, error)
	Get(ctx context.Context, address string) (api.Name, error)
	Change(ctx context.Context, address string, r api.NameRequest) (api.Name, error)
	Check(ctx context.Context, address string, r api.NameRequest) ([]api.Warning, error)
	History(ctx context.Context, address string, limit int) ([]api.NameChange, error)
	Domains(ctx context.Context, address string) ([]api.Domain, error)
	Remove(ctx context.Context, address string) error
	CheckSelf(ctx context.Context, ipns string) error
}

// Survey requests a value of type T from all members, and returns their replies.
type Survey[T any] func(context.Context) (link.Replies[T], error)

// Console serves the pages. It is safe for concurrent use.
type Console struct {
	base   *baseHandler
	routes []access.Route
	mux    http.ServeMux
}

// New creates the console, which serves all paths below Root.
func New(s Sources) *Console {
	files := loadAssets()
	c := &Console{base: &baseHandler{
		templates: loadPages(files), overview: s.Overview, api: s.API,
		commands: commandRunner{s.Commands}, clock: s.Pins, accountName: s.AccountName,
		gateway: s.Gateway, hasBuckets: s.Buckets != nil, version: s.Version, logger: s.Logger,
		sites: s.Sites,
	}}
	for _, page := range slices.Concat(contentRoutes(s), clusterRoutes(s), files.routes()) {
		pattern := page.method + " " + page.path
		serve := c.base.serve(page.handler())
		c.mux.Handle(pattern, serve)
		c.routes = append(c.routes, access.Route{Pattern: pattern,
			Handle: func(w http.ResponseWriter, r *http.Request) error {
				serve(w, r) // serve renders its own errors, so there is none to return
				return nil
			}})
	}
	c.mux.Handle("/", c.base.serve(func(*call) error {
		return fault.Errorf(http.StatusNotFound, "there is no such page")
	}))
	return c
}

// ServeHTTP implements http.Handler.
func (c *Console) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	h := w.Header()
	h.Set("Content-Security-Policy", securityPolicy)
	h.Set("X-Content-Type-Options", "nosniff")
	// With the stricter policy "no-referrer", browsers would send forms without the Origin header that
	// access.CheckOrigin needs.
	h.Set("Referrer-Policy", "same-origin")
	h.Set("Cross-Origin-Opener-Policy", "same-origin")
	// Keep other sites from embedding the console's responses, such as cached thumbnails.
	h.Set("Cross-Origin-Resource-Policy", "same-origin")
	err := access.CheckOrigin(r)
	if err == nil {
		err = access.CheckHost(r)
	}
	if err != nil {
		c.base.serve(func(*call) error { return fault.With(http.StatusForbidden, err) })(w, r)
		return
	}
	c.mux.ServeHTTP(w, r)
}
