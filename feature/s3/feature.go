package s3

import (
	"context"
	"log/slog"
	"net/http"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/feature"
	"github.com/underlay/underlay/feature/accounts"
	"github.com/underlay/underlay/feature/s3/buckets"
	"github.com/underlay/underlay/feature/s3/shares"
	"github.com/underlay/underlay/feature/sites"
	"github.com/underlay/underlay/internal/traffic"
	"github.com/underlay/underlay/peer"
	"github.com/underlay/underlay/peer/ipfs"
	"github.com/underlay/underlay/peer/overview"
	"github.com/underlay/underlay/proxy/upload"
)

// Options configure S3. Accounts, Sites and Logger are required.
type Options struct {
	Accounts *accounts.Guard
	Sites    *sites.Sites // for buckets that are websites
	// Listens is false on a peer without an S3 listener, which still runs the leader tasks.
	Listens bool
	Region  string         // the only region that clients may sign for; empty: any
	Domain  string         // its subdomains are buckets
	Origins []string       // the websites that may use buckets without CORS rules
	Proxies Proxies        // whose headers name the client for the conditions of policies
	Uploads *upload.Budget // nil: no limit
	Traffic *traffic.Meter // for anonymous reads; nil: no limit
	Logger  *slog.Logger
	// DefaultKind is for new buckets if neither the request nor the key chooses; empty: private.
	DefaultKind buckets.Kind
}

// Service is a peer's part in the cluster's buckets.
type Service struct {
	buckets *buckets.Store
	shares  *shares.Store
	handler *Handler
}

// Open returns the buckets of a peer's cluster, and their API.
func Open(p *peer.Peer, o Options) (*Service, error) {
	store := buckets.New(buckets.Options{State: p.Replicated(), Pins: p.Pinset(), Sites: o.Sites,
		DAG: p.Node().DAG, Owner: o.Accounts.Owner, Now: p.Now, Documents: NewDocuments(o.Proxies),
		CheckCopies: p.CheckCopies, Sealer: p.Secrets(), Cold: ipfs.ColdReads(p.Node()),
		DefaultKind: o.DefaultKind, Blocks: p.Node().Blockstore,
		Collect: func(ctx context.Context) error { _, err := p.API().RepoGC(ctx); return err }})
	p.Replicated().Quotas.SetInterimFinder(store.InterimPins)
	o.Sites.UseBuckets(store.BucketOfSite)
	o.Accounts.UsePrivateObjects(store.HasPrivateObjects)
	links := shares.New(p.Replicated(), store, p.Now)
	if !o.Listens {
		return &Service{buckets: store, shares: links}, nil
	}
	handler, err := NewHandler(HandlerOptions{Buckets: store, Accounts: o.Accounts, Region: o.Region,
		Domain: o.Domain, Origins: o.Origins, Proxies: o.Proxies, Uploads: o.Uploads, Logger: o.Logger,
		Traffic: o.Traffic})
	if err != nil {
		return nil, err
	}
	return &Service{buckets: store, shares: links, handler: handler}, nil
}

// Feature describes S3 to the daemon.
func (s *Service) Feature() feature.Feature {
	return feature.Feature{Routes: s.routes(), Resource: s.buckets, Overview: s.section(),
		LeaderTasks: append(s.buckets.LeaderTasks(), s.shares.LeaderTask()),
		Gateway:     map[string]http.Handler{shares.Path: s.shares}}
}

// Buckets returns the store of buckets and objects.
func (s *Service) Buckets() *buckets.Store { return s.buckets }

// Shares returns the links to private objects.
func (s *Service) Shares() *shares.Store { return s.shares }

// Handler returns the handler for the S3 listener, or nil if there is none.
func (s *Service) Handler() *Handler { return s.handler }

// section returns the part of S3 in the cluster's overview.
func (s *Service) section() overview.Section {
	return overview.Section{Summarize: bucketAlerts,
		Report: func(ctx context.Context, v *api.Vitals) { v.FaultyBuckets, _ = s.buckets.Faulty(ctx) }}
}

// bucketAlerts returns one alert for all buckets whose stored settings cannot be applied.
func bucketAlerts(o *api.Overview) []api.Alert {
	return overview.NamesAlert(o, func(p api.PeerOverview) []string { return p.FaultyBuckets },
		api.Alert{Kind: api.AlertBuckets,
			Text: "These buckets have a policy, CORS or lifecycle rules that cannot be applied, and " +
				"therefore allow and expire nothing",
			Repair: "\"underlay s3 ls\" names the faults. Replace or delete those settings with an S3 " +
				"client."})
}
