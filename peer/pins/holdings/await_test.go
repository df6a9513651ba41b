package holdings

import (
	"context"
	"errors"
	"io"
	"log/slog"
	"testing"
	"testing/synctest"
	"time"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"
	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/peer"
	"golang.org/x/sync/errgroup"

	"github.com/underlay/underlay/internal/streamrpc"
	"github.com/underlay/underlay/peer/ipfs/blocks"
	"github.com/underlay/underlay/peer/pins/reconcile"
	"github.com/underlay/underlay/test/testkit"
	"github.com/underlay/underlay/test/testkit/sim"
)

// awaiting is a peer that serves awaits with a function.
type awaiting struct {
	settled
	reply func(context.Context, reconcile.AwaitRequest) (reconcile.AwaitReply, error)
}

func (a awaiting) Await(ctx context.Context,
	r reconcile.AwaitRequest) (reconcile.AwaitReply, error) {
	return a.reply(ctx, r)
}

// awaitPair connects a client with a server that handles awaits with the function reply.
func awaitPair(t *testing.T, reply func(context.Context, reconcile.AwaitRequest) (
	reconcile.AwaitReply, error)) (client, server *Holdings, id peer.ID) {
	t.Helper()
	client, server = connect(t, awaiting{reply: reply}, slog.DiscardHandler)
	return client, server, server.o.Host.ID()
}

func someCID(t testing.TB) clusterapi.Cid {
	t.Helper()
	root, _, _ := testkit.Tree(t, "awaited")
	return clusterapi.NewCid(root.Cid())
}

func TestAwaitsReturnIndependently(t *testing.T) {
	release := make(chan struct{})
	client, _, id := awaitPair(t, func(_ context.Context, r reconcile.AwaitRequest) (
		reconcile.AwaitReply, error) {
		if r.Index == 0 { // the first call returns last
			<-release
			return reconcile.AwaitReply{Blocks: 7}, errors.New("a failure")
		}
		return reconcile.AwaitReply{Held: r.Index%2 == 0, Gone: r.Index%2 == 1}, nil
	})
	c := someCID(t)
	var g errgroup.Group
	g.Go(func() error {
		reply, err := client.Await(t.Context(), id,
			reconcile.AwaitRequest{Cid: c, Timeout: time.Second})
		if want := (reconcile.AwaitReply{Blocks: 7, Error: "a failure"}); reply != want {
			t.Errorf("the reply is %+v, %v", reply, err)
		}
		return err
	})
	var quick errgroup.Group
	for i := 1; i <= 500; i++ {
		quick.Go(func() error {
			reply, err := client.Await(t.Context(), id, reconcile.AwaitRequest{Cid: c, Index: uint64(i),
				Timeout: time.Second})
			if reply.Held != (i%2 == 0) || reply.Gone == reply.Held {
				t.Errorf("reply %d is %+v", i, reply)
			}
			return err
		})
	}
	if err := quick.Wait(); err != nil {
		t.Error(err)
	}
	close(release)
	if err := g.Wait(); err != nil {
		t.Error(err)
	}
}

func TestAwaitsEndWithTheStreamAndGoOnWithTheNext(t *testing.T) {
	waits := make(chan struct{}, 8)
	client, server, id := awaitPair(t, func(ctx context.Context, r reconcile.AwaitRequest) (
		reconcile.AwaitReply, error) {
		if r.Index == 1 {
			return reconcile.AwaitReply{Held: true}, nil
		}
		waits <- struct{}{}
		<-ctx.Done()
		return reconcile.AwaitReply{}, ctx.Err()
	})
	call := func(index uint64) error {
		_, err := client.Await(t.Context(), id, reconcile.AwaitRequest{Cid: someCID(t), Index: index,
			Timeout: 5 * time.Second})
		return err
	}
	result := make(chan error, 1)
	go func() { result <- call(0) }()
	<-waits
	for _, stream := range client.o.Host.Network().ConnsToPeer(id)[0].GetStreams() {
		_ = stream.Reset() // as when the connection is lost
	}
	if err := <-result; !errors.Is(err, streamrpc.ErrLost) {
		t.Errorf("a wait on a lost stream ended with %v", err)
	}
	testkit.Await(t, "a new stream answers", func() bool { return call(1) == nil })

	ctx, cancel := context.WithCancel(t.Context())
	go func() {
		_, err := client.Await(ctx, id,
			reconcile.AwaitRequest{Cid: someCID(t), Timeout: 5 * time.Second})
		result <- err
	}()
	<-waits
	cancel()
	if err := <-result; !errors.Is(err, context.Canceled) {
		t.Errorf("a cancelled wait ended with %v", err)
	}
	go func() { result <- call(0) }()
	<-waits
	_ = server.Close() // it returns nil
	if err := <-result; err == nil {
		t.Error("a wait at a server that closes has no error")
	}
	_ = client.Close()
	if err := call(1); err == nil {
		t.Error("a closed client answers")
	}
}

// A call to a peer that never replies fails after the request's timeout.
func TestAwaitAtASilentPeer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		net := sim.NewTestNetwork(t)
		caller, called := net.TestHost(t), net.TestHost(t)
		called.SetStreamHandler(holdingsProtocol,
			func(s network.Stream) { _, _ = io.Copy(io.Discard, s) })
		client := open(t, caller, settled{}, slog.DiscardHandler)
		began := time.Now()
		_, err := client.Await(t.Context(), called.ID(), reconcile.AwaitRequest{Cid: someCID(t),
			Timeout: time.Millisecond})
		if took := time.Since(began); !errors.Is(err, errNoReply) || took > 3*replyGrace {
			t.Errorf("after %s: %v", took, err)
		}
	})
}

// The wording of an error does not mean "full".
func TestFullOnTheWire(t *testing.T) {
	for _, want := range []reconcile.AwaitReply{{Error: "out of space", Full: true},
		{Error: "ask the source: " + blocks.ErrFull.Error()}} {
		if got, err := awaitReplyCodec().Decode(awaitReplyCodec().Append(nil, want)); got != want {
			t.Errorf("got %+v, %v, want %+v", got, err, want)
		}
	}
}

// connect returns a client and a server on connected hosts.
func connect(t *testing.T, local Local, log slog.Handler) (client, server *Holdings) {
	t.Helper()
	here, there := connectedHosts(t)
	return open(t, here, settled{}, slog.DiscardHandler), open(t, there, local, log)
}
