package peer

import (
	"context"
	"io"
	"net"
	"path/filepath"
	"sync"
	"testing"

	"github.com/ipfs/boxo/ipld/merkledag"
	kuboconfig "github.com/ipfs/kubo/config"
	"github.com/libp2p/go-libp2p/core/network"
	manet "github.com/multiformats/go-multiaddr/net"

	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/test/testkit"
)

// tcpRelay is a proxy, the only way to a node. After a cut its connections stay open but carry
// nothing, as after a power cut of the other end. New connections work.
type tcpRelay struct {
	t  testing.TB
	l  net.Listener
	to string

	mu      sync.Mutex
	cut     chan struct{} // closed: bytes in transit are never delivered
	conns   []net.Conn
	copying sync.WaitGroup
}

// startRelay opens a relay to an address until the test ends.
func startRelay(t testing.TB, to string) *tcpRelay {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	testkit.Must(t, err)
	r := &tcpRelay{t: t, l: l, to: to, cut: make(chan struct{})}
	r.copying.Go(r.serve)
	t.Cleanup(r.close)
	return r
}

func (r *tcpRelay) serve() {
	for {
		in, err := r.l.Accept()
		if err != nil {
			return
		}
		out, err := net.Dial("tcp", r.to)
		if err != nil {
			in.Close()
			continue
		}
		r.mu.Lock()
		r.conns = append(r.conns, in, out)
		cut := r.cut
		r.mu.Unlock()
		r.copying.Go(func() { forward(out, in, cut) })
		r.copying.Go(func() { forward(in, out, cut) })
	}
}

// forward copies from one connection to the other, and closes it at the end. After a cut it only
// reads.
func forward(to, from net.Conn, cut <-chan struct{}) {
	buf := make([]byte, 16<<10)
	for {
		n, err := from.Read(buf)
		select {
		case <-cut:
			_, _ = io.Copy(io.Discard, from)
			return
		default:
		}
		if _, werr := to.Write(buf[:n]); err != nil || werr != nil {
			to.Close()
			return
		}
	}
}

func (r *tcpRelay) cutOff() {
	r.mu.Lock()
	defer r.mu.Unlock()
	close(r.cut)
	r.cut = make(chan struct{})
}

func (r *tcpRelay) close() {
	r.l.Close()
	r.mu.Lock()
	for _, c := range r.conns {
		c.Close()
	}
	r.mu.Unlock()
	r.copying.Wait()
}

// behindRelay makes a relay the only way to the peer's node.
func behindRelay(t testing.TB, o *Options) *tcpRelay {
	t.Helper()
	listen := freePorts(t, 1)[0]
	r := startRelay(t, listen)
	o.ConfigureIPFS = func(conf *kuboconfig.Config) error {
		for addrs, addr := range map[*[]string]string{&conf.Addresses.Swarm: listen,
			&conf.Addresses.Announce: r.l.Addr().String()} {
			tcp, err := net.ResolveTCPAddr("tcp", addr)
			if err != nil {
				return err
			}
			m, err := manet.FromNetAddr(tcp)
			if err != nil {
				return err
			}
			*addrs = []string{m.String()}
		}
		return nil
	}
	return r
}

// keepStreams opens streams on the connections to the other node, because a node prefers the
// connection with most streams.
func (r *runningPeer) keepStreams(other *runningPeer) {
	r.t.Helper()
	var conns []network.Conn
	eventually(r.t, "the nodes are connected", func() bool {
		conns = r.Node().PeerHost.Network().ConnsToPeer(other.Node().Identity)
		return len(conns) > 0
	})
	for range 10 {
		if _, err := conns[0].NewStream(consensus.AsOperator(r.t.Context())); err != nil {
			r.t.Fatal(err)
		}
	}
}

// fetches checks that the peer's node gets a block that only the other one has.
func (r *runningPeer) fetches(name string, from *runningPeer) {
	r.t.Helper()
	root := merkledag.NodeWithData([]byte(name))
	testkit.Must(r.t, from.Node().DAG.Add(r.t.Context(), root))
	ctx, cancel := context.WithTimeout(consensus.AsOperator(r.t.Context()), waitTimeout)
	defer cancel()
	if _, err := r.Node().DAG.Get(ctx, root.Cid()); err != nil {
		r.t.Errorf("fetch a block that is %s: %v", name, err)
	}
}

// After a power cut a peer exchanges blocks with the others at once, although they still have its
// old connections.
func TestNodesOfARestartedPeerMeetAnew(t *testing.T) {
	t.Parallel()
	dir, addrs := t.TempDir(), freePorts(t, 2)
	stays, leaves := testOptions(filepath.Join(dir, "stays"), addrs[0], addrs...),
		testOptions(filepath.Join(dir, "leaves"), addrs[1], addrs...)
	roads := []*tcpRelay{behindRelay(t, &stays), behindRelay(t, &leaves)}
	a, b := startPeer(t, stays), startPeer(t, leaves)
	a.awaitReady()
	b.awaitReady()
	a.fetches("on the second before", b)
	b.fetches("on the first before", a)
	a.keepStreams(b)

	for _, r := range roads {
		r.cutOff()
	}
	b.stop()
	b = startPeer(t, leaves)
	b.awaitReady()
	a.awaitReady()
	b.fetches("on the first after", a)
	a.fetches("on the second after", b)
}
