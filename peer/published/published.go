package published

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"time"

	"github.com/ipfs-cluster/ipfs-cluster/api"
	"github.com/ipfs/boxo/blockstore"
	"github.com/ipfs/boxo/ipns"
	"github.com/ipfs/boxo/keystore"
	"github.com/libp2p/go-libp2p/core/crypto"
	"github.com/libp2p/go-libp2p/core/peer"

	wire "github.com/underlay/underlay/api"
	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/consensus/records"
	"github.com/underlay/underlay/peer/keys"
	"github.com/underlay/underlay/peer/names"
	"github.com/underlay/underlay/peer/pins"
)

// Pins changes the pins of the versions, see [pins.Pinset].
type Pins interface {
	Exchange(ctx context.Context, owner string, gained []api.Cid,
		pause func(context.Context) (resume func()),
		decide func(context.Context) ([]pins.Use, []consensus.Op, error)) (
		await func(context.Context) error, err error)
}

// Options are all required, except Sites.
type Options struct {
	State  records.State
	Names  *names.Names
	Keys   *keys.Keys
	Pins   Pins
	Locker blockstore.GCLocker // of this peer's node
	Now    func() time.Time    // by the clocks of all members
	Sites  string              // domain whose subdomains are labels; empty: there is none
	Logger *slog.Logger
}

// Published has the names of a cluster. Its methods act for the owner of their context, and may be
// called from any goroutine.
type Published struct {
	o         Options
	names     records.Table[wire.Name]
	addresses records.Table[names.Address]

	ctx        context.Context // ends with Close
	end        context.CancelFunc
	announcing sync.WaitGroup
}

// Open returns the names. The caller must call Close before the node closes.
func Open(o Options) *Published {
	p := &Published{o: o, names: names.Published(o.State), addresses: names.Addresses(o.State)}
	p.ctx, p.end = context.WithCancel(context.Background())
	return p
}

// Close ends the announcements that still run.
func (p *Published) Close() error {
	p.end()
	p.announcing.Wait()
	return nil
}

// announceLimit bounds the time to send a record to the network. The leader repeats it later.
const announceLimit = time.Minute

// Announce sends records to the IPFS network in the background.
func (p *Published) Announce(records ...func(context.Context) error) {
	for _, send := range records {
		p.announcing.Go(func() {
			ctx, cancel := context.WithTimeout(p.ctx, announceLimit)
			defer cancel()
			if err := send(ctx); err != nil && p.ctx.Err() == nil {
				p.o.Logger.Debug("could not announce a name; the leader will repeat it", "error", err)
			}
		})
	}
}

// owner returns the owner of the claims on a name's versions.
func owner(id string) string { return consensus.ForName + id }

// List returns the names that the owner of ctx may see, by label.
func (p *Published) List(ctx context.Context) ([]wire.Name, error) {
	all, faults, err := p.names.All(ctx)
	if err != nil {
		return nil, fmt.Errorf("list names: %w", err)
	}
	if faults != nil {
		p.o.Logger.Error("some published names are unreadable", "error", faults)
	}
	list := make([]wire.Name, 0, len(all))
	for _, r := range all {
		if n, err := p.shown(ctx, r); err == nil {
			list = append(list, n)
		}
	}
	return list, nil
}

// Get returns the name at an address: a label, a host name or an IPNS name.
func (p *Published) Get(ctx context.Context, address string) (wire.Name, error) {
	r, err := p.find(ctx, address)
	if err != nil {
		return wire.Name{}, err
	}
	return p.shown(ctx, r)
}

// find returns the record at an address. The error is ErrNotFound when there is none.
func (p *Published) find(ctx context.Context, address string) (r records.Record[wire.Name],
	err error) {
	id := address
	if _, err := ipns.NameFromString(address); err != nil {
		at, err := p.addresses.Get(ctx, address)
		if err != nil {
			return r, fmt.Errorf("look up %s: %w", address, err)
		}
		id = at.Value.Name
	}
	if r, err = p.names.Get(ctx, id); err == nil && r.Revision == 0 {
		err = notFound(address)
	}
	return r, err
}

// shown returns a name with its owner, for clients that may see it.
func (p *Published) shown(ctx context.Context, r records.Record[wire.Name]) (wire.Name, error) {
	n := r.Value
	n.IPNS = r.ID
	if p.o.Sites != "" && n.Label != "" {
		n.URL = "https://" + n.Label + "." + p.o.Sites + "/"
	}
	id, err := peer.Decode(r.ID)
	if err != nil {
		return n, err
	}
	if n.Account, err = p.o.Keys.Owner(ctx, id); err != nil {
		return n, err
	}
	if !consensus.OwnerOf(ctx).May(consensus.See, consensus.AKey, n.Account) {
		return n, notFound(n.Label)
	}
	return n, nil
}

// newKey returns the key for a new name. An earlier attempt may have made it, or the owner.
func (p *Published) newKey(ctx context.Context, label string) (crypto.PrivKey, error) {
	ring, err := p.o.Keys.Open(ctx)
	if err != nil {
		return nil, err
	}
	key, err := ring.Get(label)
	if !errors.Is(err, keystore.ErrNoSuchKey) {
		return key, err
	}
	if key, _, err = crypto.GenerateEd25519Key(rand.Reader); err != nil {
		return nil, fmt.Errorf("make the key of %s: %w", label, err)
	}
	if err = ring.Put(label, key); errors.Is(err, keystore.ErrKeyExists) {
		return ring.Get(label)
	}
	return key, err
}
