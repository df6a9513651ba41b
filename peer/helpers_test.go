package peer

import (
	"bytes"
	"context"
	"errors"
	"log/slog"
	"net/http"
	"os"
	"path/filepath"
	"sync"
	"testing"
	"time"

	"github.com/ipfs/boxo/ipld/merkledag"
	kuboconfig "github.com/ipfs/kubo/config"
	"github.com/libp2p/go-libp2p/core/host"
	"github.com/libp2p/go-libp2p/core/metrics"
	manet "github.com/multiformats/go-multiaddr/net"
	"golang.org/x/sync/errgroup"

	"github.com/underlay/underlay/consensus/authz"
	"github.com/underlay/underlay/consensus/leadertask"
	"github.com/underlay/underlay/peer/datadir"
	"github.com/underlay/underlay/peer/link"
	"github.com/underlay/underlay/peer/members"
	"github.com/underlay/underlay/test/testkit"
)

// waitTimeout bounds waits. It is long enough for a loaded machine.
const waitTimeout = 40 * time.Second

// eventually polls until ok holds.
func eventually(t testing.TB, what string, ok func() bool) {
	t.Helper()
	testkit.Eventually(t, waitTimeout, what, ok)
}

func testSecret(n byte) []byte { return bytes.Repeat([]byte{n}, 32) }

// newHost opens a host of the private network, and returns where it listens.
func newHost(t testing.TB, secret []byte) (h host.Host, hostport string) {
	t.Helper()
	h, err := link.OpenHost(link.HostOptions{Listen: "127.0.0.1:0", Key: testkit.Key(t),
		Secrets: link.NewSecrets(secret), Bandwidth: metrics.NewBandwidthCounter()})
	if err != nil {
		t.Fatalf("open host: %v", err)
	}
	t.Cleanup(func() {
		if err := h.Close(); err != nil {
			t.Errorf("close host: %v", err)
		}
	})
	addr, err := manet.ToNetAddr(h.Addrs()[0])
	testkit.Must(t, err)
	return h, addr.String()
}

// freePorts returns unused addresses on loopback.
func freePorts(t testing.TB, n int) []string {
	t.Helper()
	addrs := make([]string, n)
	for i := range addrs {
		addrs[i] = testkit.FreeAddr(t)
	}
	return addrs
}

// testLogger shows log lines if TEST_LOG is set.
func testLogger() *slog.Logger {
	if os.Getenv("TEST_LOG") == "" {
		return slog.New(slog.DiscardHandler)
	}
	return slog.New(slog.NewTextHandler(os.Stderr, &slog.HandlerOptions{Level: slog.LevelDebug}))
}

func testOptions(dir, listen string, peers ...string) Options {
	var places members.Discovery
	if len(peers) > 0 {
		places = fixedDiscovery(peers)
	}
	return Options{
		Dir: dir, Name: filepath.Base(dir), Listen: listen, Discovery: places, Secret: testSecret(7),
		ReplicationMin: -1, ReplicationMax: -1,
		Tuning:    Tuning{AckReplicas: 2, AckTimeout: 10 * time.Second},
		Heartbeat: 500 * time.Millisecond, PinWorkers: 2, CloseTimeout: 10 * time.Second,
		Version: "test", Logger: testLogger(),
		ConfigureIPFS: func(conf *kuboconfig.Config) error {
			conf.Addresses.Swarm = []string{"/ip4/127.0.0.1/tcp/0"}
			return nil
		},
	}
}

// fixedDiscovery are addresses that never change.
type fixedDiscovery []string

func (f fixedDiscovery) Addrs(context.Context) ([]string, error) { return f, nil }

// runningPeer is a peer whose Serve runs.
type runningPeer struct {
	*Peer
	t      testing.TB
	cancel context.CancelFunc
	served chan error
	ended  bool
}

// startPeer opens and serves a peer, until stop or the end of the test.
func startPeer(t testing.TB, o Options) *runningPeer {
	t.Helper()
	p, err := Open(t.Context(), o)
	if err != nil {
		t.Fatalf("open peer: %v", err)
	}
	return servePeer(t, p)
}

// servePeer serves an open peer, until stop or the end of the test.
func servePeer(t testing.TB, p *Peer) *runningPeer {
	ctx, cancel := context.WithCancel(authz.AsOperator(context.Background()))
	r := &runningPeer{Peer: p, t: t, cancel: cancel, served: make(chan error, 1)}
	go func() {
		serving, ctx := errgroup.WithContext(ctx)
		serving.Go(func() error { return p.Serve(ctx) })
		serving.Go(func() error {
			return leadertask.Serve(ctx, p.Leadership(), p.logger, p.LeaderTasks()...)
		})
		r.served <- serving.Wait()
	}()
	t.Cleanup(r.stop)
	return r
}

// stop ends the peer, and checks that this takes no error and not too long.
func (r *runningPeer) stop() {
	r.t.Helper()
	if r.ended {
		return
	}
	r.ended = true
	began := time.Now()
	r.cancel()
	if err := <-r.served; err != nil {
		r.t.Errorf("serve: %v", err)
	}
	if err := r.Close(); err != nil {
		r.t.Errorf("close peer: %v", err)
	}
	if took := time.Since(began); took > 10*time.Second {
		r.t.Errorf("stopping took %s", took)
	}
}

// expectEnd waits until Serve ends by itself with an error, and closes the peer.
func (r *runningPeer) expectEnd(want error) {
	r.t.Helper()
	eventually(r.t, "the peer ends", func() bool { return len(r.served) > 0 })
	err := <-r.served
	r.served <- nil // for stop
	r.stop()
	if !errors.Is(err, want) {
		r.t.Fatalf("serve: %v, want %v", err, want)
	}
}

func (r *runningPeer) awaitReady() {
	r.t.Helper()
	eventually(r.t, "the peer is ready", func() bool { return r.Ready() == nil })
}

// tree returns a root with a leaf, different for each name.
func tree(t testing.TB, name string) (root, leaf *merkledag.ProtoNode) {
	t.Helper()
	root, leaf = merkledag.NodeWithData([]byte(name)), merkledag.NodeWithData([]byte(name+" leaf"))
	testkit.Must(t, root.AddNodeLink("leaf", leaf))
	return root, leaf
}

// addTree stores a tree on the peer's node.
func (r *runningPeer) addTree(name string) (root, leaf *merkledag.ProtoNode) {
	r.t.Helper()
	root, leaf = tree(r.t, name)
	for _, n := range []*merkledag.ProtoNode{root, leaf} {
		if err := r.Node().DAG.Add(r.t.Context(), n); err != nil {
			r.t.Fatalf("store block: %v", err)
		}
	}
	return root, leaf
}

func openTestDir(t testing.TB, root string) *datadir.Dir {
	t.Helper()
	d, err := datadir.Open(root)
	if err != nil {
		t.Fatalf("open data directory: %v", err)
	}
	t.Cleanup(func() { d.Close() })
	return d
}

// serveCalls serves the requests of other members until the test ends, as the daemon does.
func (r *runningPeer) serveCalls() {
	calls, handler := r.Calls()
	server := &http.Server{Handler: handler}
	var serving sync.WaitGroup
	serving.Go(func() { _ = server.Serve(calls) }) // it returns an error after Close
	r.t.Cleanup(func() {
		_ = server.Close()
		serving.Wait()
	})
}

// startThree starts a cluster of three peers below dir, and waits until they are ready.
func startThree(t *testing.T, dir string, addrs []string) ([]Options, []*runningPeer) {
	t.Helper()
	var options []Options
	for i, name := range []string{"one", "two", "three"} {
		options = append(options, testOptions(filepath.Join(dir, name), addrs[i], addrs...))
	}
	peers := startPeers(t, options)
	for _, p := range peers {
		p.awaitReady()
	}
	return options, peers
}
