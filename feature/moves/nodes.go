package moves

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
	ma "github.com/multiformats/go-multiaddr"

	"github.com/underlay/underlay/consensus"
)

// connectTimeout is the timeout for connecting to the source nodes of moves.
const connectTimeout = 10 * time.Second

// maxNodes bounds the addresses of nodes in the record of a move.
const maxNodes = 64

// addNode adds the address of a source's IPFS node to the move's record, so that all members
// connect to it. It fails for an address that the move may not dial.
func (r *run) addNode(ctx context.Context, address string) error {
	addr, err := ma.NewMultiaddr(address)
	if err != nil {
		return err
	}
	allowed := []ma.Multiaddr{addr}
	if !r.dialAnywhere {
		allowed, err = r.o.Dials.Resolve(ctx, r.o.Node.DNSResolver, addr)
		if err != nil {
			return err
		}
	}
	if r.dry {
		return nil
	}
	r.update(func(m *move) {
		for _, a := range allowed {
			text := a.String()
			if len(m.Nodes) < maxNodes && len(text) < textBytes && !slices.Contains(m.Nodes, text) {
				m.Nodes = append(m.Nodes, text)
			}
		}
	})
	return nil
}

// connect connects this peer's node to the source nodes of running moves.
func (m *Moves) connect(ctx context.Context) error {
	all, err := m.all(consensus.WithStale(ctx))
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, connectTimeout)
	defer cancel()
	var dialing sync.WaitGroup
	for _, r := range all {
		for _, addr := range r.Value.Nodes {
			if node, err := peer.AddrInfoFromString(addr); err == nil {
				// A failed connection is retried the next time that any move saves its progress.
				dialing.Go(func() { _ = m.o.Node.PeerHost.Connect(ctx, *node) })
			}
		}
	}
	dialing.Wait()
	return nil
}
