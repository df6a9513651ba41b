package published

import (
	"context"
	"log/slog"
	"time"

	"github.com/ipfs/boxo/blockstore"
	ipld "github.com/ipfs/go-ipld-format"

	wire "github.com/underlay/underlay/api"
	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/consensus/records"
	"github.com/underlay/underlay/consensus/space"
	"github.com/underlay/underlay/peer/domains"
	"github.com/underlay/underlay/peer/keys"
	"github.com/underlay/underlay/peer/names"
	"github.com/underlay/underlay/peer/pins"
)

// Hooks connects names to parts of the program outside the peer.
type Hooks struct {
	// Account returns the account with a name or ID, with its quota.
	// The error has status 400 if there is none.
	Account func(ctx context.Context, s records.State, name string) (consensus.Owner, error)
	// Purge removes content paths and whole hosts from a CDN; nil: there is none.
	Purge func(ctx context.Context, paths, hosts []string) error
}

// Options are all required.
type Options struct {
	Hooks
	State   *consensus.Consensus
	Names   *names.Names
	Keys    *keys.Keys
	Domains *domains.Domains
	Pins    *pins.Pinset
	DAG     ipld.DAGService     // of this peer's node
	Locker  blockstore.GCLocker // of this peer's node
	Now     func() time.Time    // by the clocks of all members
	Logger  *slog.Logger
}

// Published has the names of a cluster. Its methods act for the owner of their context, and may be
// called from any goroutine. They find a name by an address: a label, a custom domain or an IPNS
// name.
type Published struct {
	o         Options
	names     records.Table[wire.Name]
	addresses records.Table[names.Address]
	history   records.Table[wire.NameChange]
	purges    records.Table[purge]
}

// New returns the names.
func New(o Options) *Published {
	return &Published{o: o, names: keys.Published(o.State), addresses: names.Addresses(o.State),
		history: records.NewTable[wire.NameChange](o.State, space.NameLog+"/"),
		purges:  records.NewTable[purge](o.State, space.Purge+"/")}
}

func (p *Published) now() time.Time { return p.o.Now().UTC().Truncate(time.Millisecond) }
