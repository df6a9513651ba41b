package psa

import (
	"context"
	"log/slog"

	"github.com/ipfs-cluster/ipfs-cluster/api"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/consensus/records"
	"github.com/underlay/underlay/internal/pinstatus"
)

// Cluster allocates pins and knows their status.
type Cluster interface {
	// Claim adds the claim of an owner to an entry.
	Claim(ctx context.Context, e consensus.Entry, owner string, pin api.Pin) (consensus.Entry, error)
	// Relax removes superfluous holders from an entry that has lost claims.
	Relax(ctx context.Context, e consensus.Entry) consensus.Entry
	// Summaries returns the status of the pin of each CID.
	Summaries(ctx context.Context, cids []api.Cid) ([]pinstatus.Summary, error)
	// Nodes returns the addresses of the members' IPFS nodes, with their peer IDs.
	Nodes(ctx context.Context) (map[peer.ID][]api.Multiaddr, error)
}

// Options configure a pinning service. State and Cluster are required.
type Options struct {
	State   *consensus.Consensus
	Cluster Cluster
	Logger  *slog.Logger // nil discards
	// HTTPHeaders are kubo's API.HTTPHeaders, which select the sites whose pages may read responses.
	// Without them no site is selected.
	HTTPHeaders map[string][]string
}

// Service is a pinning service. Any goroutine may use it, and any peer may change the same state.
type Service struct {
	state   *consensus.Consensus
	cluster Cluster
	logger  *slog.Logger
	headers map[string][]string
	notes   records.Table[[]byte] // by CID, see waitSpace
	orphans orphans
}

// New returns a pinning service.
func New(o Options) *Service {
	if o.Logger == nil {
		o.Logger = slog.New(slog.DiscardHandler)
	}
	return &Service{state: o.State, cluster: o.Cluster, logger: o.Logger, headers: o.HTTPHeaders,
		notes: records.Table[[]byte]{State: o.State, Prefix: waitSpace, Codec: records.Bytes()}}
}

// pinsetNow returns the pinset with all changes that were acknowledged before the call. With the
// returned context, further reads see them too, without another query to the leader.
func (s *Service) pinsetNow(ctx context.Context) (context.Context, consensus.Pins, error) {
	pins, err := s.state.Pins(ctx)
	return consensus.WithStale(ctx), pins, err
}
