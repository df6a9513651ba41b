package ipfs

import (
	"cmp"

	"github.com/ipfs/boxo/bitswap"
	"github.com/ipfs/boxo/bitswap/server"
	"github.com/ipfs/boxo/blockstore"
	metrics "github.com/ipfs/go-metrics-interface"
	kuboconfig "github.com/ipfs/kubo/config"
	"github.com/ipfs/kubo/core"
	"github.com/ipfs/kubo/core/node"
	"github.com/ipfs/kubo/core/node/helpers"
	"github.com/libp2p/go-libp2p/core/host"
	"go.uber.org/fx"

	"github.com/underlay/underlay/peer/ipfs/bitswapserver"
)

// bitswapChoice says which server replies to the wants of other nodes, if any.
type bitswapChoice struct {
	own, kubo bool
	limit     bitswapserver.Limit // kubo's server follows only its denials
}

// chooseBitswapServer prefers package bitswapserver. Two settings apply only to kubo's server, so
// that stays if either is set, unless it would bypass a limit.
func chooseBitswapServer(conf *kuboconfig.Config, limit bitswapserver.Limit) bitswapChoice {
	serves := conf.Bitswap.ServerEnabled.WithDefault(kuboconfig.DefaultBitswapServerEnabled) &&
		conf.Bitswap.Libp2pEnabled.WithDefault(kuboconfig.DefaultBitswapLibp2pEnabled)
	tuning := cmp.Or(conf.Internal.Bitswap, &kuboconfig.InternalBitswap{})
	own := tuning.TaskWorkerCount.IsDefault() && tuning.MaxOutstandingBytesPerPeer.IsDefault() ||
		limit.Meter.Active()
	return bitswapChoice{own: serves && own, kubo: serves && !own, limit: limit}
}

// UsesKuboBitswapServer reports whether a node has started with kubo's Bitswap server, which
// ignores Options.Traffic.
func UsesKuboBitswapServer(n *core.IpfsNode) bool { return n.Repo.(nodeRepo).bitswap.kubo }

// bitswapServerParts has no Server unless kubo's server is replaced.
type bitswapServerParts struct {
	fx.Out

	Server  *bitswapserver.Server
	Options []bitswap.Option `group:"bitswap-options,flatten"`
}

func newBitswapServer(ctx helpers.MetricsCtx, life fx.Lifecycle, conf *kuboconfig.Config,
	h host.Host, store blockstore.GCBlockstore, own nodeRepo) bitswapServerParts {
	if !own.bitswap.own {
		return bitswapServerParts{
			Options: []bitswap.Option{bitswap.WithPeerBlockRequestFilter(own.bitswap.limit.Allows)}}
	}
	tuning := cmp.Or(conf.Internal.Bitswap, &kuboconfig.InternalBitswap{})
	readers := tuning.EngineBlockstoreWorkerCount.WithDefault(node.DefaultEngineBlockstoreWorkerCount)
	workers := tuning.EngineTaskWorkerCount.WithDefault(node.DefaultEngineTaskWorkerCount)
	replaceSize := tuning.WantHaveReplaceSize.WithDefault(node.DefaultWantHaveReplaceSize)
	s := bitswapserver.New(metrics.CtxSubScope(ctx, "bitswap"), h, store, own.bitswap.limit,
		server.EngineBlockstoreWorkerCount(int(readers)), server.EngineTaskWorkerCount(int(workers)),
		server.WithWantHaveReplaceSize(int(replaceSize)))
	life.Append(fx.StopHook(s.Close))
	return bitswapServerParts{Server: s,
		Options: []bitswap.Option{bitswap.WithTracer(s), bitswap.WithBlockReceivedNotifier(s.Engine)}}
}

// replaceBitswap adds the server for kubo's commands and for notifications of new blocks. It
// returns a copy, because the original is already receiving messages.
func replaceBitswap(original *bitswap.Bitswap, s *bitswapserver.Server) *bitswap.Bitswap {
	if s == nil {
		return original
	}
	complete := *original
	complete.Server = s.Engine
	return &complete
}
