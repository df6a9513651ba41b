package members

import (
	"context"
	"testing"

	rpc "github.com/libp2p/go-libp2p-gorpc"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/underlay/underlay/peer/link"
)

func TestServiceAnswersOverTheNetwork(t *testing.T) {
	server, caller := connectedHosts(t)
	running := make(chan struct{})
	s := &service{gate: link.NewGate(),
		hello: func(_ context.Context, from peer.ID, in Hello) (Hello, error) {
			return Hello{Name: "one to " + in.Name, Node: from, Members: []peer.ID{server.ID()}}, nil
		},
		join: func(ctx context.Context, _ peer.ID, _ JoinRequest) (JoinReply, error) {
			close(running)
			<-ctx.Done()
			return JoinReply{}, ctx.Err()
		},
	}
	if err := s.register(server); err != nil {
		t.Fatal(err)
	}
	client := rpc.NewClient(caller, serviceProtocol)
	greet := func() (hello Hello, err error) {
		err = client.CallContext(t.Context(), server.ID(), "Peer", "Hello",
			Hello{Name: "two", Node: caller.ID()}, &hello)
		return hello, err
	}
	if hello, err := greet(); err != nil || hello.Name != "one to two" || hello.Node != caller.ID() ||
		len(hello.Members) != 1 {
		t.Errorf("greeted by %+v, %v", hello, err)
	}
	result := make(chan error, 1)
	go func() {
		result <- client.CallContext(t.Context(), server.ID(), "Peer", "Join", JoinRequest{},
			new(JoinReply))
	}()
	<-running
	s.gate.Close()
	if err := <-result; err == nil {
		t.Error("the call that the closing ended has no error")
	}
	if _, err := greet(); err == nil {
		t.Error("a closed service still answers")
	}
}
