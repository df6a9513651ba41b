package ipns

import (
	"context"
	"encoding/base32"
	"strings"

	"github.com/ipfs/boxo/ipns"
	"github.com/ipfs/go-datastore"
	"github.com/ipfs/kubo/repo"
	irouting "github.com/ipfs/kubo/routing"
	record "github.com/libp2p/go-libp2p-record"
	pb "github.com/libp2p/go-libp2p-record/pb"
	"google.golang.org/protobuf/proto"

	"github.com/underlay/underlay/consensus/pinset"
	"github.com/underlay/underlay/peer/ipfs"
)

// namedRepo is the node's repository with the cluster's records in its datastore. Offline commands
// look for them there.
type namedRepo struct {
	repo.Repo
	service *Service
}

// Datastore implements repo.Repo.
func (r namedRepo) Datastore() repo.Datastore {
	return &store{ipfs.DatastoreWrapper{Datastore: r.Repo.Datastore()}, r.service}
}

// store keeps the records of names in the cluster, and everything else in the node's datastore.
type store struct {
	ipfs.DatastoreWrapper
	service *Service
}

// Get implements datastore.Read.
func (s *store) Get(ctx context.Context, key datastore.Key) ([]byte, error) {
	if name, ok := publisherName(key); ok {
		return dataOf(s.service.appliedValue(ctx, RecordKey(name)))
	}
	name, ok := routedName(key)
	if !ok {
		return s.Datastore.Get(ctx, key)
	}
	rec, _, err := s.service.find(ctx, name)
	if err != nil {
		return nil, err
	}
	if rec == nil {
		return s.Datastore.Get(ctx, key)
	}
	return proto.Marshal(record.MakePutRecord(string(name.RoutingKey()), rec))
}

// Put implements datastore.Write.
func (s *store) Put(ctx context.Context, key datastore.Key, value []byte) error {
	if name, ok := publisherName(key); ok {
		// Offline publishers record no owner, so a plain name without one stays open to them.
		_, pins, err := s.service.SiteAt(ctx, name.String())
		if err != nil {
			return s.service.o.OnError(ctx, err)
		}
		if _, err := s.service.o.Keys.MayPublish(ctx, name, pins); err != nil {
			return s.service.o.OnError(ctx, err)
		}
		return s.service.replace(ctx, publishedPrefix, name, value)
	}
	name, ok := routedName(key)
	if !ok {
		return s.Datastore.Put(ctx, key, value)
	}
	rec := new(pb.Record)
	if err := proto.Unmarshal(value, rec); err != nil {
		return err
	}
	return s.service.put(ctx, name, rec.GetValue())
}

// dataOf converts the result of Service.appliedValue to a datastore result.
func dataOf(value pinset.Value, err error) ([]byte, error) {
	if err == nil && value.Data == nil {
		err = datastore.ErrNotFound
	}
	return value.Data, err
}

// publisherName returns the name whose last record kubo's publisher keeps under a key.
func publisherName(key datastore.Key) (ipns.Name, bool) {
	return nameOf(ipns.NamespacePrefix + decodeBelow(key, ipns.NamespacePrefix))
}

// routedName returns the name whose record the DHT and offline routing keep under a key.
func routedName(key datastore.Key) (ipns.Name, bool) {
	return nameOf(decodeBelow(key, irouting.DHTDatastoreKey.String()+ipns.NamespacePrefix))
}

// decodeBelow decodes the rest of a key with a prefix. It returns "" for other keys.
func decodeBelow(key datastore.Key, prefix string) string {
	if text, ok := strings.CutPrefix(key.String(), prefix); ok {
		if raw, err := base32.StdEncoding.WithPadding(base32.NoPadding).DecodeString(text); err == nil {
			return string(raw)
		}
	}
	return ""
}
