package members

import (
	"context"
	"fmt"
	"time"

	rpc "github.com/libp2p/go-libp2p-gorpc"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/underlay/underlay/consensus/capability"
	"github.com/underlay/underlay/peer/link"
)

// Only peers of release 0.4 and earlier need this file. Delete it with the support for 0.4.

// shortReplyPeriod is how long this peer answers a rejected process with a minimal Hello, before it
// returns the rejection as an error. Releases up to 0.4 log a failed greeting only after a
// successful one, so their log would otherwise never show the rejection.
const shortReplyPeriod = 2 * time.Second

// replyToRejected answers a rejected peer's greeting: with a minimal Hello during shortReplyPeriod,
// and afterwards with the reason for the rejection.
func (p *Membership) replyToRejected(id peer.ID, reason error) (Hello, error) {
	var firstCall time.Time
	p.contacts.update(id, func(c *contact) {
		if c.rejection.firstCall.IsZero() {
			c.rejection.firstCall = time.Now()
		}
		firstCall = c.rejection.firstCall
	})
	if time.Since(firstCall) > shortReplyPeriod {
		return Hello{}, reason
	}
	// With HasState set, the rejected peer does not try to found a cluster with this peer.
	return Hello{Name: p.o.Name, Version: p.o.Version, Process: p.life.Process,
		Node: p.o.Node.Identity, HasState: true, Time: time.Now()}, nil
}

// capabilityOf returns the capability of the process that has sent the given Life. A process of
// release 0.4 or earlier omits it from its Life, so known is false until that process has sent a
// greeting.
func (c contact) capabilityOf(life Life) (_ capability.Number, known bool) {
	switch {
	case life.Capability != capability.Unknown:
		return life.Capability, true
	case life.Process == c.rejection.process:
		return capability.Unknown, true
	}
	return c.capability(), life.Process == c.Process
}

// Releases up to 0.4 make the calls of service.go with gorpc, each on a stream of its own.
const (
	gorpcProtocol = "/underlay/peer/1"
	gorpcName     = "Peer"
)

func (s *service) fallBackToGorpc() {
	s.hello.FallBackToGorpc(gorpcProtocol, gorpcName, "Hello")
	s.life.FallBackToGorpc(gorpcProtocol, gorpcName, "Life")
	s.join.FallBackToGorpc(gorpcProtocol, gorpcName, "Join")
	s.retire.FallBackToGorpc(gorpcProtocol, gorpcName, "Retire")
}

// serveGorpc serves the calls of older peers. stop cancels the running calls and waits for them.
func (s *service) serveGorpc() (stop func(), err error) {
	old := &gorpcService{s.handlers, link.NewGate()}
	if err = rpc.NewServer(s.host, gorpcProtocol).RegisterName(gorpcName, old); err != nil {
		err = fmt.Errorf("register peer service: %w", err)
	}
	return func() {
		s.host.RemoveStreamHandler(gorpcProtocol)
		old.gate.Close()
	}, err
}

// gorpcService gives the handlers the signatures that gorpc requires.
type gorpcService struct {
	handlers handlers
	gate     *link.Gate
}

// Hello receives a greeting over gorpc, and returns this peer's greeting.
func (s *gorpcService) Hello(ctx context.Context, in Hello, out *Hello) error {
	return serveCall(ctx, s.gate, s.handlers.hello, in, out)
}

// Life tells a gorpc caller which process this is.
func (s *gorpcService) Life(ctx context.Context, in struct{}, out *Life) error {
	return serveCall(ctx, s.gate, s.handlers.life, in, out)
}

// Join handles a request to join the cluster that arrives over gorpc.
func (s *gorpcService) Join(ctx context.Context, in JoinRequest, out *JoinReply) error {
	return serveCall(ctx, s.gate, s.handlers.join, in, out)
}

// Retire handles a RetireRequest that arrives over gorpc.
func (s *gorpcService) Retire(ctx context.Context, in RetireRequest, out *Refusal) error {
	return serveCall(ctx, s.gate, s.handlers.retire, in, out)
}

func serveCall[Q, A any](ctx context.Context, gate *link.Gate,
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
