package sites

import (
	"context"
	"time"

	ipld "github.com/ipfs/go-ipld-format"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/consensus/authz"
	"github.com/underlay/underlay/consensus/records"
	"github.com/underlay/underlay/consensus/space"
	"github.com/underlay/underlay/feature/accounts"
	"github.com/underlay/underlay/feature/sites/certs"
	"github.com/underlay/underlay/feature/sites/domains"
	"github.com/underlay/underlay/peer/pins"
	"github.com/underlay/underlay/peer/pins/replication"
	"github.com/underlay/underlay/peer/shared/ipns"
	"github.com/underlay/underlay/peer/shared/keys"
)

// dependencies are the parts of a peer that the names use.
type dependencies struct {
	Options
	State   *consensus.Consensus
	IPNS    *ipns.Service
	Keys    *keys.Keys
	Domains *domains.Domains
	Certs   *certs.Certs // nil without HTTPS
	Pins    *pins.Pinset
	DAG     ipld.DAGService  // of this peer's node
	Now     func() time.Time // by the clocks of all members
	// CheckCopies returns an error unless the cluster can give existing content these copies.
	CheckCopies func(context.Context, replication.Copies) error
}

// Sites has the published names of a cluster. Its methods act for the owner of their context, and
// may be called from any goroutine. They find a name by an address: a label, a custom domain or an
// IPNS name.
type Sites struct {
	o         dependencies
	published records.Table[keys.Site]
	addresses records.Table[ipns.Address]
	history   records.Table[historyEntry]
	bucketOf  BucketFinder // nil: there are no buckets
	lists     Lists        // nil: there are no published lists
}

func newSites(o dependencies) *Sites {
	return &Sites{o: o, published: keys.Sites(o.State), addresses: ipns.Addresses(o.State),
		history: records.NewTable[historyEntry](o.State, space.NameLog+"/")}
}

// names returns the lookup of account names, for messages.
func (s *Sites) names() api.AccountNames { return s.o.State.AccountName }

// stamp returns the time and the author for a change that ctx makes now.
func (s *Sites) stamp(ctx context.Context) keys.SiteStamp {
	return keys.SiteStamp{At: s.now(), By: authz.ActorOf(ctx), Person: accounts.PersonOf(ctx)}
}

func (s *Sites) now() time.Time { return s.o.Now().UTC().Truncate(time.Millisecond) }
