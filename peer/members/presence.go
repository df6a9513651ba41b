package members

import (
	"context"
	"errors"
	"time"

	"github.com/libp2p/go-libp2p/core/host"
	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/libp2p/go-libp2p/core/protocol"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/internal/syncs"
	"github.com/underlay/underlay/peer/pins/placement"
)

const (
	// silentAfter is how long a connected member may send no hello before it counts as silent.
	// Connections to a machine that has frozen or lost power stay open much longer.
	silentAfter = 5 * time.Second
	// alivePoll is how often refuseSilent checks for a hello while it waits.
	alivePoll = 10 * time.Millisecond
)

var errSilent = errors.New("it is connected, but has not answered for some seconds")

// Connected reports whether a member is connected, or is this peer.
func (cs *Contacts) Connected(id peer.ID) bool {
	return id == cs.host.ID() || cs.host.Network().Connectedness(id) == network.Connected
}

// Responds reports whether a member is connected and has sent a hello recently, or is this peer.
func (cs *Contacts) Responds(id peer.ID) bool { return cs.linkState(id) == placement.Alive }

// Alive reports whether a member responds, and has not stepped aside for a sick disk. Code that
// chooses a member, or waits for one, must check Alive and not just the connection.
func (cs *Contacts) Alive(id peer.ID) bool { return cs.presence(id) == placement.Alive }

// MembersOf returns the members in another peer's latest hello. The caller must not change them.
func (cs *Contacts) MembersOf(id peer.ID) []peer.ID { return cs.get(id).Members }

// CallHost returns the host for requests to members. It refuses streams to a member that is
// connected but has stopped sending hellos, so that callers fail at once instead of timing out.
func (m *Membership) CallHost() host.Host {
	return callingHost{m.o.AdmittedHost, m.Contacts, m.o.Consensus.RaftConfig}
}

type callingHost struct {
	host.Host
	contacts *Contacts
	config   *consensus.RaftConfig
}

// NewStream implements host.Host.
func (h callingHost) NewStream(ctx context.Context, id peer.ID,
	protocols ...protocol.ID) (network.Stream, error) {
	if err := h.refuseSilent(ctx, id); err != nil {
		return nil, err
	}
	return h.Host.NewStream(ctx, id, protocols...)
}

// refuseSilent returns an error if a member is connected but has stopped sending hellos. It first
// waits for a hello if the member has had no time to send one: the member has just connected, or
// this peer's own process was suspended.
func (h callingHost) refuseSilent(ctx context.Context, id peer.ID) error {
	for began := time.Now(); h.contacts.presence(id) == placement.Silent && h.config.IsMember(id); {
		awaited := h.contacts.get(id).awaitedFor()
		if awaited > silentAfter-helloInterval || time.Since(began) > silentAfter {
			return errSilent
		}
		if !syncs.Sleep(ctx, alivePoll) {
			return ctx.Err()
		}
	}
	return nil
}

// awaitedFor returns how long this peer has been waiting for the contact's next hello.
func (c contact) awaitedFor() time.Duration {
	if c.awaitedSince.IsZero() {
		return 0
	}
	return time.Since(c.awaitedSince)
}

// presence is linkState, except that a member that has stepped aside is away.
func (cs *Contacts) presence(id peer.ID) placement.Presence {
	if cs.SteppedAside(id) {
		return placement.Away
	}
	return cs.linkState(id)
}

// SickVolumes returns the sick volumes of a member that responds, which may be this peer.
func (cs *Contacts) SickVolumes(id peer.ID) []api.SickVolume {
	if id == cs.host.ID() {
		return cs.disks.Sick()
	}
	if sick := cs.get(id).Sick; len(sick) > 0 && cs.Responds(id) {
		return sick
	}
	return nil
}

// SteppedAside reports whether a member is sick while a healthy one can do its work. Edges cannot,
// because they hold nothing. If all members are sick, each serves as well as it can.
func (cs *Contacts) SteppedAside(id peer.ID) bool {
	if len(cs.SickVolumes(id)) == 0 {
		return false
	}
	for other, c := range cs.all() {
		if len(c.Sick) == 0 && !c.Capacity.Edge && other != cs.host.ID() && cs.Responds(other) &&
			cs.isMember(other) {
			return true
		}
	}
	return len(cs.disks.Sick()) == 0 && !cs.edge
}

// linkState returns the state of a peer: away without a connection, silent without a recent hello,
// and otherwise alive.
func (cs *Contacts) linkState(id peer.ID) placement.Presence {
	if id == cs.host.ID() {
		return placement.Alive
	}
	if !cs.Connected(id) {
		return placement.Away
	}
	if time.Since(cs.get(id).received) > silentAfter {
		return placement.Silent
	}
	return placement.Alive
}
