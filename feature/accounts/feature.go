package accounts

import (
	"github.com/underlay/underlay/feature"
	"github.com/underlay/underlay/peer"
)

// Open returns the guard of a peer's private APIs, with the credentials that the peer has stored.
func Open(p *peer.Peer, o Options) (*Guard, error) {
	registry, err := OpenRegistry(p.Replicated(), p, o.Logger)
	if err != nil {
		return nil, err
	}
	o.S3.Sealer, o.ScanUsage = p.Secrets(), p.AccountUsage
	g, err := New(registry, o)
	if err != nil {
		return nil, err
	}
	g.handOver = p.HandOver
	p.Replicated().SetAccountNamer(g.AccountName)
	return g, nil
}

// Feature describes the accounts to the daemon. The handler expects authorized requests.
func (g *Guard) Feature() feature.Feature {
	return feature.Feature{Routes: g.routes(), Path: "/access/", Handler: g.api,
		Serve: g.registry.Serve}
}
