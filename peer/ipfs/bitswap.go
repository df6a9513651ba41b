package ipfs

import (
	"cmp"

	"github.com/ipfs/boxo/bitswap"
	"github.com/ipfs/boxo/bitswap/server"
	"github.com/ipfs/boxo/blockstore"
	metrics "github.com/ipfs/go-metrics-interface"
	kuboconfig "github.com/ipfs/kubo/config"
	"github.com/ipfs/kubo/core/node"
	"github.com/ipfs/kubo/core/node/helpers"
	"github.com/libp2p/go-libp2p/core/host"
	"go.uber.org/fx"

	"github.com/underlay/underlay/peer/ipfs/bitswapserver"
)

// bitswapServing says whether package bitswapserver replies to the wants of other nodes, and how.
// Kubo's server never does.
type bitswapServing struct {
	enabled bool
	limit   bitswapserver.Limit
}

func newBitswapServing(conf kuboconfig.Bitswap, limit bitswapserver.Limit) bitswapServing {
	return bitswapServing{conf.ServerEnabled.WithDefault(kuboconfig.DefaultBitswapServerEnabled) &&
		conf.Libp2pEnabled.WithDefault(kuboconfig.DefaultBitswapLibp2pEnabled), limit}
}

// bitswapServerParts is empty if the node serves no blocks.
type bitswapServerParts struct {
	fx.Out

	Server  *bitswapserver.Server
	Options []bitswap.Option `group:"bitswap-options,flatten"`
}

func newBitswapServer(ctx helpers.MetricsCtx, life fx.Lifecycle, conf *kuboconfig.Config,
	h host.Host, store blockstore.GCBlockstore, own nodeRepo) bitswapServerParts {
	if !own.bitswap.enabled {
		return bitswapServerParts{}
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
