package members

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/libp2p/go-libp2p/core/host"
	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/underlay/underlay/internal/loops"
	"github.com/underlay/underlay/internal/syncs"
	"github.com/underlay/underlay/peer/liveness"
)

// This file closes dead connections, for example after a firewall forgets them. No timeout can tell
// them from slow ones. A connection is therefore dead only if it stays silent while its peer
// replies to several calls on another connection, the control. Congestion, or a pause of either
// process, delays the control as well.

const (
	// watchInterval is how often the connections to a peer are checked.
	watchInterval = time.Second
	// controlCalls is the number of calls on the control. Each takes two round trips, and is followed
	// by controlPause. That leaves a live connection time for several retransmissions.
	controlCalls = 4
	controlPause = 250 * time.Millisecond
)

// connWatch watches the connections to one peer, and to its node.
type connWatch struct {
	o        *Options
	contacts *Contacts
	id       peer.ID
	// nodeNetwork has the connections of this peer's node.
	nodeNetwork network.Network
	// addrs returns the addresses in the peer's record.
	addrs   func(context.Context, peer.ID) peer.AddrInfo
	monitor liveness.Monitor
}

// run closes dead connections until ctx ends. The loop in follow.go replaces them.
func (w *connWatch) run(ctx context.Context) {
	defer w.monitor.Wait()
	comparisons, ctx := newLoopSet(ctx, w.compareWith)
	ctx, loop := loops.Start(ctx, "find dead connections", loops.Quick)
	defer loop.Stop()
	for pause := watchInterval; loop.Tick(ctx, pause); {
		w.monitor.PingIdle(ctx, w.connsInUse())
		controls := w.controls()
		comparisons.runFor(controls)
		if pause = watchInterval; len(controls) > 0 {
			pause = controlPause // the peer may dial a better control at any moment
		}
	}
	_ = comparisons.stop() // its loops return no errors
}

// connsInUse lists the connections to watch. Two peers that dial each other at once have a spare
// connection without streams, which is left out while hellos arrive.
func (w *connWatch) connsInUse() []network.Conn {
	c, conns := w.contacts.get(w.id), w.o.Host.Network().ConnsToPeer(w.id)
	if time.Since(c.received) < liveness.IdleAfter {
		conns = slices.DeleteFunc(conns, func(c network.Conn) bool { return c.Stat().NumStreams == 0 })
	}
	return append(conns, w.nodeNetwork.ConnsToPeer(c.Node)...)
}

// controls lists the connections with which the suspects are compared, if there are any suspects.
// nil stands for a new connection.
func (w *connWatch) controls() []network.Conn {
	suspects := w.monitor.Suspects()
	if len(suspects) == 0 || !w.contacts.Connected(w.id) {
		return nil
	}
	conns := w.o.Host.Network().ConnsToPeer(w.id)
	for _, s := range suspects {
		conns = slices.DeleteFunc(conns, func(c network.Conn) bool { return c == s.Conn })
	}
	if len(conns) == 0 {
		return []network.Conn{nil}
	}
	return conns
}

// compareWith compares the suspects with a control until ctx ends. It retries after any failure,
// which only means that the peer does not reply there either.
func (w *connWatch) compareWith(ctx context.Context, control network.Conn) error {
	for {
		var err error
		if control != nil {
			err = w.closeDead(ctx, w.o.Host, control)
		} else {
			at := w.addrs(ctx, w.id)
			at.Addrs = slices.Concat(at.Addrs, w.o.Host.Peerstore().Addrs(w.id))
			err = withNewConn(ctx, w.o.Secrets, at, w.closeDead)
		}
		if ctx.Err() != nil || err != nil && !syncs.Sleep(ctx, watchInterval) {
			return nil
		}
	}
}

// closeDead calls the peer on a control of the host h, and closes the suspects that stay silent
// meanwhile. If a call fails, it closes none.
func (w *connWatch) closeDead(ctx context.Context, h host.Host, control network.Conn) error {
	suspects := w.monitor.Suspects()
	for range controlCalls {
		calling, cancel := context.WithTimeout(ctx, processInfoTimeout)
		info, err := processInfoOn(calling, h, control)
		cancel()
		if err != nil {
			return err
		}
		pause := controlPause
		if info.Process != w.contacts.get(w.id).Process {
			// The reply may be from a clone. Its original gets as much time as in the check for clones.
			pause = processInfoTimeout / controlCalls
		}
		if !syncs.Sleep(ctx, pause) {
			return ctx.Err()
		}
	}
	var closing sync.WaitGroup
	for _, s := range suspects {
		if s.Silent() {
			w.o.Logger.Info("closing a dead connection; the peer answers on another one",
				"peer", w.id, "addr", s.Conn.RemoteMultiaddr())
			// Close may wait a second for unsent bytes. It removes the connection even if it fails.
			closing.Go(func() { _ = s.Conn.Close() })
		}
	}
	closing.Wait()
	w.contacts.wake(w.id)
	return nil
}
