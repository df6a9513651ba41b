package consensus

import (
	"context"
	"errors"
	"fmt"
	"log/slog"

	rpc "github.com/libp2p/go-libp2p-gorpc"
	"github.com/libp2p/go-libp2p/core/host"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/libp2p/go-libp2p/core/protocol"

	"github.com/underlay/underlay/consensus/pinset"
)

const (
	forwardProtocol = protocol.ID("/underlay/consensus/1")
	forwardService  = "Consensus"
)

// Result codes in the leader's replies. The RPC library carries errors as text, which callers
// should not branch on.
const (
	codeOK        = iota
	codeNotLeader // nothing was changed: ask the leader
	codeUnknown   // something may have been changed
	codeForgotten // the entry's outcome is no longer known
	codeInvalid   // the entry or request is invalid
	codeClosed    // the peer is stopping, nothing was changed
	codeDiskFull  // the leader has no space, nothing was changed
)

// codeError returns a code as an error for logs and traces, nil for codeOK. Do not branch on it.
func codeError(code int) error {
	switch code {
	case codeOK:
		return nil
	case codeNotLeader:
		return errors.New("this peer does not lead")
	case codeForgotten:
		return errors.New("its outcome is forgotten")
	case codeClosed:
		return ErrClosed
	case codeDiskFull:
		return ErrDiskFull
	default:
		return ErrUnknownOutcome
	}
}

// The RPC library requires wire types to be exported or unnamed. These are unnamed, so they stay
// private.
type (
	forwarded = struct {
		Entry []byte
		For   []string // the requests behind the entry, if any: see request.Pack
	}
	proposeReply = struct {
		Code   int
		Index  uint64
		Packed []byte
	}
	indexReply = struct {
		Code  int
		Index uint64
		Term  uint64 // of the leader; members running early releases omit it
	}
	memberReply = struct {
		Code    int
		Message string // for the caller's error, not to branch on
	}
)

// service is the RPC service that a peer offers to the others.
type service struct{ c *Consensus }

// ProposeFor appends an entry to the log.
func (s *service) ProposeFor(ctx context.Context, in forwarded, out *proposeReply) error {
	from, _ := rpc.GetRequestSender(ctx) // there is none without a stream
	w := receive(in.For, s.c.opts.Tracer, "replicate")
	// A bad entry must not reach the log, because it would stop every peer.
	if err := pinset.CheckEntry(in.Entry); err != nil {
		w.end(err)
		s.c.log.LogAttrs(ctx, slog.LevelWarn, "refused a forwarded entry",
			append(w.of.logAttrs(), slog.String("proposer", from.String()), slog.Any("error", err))...)
		out.Code = codeInvalid
		return nil
	}
	*out = s.c.appendTraced(from, in.Entry, w)
	return nil
}

// ReadIndex returns the index that a linearizable read waits for.
func (s *service) ReadIndex(ctx context.Context, _ struct{}, out *indexReply) error {
	from, _ := rpc.GetRequestSender(ctx) // there is none without a stream
	*out = s.c.readIndexAsLeader(from)
	return nil
}

// Stats returns this peer's log position.
func (s *service) Stats(_ context.Context, _ struct{}, out *statsReply) error {
	*out = s.c.ownStats()
	return nil
}

// HasRoom reports whether this peer has enough free space to lead.
func (s *service) HasRoom(_ context.Context, _ struct{}, out *bool) error {
	*out = s.c.disk.hasRoom()
	return nil
}

// AddPeer makes a peer a member.
func (s *service) AddPeer(_ context.Context, id string, out *memberReply) error {
	*out = s.c.changeMemberAsLeader(memberAdd, id)
	return nil
}

// RmPeer removes a member.
func (s *service) RmPeer(_ context.Context, id string, out *memberReply) error {
	*out = s.c.changeMemberAsLeader(memberRemove, id)
	return nil
}

// forwarder calls the leader's service.
type forwarder struct {
	host   host.Host
	client *rpc.Client
}

// newForwarder registers the service on the host. Its methods enter c.gate, because the RPC library
// cannot wait for running calls.
func newForwarder(c *Consensus) (*forwarder, error) {
	server := rpc.NewServer(c.host, forwardProtocol)
	if err := server.RegisterName(forwardService, &service{c: c}); err != nil {
		c.host.RemoveStreamHandler(forwardProtocol)
		return nil, fmt.Errorf("register consensus service: %w", err)
	}
	return &forwarder{host: c.host, client: rpc.NewClient(c.host, forwardProtocol)}, nil
}

func (f *forwarder) close() { f.host.RemoveStreamHandler(forwardProtocol) }

// call invokes a method on a member, usually the leader, until changed closes. reached reports
// whether the member may have received it. The reply must not be used after an error.
func (f *forwarder) call(ctx context.Context, leader peer.ID, changed <-chan struct{},
	method string, args, out any) (reached bool, err error) {
	ctx, cancel := context.WithCancel(ctx)
	watching := make(chan struct{})
	go func() {
		defer close(watching)
		select {
		case <-changed:
			cancel()
		case <-ctx.Done():
		}
	}()
	defer func() {
		cancel()
		<-watching
	}()
	if err := f.host.Connect(ctx, peer.AddrInfo{ID: leader}); err != nil {
		return false, fmt.Errorf("connect to leader %s: %w", leader, err)
	}
	if err := f.client.CallContext(ctx, leader, forwardService, method, args, out); err != nil {
		return true, fmt.Errorf("call %s on leader %s: %w", method, leader, err)
	}
	return true, nil
}

// sendEntry forwards an entry and its requests to the leader.
func (f *forwarder) sendEntry(ctx context.Context, leader peer.ID, changed <-chan struct{},
	entry []byte, of requests) proposeReply {
	out := new(proposeReply)
	reached, err := f.call(ctx, leader, changed, "ProposeFor", forwarded{entry, of.pack()}, out)
	switch {
	case err == nil:
		return *out
	case reached:
		return proposeReply{Code: codeUnknown}
	default:
		return proposeReply{Code: codeNotLeader}
	}
}
