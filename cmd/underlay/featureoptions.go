package main

import (
	"cmp"
	"context"
	"maps"
	"net"
	"net/http"
	"net/url"
	"slices"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/cli"
	"github.com/underlay/underlay/config"
	"github.com/underlay/underlay/feature/accounts"
	"github.com/underlay/underlay/feature/backups"
	"github.com/underlay/underlay/feature/backups/repository"
	"github.com/underlay/underlay/feature/console"
	"github.com/underlay/underlay/feature/mirrors"
	"github.com/underlay/underlay/feature/mirrors/publish"
	"github.com/underlay/underlay/feature/moves"
	"github.com/underlay/underlay/feature/pinservice"
	"github.com/underlay/underlay/feature/s3"
	"github.com/underlay/underlay/feature/s3/buckets"
	"github.com/underlay/underlay/feature/sites"
	"github.com/underlay/underlay/feature/sites/certs"
	"github.com/underlay/underlay/feature/sites/domains"
	"github.com/underlay/underlay/gateway"
	"github.com/underlay/underlay/gateway/policy"
	"github.com/underlay/underlay/internal/logging"
	"github.com/underlay/underlay/internal/metrics"
	"github.com/underlay/underlay/peer/link"
)

// This file converts the settings into the options of the features, which do not import config.

func (d *daemon) accountsOptions() (accounts.Options, error) {
	conf := d.conf
	provider, err := oidcOptions(conf.Access.OIDC)
	if err != nil {
		return accounts.Options{}, cli.UsageError{Err: err}
	}
	return accounts.Options{
		Settings: accessTerms(conf, d.tokens), Kubo: d.node.API.Authorizations, OIDC: provider,
		S3: accounts.S3{Region: cmp.Or(conf.S3.Region, s3.DefaultRegion), DefaultKind: conf.S3.Buckets,
			Endpoint: cmp.Or(conf.S3.PublicURL.Bare(), d.automatic.certifiedURL(conf.S3.Listen),
				listenerURL(conf.API.Scheme(), conf.S3.Listen))},
		ServesPages: d.automatic.servesPages, State: d.state, Logger: d.log(logging.Access),
	}, nil
}

func (d *daemon) pinningOptions() (pinservice.Options, error) {
	return pinservice.Options{HTTPHeaders: d.node.API.HTTPHeaders, Owner: d.guard.Owner,
		AllPins: d.conf.PSA.AllPins, Logger: d.log(logging.API), Accounts: d.guard,
		Gateway: gatewayURL(d.conf.Gateway), Uploads: d.uploads, Denies: d.deniesBlock}, nil
}

func (d *daemon) sitesOptions() (sites.Options, error) {
	g := d.conf.Gateway
	o := sites.Options{Account: accounts.OwnerNamed, Hosts: d.domainSettings(),
		HasCDN: g.HasCDN(), Logger: d.log(logging.Peer)}
	if g.TLSListen == "" {
		return o, nil
	}
	roots, err := g.ReadACMERoots()
	if err != nil {
		return sites.Options{}, wrongSettings(err)
	}
	o.HTTPS = &certs.Settings{Directory: string(g.ACMEDirectory), Email: g.ACMEEmail, Roots: roots,
		HTTP: g.Listen, HTTPS: g.TLSListen}
	return o, nil
}

// domainSettings describes how clients reach the gateway.
func (d *daemon) domainSettings() domains.Settings {
	g := d.conf.Gateway
	s := domains.Settings{Gateway: gatewayURL(g), Sites: g.SitesDomain, Resolver: g.DNSServer}
	s.Hosts = func() []string {
		return slices.Collect(maps.Keys(d.settings.current.Load().Gateway.Hosts))
	}
	s.Subdomains = d.subdomainHosts
	// Without a port in the gateway's URL, clients use the standard ports, which may be forwarded.
	u, err := url.Parse(s.Gateway)
	if g.TLSListen == "" || err != nil || u.Port() == "" || u.Port() == "80" {
		return s
	}
	_, s.HTTPPort, _ = net.SplitHostPort(g.Listen) // validated when loaded
	_, s.HTTPSPort, _ = net.SplitHostPort(g.TLSListen)
	if u.Scheme == "https" {
		s.HTTPSPort = u.Port()
	}
	return s
}

// subdomainHosts returns the gateway's hosts that serve each name on a subdomain.
func (d *daemon) subdomainHosts() []string {
	node, err := d.peer.Node().Repo.Config()
	if err != nil {
		return nil // the node is closed
	}
	return gateway.SubdomainHosts(node.Gateway, d.settings.current.Load().Gateway.Hosts)
}

func (d *daemon) s3Options() (s3.Options, error) {
	return s3.Options{Accounts: d.guard, Sites: d.sites, Listens: d.listeners.s3 != nil,
		Region: d.conf.S3.Region, Domain: d.conf.S3.Domain, Origins: d.conf.S3.CORSOrigins,
		Proxies: func() gateway.Trust {
			c := d.settings.current.Load()
			return gateway.Trust{Proxies: c.S3Proxies(), Headers: c.Gateway.TrustedHeaders}
		},
		Uploads:     d.uploads,
		Traffic:     d.traffic,
		DefaultKind: buckets.Kind(d.conf.S3.Buckets), Logger: d.log(logging.API)}, nil
}

func (d *daemon) movesOptions() (moves.Options, error) {
	return moves.Options{Accounts: d.guard, Sites: d.sites, S3: d.s3,
		ServiceListsAll: d.conf.PSA.AllPins, ReviewKubo: config.ReviewKubo}, nil
}

func (d *daemon) mirrorsOptions() (mirrors.Options, error) {
	return mirrors.Options{Accounts: d.guard, Overview: d.overview.Overview,
		DeniesPath: func(path string) bool { return d.policy.Denies(path) }, DeniesBlock: d.deniesBlock,
		Logger: d.log(logging.Peer)}, nil
}

func (d *daemon) publishOptions() (publish.Options, error) {
	return publish.Options{Sites: d.sites, Buckets: d.s3.Buckets(),
		Policy: func() *policy.Policy { return d.policy }}, nil
}

func (d *daemon) backupsOptions() (backups.Options, error) {
	return backups.Options{Accounts: d.guard, Buckets: d.s3.Buckets(), Logger: d.log(logging.Peer),
			Settings: func() backups.Settings { return backupSettings(d.settings.current.Load().Backup) }},
		nil
}

func backupSettings(c config.Backup) backups.Settings {
	s := backups.Settings{To: c.To, Every: c.Every, CheckEvery: c.CheckEvery,
		S3: api.S3Access{Endpoint: string(c.S3Endpoint), Region: c.S3Region, Key: c.S3Key,
			Secret: string(c.S3Secret), BucketInHost: c.S3BucketInHost},
		Keep: repository.Retention{Last: c.KeepLast, Daily: c.KeepDaily, Monthly: c.KeepMonthly}}
	s.ScheduledRate, s.RequestedRate = c.Rates()
	return s
}

func (d *daemon) consoleOptions() (console.Options, error) {
	hours := link.NewSurvey(d.peer, "/node/hour", metrics.SampleInterval/2,
		func(context.Context) (metrics.Hour, error) { return d.meter.History.Hour(), nil })
	// The private APIs are complete only after the last feature is open.
	api := func(w http.ResponseWriter, r *http.Request) { d.private.ServeHTTP(w, r) }
	gateway := gatewayLinks(d.conf.Gateway)
	gateway.WithoutKey = func() string { return d.settings.current.Load().Gateway.WithoutKey }
	return console.Options{
		Overview: d.overview.Overview, Sites: d.sites, Buckets: d.s3.Buckets(), Shares: d.s3.Shares(),
		Commands: d.rpc.Clients, API: http.HandlerFunc(api), Links: d.links.Collect, Hours: hours.Collect,
		Settings: d.settings.forConsole, Gateway: gateway, Backups: d.backups,
		Sessions: d.guard, AccountName: d.guard.AccountName, CannotPublish: d.guard.CannotPublish,
		APIURL: d.automatic.certifiedURL(d.conf.API.Listen), Version: version(),
		Logger: d.log(logging.API),
	}, nil
}
