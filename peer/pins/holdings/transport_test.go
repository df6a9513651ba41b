package holdings

import (
	"bytes"
	"context"
	"crypto/rand"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"runtime"
	"syscall"
	"testing"
	"time"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"
	"github.com/libp2p/go-libp2p/core/crypto"
	"github.com/libp2p/go-libp2p/core/host"
	"github.com/libp2p/go-libp2p/core/metrics"
	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/underlay/underlay/peer/link"
	"github.com/underlay/underlay/peer/pins/reconcile"
	"github.com/underlay/underlay/test/testkit"
)

// BenchmarkCall compares the ways in which a member could ask another one: a method and a feed on a
// persistent stream, HTTP/1 on a stream of its own, as link.Calls does, and HTTP/2 on a long
// stream. cpu-µs/op is the processor time of both members.
func BenchmarkCall(b *testing.B) {
	for _, way := range []struct {
		name string
		open func(testing.TB) func(context.Context) error
	}{
		{"method", overMethod}, {"feed", overFeed}, {"http1", overHTTP1}, {"http2", overHTTP2},
	} {
		call := way.open(b)
		b.Run(way.name+"/one", func(b *testing.B) {
			for b.Loop() {
				testkit.Must(b, call(b.Context()))
			}
		})
		b.Run(way.name+"/64", func(b *testing.B) {
			b.SetParallelism(64 / runtime.GOMAXPROCS(0))
			before := processorTime(b)
			b.RunParallel(func(pb *testing.PB) {
				for pb.Next() {
					if err := call(b.Context()); err != nil {
						b.Error(err)
						return
					}
				}
			})
			b.ReportMetric(float64((processorTime(b)-before).Microseconds())/float64(b.N), "cpu-µs/op")
		})
	}
}

// BenchmarkBody sends 16 MiB to another member.
func BenchmarkBody(b *testing.B) {
	body := make([]byte, 16<<20)
	for _, version := range []int{1, 2} {
		post := overHTTP(b, version)
		b.Run(fmt.Sprint("http", version), func(b *testing.B) {
			b.SetBytes(int64(len(body)))
			for b.Loop() {
				testkit.Must(b, post(b.Context(), body))
			}
		})
	}
}

func sampleRequest(t testing.TB) reconcile.AwaitRequest {
	return reconcile.AwaitRequest{Cid: someCID(t), Index: 1000, Timeout: time.Second}
}

func overMethod(t testing.TB) func(context.Context) error {
	here, there := membersOn(t)
	from, q := open(t, here, settled{}, slog.DiscardHandler), sampleRequest(t)
	open(t, there, settled{}, slog.DiscardHandler)
	return func(ctx context.Context) error {
		_, err := from.Await(ctx, there.ID(), q)
		return err
	}
}

func overFeed(t testing.TB) func(context.Context) error {
	here, there := membersOn(t)
	from, pin := open(t, here, settled{}, slog.DiscardHandler), clusterapi.PinCid(someCID(t))
	open(t, there, settled{}, slog.DiscardHandler)
	return func(ctx context.Context) error {
		ctx, cancel := context.WithCancel(ctx)
		defer cancel()
		reply := from.requestReport(ctx, there.ID(),
			reconcile.StatusQuery{Cids: []clusterapi.Cid{pin.Cid}}, nil)
		reply.statusOf(pin)
		return reply.err
	}
}

func overHTTP1(t testing.TB) func(context.Context) error { return callOverHTTP(t, 1) }
func overHTTP2(t testing.TB) func(context.Context) error { return callOverHTTP(t, 2) }

func callOverHTTP(t testing.TB, version int) func(context.Context) error {
	post, q := overHTTP(t, version), awaitRequestCodec().Append(nil, sampleRequest(t))
	return func(ctx context.Context) error { return post(ctx, q) }
}

// membersOn returns two connected hosts of a private network.
func membersOn(t testing.TB) (here, there host.Host) {
	t.Helper()
	var hosts [2]host.Host
	for i := range hosts {
		key, _, err := crypto.GenerateEd25519Key(rand.Reader)
		testkit.Must(t, err)
		if hosts[i], err = link.OpenHost(link.HostOptions{Listen: "127.0.0.1:0", Key: key,
			Secrets:   link.NewSecrets(bytes.Repeat([]byte{1}, 32)),
			Bandwidth: metrics.NewBandwidthCounter()}); err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { hosts[i].Close() })
	}
	here, there = hosts[0], hosts[1]
	if err := here.Connect(t.Context(), peer.AddrInfo{ID: there.ID(),
		Addrs: there.Addrs()}); err != nil {
		t.Fatal(err)
	}
	return here, there
}

// overHTTP returns the function that posts a body to another member.
func overHTTP(t testing.TB, version int) func(context.Context, []byte) error {
	t.Helper()
	here, there := membersOn(t)
	members := func(context.Context) ([]peer.ID, error) {
		return []peer.ID{here.ID(), there.ID()}, nil
	}
	from, to := link.NewCalls(here, members), link.NewCalls(there, members)
	server := &http.Server{Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if _, err := io.Copy(io.Discard, r.Body); err != nil {
			t.Error(err)
		}
		_, _ = w.Write(awaitReplyCodec().Append(nil, reconcile.AwaitReply{Held: true}))
	})}
	transport := from.Transport()
	if version == 2 {
		server.Protocols = new(http.Protocols)
		server.Protocols.SetUnencryptedHTTP2(true)
		transport = &http.Transport{Protocols: server.Protocols,
			DialContext: func(ctx context.Context, _, _ string) (net.Conn, error) {
				stream, err := here.NewStream(ctx, there.ID(), "/underlay/http/1")
				return streamConn{stream}, err
			}}
	}
	done := make(chan error, 1)
	go func() { done <- server.Serve(to) }()
	t.Cleanup(func() {
		server.Close()
		<-done
		from.Close()
	})
	url := "http://" + net.JoinHostPort(there.ID().String(), "80")
	return func(ctx context.Context, body []byte) error {
		req, err := http.NewRequestWithContext(ctx, http.MethodPost, url, bytes.NewReader(body))
		if err != nil {
			return err
		}
		resp, err := transport.RoundTrip(req)
		if err != nil {
			return err
		}
		defer resp.Body.Close()
		_, err = io.Copy(io.Discard, resp.Body)
		return err
	}
}

// streamConn is a stream as a net.Conn without addresses.
type streamConn struct{ network.Stream }

func (streamConn) LocalAddr() net.Addr  { return nil }
func (streamConn) RemoteAddr() net.Addr { return nil }

func processorTime(t testing.TB) time.Duration {
	t.Helper()
	var used syscall.Rusage
	testkit.Must(t, syscall.Getrusage(syscall.RUSAGE_SELF, &used))
	return time.Duration(used.Utime.Nano() + used.Stime.Nano())
}
