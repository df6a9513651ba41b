package members

import (
	"context"
	"testing"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/libp2p/go-libp2p/core/protocol"
)

// listen serves calls until stop or the end of the test.
func listen(t *testing.T, s *service) (stop func()) {
	t.Helper()
	stop, err := s.listen()
	t.Cleanup(stop)
	if err != nil {
		t.Fatal(err)
	}
	return stop
}

func TestServiceAnswersOverTheNetwork(t *testing.T) {
	for name, lacks := range map[string]protocol.ID{
		"kept stream": gorpcProtocol, "release 0.4": serviceProtocol,
	} {
		t.Run(name, func(t *testing.T) {
			server, caller := newHost(t), newHost(t)
			running := make(chan struct{})
			stop := listen(t, newService(server, handlers{
				hello: func(_ context.Context, from peer.ID, in Hello) (Hello, error) {
					return Hello{Name: "one to " + in.Name, Node: from, Members: []peer.ID{server.ID()}}, nil
				},
				join: func(ctx context.Context, _ peer.ID, _ JoinRequest) (JoinReply, error) {
					close(running)
					<-ctx.Done()
					return JoinReply{}, ctx.Err()
				},
			}))
			server.RemoveStreamHandler(lacks)
			caller.Peerstore().AddAddrs(server.ID(), server.Addrs(), greetingTTL)
			client := newService(caller, handlers{})
			defer client.endpoint.Close()
			greet := func() (Hello, error) {
				return client.hello.Call(t.Context(), server.ID(), Hello{Name: "two", Node: caller.ID()})
			}
			if hello, err := greet(); err != nil || hello.Name != "one to two" ||
				hello.Node != caller.ID() || len(hello.Members) != 1 {
				t.Errorf("greeted by %+v, %v", hello, err)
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
			if _, err := greet(); err == nil {
				t.Error("a closed service still answers")
			}
		})
	}
}
