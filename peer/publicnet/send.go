package publicnet

import (
	"bytes"
	"context"
	"errors"
	"io"
	"slices"
	"sync"
	"time"

	"github.com/ipfs/go-cid"
	dht "github.com/libp2p/go-libp2p-kad-dht"
	"github.com/libp2p/go-libp2p-kad-dht/amino"
	"github.com/libp2p/go-libp2p-kad-dht/dual"
	dhtpb "github.com/libp2p/go-libp2p-kad-dht/pb"
	kbucket "github.com/libp2p/go-libp2p-kbucket"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/libp2p/go-libp2p/core/protocol"
	ma "github.com/multiformats/go-multiaddr"
	manet "github.com/multiformats/go-multiaddr/net"
	"github.com/multiformats/go-multihash"
	"google.golang.org/protobuf/encoding/protodelim"

	"github.com/underlay/underlay/internal/reach"
	"github.com/underlay/underlay/internal/syncs"
	"github.com/underlay/underlay/peer/ipfs"
)

// This file sends provider records. Kubo's provider cannot serve new content: it has no priorities,
// reports no result, takes members for the network, and drops keys while it is offline.
//
// Promise: a block counts as announced when an outside node has accepted its record.

const (
	// maxLookups is the number of concurrent lookups of one sweep.
	maxLookups = 16
	// maxRecordsPerStream bounds the records on one stream.
	maxRecordsPerStream = 1000
	// sendTimeout bounds a lookup, and the transfer of its records.
	sendTimeout = time.Minute
	// The bounds of the pause between attempts.
	retryMin, retryMax = 500 * time.Millisecond, 10 * time.Second
)

// deliver returns when the blocks are announced, or ctx ends.
func (s *Service) deliver(ctx context.Context, blocks []cid.Cid) error {
	if s.o.Node.DHT == nil { // the operator has configured other routers
		var keys []multihash.Multihash
		for _, c := range blocks {
			keys = append(keys, c.Hash())
		}
		return s.o.Node.Provider.ProvideOnce(keys...)
	}
	left := inKeyOrder(blocks)
	for failures := 0; len(left) > 0; {
		pause := retryMin
		if w := s.newSweep(); w != nil {
			if left = w.run(ctx, left); len(left) == 0 {
				break
			}
			pause = syncs.Backoff(retryMin, retryMax, failures)
			failures++
		}
		if !syncs.Sleep(ctx, pause) {
			return ctx.Err()
		}
	}
	return nil
}

// record is a block with its position in the DHT.
type record struct {
	block cid.Cid
	at    kbucket.ID
}

func byPosition(a, b record) int { return bytes.Compare(a.at, b.at) }

// inKeyOrder returns the records of some blocks, sorted and without repetitions.
func inKeyOrder(blocks []cid.Cid) []record {
	all := make([]record, len(blocks))
	for i, c := range blocks {
		all[i] = record{c, kbucket.ConvertKey(string(c.Hash()))}
	}
	slices.SortFunc(all, byPosition)
	return slices.CompactFunc(all, func(a, b record) bool { return byPosition(a, b) == 0 })
}

// sweep is one attempt to send records. Neighbouring records go to the same nodes, so they share a
// lookup and a stream.
type sweep struct {
	*Service
	dht      *dht.IpfsDHT
	protocol protocol.ID
	// Addresses with certificates are most of a record. Nodes keep one list of addresses for each
	// provider, so only the first record of a stream has them.
	full, brief []*dhtpb.Message_Peer

	slots   chan struct{}
	running sync.WaitGroup

	mu     sync.Mutex
	failed []record
}

// newSweep returns nil while the node knows no outside node, or has no address for one. Without a
// public bootstrapper, it falls back on the DHT of the local network.
func (s *Service) newSweep() *sweep {
	w := &sweep{Service: s, dht: s.o.Node.DHT.WAN, protocol: amino.ProtocolID,
		slots: make(chan struct{}, maxLookups)}
	if !w.hasOutsider() && !s.hasPublicBootstrapper() {
		w.dht, w.protocol = s.o.Node.DHT.LAN, dht.DefaultPrefix+dual.LanExtension+"/kad/1.0.0"
	}
	addrs := w.dht.FilteredAddrs()
	if len(addrs) == 0 || !w.hasOutsider() {
		return nil
	}
	w.full = dhtpb.RawPeerInfosToPBPeers([]peer.AddrInfo{{ID: s.o.Node.Identity, Addrs: addrs}})
	if plain := slices.DeleteFunc(slices.Clone(addrs), reach.HasCertificate); len(plain) > 0 {
		addrs = plain
	}
	w.brief = dhtpb.RawPeerInfosToPBPeers([]peer.AddrInfo{{ID: s.o.Node.Identity, Addrs: addrs}})
	return w
}

func (s *Service) hasPublicBootstrapper() bool {
	conf, err := s.o.Node.Repo.Config()
	return err != nil || slices.ContainsFunc(conf.Bootstrap, func(text string) bool {
		addr, err := ma.NewMultiaddr(text)
		return err != nil || manet.IsPublicAddr(addr) // the text may be "auto"
	})
}

func (s *sweep) hasOutsider() bool {
	return slices.ContainsFunc(s.dht.RoutingTable().ListPeers(), s.isOutsider)
}

// isOutsider reports whether a node counts as the network. A private network may have no other DHT
// servers than the members.
func (s *Service) isOutsider(id peer.ID) bool {
	return !s.o.Public || !ipfs.IsMember(s.o.Node, id)
}

// run sends sorted records, and returns the ones that no outside node has accepted.
func (s *sweep) run(ctx context.Context, records []record) []record {
	s.start(ctx, records)
	s.running.Wait()
	slices.SortFunc(s.failed, byPosition)
	return s.failed
}

// start looks up the middle record, sends its neighbours too, and starts on both remainders.
func (s *sweep) start(ctx context.Context, records []record) {
	if len(records) == 0 {
		return
	}
	s.running.Go(func() {
		s.slots <- struct{}{}
		defer func() { <-s.slots }()
		limited, cancel := context.WithTimeout(ctx, sendTimeout)
		defer cancel()
		middle := len(records) / 2
		nodes, err := s.dht.GetClosestPeers(limited, string(records[middle].block.Hash()))
		if err != nil || !slices.ContainsFunc(nodes, s.isOutsider) {
			s.fail(records)
			return
		}
		from, to := neighbours(records, middle, nodes)
		s.start(ctx, records[:from])
		s.start(ctx, records[to:])
		if !s.send(limited, nodes, records[from:to]) {
			s.fail(records[from:to])
		}
	})
}

func (s *sweep) fail(records []record) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.failed = append(s.failed, records...)
}

// neighbours returns the range of records around one that the result of its lookup serves too. They
// share a longer prefix with that record than the farthest node does, so the lookup has found all
// their nearest nodes. A short result is the whole network.
func neighbours(records []record, middle int, nodes []peer.ID) (from, to int) {
	at, prefix := records[middle].at, 0
	if len(nodes) >= amino.DefaultBucketSize {
		prefix = 8 * len(at)
		for _, id := range nodes {
			prefix = min(prefix, kbucket.CommonPrefixLen(at, kbucket.ConvertPeerID(id))+1)
		}
	}
	near := func(i int) bool { return kbucket.CommonPrefixLen(at, records[i].at) >= prefix }
	from, to = middle, middle+1
	for from > 0 && middle-from < maxRecordsPerStream/2 && near(from-1) {
		from--
	}
	for to < len(records) && to-from < maxRecordsPerStream && near(to) {
		to++
	}
	return from, to
}

// send sends records to some nodes, and reports whether an outside node has accepted them.
func (s *sweep) send(ctx context.Context, nodes []peer.ID, records []record) bool {
	var messages bytes.Buffer
	blocks := make([]cid.Cid, len(records))
	for i, r := range records {
		blocks[i] = r.block
		m := dhtpb.NewMessage(dhtpb.Message_ADD_PROVIDER, r.block.Hash(), 0)
		if m.ProviderPeers = s.brief; i == 0 {
			m.ProviderPeers = s.full
		}
		if _, err := protodelim.MarshalTo(&messages, m); err != nil {
			return false
		}
	}
	noted := sync.OnceFunc(func() { // if this fails, a review repeats the announcement
		_ = ipfs.NoteAnnounced(ctx, s.o.Node, blocks)
	})
	return slices.Contains(syncs.Parallel(nodes, func(id peer.ID) bool {
		accepted := s.write(ctx, id, messages.Bytes()) == nil && s.isOutsider(id)
		if accepted {
			noted()
		}
		return accepted
	}), true)
}

// write sends messages on a new stream. The protocol has no reply to them, but a node closes the
// stream once it has handled them all, and resets it after a failure.
func (s *sweep) write(ctx context.Context, to peer.ID, messages []byte) error {
	stream, err := s.dht.Host().NewStream(ctx, to, s.protocol)
	if err != nil {
		return err
	}
	defer context.AfterFunc(ctx, func() { _ = stream.Reset() })()
	defer stream.Close()
	_, err = stream.Write(messages)
	if err = errors.Join(err, stream.CloseWrite()); err == nil {
		_, err = io.Copy(io.Discard, stream)
	}
	return err
}
