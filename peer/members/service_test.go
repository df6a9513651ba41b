package members

import (
	"context"
	"testing"

	"github.com/libp2p/go-libp2p/core/peer"
)

// listen serves calls until stop or the end of the test.
func listen(t *testing.T, s *service) (stop func()) {
	s.endpoint.Listen()
	t.Cleanup(s.endpoint.Close)
	return s.endpoint.Close
}

func TestServiceRepliesOverTheNetwork(t *testing.T) {
	server, caller := newHost(t), newHost(t)
	running := make(chan struct{})
	stop := listen(t, newService(server, handlers{
		hello: func(_ context.Context, from peer.ID, in Hello) (Hello, error) {
			return Hello{Name: "one to " + in.Name, Node: from, Members: []peer.ID{server.ID()}}, nil
		},
		join: func(ctx context.Context, _ peer.ID, _ JoinRequest) (Refusal, error) {
			close(running)
			<-ctx.Done()
			return Refusal{}, ctx.Err()
		},
	}))
	caller.Peerstore().AddAddrs(server.ID(), server.Addrs(), helloTTL)
	client := newService(caller, handlers{})
	defer client.endpoint.Close()
	sendHello := func() (Hello, error) {
		return client.hello.Call(t.Context(), server.ID(), Hello{Name: "two", Node: caller.ID()})
	}
	if hello, err := sendHello(); err != nil || hello.Name != "one to two" ||
		hello.Node != caller.ID() || len(hello.Members) != 1 {
		t.Errorf("a hello from %+v, %v", hello, err)
	}
	result := make(chan error, 1)
	go func() {
		_, err := client.join.Call(t.Context(), server.ID(), JoinRequest{})
		result <- err
	}()
	<-running
	stop()
	if err := <-result; err == nil {
		t.Error("the call that the closing ended has no error")
	}
	if _, err := sendHello(); err == nil {
		t.Error("a closed service still answers")
	}
}
