package gateway

import (
	"cmp"
	"context"
	"errors"
	"net"
	"net/http"
	"net/url"
	"strings"

	lru "github.com/hashicorp/golang-lru/v2"
	boxo "github.com/ipfs/boxo/gateway"
	"github.com/ipfs/boxo/namesys"
	"github.com/ipfs/boxo/path"

	"github.com/underlay/underlay/gateway/content"
	"github.com/underlay/underlay/gateway/forwarded"
	"github.com/underlay/underlay/gateway/pages"
	"github.com/underlay/underlay/gateway/policy"
)

// Name is a published name.
type Name = content.Name

// PastVersion is a version of a name that is no longer current.
type PastVersion = content.PastVersion

// Sites has the published names. The node's name system must resolve the same addresses.
type Sites interface {
	content.Names
	// CatchUp waits until this peer has all acknowledged names and denials. It returns at once if the
	// peer has them, or has lost the cluster.
	CatchUp(ctx context.Context)
	// Reserves reports whether a host name is for published names only. Options.Hosts overrides it.
	Reserves(host string) bool
	// Wrap handles the requests that verify and secure a domain, and passes on all others.
	Wrap(next http.Handler) http.Handler
}

// locator turns host names into content paths.
type locator struct {
	boxo.IPFSBackend
	hosts     hostRules
	provider  provider
	published func(ctx context.Context, address string) (Name, bool, error)
	isSite    func(host string) bool
	others    http.Handler                 // for requests that are not for content
	websites  *lru.Cache[string, struct{}] // the hosts that had a DNSLink at their last lookup
	cache     *hostCache
	public    *publicSite
}

// maxCachedWebsites is the number of hosts with a DNSLink that a gateway caches.
const maxCachedWebsites = 10_000

func newLocator(o Options, backend boxo.IPFSBackend, hosts hostRules, p provider,
	public *publicSite, others http.Handler) locator {
	websites, _ := lru.New[string, struct{}](maxCachedWebsites) // fails only if the size is 0
	isSite := func(host string) bool {
		_, listed := o.Hosts[host]
		return !listed && o.Sites.Reserves(host)
	}
	return locator{backend, hosts, p, o.Sites.At, isSite, others, websites, newHostCache(o.Sites),
		public}
}

type originKey struct{}

// originOf returns the origin of a request that has passed a locator.
func originOf(r *http.Request) content.Origin {
	return r.Context().Value(originKey{}).(content.Origin)
}

func isContentPath(path string) bool {
	return strings.HasPrefix(path, "/ipfs/") || strings.HasPrefix(path, "/ipns/")
}

// builtinPages serves the built-in pages before host names are translated. The translation knows
// only content and would return 404 for / on localhost.
func (l locator) builtinPages(own *pages.Pages) step {
	return shortCircuit(func(w http.ResponseWriter, r *http.Request) bool {
		ours := own.Has(r.URL.Path) && r.URL.RawQuery == "" && l.isOwnHost(r)
		if ours {
			own.ServeHTTP(w, r)
		}
		return ours
	})
}

// isOwnHost reports whether the settings name a request's host as a gateway and the host has no
// website by DNSLink, which would have precedence. Wildcards do not count, because they have no
// built-in pages.
func (l locator) isOwnHost(r *http.Request) bool {
	name := hostOnly(r.Host)
	rule := cmp.Or(l.hosts.named[r.Host], l.hosts.named[name])
	if rule == nil || len(rule.Paths) == 0 { // a host without paths serves at most a website
		return false
	}
	if rule.NoDNSLink || !strings.Contains(name, ".") || net.ParseIP(name) != nil {
		return true
	}
	_, err := l.GetDNSLinkRecord(r.Context(), name)
	return err != nil
}

// locate passes on requests for content, with the content path in their URL and with an origin. It
// finds published names itself, and leaves subdomains and DNSLinks to boxo.
func (l locator) locate(next http.Handler) http.Handler {
	byBoxo := l.translator()
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		revision, _ := l.cache.revision()
		requested := r.URL.Path
		address, moved, err := l.name(r)
		if err != nil {
			http.Error(w, err.Error(), http.StatusServiceUnavailable)
			return
		}
		if moved != "" {
			w.Header().Set("Cache-Control", "public, max-age=10") // names change
			http.Redirect(w, r, cmp.Or(r.Header.Get(forwarded.Proto), "http")+"://"+moved,
				http.StatusMovedPermanently)
			return
		}
		ctx := r.Context()
		origin := content.Origin{OwnHost: r.Host}
		served := true
		switch {
		case address != "":
			ctx = context.WithValue(ctx, boxo.OriginalPathKey, r.URL.Path)
			r.URL.Path = "/ipns/" + address + r.URL.Path
		case l.provider.serves(r): // nodes follow no redirect, and a block needs no subdomain
			origin = content.Origin{Trustless: true, HeldOnly: isFromNode(r)}
		default:
			t := &translationWriter{ResponseWriter: w, query: r.URL.RawQuery}
			r.URL.RawQuery = ""
			byBoxo.ServeHTTP(t, r)
			r.URL.RawQuery = t.query
			if t.passed == nil {
				return
			}
			ctx = t.passed
			origin, served = l.hosts.origin(ctx)
		}
		switch {
		case r.URL.Path == "/" && l.isSite(hostOnly(r.Host)):
			why := pages.Unpublished(errors.New("nothing is published at " + r.Host))
			pages.Explain(w, why)
			http.Error(w, why.Error(), http.StatusNotFound)
		case !isContentPath(r.URL.Path):
			l.others.ServeHTTP(w, r)
		case !served:
			http.NotFound(w, r)
		default:
			l.cache.add(r, requested, hostEntry{address, origin, revision})
			next.ServeHTTP(w, r.WithContext(context.WithValue(ctx, originKey{}, origin)))
		}
	})
}

// translator returns boxo's translation of host names. It responds to a translationWriter.
func (l locator) translator() http.Handler {
	passed := http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.(*translationWriter).passed = r.Context()
	})
	conf := boxo.Config{PublicGateways: l.hosts.named, NoDNSLink: l.hosts.noDNSLink,
		DisableHTMLErrors: true}
	usual := boxo.NewHostnameHandler(conf, l, passed)
	conf.NoDNSLink = true
	withoutWebsite := boxo.NewHostnameHandler(conf, l, passed)
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if isGatewayPath(r.URL.Path) && l.public.isAt(r.Host) {
			withoutWebsite(w, r)
			return
		}
		usual(w, r)
	})
}

// translationWriter is the response for boxo's translation of a host name. Boxo does not see the
// query, because it would mistake any page's uri parameter for an ipfs:// link.
type translationWriter struct {
	http.ResponseWriter
	query  string
	passed context.Context // of the translated request; nil: boxo has responded
}

// WriteHeader implements http.ResponseWriter.
func (t *translationWriter) WriteHeader(status int) {
	if to := t.Header().Get("Location"); to != "" && t.query != "" {
		t.Header().Set("Location", to+"?"+t.query)
	}
	t.ResponseWriter.WriteHeader(status)
}

// name returns the address of the published name that owns the request's host. Alternatively it
// returns the URL, without a scheme, at which a published name serves the request.
func (l locator) name(r *http.Request) (address, moved string, err error) {
	if label, gateway, ok := strings.Cut(r.Host, ".ipns."); ok {
		if has, err := l.hasLabel(r.Context(), label, gateway); has || err != nil {
			return label, "", err
		}
	}
	if rest, ok := strings.CutPrefix(r.URL.Path, "/ipns/"); ok {
		label, below, _ := strings.Cut(rest, "/")
		if has, err := l.hasLabel(r.Context(), label, r.Host); has || err != nil {
			to := url.URL{Path: "/" + below, RawQuery: r.URL.RawQuery}
			return "", label + ".ipns." + r.Host + to.RequestURI(), err
		}
	}
	host := hostOnly(r.Host)
	if l.isReserved(host) {
		return "", "", nil
	}
	if _, has, err := l.published(r.Context(), host); has || err != nil {
		return host, "", err
	}
	alias, hadWWW := strings.CutPrefix(r.Host, "www.")
	if !hadWWW {
		alias = "www." + r.Host
	}
	if isContentPath(r.URL.Path) || !strings.Contains(alias, ".") {
		return "", "", nil
	}
	if _, has, err := l.published(r.Context(), hostOnly(alias)); !has || err != nil {
		return "", "", err
	}
	return "", alias + r.URL.RequestURI(), nil
}

// hasLabel reports whether a published name has a label, and a gateway serves it as a subdomain.
func (l locator) hasLabel(ctx context.Context, label, gateway string) (bool, error) {
	rule, named := l.hosts.ruleFor(gateway)
	if !named || !servesLabels(rule) || strings.Contains(label, ".") ||
		label != strings.ToLower(label) {
		return false, nil
	}
	_, has, err := l.published(ctx, label)
	return has, err
}

// isReserved reports whether a host is off limits to published names. Otherwise the label "gateway"
// would take over the machine of that name.
func (l locator) isReserved(host string) bool {
	rule := l.hosts.named[host]
	return rule != nil && len(rule.Paths) > 0 || !strings.Contains(host, ".") || isAddress(host) ||
		isContentHost(host)
}

// GetDNSLinkRecord implements boxo.IPFSBackend, whose callers take any error for "no website". A
// host stays a website while its content is denied, and while DNS fails. Other hosts are then
// served as a gateway, because a gateway must work without DNS.
func (l locator) GetDNSLinkRecord(ctx context.Context, host string) (path.Path, error) {
	_, published, err := l.published(ctx, host)
	if err != nil {
		return nil, err // locate has refused the request, unless the host is reserved
	}
	isPublic := !published && l.public.isAt(host)
	switch {
	case isPublic && l.public.exists():
		return path.NewPath("/ipns/" + host)
	case isPublic, published && l.isReserved(host), !strings.Contains(host, "."):
		return nil, namesys.ErrMissingDNSLinkRecord
	}
	p, err := l.IPFSBackend.GetDNSLinkRecord(ctx, host)
	_, denied := errors.AsType[*policy.Denied](err)
	switch {
	case errors.Is(err, namesys.ErrMissingDNSLinkRecord):
		l.websites.Remove(host)
	case denied, err != nil && l.websites.Contains(host):
		return path.NewPath("/ipns/" + host) // which the content handler refuses
	case err == nil && !published:
		l.websites.Add(strings.Clone(host), struct{}{})
	}
	return p, err
}

// protocolLinks redirects the ipfs:// and ipns:// links that browsers send as /ipfs/?uri=LINK.
func protocolLinks(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path != "/ipfs/" && r.URL.Path != "/ipns/" || !r.URL.Query().Has("uri") {
			next.ServeHTTP(w, r)
			return
		}
		link, err := url.Parse(r.URL.Query().Get("uri"))
		if err != nil || link.Scheme != "ipfs" && link.Scheme != "ipns" {
			http.Error(w, "uri query parameter scheme must be ipfs or ipns", http.StatusBadRequest)
			return
		}
		link.RawQuery = strings.ReplaceAll(link.RawQuery, " ", "%20")
		if link.RawQuery != "" {
			link.Path = cmp.Or(link.Path, "/")
		}
		to := url.URL{Path: "/" + link.Scheme + "/" + link.Host + link.Path, RawQuery: link.RawQuery,
			Fragment: link.Fragment}
		http.Redirect(w, r, to.String(), http.StatusMovedPermanently)
	})
}
