package peer

import (
	"context"

	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/underlay/underlay/consensus/duty"
	"github.com/underlay/underlay/peer/files"
	"github.com/underlay/underlay/peer/remotepin"
)

// Files returns this peer's part in the cluster's mutable file system. It belongs to the peer.
func (p *Peer) Files() *files.Files { return p.files }

// RemotePinning returns the duty that follows Policies.MFS of remote pinning services.
func (p *Peer) RemotePinning() duty.Duty { return remotepin.Duty(p.node, p.keys, p.files.Root) }

func (p *Peer) openFiles(context.Context) (err error) {
	p.files, err = files.Open(files.Options{
		ID: p.ID(), Node: p.node, Consensus: p.consensus, Sync: p.pins.SyncBlocks,
		Transport: p.Transport(),
		Connected: func(id peer.ID) bool {
			return p.host.Network().Connectedness(id) == network.Connected
		},
		Logger: p.logger, Reached: p.opts.FilesReached,
	})
	if err != nil {
		return err
	}
	p.onClose("files", p.files.Close)
	p.pins.SpareAlso(p.files.Spare)
	return nil
}
