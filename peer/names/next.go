package names

import (
	"context"
	"fmt"
	"time"

	"github.com/ipfs/boxo/ipns"
	"github.com/ipfs/boxo/namesys"
	"github.com/ipfs/boxo/path"
	"github.com/libp2p/go-libp2p/core/crypto"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/underlay/underlay/consensus"
)

// siteTTL is how long others may cache a name that people publish. Peers of the cluster see a
// change at once.
const siteTTL = time.Minute

// Next returns the operation that publishes a path under a key. After its commit the caller sends
// the record to the network with announce.
func (n *Names) Next(ctx context.Context, key crypto.PrivKey, to path.Path) (op consensus.Op,
	announce func(context.Context) error, err error) {
	id, err := peer.IDFromPrivateKey(key)
	if err != nil {
		return op, nil, err
	}
	place := published + ipns.NameFromPeer(id).String()
	old, err := n.applied(ctx, place)
	if err != nil {
		return op, nil, err
	}
	sequence := uint64(0)
	if before, err := ipns.UnmarshalRecord(old.Data); err == nil {
		if last, err := before.Sequence(); err == nil {
			sequence = last + 1
		}
	}
	raw, announce, err := n.sign(key, to, sequence, n.o.Now().Add(n.lifetime), siteTTL)
	return consensus.SetValueOp(place, raw).IfRevision(old.Revision), announce, err
}

// sign returns a new record, and the function that sends it to the network.
func (n *Names) sign(key crypto.PrivKey, to path.Path, sequence uint64, end time.Time,
	ttl time.Duration) (raw []byte, announce func(context.Context) error, err error) {
	rec, err := ipns.NewRecord(key, to, sequence, end, ttl)
	if err == nil {
		raw, err = ipns.MarshalRecord(rec)
	}
	if err != nil {
		return nil, nil, fmt.Errorf("make the record of a name: %w", err)
	}
	return raw, func(ctx context.Context) error {
		return namesys.PublishIPNSRecord(ctx, n.o.Node.Routing, key.GetPublic(), rec)
	}, nil
}

// Target returns where the cluster's record of a name leads, by this peer's applied state. The
// revision is 0 if there is no record.
func (n *Names) Target(ctx context.Context, name ipns.Name) (to path.Path, revision uint64,
	err error) {
	value, err := n.applied(ctx, published+name.String())
	if err != nil || value.Data == nil {
		return nil, 0, err
	}
	if to, err = valueOf(value.Data); err != nil {
		return nil, 0, nil // it leads nowhere
	}
	return to, value.Revision, nil
}
