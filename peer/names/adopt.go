package names

import (
	"context"

	"github.com/ipfs/boxo/ipns"
	"github.com/ipfs/boxo/namesys"
	"github.com/libp2p/go-libp2p/core/crypto"
)

// Adopt publishes the record of another node, with its sequence number and a new end. The caller
// sends it to the network with announce. That is nil if the cluster has this version or a later
// one. A dry run commits nothing.
func (n *Names) Adopt(ctx context.Context, name ipns.Name, key crypto.PrivKey, old *ipns.Record,
	dry bool) (announce func(context.Context) error, err error) {
	rec, err := later(old, key, n.records.now().Add(n.lifetime))
	if err != nil {
		return nil, err
	}
	here, err := n.records.here(ctx, published+name.String())
	if err != nil {
		return nil, err
	}
	if ours, err := ipns.UnmarshalRecord(here.Data); err == nil {
		theirs, _ := rec.Sequence() // later has read it
		if sequence, err := ours.Sequence(); err != nil || sequence >= theirs {
			return nil, err
		}
	}
	raw, err := ipns.MarshalRecord(rec)
	if err == nil && !dry {
		err = n.records.replace(ctx, published, name, raw)
	}
	return func(ctx context.Context) error {
		return namesys.PublishIPNSRecord(ctx, n.network, key.GetPublic(), rec)
	}, err
}
