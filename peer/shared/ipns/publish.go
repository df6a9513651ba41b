package ipns

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/ipfs/boxo/ipns"
	"github.com/ipfs/boxo/namesys"
	"github.com/ipfs/boxo/path"
	"github.com/ipfs/go-datastore"
	"github.com/libp2p/go-libp2p/core/crypto"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/consensus/pinset"
)

// Publish implements namesys.Publisher. Kubo's own publisher makes the record from the committed
// one, and repeats that after a conflict with another peer. Then the record goes to the network. As
// with kubo, a failure there fails the call, although the cluster has the record.
func (s *nameSystem) Publish(ctx context.Context, key crypto.PrivKey, value path.Path,
	options ...namesys.PublishOption) error {
	id, err := peer.IDFromPrivateKey(key)
	if err != nil {
		return err
	}
	name := ipns.NameFromPeer(id)
	// The caller has set the expiry by this machine's clock.
	end := s.o.Now().Add(time.Until(namesys.ProcessPublishOptions(options).EOL))
	options = append(slices.Clip(options), namesys.PublishWithEOL(end))
	for {
		old, err := s.appliedValue(ctx, RecordKey(name))
		if err != nil {
			return err
		}
		claim, err := s.o.Keys.MayPublish(ctx, name, old.Data != nil)
		if err != nil {
			return s.o.OnError(ctx, err)
		}
		// The routing also finds records that others have published with the same key.
		publisher := namesys.NewIPNSPublisher(s.publicRouter(),
			&publisherStore{service: s.Service, name: name, old: old, claim: claim})
		err = publisher.Publish(ctx, key, value, options...)
		if !errors.Is(err, consensus.ErrConflict) {
			return err
		}
	}
}

// publisherStore is the one key in a datastore that kubo's publisher uses for a name. It reads the
// old record and writes the next one. A write succeeds only if the record has not changed since the
// read.
type publisherStore struct {
	datastore.Datastore // nil: the publisher calls no other method
	service             *Service
	name                ipns.Name
	old                 pinset.Value // from this peer's applied state
	claim               []pinset.Op  // records the owner of the name, with its first record
}

// Get implements datastore.Read.
func (s *publisherStore) Get(context.Context, datastore.Key) ([]byte, error) {
	return dataOf(s.old, nil)
}

// Put implements datastore.Write.
func (s *publisherStore) Put(ctx context.Context, _ datastore.Key, rec []byte) error {
	return s.service.publish(ctx, s.name, rec, s.old.Revision, s.claim...)
}

// Sync implements datastore.Datastore. A committed record is already on a majority of disks.
func (*publisherStore) Sync(context.Context, datastore.Key) error { return nil }
