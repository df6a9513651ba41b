package members

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/underlay/underlay/consensus/capability"
	"github.com/underlay/underlay/internal/syncs"
	"github.com/underlay/underlay/peer/link"
)

// A peer is rejected if its release is older than the previous one, or older than a finished
// upgrade. Its greetings and its requests to join fail, and it can open no other stream. Both sides
// keep running, so an upgrade of the rejected peer mends the cluster.

const (
	// noticeTime is how long the first greetings of a rejected process get a short reply instead of
	// the error. Releases up to 0.4 log a failed greeting only if the one before it has succeeded.
	noticeTime = 2 * time.Second
	// releasePoll is the pause between two attempts to learn the number of a new connection.
	releasePoll = 50 * time.Millisecond
)

// errRelease reports a peer whose release cannot be in this cluster.
var errRelease = errors.New("incompatible release")

// capability returns the number of the sender.
func (h Hello) capability() capability.Number { return capability.Of(h.Capability, h.Privacy) }

// checkRelease returns errRelease unless a peer with a number may be in this cluster. The text
// suits the logs of both peers.
func (p *Membership) checkRelease(ctx context.Context, name string, n capability.Number) error {
	switch {
	case n < capability.Previous:
		return fmt.Errorf("%w: %s runs a release before %s, and %s runs %s; upgrade all peers to %[3]s "+
			"first, or stop all peers and upgrade them all at once", errRelease, name,
			capability.PreviousRelease, p.o.Name, capability.CurrentRelease)
	case n < capability.Current && capability.Finished(ctx, p.o.Consensus, n+1):
		return fmt.Errorf("%w: %s runs release %s, but the cluster has finished its upgrade to %s; "+
			"upgrade %[2]s", errRelease, name, capability.PreviousRelease, capability.CurrentRelease)
	}
	return nil
}

// checkGreeting returns errRelease for the greeting of a rejected peer, and records the rejection.
func (p *Membership) checkGreeting(ctx context.Context, id peer.ID, hello Hello) error {
	n := hello.capability()
	// Another cluster may run the previous release. If this one is empty, it must be able to yield.
	if n >= capability.Current || n >= capability.Previous && !p.o.Consensus.IsMember(id) {
		return nil
	}
	err := p.checkRelease(ctx, cmp.Or(hello.Name, id.String()), n)
	if err != nil && p.roster.reject(id, hello.Process, err) {
		p.o.Logger.Error("refused a peer", "peer", id, "error", err)
		if last, _ := p.roster.latest(id); last.Process == hello.Process {
			_ = p.o.Host.Network().ClosePeer(id) // its connections were admitted before the finish
		}
	}
	return err
}

// replyToRejected returns the reply to the greeting of a rejected peer, see noticeTime.
func (p *Membership) replyToRejected(id peer.ID, reason error) (Hello, error) {
	if p.roster.greetsFor(id) > noticeTime {
		return Hello{}, reason
	}
	// HasState keeps the other peer from founding a cluster with this one.
	return Hello{Name: p.o.Name, Version: p.o.Version, Process: p.life.Process,
		Node: p.o.Node.Identity, HasState: true, Time: time.Now()}, nil
}

// admitsRelease reports whether the process behind a connection may be in this cluster. It waits
// briefly while that process is starting. A process of release 0.4 must have exchanged a greeting.
func (p *Membership) admitsRelease(conn network.Conn) bool {
	ctx, cancel := context.WithTimeout(context.Background(), lifeTimeout)
	defer cancel()
	id := conn.RemotePeer()
	for {
		life, err := call[Life](ctx, link.OverConn(p.o.Host, conn), id, "Life", struct{}{})
		last, _ := p.roster.latest(id)
		switch {
		case err != nil:
		case life.Capability != capability.Unknown:
			return p.checkRelease(ctx, last.Name, life.Capability) == nil
		case life.Process == p.roster.rejection(id).process:
			return false
		case life.Process == last.Process:
			return p.checkRelease(ctx, last.Name, last.capability()) == nil
		}
		if conn.IsClosed() || !syncs.Sleep(ctx, releasePoll) {
			return false
		}
	}
}

// rejection is the latest rejected process of a peer.
type rejection struct {
	process string
	reason  error
	at      time.Time // of its latest greeting
	greeted time.Time // when it first greeted this peer; zero: it has only replied
}

// reject records a rejection, and reports whether it is the first one of that process.
func (r *roster) reject(id peer.ID, process string, reason error) (first bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.rejections == nil {
		r.rejections = make(map[peer.ID]rejection)
	}
	last, known := r.rejections[id]
	first = !known || last.process != process
	if first {
		last = rejection{process: process}
	}
	last.reason, last.at = reason, time.Now()
	r.rejections[id] = last
	return first
}

// greetsFor returns the time since the first greeting of a rejected process, which may be this one.
func (r *roster) greetsFor(id peer.ID) time.Duration {
	r.mu.Lock()
	defer r.mu.Unlock()
	last, known := r.rejections[id]
	if known && last.greeted.IsZero() {
		last.greeted = time.Now()
		r.rejections[id] = last
	}
	return time.Since(last.greeted)
}

// rejection returns the zero value unless the latest greeting of a peer was rejected.
func (r *roster) rejection(id peer.ID) rejection {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.rejections[id]
}

// recentRejections returns the reasons of the recent rejections, sorted by the IDs of the peers.
func (r *roster) recentRejections() (reasons []error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, id := range slices.Sorted(maps.Keys(r.rejections)) {
		if last := r.rejections[id]; time.Since(last.at) < greetingTTL {
			reasons = append(reasons, last.reason)
		}
	}
	return reasons
}
