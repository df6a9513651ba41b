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
)

// A peer is rejected if its release is older than the previous one, or if the cluster has finished
// its upgrade to a newer release. Its hellos and its requests to join fail, and it can open no
// other stream. Both sides keep running, so the rejected peer takes part again as soon as it is
// upgraded.

// releasePoll is the pause between two attempts to learn the release of the process at the other
// end of a new connection.
const releasePoll = 50 * time.Millisecond

// errRelease reports a peer whose release cannot be in this cluster.
var errRelease = errors.New("incompatible release")

// legacyProtocol is the service of releases before 0.5, which this peer neither calls nor serves.
const legacyProtocol = "/underlay/peer/1"

// speaksOnlyLegacyProtocol reports whether libp2p has identified a peer as a release before 0.5.
func (m *Membership) speaksOnlyLegacyProtocol(id peer.ID) bool {
	first, err := m.o.Host.Peerstore().FirstSupportedProtocol(id, serviceProtocol, legacyProtocol)
	return err == nil && first == legacyProtocol
}

// checkRelease returns errRelease unless a peer with the given capability may be in this cluster.
// The error's text names this peer and the rejected one, because both log it.
func (m *Membership) checkRelease(ctx context.Context, name string, n capability.Number) error {
	switch {
	case n < capability.Previous:
		return fmt.Errorf("%w: %s runs a release before %s, and %s runs %s; upgrade all peers to %[3]s "+
			"first, or stop all peers and upgrade them all at once", errRelease, name,
			capability.PreviousRelease, m.o.Name, capability.CurrentRelease)
	case n < capability.Current && capability.Finished(ctx, m.o.Consensus, n+1):
		return fmt.Errorf("%w: %s runs release %s, but the cluster has finished its upgrade to %s; "+
			"upgrade %[2]s", errRelease, name, capability.PreviousRelease, capability.CurrentRelease)
	}
	return nil
}

// checkHello returns errRelease for the hello of a rejected peer, and records the rejection.
func (m *Membership) checkHello(ctx context.Context, id peer.ID, hello Hello) error {
	n := hello.Capability
	// Accept the hello of a non-member that runs the previous release. This lets a peer whose own
	// cluster is empty find the sender's cluster, and join it.
	if n >= capability.Current || n >= capability.Previous && !m.o.Consensus.RaftConfig.IsMember(id) {
		return nil
	}
	err := m.checkRelease(ctx, cmp.Or(hello.Name, id.String()), n)
	if err != nil && m.Contacts.storeRejection(id, hello.Process, err) {
		m.o.Logger.Error("refused a peer", "peer", id, "error", err)
		if c := m.Contacts.get(id); c.known() && c.Process == hello.Process {
			// This process was accepted before the upgrade was finished. Close its connections, because they
			// have already passed Admits.
			_ = m.o.Host.Network().ClosePeer(id)
		}
	}
	return err
}

// admitsRelease reports whether the process behind a connection has a compatible release. It waits
// briefly while that process is starting.
func (m *Membership) admitsRelease(conn network.Conn) bool {
	ctx, cancel := context.WithTimeout(context.Background(), processInfoTimeout)
	defer cancel()
	for {
		if info, err := processInfoOn(ctx, m.o.Host, conn); err == nil {
			return m.checkRelease(ctx, "", info.Capability) == nil
		}
		if conn.IsClosed() || !syncs.Sleep(ctx, releasePoll) {
			return false
		}
	}
}

// rejection describes a process with an incompatible release.
type rejection struct {
	process string
	reason  error
	// rejectedAt is when the latest hello of the rejected process arrived.
	rejectedAt time.Time
}

// storeRejection records a rejected hello, and reports whether the sending process is newly
// rejected.
func (cs *Contacts) storeRejection(id peer.ID, process string, reason error) (first bool) {
	cs.update(id, func(c *contact) {
		first = c.rejection.reason == nil || c.rejection.process != process
		c.rejection = rejection{process, reason, time.Now()}
	})
	return first
}

// recentRejections returns the reasons of the recent rejections, sorted by the IDs of the peers.
func (cs *Contacts) recentRejections() (reasons []error) {
	all := cs.all()
	for _, id := range slices.Sorted(maps.Keys(all)) {
		if r := all[id].rejection; time.Since(r.rejectedAt) < helloTTL {
			reasons = append(reasons, r.reason)
		}
	}
	return reasons
}
