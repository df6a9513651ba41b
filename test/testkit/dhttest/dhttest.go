// Package dhttest has a DHT server on loopback that sends empty and malformed replies.
package dhttest

import (
	"bufio"
	"bytes"
	"encoding/binary"
	"sync/atomic"
	"testing"
	"time"

	"github.com/libp2p/go-libp2p"
	dht "github.com/libp2p/go-libp2p-kad-dht"
	"github.com/libp2p/go-libp2p-kad-dht/dual"
	dhtpb "github.com/libp2p/go-libp2p-kad-dht/pb"
	recordpb "github.com/libp2p/go-libp2p-record/pb"
	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/peer"
	"google.golang.org/protobuf/encoding/protodelim"

	"github.com/underlay/underlay/test/testkit"
)

// EachBadReply calls request in one subtest for each bad reply. Meanwhile client, a node's DHT of
// the local network, knows a server that sends this reply to all requests of one kind. The subtest
// fails if no such request arrives.
func EachBadReply(t *testing.T, client *dht.IpfsDHT, kind dhtpb.Message_MessageType,
	request func(t *testing.T, server peer.ID)) {
	for name, bad := range badReplies() {
		t.Run(name, func(t *testing.T) {
			s := &server{kind: kind, bad: bad}
			request(t, s.start(t, client))
			testkit.Eventually(t, time.Minute, "the server has got the request", s.replied.Load)
		})
	}
}

// reply returns the bytes that the server sends for a request on a connection.
type reply func(*dhtpb.Message, network.Conn) []byte

func badReplies() map[string]reply {
	fixed := func(raw ...byte) reply {
		return func(*dhtpb.Message, network.Conn) []byte { return raw }
	}
	withValue := func(value []byte) reply {
		return func(m *dhtpb.Message, _ network.Conn) []byte {
			return encode(&dhtpb.Message{Type: m.Type, Record: &recordpb.Record{Key: m.Key, Value: value}})
		}
	}
	return map[string]reply{
		"nothing":         fixed(),
		"empty message":   fixed(0),
		"two messages":    fixed(0, 0),
		"truncated":       fixed(100, 8),
		"no protobuf":     fixed(3, 255, 255, 255),
		"huge length":     fixed(binary.AppendUvarint(nil, 1<<62)...),
		"unknown type":    fixed(encode(&dhtpb.Message{Type: 99})...),
		"empty record":    fixed(encode(&dhtpb.Message{Record: new(recordpb.Record)})...),
		"empty value":     withValue(nil),
		"malformed value": withValue([]byte("no record of a name")),
		"empty peers":     fixed(withPeers(0, new(dhtpb.Message_Peer))...),
		"malformed IDs": func(m *dhtpb.Message, c network.Conn) []byte {
			own := [][]byte{c.LocalMultiaddr().Bytes()}
			return withPeers(m.Type, &dhtpb.Message_Peer{Addrs: own},
				&dhtpb.Message_Peer{Id: []byte{255}, Addrs: own, Connection: 99})
		},
		"malformed addresses": func(m *dhtpb.Message, c network.Conn) []byte {
			bad := [][]byte{nil, {255}, c.LocalMultiaddr().Bytes()[:3]}
			return withPeers(m.Type, &dhtpb.Message_Peer{Id: []byte(c.RemotePeer()), Addrs: bad},
				&dhtpb.Message_Peer{Id: m.Key, Addrs: bad})
		},
	}
}

// withPeers returns a message that lists peers. Its key is padding, because the client rejects a
// message that is too short for its number of peers.
func withPeers(kind dhtpb.Message_MessageType, peers ...*dhtpb.Message_Peer) []byte {
	return encode(&dhtpb.Message{Type: kind, Key: make([]byte, 500), CloserPeers: peers,
		ProviderPeers: peers})
}

func encode(m *dhtpb.Message) []byte {
	var raw bytes.Buffer
	_, _ = protodelim.MarshalTo(&raw, m) // writing to memory cannot fail
	return raw.Bytes()
}

// server echoes the requests of other kinds, like a server without records and neighbours.
type server struct {
	kind dhtpb.Message_MessageType
	bad  reply

	admitted, replied atomic.Bool
}

// start serves until the test ends. It returns once the server is in the client's routing table.
func (s *server) start(t *testing.T, client *dht.IpfsDHT) peer.ID {
	h, err := libp2p.New(libp2p.ListenAddrStrings("/ip4/127.0.0.1/tcp/0"), libp2p.DisableMetrics())
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		_ = h.Close()
		client.RoutingTable().RemovePeer(h.ID())
	})
	h.SetStreamHandler(dht.DefaultPrefix+dual.LanExtension+"/kad/1.0.0", s.serve)
	awaitAdmission(t, client, peer.AddrInfo{ID: h.ID(), Addrs: h.Addrs()})
	s.admitted.Store(true)
	return h.ID()
}

// reconnectAfter is how long a connection may take to get the server into the routing table.
const reconnectAfter = 3 * time.Second

// awaitAdmission connects until a server is in the client's routing table. The DHT considers a peer
// only after an identify message, and the first one of a new host may lack the DHT's protocol.
func awaitAdmission(t *testing.T, client *dht.IpfsDHT, server peer.AddrInfo) {
	var connected time.Time
	testkit.Eventually(t, time.Minute, "the server is in the routing table", func() bool {
		if client.RoutingTable().Find(server.ID) != "" {
			return true
		}
		if time.Since(connected) > reconnectAfter {
			testkit.Must(t, client.Host().Network().ClosePeer(server.ID))
			testkit.Must(t, client.Host().Connect(t.Context(), server))
			connected = time.Now()
		}
		return false
	})
}

func (s *server) serve(stream network.Stream) {
	defer stream.Close()
	requests := bufio.NewReader(stream)
	for m := new(dhtpb.Message); protodelim.UnmarshalFrom(requests, m) == nil; {
		if m.Type == s.kind && s.admitted.Load() {
			_, _ = stream.Write(s.bad(m, stream.Conn())) // the client may have left
			s.replied.Store(true)
			return
		}
		_, _ = stream.Write(encode(m)) // after a failure the next read fails too
	}
}
