package sites

import (
	"context"
	"log/slog"

	"github.com/underlay/underlay/consensus/authz"
	"github.com/underlay/underlay/consensus/records"
	"github.com/underlay/underlay/feature"
	"github.com/underlay/underlay/feature/sites/certs"
	"github.com/underlay/underlay/feature/sites/domains"
	"github.com/underlay/underlay/peer"
	"github.com/underlay/underlay/peer/overview"
)

// Options configure published names, their domains and their certificates.
type Options struct {
	// Account returns the account with a name or ID, with its quota.
	// The error has status 400 if there is none.
	Account func(ctx context.Context, s records.State, name string) (authz.Owner, error)
	// HasCDN makes each change queue a purge of the name's addresses, see package cdn.
	HasCDN bool
	Hosts  domains.Settings
	HTTPS  *certs.Settings // nil: the gateway serves no HTTPS
	Logger *slog.Logger
}

// Open returns the published names of a peer's cluster. From then on, publishing with the key of
// such a name adds a version to it.
func Open(p *peer.Peer, o Options) (*Sites, error) {
	hosts := domains.Options{Settings: o.Hosts, NameAt: p.IPNS().SiteAt, Dials: p.Options().Dials}
	var issued *certs.Certs
	if o.HTTPS != nil {
		issued = certs.Open(certs.Options{Settings: *o.HTTPS, State: p.Replicated(),
			Sealer: p.Secrets(), Hosts: domains.New(hosts), Now: p.Now, Logger: o.Logger})
		hosts.Certs = issued
	}
	s := newSites(dependencies{Options: o, State: p.Replicated(), IPNS: p.IPNS(), Keys: p.SharedKeys(),
		Domains: domains.New(hosts), Certs: issued, Pins: p.Pinset(), DAG: p.Node().DAG, Now: p.Now,
		CheckCopies: p.CheckCopies})
	p.UseSites(s)
	return s, nil
}

// Feature describes the published names to the daemon.
func (s *Sites) Feature() feature.Feature {
	f := feature.Feature{Routes: append(s.routes(), s.certificateRoutes()...),
		LeaderTasks: s.LeaderTasks(),
		Resource:    s, Overview: overview.Section{Summarize: certificateAlerts}}
	if s.o.Certs != nil {
		f.LeaderTasks = append(f.LeaderTasks, s.o.Certs.LeaderTasks()...)
		f.Close = s.o.Certs.Close
	}
	return f
}
