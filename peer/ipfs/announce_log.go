package ipfs

import (
	"context"
	"encoding/binary"
	"errors"
	"slices"
	"time"

	lru "github.com/hashicorp/golang-lru/v2"
	"github.com/ipfs/boxo/datastore/dshelp"
	"github.com/ipfs/go-cid"
	"github.com/ipfs/go-datastore"
	"github.com/ipfs/go-datastore/query"
	"github.com/ipfs/kubo/core"
	"github.com/ipfs/kubo/core/node/libp2p"
	"github.com/libp2p/go-libp2p-kad-dht/amino"
	dhtpb "github.com/libp2p/go-libp2p-kad-dht/pb"
	"github.com/libp2p/go-libp2p/core/host"
	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/libp2p/go-libp2p/core/protocol"
	"github.com/libp2p/go-libp2p/core/routing"
	"google.golang.org/protobuf/proto"
)

// announcedPrefix is followed by the hash of a block. The value is the Unix time of its last
// announcement, as a varint.
const announcedPrefix = "/underlay/announced"

func announcementKey(hash []byte) datastore.Key {
	return datastore.RawKey(announcedPrefix).Child(dshelp.NewKeyFromBinary(hash))
}

func announcementTime(value []byte) time.Time {
	seconds, _ := binary.Varint(value)
	return time.Unix(seconds, 0).UTC()
}

// recordAnnouncements makes a DHT record when it sends provider records to outside nodes. Kubo's
// provider reports only totals, and accepts no custom message sender.
func recordAnnouncements(dht libp2p.RoutingOption,
	isMember func(peer.ID) bool) libp2p.RoutingOption {
	return func(args libp2p.RoutingOptionArgs) (routing.Routing, error) {
		recent, err := lru.New[string, int64](1 << 14)
		if err != nil {
			return nil, err
		}
		args.Host = &recordingHost{args.Host, args.Datastore, isMember, recent}
		return dht(args)
	}
}

type recordingHost struct {
	host.Host
	store    datastore.Datastore
	isMember func(peer.ID) bool
	recent   *lru.Cache[string, int64] // saves writes, because each record goes to 20 nodes
}

// NewStream implements host.Host.
func (h *recordingHost) NewStream(ctx context.Context, to peer.ID,
	protocols ...protocol.ID) (network.Stream, error) {
	s, err := h.Host.NewStream(ctx, to, protocols...)
	if err != nil || !slices.Contains(protocols, amino.ProtocolID) {
		return s, err
	}
	return recordingStream{s, h}, nil
}

type recordingStream struct {
	network.Stream
	host *recordingHost
}

// Write receives a whole length-prefixed message, unless that exceeds the DHT's buffer of 4 KiB.
func (s recordingStream) Write(p []byte) (int, error) {
	n, err := s.Stream.Write(p)
	if err != nil || s.host.isMember(s.Conn().RemotePeer()) {
		return n, err
	}
	var m dhtpb.Message
	if _, skip := binary.Uvarint(p); skip <= 0 || proto.Unmarshal(p[skip:], &m) != nil ||
		m.GetType() != dhtpb.Message_ADD_PROVIDER {
		return n, err
	}
	now := time.Now().Unix()
	if last, _ := s.host.recent.Get(string(m.GetKey())); now-last > 60 {
		s.host.recent.Add(string(m.GetKey()), now)
		// After a failure the block counts as not announced.
		_ = s.host.store.Put(context.Background(), announcementKey(m.GetKey()),
			binary.AppendVarint(nil, now))
	}
	return n, nil
}

// NoteAnnounced records that an outside node has just stored the provider records of some blocks.
func NoteAnnounced(ctx context.Context, node *core.IpfsNode, blocks []cid.Cid) error {
	batch, err := node.Repo.Datastore().Batch(ctx)
	if err != nil {
		return err
	}
	now := binary.AppendVarint(nil, time.Now().Unix())
	for _, c := range blocks {
		if err := batch.Put(ctx, announcementKey(c.Hash()), now); err != nil {
			return err
		}
	}
	return batch.Commit(ctx)
}

// LastAnnounced returns when the node last announced a block to an outside node, or zero.
func LastAnnounced(ctx context.Context, node *core.IpfsNode, c cid.Cid) (time.Time, error) {
	value, err := node.Repo.Datastore().Get(ctx, announcementKey(c.Hash()))
	if errors.Is(err, datastore.ErrNotFound) {
		return time.Time{}, nil
	}
	return announcementTime(value), err
}

// ForgetAnnounced removes the records of announcements before a time.
func ForgetAnnounced(ctx context.Context, node *core.IpfsNode, before time.Time) error {
	store := node.Repo.Datastore()
	for sent, err := range datastore.QueryIter(ctx, store, query.Query{Prefix: announcedPrefix}) {
		if err == nil && announcementTime(sent.Value).Before(before) {
			err = store.Delete(ctx, datastore.RawKey(sent.Key))
		}
		if err != nil {
			return err
		}
	}
	return nil
}
