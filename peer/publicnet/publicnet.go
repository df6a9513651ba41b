// Package publicnet keeps the node of a member in the public IPFS network, even when the
// bootstrappers are gone. All members share the addresses of public nodes that each of them has
// met. [Monitor] shows whether that network finds the cluster's content.
package publicnet

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"time"

	"github.com/ipfs/go-datastore"
	kuboconfig "github.com/ipfs/kubo/config"
	"github.com/ipfs/kubo/core"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/consensus/records"
	"github.com/underlay/underlay/consensus/space"
	"github.com/underlay/underlay/internal/syncs"
	"github.com/underlay/underlay/peer/ipfs"
)

const (
	// minNodes is the number of known public nodes below which a member dials remembered ones.
	minNodes = 4
	// remembered is the number of public nodes that each member stores.
	remembered  = 20
	dialTimeout = 10 * time.Second
)

// Options are all required.
type Options struct {
	ID     peer.ID // of the member
	Node   *core.IpfsNode
	Values records.State
	Logger *slog.Logger

	Look     time.Duration // how often to check whether the node knows public nodes
	Remember time.Duration // interval at which the member stores public nodes
}

// Serve keeps the node connected until ctx ends.
func Serve(ctx context.Context, o Options) error {
	var due time.Time
	for syncs.Sleep(ctx, o.Look) {
		known, some := ipfs.PublicPeers(o.Node, remembered)
		var err error
		switch {
		case known < minNodes:
			err = o.reconnect(ctx)
		case time.Now().After(due):
			if err = o.remember(ctx, some); err == nil {
				due = time.Now().Add(o.Remember)
			}
		}
		if err != nil && ctx.Err() == nil {
			o.Logger.Debug("could not keep up the connection with the public network; will try again",
				"known", known, "error", err)
		}
	}
	return nil
}

// table holds the addresses that each member has stored, by the member's ID.
func (o Options) table() records.Table[[]string] {
	return records.Table[[]string]{State: o.Values, Prefix: space.Public + "/",
		Codec: records.JSON[[]string](0)}
}

// remember shares the public nodes that this member knows.
func (o Options) remember(ctx context.Context, some []peer.AddrInfo) error {
	op := o.table().Put(o.ID.String(), kuboconfig.BootstrapPeerStrings(some))
	return records.Commit(ctx, o.Values, op)
}

// reconnect connects the node with public nodes that the members have stored.
func (o Options) reconnect(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, dialTimeout)
	defer cancel()
	all, err := o.storedNodes(ctx)
	var dialing sync.WaitGroup
	for _, info := range all {
		dialing.Go(func() { _ = o.Node.PeerHost.Connect(ctx, info) }) // the node may be gone
	}
	dialing.Wait()
	return err
}

// storedNodes returns the stored public nodes of all members, and the ones in kubo's own file. It
// reads this peer's applied state, so it works without a leader.
func (o Options) storedNodes(ctx context.Context) ([]peer.AddrInfo, error) {
	var faults error
	stored, err := o.table().Readable(consensus.WithStale(ctx), func(u records.Unreadable) {
		faults = errors.Join(faults, u.Err)
	})
	if err != nil {
		return nil, fmt.Errorf("recall public nodes: %w", err)
	}
	var all []string
	for _, r := range stored {
		all = append(all, r.Value...)
	}
	kubos, err := o.Node.Repo.Datastore().Get(ctx, core.TempBootstrapPeersKey)
	if err == nil {
		var some []string
		faults = errors.Join(faults, json.Unmarshal(kubos, &some))
		all = append(all, some...)
	} else if !errors.Is(err, datastore.ErrNotFound) {
		return nil, fmt.Errorf("recall public nodes: %w", err)
	}
	infos, err := kuboconfig.ParseBootstrapPeers(all)
	return infos, errors.Join(faults, err)
}
