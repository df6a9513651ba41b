package members

import (
	"context"
	"io"
	"log/slog"
	"math"
	"sync"
	"testing"
	"time"

	"github.com/libp2p/go-libp2p/core/host"
	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/underlay/underlay/peer/link"
	"github.com/underlay/underlay/test/testkit"
)

func TestOnlyDeadConnectionsAreClosed(t *testing.T) {
	t.Parallel()
	var rows sync.WaitGroup // they mostly wait, so all run at once
	defer rows.Wait()
	for name, play := range map[string]func(*watchedPair){
		"forgotten":          forgottenLink,
		"one direction":      forgottenDirection,
		"only the nodes":     forgottenNodes,
		"no answer anywhere": unreachableServer,
		"slow upload":        slowUpload,
	} {
		rows.Go(func() { t.Run(name, func(t *testing.T) { play(newWatchedPair(t)) }) })
	}
}

func forgottenLink(p *watchedPair) {
	p.link.forget(1)
	p.awaitClosed(p.linkConn)
	p.expectOpen(p.nodeConn)
	p.dial(p.home.peer, p.link)
	testkit.Await(p.t, "the server calls the home on the new connection", func() bool {
		ctx, cancel := context.WithTimeout(p.t.Context(), 2*time.Second)
		defer cancel()
		_, err := fetchProcessInfo(ctx, p.server.peer, p.home.peer.ID())
		return err == nil
	})
}

func forgottenDirection(p *watchedPair) {
	p.link.down.forgotten.Store(1)
	p.awaitClosed(p.linkConn)
}

func forgottenNodes(p *watchedPair) {
	other := p.server.node.Network().Conns()[0]
	p.nodes.forget(1)
	p.awaitClosed(p.nodeConn)
	p.awaitClosed(other)
	p.expectOpen(p.linkConn)
}

// A paused process looks the same: its kernel accepts connections, and nothing replies.
func unreachableServer(p *watchedPair) {
	p.link.forget(math.MaxInt64)
	p.nodes.forget(math.MaxInt64)
	testkit.Eventually(p.t, time.Minute, "a second control is dialled",
		func() bool { return p.link.accepted.Load() > 2 })
	p.expectOpen(p.linkConn)
	p.expectOpen(p.nodeConn)
}

// The sender's ping waits behind its data for eight seconds, while the control replies at once.
func slowUpload(p *watchedPair) {
	const size = 120 << 10 // too little to make the receiver update its window
	p.nodes.up.bandwidth.SetLimit(size / 8)
	p.server.node.SetStreamHandler("/upload", func(s network.Stream) {
		_, _ = io.Copy(io.Discard, s) // the sender gets the error too
		s.Close()
	})
	s, err := link.SingleConnHost(p.home.node, p.nodeConn).NewStream(p.t.Context(), "", "/upload")
	for sent := 0; err == nil && sent < size; sent += 4 << 10 {
		_, err = s.Write(make([]byte, 4<<10))
	}
	if err == nil {
		err = s.CloseWrite()
	}
	if err == nil {
		_, err = io.ReadAll(s)
	}
	if err != nil {
		p.t.Errorf("upload: %v", err)
	}
}

// watchedPair is two members that are connected through relays. Only the home can dial.
type watchedPair struct {
	t                  *testing.T
	home, server       hostPair
	link, nodes        *relay
	linkConn, nodeConn network.Conn // the home's ends
}

type hostPair struct{ peer, node host.Host }

func newWatchedPair(t *testing.T) *watchedPair {
	p := &watchedPair{t: t, home: newHostPair(t), server: newHostPair(t)}
	p.link, p.nodes = newRelay(t, p.server.peer), newRelay(t, p.server.node)
	p.linkConn, p.nodeConn = p.dial(p.home.peer, p.link), p.dial(p.home.node, p.nodes)
	for range 5 { // the streams of a member, which make libp2p prefer this connection
		_, err := link.SingleConnHost(p.home.peer, p.linkConn).NewStream(t.Context(), "", serviceProtocol)
		testkit.Must(t, err)
	}
	p.server.watch(t, peer.AddrInfo{ID: p.home.peer.ID()}, Hello{Node: p.home.node.ID()})
	p.home.watch(t, p.link.AddrInfo, Hello{Node: p.server.node.ID()})
	return p
}

// newHostPair returns hosts that announce a closed port, so that only a relay leads to them.
func newHostPair(t *testing.T) hostPair {
	closed := testkit.FreeAddr(t)
	h := hostPair{hostWithKey(t, testkit.Key(t), closed), hostWithKey(t, testkit.Key(t), closed)}
	listen(t, newService(h.peer, handlers{process: ProcessInfo{}.report}))
	return h
}

func (h hostPair) watch(t *testing.T, other peer.AddrInfo, hello Hello) {
	o := &Options{Host: h.peer, Logger: slog.New(slog.DiscardHandler), Secrets: testSecrets()}
	contacts := &Contacts{host: h.peer}
	contacts.storeHello(other.ID, hello)
	w := connWatch{o: o, contacts: contacts, id: other.ID, nodeNetwork: h.node.Network(),
		addrs: func(context.Context, peer.ID) peer.AddrInfo { return other }}
	var running sync.WaitGroup
	running.Go(func() { w.run(t.Context()) })
	t.Cleanup(running.Wait)
}

func (p *watchedPair) dial(from host.Host, to *relay) network.Conn {
	p.t.Helper()
	testkit.Must(p.t, from.Connect(p.t.Context(), to.AddrInfo))
	return from.Network().ConnsToPeer(to.ID)[0]
}

func (p *watchedPair) awaitClosed(conn network.Conn) {
	p.t.Helper()
	// libp2p's own keep-alive takes 40 seconds.
	testkit.Eventually(p.t, 35*time.Second, "the dead connection is closed", conn.IsClosed)
}

func (p *watchedPair) expectOpen(conn network.Conn) {
	p.t.Helper()
	if conn.IsClosed() {
		p.t.Error("a connection is closed that is not known to be dead")
	}
}
