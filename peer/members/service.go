package members

import (
	"context"
	"time"

	"github.com/ipfs-cluster/ipfs-cluster/api"
	"github.com/libp2p/go-libp2p/core/host"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/consensus/capability"
	"github.com/underlay/underlay/internal/kept"
	"github.com/underlay/underlay/peer/pins/replication"
)

// This file defines the calls between peers. They are a protocol between releases: add fields, but
// change none. Even the rare calls use kept streams, because only members may ask questions.

const serviceProtocol = "/underlay/peer/2"

// Hello is a greeting. Peers exchange it when they connect, and every two seconds.
type Hello struct {
	Name      string
	Version   string
	Process   string          // a random name for this run of the peer
	Node      peer.ID         // the ID of the sender's node
	NodeAddrs []api.Multiaddr // where that node listens
	HasState  bool            // the sender has the data of a cluster
	HasLeader bool            // the sender knows a leader
	Members   []peer.ID       // the members of the sender's cluster
	Genesis   []peer.ID       // the sender's vote for the first members, see package genesis

	Capacity Capacity  `codec:"Standing"`
	Time     time.Time // by the sender's clock
	Pins     uint64    // the number of pins in the sender's cluster
	Vacant   bool      // the sender's cluster is empty, and has no other member
	// Addrs are the addresses of the sender, and of the peers that it knows, on the private network.
	Addrs []api.Multiaddr
	Twin  *Twin // a twin of the receiver, if one is known
	// OnlyJoins says that the sender is never among the first members.
	OnlyJoins bool

	Capability capability.Number
	// Privacy is always true. Peers of release 0.4 treat a greeting without it as one of 0.3.
	Privacy bool
}

// Life identifies one process of a peer, and so tells twins apart.
type Life struct {
	Process string        // a random name for this run of the peer
	Started time.Time     // by the process's own clock
	Age     time.Duration // how long the process had run when it answered
	// Capability identifies the release of the process.
	Capability capability.Number
}

// report answers the call that asks which process this is.
func (l Life) report(context.Context, peer.ID, struct{}) (Life, error) {
	l.Age = time.Since(l.Started)
	return l, nil
}

// startTime returns when the process started, by this machine's clock if the Life has an Age.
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
	Addrs   []api.Multiaddr // where the other peers can reach the caller
	// The other fields go into the caller's record, see member.
	Slot    string
	Machine string
	Tags    map[string]string
	Edge    bool
	Voters  int
	Copies  *replication.Copies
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

// handlers serve the calls of other peers. Each gets the ID of the calling peer.
type handlers struct {
	hello  func(context.Context, peer.ID, Hello) (Hello, error)
	life   func(context.Context, peer.ID, struct{}) (Life, error)
	join   func(context.Context, peer.ID, JoinRequest) (JoinReply, error)
	retire func(context.Context, peer.ID, RetireRequest) (Refusal, error)
}

// service makes calls to other peers through one host. After listen it serves their calls too.
type service struct {
	host     host.Host
	handlers handlers
	endpoint *kept.Endpoint

	hello  *kept.Method[Hello, Hello]
	life   *kept.Method[struct{}, Life]
	join   *kept.Method[JoinRequest, JoinReply]
	retire *kept.Method[RetireRequest, Refusal]
}

// newService returns a service whose handlers act for the operator, because every caller knows the
// cluster's secret. The caller must close the endpoint, or call the result of listen.
func newService(h host.Host, on handlers) *service {
	e := kept.NewEndpoint(consensus.AsOperator(context.Background()), h, serviceProtocol)
	s := &service{
		host: h, handlers: on, endpoint: e,
		hello:  kept.NewMethod(e, "hello", kept.JSON[Hello](), kept.JSON[Hello](), on.hello),
		life:   kept.NewMethod(e, "life", kept.Empty(), kept.JSON[Life](), on.life),
		join:   kept.NewMethod(e, "join", kept.JSON[JoinRequest](), kept.JSON[JoinReply](), on.join),
		retire: kept.NewMethod(e, "retire", kept.JSON[RetireRequest](), kept.JSON[Refusal](), on.retire),
	}
	s.fallBackToGorpc()
	return s
}

// listen starts serving. stop cancels the running calls and waits for them; it must be called even
// after an error.
func (s *service) listen() (stop func(), err error) {
	s.endpoint.Listen()
	stopGorpc, err := s.serveGorpc()
	return func() {
		stopGorpc()
		s.endpoint.Close()
	}, err
}

// askLife asks a peer which process it is, on a new stream of h.
func askLife(ctx context.Context, h host.Host, id peer.ID) (Life, error) {
	s := newService(h, handlers{})
	defer s.endpoint.Close()
	return s.life.Call(ctx, id, struct{}{})
}
