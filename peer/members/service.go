package members

import (
	"context"
	"time"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"
	"github.com/libp2p/go-libp2p/core/host"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/consensus/authz"
	"github.com/underlay/underlay/consensus/capability"
	"github.com/underlay/underlay/internal/streamrpc"
	"github.com/underlay/underlay/peer/members/topology"
	"github.com/underlay/underlay/peer/pins/replication"
)

// This file defines the calls between peers. They are a protocol between releases: add fields, but
// change none. All of them use the streams of package streamrpc. The HTTP calls of package link
// would not do: they serve only members, and a peer that asks to join is not a member yet.

const serviceProtocol = "/underlay/peer/2"

// Hello tells another peer the sender's state. Peers exchange it when they connect, and every two
// seconds.
type Hello struct {
	Name    string `json:"Name"`
	Version string `json:"Version"`
	// Process is a random name that the sender chooses at each start.
	Process string  `json:"Process"`
	Node    peer.ID `json:"Node"` // the ID of the sender's node
	// NodeAddrs are the listen addresses of the sender's node.
	NodeAddrs []clusterapi.Multiaddr `json:"NodeAddrs"`
	HasState  bool                   `json:"HasState"`  // the sender has the data of a cluster
	HasLeader bool                   `json:"HasLeader"` // the sender knows a leader
	Members   []peer.ID              `json:"Members"`   // the members of the sender's cluster
	// Genesis is the sender's vote for the first members, see package genesis.
	Genesis []peer.ID `json:"Genesis"`

	Capacity Capacity `json:"Capacity"`
	// Time is when the hello was made, by the sender's clock.
	Time   time.Time `json:"Time"`
	Pins   uint64    `json:"Pins"`   // the number of pins in the sender's cluster
	Vacant bool      `json:"Vacant"` // the sender's cluster is empty, and has no other member
	// Addrs are the addresses on the private network of the sender, and of the peers that the
	// receiver does not reach.
	Addrs []clusterapi.Multiaddr `json:"Addrs"`
	// Observed says where the sender sees the receiver.
	Observed Observation `json:"Observed,omitzero"`
	// Clone tells the receiver that another process has the receiver's ID. It is nil if the sender
	// knows of no such process.
	Clone *CloneNotice `json:"Twin"`
	// OnlyJoins says that the sender is never among the first members.
	OnlyJoins bool `json:"OnlyJoins"`
	// UnannouncedAddrs are further addresses of the sender's node, for members only.
	UnannouncedAddrs []clusterapi.Multiaddr `json:"UnannouncedAddrs,omitempty"`

	// Links has the sender's link to each of its Members, in their order.
	Links []topology.Link `json:"Links,omitempty"`
	// UnfitReason is the reason why the sender should not lead now.
	UnfitReason string `json:"Unfit,omitempty"`
	// Sick lists the sender's volumes that do not work, and SyncTime is the speed of its log, see
	// [consensus.Leadership.SyncTime].
	Sick     []api.SickVolume `json:"Sick,omitempty"`
	SyncTime time.Duration    `json:"SyncTime,omitempty"`
	// Private says that the sender's node stays out of the public IPFS network.
	Private bool `json:"Private,omitempty"`

	Capability capability.Number `json:"Capability"`
}

// ProcessInfo identifies one process of a peer, and so tells clones apart.
type ProcessInfo struct {
	// Process is a random name that the peer chooses at each start.
	Process string `json:"Process"`
	// Started is when the process started, by its own machine's clock.
	Started time.Time     `json:"Started"`
	Age     time.Duration `json:"Age"` // how long the process had run when it replied
	// Capability identifies the release of the process.
	Capability capability.Number `json:"Capability"`
}

// report handles the call "life": it returns this process's ProcessInfo with its current Age.
func (p ProcessInfo) report(context.Context, peer.ID, struct{}) (ProcessInfo, error) {
	p.Age = time.Since(p.Started)
	return p, nil
}

// startTime returns when the process started. It subtracts Age from this machine's clock, because
// the two clocks may differ. Without an Age it returns Started.
func (p ProcessInfo) startTime() time.Time {
	if p.Age == 0 {
		return p.Started
	}
	return time.Now().Add(-p.Age)
}

// JoinRequest asks to make the caller a member. The connection identifies the caller.
type JoinRequest struct {
	Name    string                 `json:"Name"`
	Version string                 `json:"Version"`
	Addrs   []clusterapi.Multiaddr `json:"Addrs"` // where the other peers can reach the caller
	// Slot and the fields below it are copied into the caller's record in the address book.
	Slot    string              `json:"Slot"`
	Machine string              `json:"Machine"`
	Tags    map[string]string   `json:"Tags"`
	Edge    bool                `json:"Edge"`
	Voters  int                 `json:"Voters"`
	Copies  *replication.Copies `json:"Copies"`
}

// Refusal says why a member refuses a request. The zero value means that it does not.
type Refusal struct {
	// Refused is the reason for the refusal, or empty if the request is accepted.
	Refused string `json:"Refused"`
	// Clone is set if the caller is refused as a copy of another peer. A refusal without Clone means
	// that an operator has removed the caller.
	Clone bool `json:"Twin"`
}

// RetireRequest asks to remove the caller from the cluster, because its consensus data is damaged.
// The connection identifies the caller, so no peer can ask this for another.
type RetireRequest struct {
	Successor peer.ID `json:"Successor"` // the caller's next identity, which gets its pins
}

// handlers serve the calls of other peers. Each gets the ID of the calling peer.
type handlers struct {
	hello   func(context.Context, peer.ID, Hello) (Hello, error)
	process func(context.Context, peer.ID, struct{}) (ProcessInfo, error)
	join    func(context.Context, peer.ID, JoinRequest) (Refusal, error)
	retire  func(context.Context, peer.ID, RetireRequest) (Refusal, error)
}

// service makes calls to other peers through one host. It serves their calls while its endpoint
// listens.
type service struct {
	endpoint *streamrpc.Endpoint

	hello   *streamrpc.Method[Hello, Hello]
	process *streamrpc.Method[struct{}, ProcessInfo]
	join    *streamrpc.Method[JoinRequest, Refusal]
	retire  *streamrpc.Method[RetireRequest, Refusal]
}

// newService returns a service whose handlers run with the operator's rights, because every caller
// knows the cluster's secret. To release it, close its endpoint.
func newService(h host.Host, on handlers) *service {
	e := streamrpc.NewEndpoint(authz.AsOperator(context.Background()), h, serviceProtocol)
	return &service{
		endpoint: e,
		hello: streamrpc.NewMethod(e, "hello", streamrpc.JSON[Hello](), streamrpc.JSON[Hello](),
			on.hello),
		process: streamrpc.NewMethod(e, "life", streamrpc.Empty(), streamrpc.JSON[ProcessInfo](),
			on.process),
		join: streamrpc.NewMethod(e, "join", streamrpc.JSON[JoinRequest](), streamrpc.JSON[Refusal](),
			on.join),
		retire: streamrpc.NewMethod(e, "retire", streamrpc.JSON[RetireRequest](),
			streamrpc.JSON[Refusal](), on.retire),
	}
}

// fetchProcessInfo asks a peer which process it is, on a new stream of h.
func fetchProcessInfo(ctx context.Context, h host.Host, id peer.ID) (ProcessInfo, error) {
	s := newService(h, handlers{})
	defer s.endpoint.Close()
	return s.process.Call(ctx, id, struct{}{})
}
