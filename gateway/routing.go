package gateway

import (
	"context"
	"net/http"
	"slices"
	"strings"

	"github.com/ipfs/boxo/ipns"
	"github.com/ipfs/boxo/path"
	"github.com/ipfs/boxo/routing/http/server"
	"github.com/ipfs/boxo/routing/http/types"
	"github.com/ipfs/boxo/routing/http/types/iter"
	"github.com/ipfs/go-cid"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/libp2p/go-libp2p/core/routing"
	ma "github.com/multiformats/go-multiaddr"
	"github.com/multiformats/go-multihash"
	"github.com/prometheus/client_golang/prometheus"

	"github.com/underlay/underlay/gateway/content"
	"github.com/underlay/underlay/gateway/headerhook"
	"github.com/underlay/underlay/gateway/policy"
	"github.com/underlay/underlay/internal/cachetag"
)

// routingPath is the prefix of the routing API, see https://specs.ipfs.tech/routing/.
const routingPath = "/routing/v1/"

// Directory knows the cluster's public content and names, without a search of the network.
type Directory interface {
	// Holders returns the nodes of the live members that have a public block.
	Holders(ctx context.Context, c cid.Cid) ([]peer.ID, error)
	// Addrs returns the addresses at which outside nodes reach a live member's node, if there are any.
	Addrs(ctx context.Context, node peer.ID) []ma.Multiaddr
	// Record returns the record that the cluster has published for a name, or nil.
	Record(ctx context.Context, name ipns.Name) ([]byte, error)
}

// newRouting returns the routing API that responds from Options.Directory.
func newRouting(o Options, hosts hostRules, p provider) http.Handler {
	own := clusterRouter{directory: o.Directory, names: o.Sites, policy: o.Policy}
	if p.addr != nil {
		// The gateway has no key. Its ID is the same on all peers, and outlives them.
		hash, _ := multihash.Sum(p.addr.Bytes(), multihash.SHA2_256, -1) // a known function never fails
		own.gateway = peerRecord(peer.ID(hash), "transport-ipfs-gateway-http", []ma.Multiaddr{p.addr})
	}
	boxos := server.Handler(own, server.WithPrometheusRegistry(prometheus.NewRegistry())) // not read
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		kind, key, _ := strings.Cut(strings.TrimPrefix(r.URL.Path, routingPath), "/")
		switch {
		case !hosts.serves(r.Host, strings.TrimSuffix(routingPath, "/")):
			http.NotFound(w, r)
			return
		case r.Method != http.MethodGet && r.Method != http.MethodHead,
			!slices.Contains([]string{"providers", "peers", "ipns"}, kind):
			http.Error(w, "this router only looks up the providers, peers and names of its own cluster",
				http.StatusNotImplemented)
			return
		}
		tags := cachetag.NewSet(w.Header())
		r = r.Clone(r.Context())
		r.Method = http.MethodGet // boxo's server knows no HEAD
		if kind == "ipns" {
			tags.AddName(key)
		} else {
			tags.AddPath("/ipfs/" + key)
			r.Header.Set("Accept", "application/json") // one format, because many CDNs ignore Vary
		}
		tags.Write()
		headerhook.Serve(boxos, retryableWriter{w}, r, cacheBriefly)
	})
}

// cacheBriefly gives a response the lifetime of a published name. Boxo's would let caches keep an
// old version, or the providers of denied content, for days.
func cacheBriefly(h http.Header) {
	h.Set("Cache-Control", content.CacheUntilChanged)
	h.Del("Expires")
	h.Del("Last-Modified")
}

// retryableWriter turns 500 into 503. Boxo's server has no other status for a peer that is catching
// up.
type retryableWriter struct{ http.ResponseWriter }

// WriteHeader implements http.ResponseWriter.
func (w retryableWriter) WriteHeader(status int) {
	if status == http.StatusInternalServerError {
		status = http.StatusServiceUnavailable
	}
	w.ResponseWriter.WriteHeader(status)
}

// clusterRouter gives boxo's server the cluster's own content and names. Denied ones are unknown.
type clusterRouter struct {
	server.DelegatedRouter // nil: newRouting refuses the requests for the other methods

	directory Directory
	names     content.Names
	policy    *policy.Policy
	gateway   *types.PeerRecord // nil: the gateway is not a provider
}

func peerRecord(id peer.ID, protocol string, addrs []ma.Multiaddr) *types.PeerRecord {
	record := &types.PeerRecord{Schema: types.SchemaPeer, ID: &id, Protocols: []string{protocol}}
	for _, a := range addrs {
		record.Addrs = append(record.Addrs, types.Multiaddr{Multiaddr: a})
	}
	return record
}

// recordOf returns the record of the gateway or of a member's node, or nil if it has no address.
// Each is a copy, because the server's filters change it.
func (r clusterRouter) recordOf(ctx context.Context, id peer.ID) *types.PeerRecord {
	if r.gateway != nil && id == *r.gateway.ID {
		return new(*r.gateway)
	}
	if addrs := r.directory.Addrs(ctx, id); len(addrs) > 0 {
		return peerRecord(id, "transport-bitswap", addrs)
	}
	return nil
}

// FindProviders implements server.DelegatedRouter. The gateway comes first.
func (r clusterRouter) FindProviders(ctx context.Context, c cid.Cid,
	_ int) (iter.ResultIter[types.Record], error) {
	ids, err := r.directory.Holders(ctx, c)
	if err != nil {
		return nil, err
	}
	if len(ids) == 0 || r.policy.Block(c).Denied || r.policy.Path(path.FromCid(c)).Denied {
		return nil, routing.ErrNotFound
	}
	if r.gateway != nil {
		ids = slices.Insert(ids, 0, *r.gateway.ID)
	}
	var records []types.Record
	for _, id := range ids {
		if record := r.recordOf(ctx, id); record != nil {
			records = append(records, record)
		}
	}
	return iter.ToResultIter(iter.FromSlice(records)), nil
}

// FindPeers implements server.DelegatedRouter.
func (r clusterRouter) FindPeers(ctx context.Context, id peer.ID,
	_ int) (iter.ResultIter[*types.PeerRecord], error) {
	record := r.recordOf(ctx, id)
	if record == nil {
		return nil, routing.ErrNotFound
	}
	return iter.ToResultIter(iter.FromSlice([]*types.PeerRecord{record})), nil
}

// GetIPNS implements server.DelegatedRouter. A rule for any address of a name denies its record,
// and so does a rule for its target.
func (r clusterRouter) GetIPNS(ctx context.Context, name ipns.Name) (*ipns.Record, error) {
	raw, err := r.directory.Record(ctx, name)
	if err != nil {
		return nil, err
	}
	if raw == nil {
		return nil, routing.ErrNotFound
	}
	record, err := ipns.UnmarshalRecord(raw)
	if err != nil {
		return nil, err
	}
	if target, err := record.Value(); err == nil && r.policy.Path(target).Denied {
		return nil, routing.ErrNotFound
	}
	published, _, err := r.names.At(ctx, name.String())
	if err != nil {
		return nil, err
	}
	for _, address := range slices.Concat([]string{name.String()}, published.Addresses) {
		if r.policy.Check("/ipns/"+address) != nil {
			return nil, routing.ErrNotFound
		}
	}
	return record, nil
}
