package names

import (
	"context"

	"github.com/ipfs/boxo/ipns"
	"github.com/libp2p/go-libp2p/core/crypto"
)

// Adopt publishes the record of another node, with its sequence number and a new expiry. The caller
// sends it to the network with announce. That is nil if the cluster has this version or a later
// one. A dry run commits nothing.
func (n *Names) Adopt(ctx context.Context, name ipns.Name, key crypto.PrivKey, old *ipns.Record,
	dry bool) (announce func(context.Context) error, err error) {
	raw, announce, err := n.extend(old, key)
	if err != nil {
		return nil, err
	}
	here, err := n.applied(ctx, published+name.String())
	if err != nil {
		return nil, err
	}
	if ours, err := ipns.UnmarshalRecord(here.Data); err == nil {
		theirs, _ := old.Sequence() // extend has read it
		if sequence, err := ours.Sequence(); err != nil || sequence >= theirs {
			return nil, err
		}
	}
	if !dry {
		err = n.replace(ctx, published, name, raw)
	}
	return announce, err
}
