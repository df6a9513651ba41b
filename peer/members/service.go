package members

import (
	"context"
	"fmt"
	"time"

	"github.com/ipfs-cluster/ipfs-cluster/api"
	rpc "github.com/libp2p/go-libp2p-gorpc"
	"github.com/libp2p/go-libp2p/core/host"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/underlay/underlay/consensus/capability"
	"github.com/underlay/underlay/peer/link"
	"github.com/underlay/underlay/peer/pins/replication"
)

// serviceProtocol carries greetings, and the requests to join and to be removed.
const serviceProtocol = "/underlay/peer/1"

// Hello is a greeting. Peers exchange it when they connect, and every two seconds.
type Hello struct {
	Name      string
	Version   string
	Process   string          // differs from start to start
	Node      peer.ID         // identity of the embedded node
	NodeAddrs []api.Multiaddr // where that node listens
	HasState  bool            // it has the data of a cluster
	HasLeader bool            // it knows that cluster's leader
	Members   []peer.ID       // of that cluster
	Genesis   []peer.ID       // its vote for the first members, see package genesis

	Capacity Capacity  `codec:"Standing"`
	Time     time.Time // by the sender's clock
	Pins     uint64    // number of pins in that cluster
	Vacant   bool      // that cluster is empty, and has no other member
	// Addrs are the addresses of the sender, and of the peers that it knows, on the private network.
	Addrs []api.Multiaddr
	Twin  *Twin // a twin of the receiver, if one is known
	// OnlyJoins says that the sender is never among the first members.
	OnlyJoins bool

	Capability capability.Number
	// Privacy is always true. Release 0.4 recognizes upgraded members by it and by Capacity.Size.
	Privacy bool
}

// Life identifies a process among those with the same identity.
type Life struct {
	Process string
	Started time.Time // by its own clock
	Age     time.Duration
	// Capability is as in the greeting, but belongs to one connection.
	Capability capability.Number
}

// startTime returns the start time on this machine's clock, if possible.
func (l Life) startTime() time.Time {
	if l.Age == 0 {
		return l.Started
	}
	return time.Now().Add(-l.Age)
}

// JoinRequest asks to make the caller a member. The connection identifies the caller.
type JoinRequest struct {
	Name    string
	Version string
	Addrs   []api.Multiaddr // for the other peers
	Slot    string          // see member
	Machine string
	// These decide about its vote.
	Tags   map[string]string
	Edge   bool
	Voters int
	Copies *replication.Copies // see member
}

// Refusal says why a member refuses a request. The zero value means that it does not.
type Refusal struct {
	Refused string // the reason
	Twin    bool   // the caller is a copy of another peer; otherwise an operator has removed it
}

// JoinReply answers a JoinRequest. Without a refusal, the caller is a member now.
type JoinReply struct {
	Refusal
	Members []peer.ID // read only by release 0.4
}

// RetireRequest asks to remove the caller from the cluster, because its consensus data is damaged.
// The connection identifies the caller, so no peer can ask this for another.
type RetireRequest struct {
	Successor peer.ID // the caller's next identity, which gets its pins
}

// service answers the calls of other peers.
type service struct {
	gate  *link.Gate
	life  Life
	hello func(context.Context, peer.ID, Hello) (Hello, error)
	join  func(context.Context, peer.ID, JoinRequest) (JoinReply, error)
	leave func(context.Context, peer.ID, RetireRequest) (Refusal, error)
}

// Hello answers a greeting with this peer's own.
func (s *service) Hello(ctx context.Context, in Hello, out *Hello) error {
	return s.gate.Run(ctx, func(ctx context.Context) (err error) {
		caller, _ := rpc.GetRequestSender(ctx) // empty for this process itself
		*out, err = s.hello(ctx, caller, in)
		return err
	})
}

// Life identifies this process.
func (s *service) Life(ctx context.Context, _ struct{}, out *Life) error {
	return s.gate.Run(ctx, func(context.Context) error {
		*out = s.life
		out.Age = time.Since(s.life.Started)
		return nil
	})
}

// Join makes the caller a member of this peer's cluster.
func (s *service) Join(ctx context.Context, in JoinRequest, out *JoinReply) error {
	return forCaller(ctx, s.gate, s.join, in, out)
}

// Retire removes the caller from this peer's cluster.
func (s *service) Retire(ctx context.Context, in RetireRequest, out *Refusal) error {
	return forCaller(ctx, s.gate, s.leave, in, out)
}

// forCaller handles a request that concerns the peer at the other end of the connection.
func forCaller[Q, A any](ctx context.Context, gate *link.Gate,
	handle func(context.Context, peer.ID, Q) (A, error), in Q, out *A) error {
	return gate.Run(ctx, func(ctx context.Context) error {
		caller, err := rpc.GetRequestSender(ctx)
		if err != nil {
			return fmt.Errorf("identify the calling peer: %w", err)
		}
		*out, err = handle(ctx, caller, in)
		return err
	})
}

// call calls a method of another peer's service.
func call[A any](ctx context.Context, h host.Host, id peer.ID, method string,
	in any) (none A, err error) {
	out := new(A) // the client may still write to it after an error
	if err := rpc.NewClient(h, serviceProtocol).CallContext(ctx, id, "Peer", method, in,
		out); err != nil {
		return none, err
	}
	return *out, nil
}

// register registers the RPC service on h.
func (s *service) register(h host.Host) error {
	if err := rpc.NewServer(h, serviceProtocol).RegisterName("Peer", s); err != nil {
		return fmt.Errorf("register peer service: %w", err)
	}
	return nil
}
