package moves

import (
	"path/filepath"

	"github.com/underlay/underlay/feature"
	"github.com/underlay/underlay/feature/accounts"
	"github.com/underlay/underlay/feature/s3"
	"github.com/underlay/underlay/feature/sites"
	"github.com/underlay/underlay/peer"
)

// Options are the features whose resources are adopted and exported. All are required.
type Options struct {
	Accounts *accounts.Guard
	Sites    *sites.Sites
	S3       *s3.Service
	// ServiceListsAll means that the pinning service lists adopted pins too.
	ServiceListsAll bool
	ReviewKubo      KuboReview // may be nil
}

// Open returns a peer's adoptions and exports.
func Open(p *peer.Peer, o Options) (*Moves, error) {
	conf := p.Options()
	return newMoves(dependencies{
		ID: p.ID(), Name: conf.Name, Dir: filepath.Join(conf.Dir, "moves"), Public: conf.Public,
		Dials: conf.Dials, Logger: conf.Logger,
		State: p.Replicated(), Sealer: p.Secrets(), Node: p.Node(), Local: p.LocalPins(),
		Pinset: p.Pinset(), Keys: p.SharedKeys(), IPNS: p.IPNS(), Files: p.Files(),
		Settings: p.Settings(), ReviewKubo: o.ReviewKubo, Members: p, Now: p.Now,
		Recover: p.API().Recover, Connected: p.API().Contacts.Alive,
		Account: accounts.OwnerNamed, AccountName: o.Accounts.AccountName,
		Sites: o.Sites, Buckets: s3.Exporter{Buckets: o.S3.Buckets()}, ServiceListsAll: o.ServiceListsAll,
	}), nil
}

// Feature describes the moves to the daemon.
func (m *Moves) Feature() feature.Feature {
	return feature.Feature{Routes: m.routes(), Serve: m.Serve}
}
