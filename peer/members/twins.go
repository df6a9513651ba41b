package members

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/peer"
	ma "github.com/multiformats/go-multiaddr"
)

// This file has all rules about twins. A twin has the ID of a running peer, and would vote in that
// peer's name. Of several live processes with one ID, members accept only the one that started
// first. If that one runs on the copied directory, it still wins, because it has voted since.
//
// A process counts as live only if it answers on its own connection, so a restart is never taken
// for a twin. A reply to its greeting tells the later process to stop.

// recordedAddrTimeout bounds the search for a twin at a member's recorded address. It is short,
// because nobody may answer there after the member has moved.
const recordedAddrTimeout = time.Second

// ErrTwin reports another process with this peer's identity, for example after a copy of its data
// directory.
var ErrTwin = errors.New("a data directory and its copy must not be used by two peers; " +
	"a further peer needs an empty directory and a name of its own")

// errLaterTwin reports that the process at the other end of a call is a twin that started later.
var errLaterTwin = errors.New("another process with its identity started first")

// twinError returns ErrTwin, preceded by the reason why this peer must stop.
func twinError(reason string) error { return fmt.Errorf("%s; %w", reason, ErrTwin) }

// runsAlready returns the reason for a twinError when the earlier process is at an address.
func runsAlready(addr string) string {
	return "another peer with the identity of this one is running already (at " + addr + ")"
}

// Twin is a notice in a greeting: another process has the ID of the receiver.
type Twin struct {
	At    string // the IP address of the other process
	First bool   // the other process started first, so the receiver must stop
}

// refusedTwin describes a process that was refused because it started later.
type refusedTwin struct {
	ip      string
	refused time.Time
}

// notice returns the notice for the accepted process, or nil if no twin was refused recently.
func (t refusedTwin) notice() *Twin {
	if time.Since(t.refused) >= greetingTTL {
		return nil
	}
	return &Twin{At: t.ip}
}

// storeTwin records a refused twin of a peer, and reports whether no other one was refused
// recently.
func (t *contacts) storeTwin(id peer.ID, ip string) (first bool) {
	t.update(id, func(c *contact) {
		first = c.twin.notice() == nil
		c.twin = refusedTwin{ip, time.Now()}
	})
	return first
}

// refuseTwin records and logs that a process is refused in favour of an earlier one.
func (p *Membership) refuseTwin(id peer.ID, later, first liveProcess) {
	if p.contacts.storeTwin(id, later.ip) {
		p.o.Logger.Error("refused a second peer with the identity of a member; a data directory must "+
			"not be used by two peers", "peer", id, "at", later.ip, "first", first.ip)
	}
}

// noteOwnTwin records a notice that another peer has refused a twin of this one.
func (p *Membership) noteOwnTwin(notice *Twin) {
	if notice != nil && !notice.First && p.contacts.storeTwin(p.o.Host.ID(), notice.At) {
		p.o.Logger.Error("another peer with the identity of this one was refused", "at", notice.At)
	}
}

// Admits is the [link.Check] for raft and all other streams except greetings. It admits a process
// unless that is a later twin or has an incompatible release. Raft must not hear a twin even once:
// copies may have elected a leader, whose term and log would displace those of the cluster.
//
// The connection of a twin stays open, because a greeting must tell the twin to stop.
func (p *Membership) Admits(conn network.Conn, admittedBefore bool) bool {
	var recorded []ma.Multiaddr
	// A twin may connect to a starting peer before the original does, or while that reconnects.
	if id := conn.RemotePeer(); !admittedBefore || p.contacts.get(id).twin.notice() != nil {
		book, _ := p.addressBook(context.Background()) // it fails only for a closed or damaged state
		recorded = book[id].Addrs
	}
	return p.startedFirst(conn, recorded) && p.admitsRelease(conn)
}

// startedFirst reports whether the process behind a connection has no earlier twin. It looks for
// twins on all connections, and at the given addresses.
func (p *Membership) startedFirst(conn network.Conn, addrs []ma.Multiaddr) bool {
	id := conn.RemotePeer()
	var unconnected []liveProcess
	if len(addrs) > 0 && !comesFrom(conn, addrs) {
		ctx, cancel := context.WithTimeout(context.Background(), recordedAddrTimeout)
		defer cancel()
		if process, err := p.processAt(ctx, peer.AddrInfo{ID: id, Addrs: addrs}); err == nil {
			unconnected = append(unconnected, process)
		}
	}
	conns := p.o.Host.Network().ConnsToPeer(id)
	if len(unconnected) == 0 && slices.Equal(conns, []network.Conn{conn}) {
		return true
	}
	alive, _ := p.liveProcesses(id)
	i := slices.IndexFunc(alive, func(process liveProcess) bool { return process.conn == conn })
	if i < 0 {
		return false
	}
	first := earliest(append(unconnected, alive...))
	if first.name != alive[i].name {
		p.refuseTwin(id, alive[i], first)
		return false
	}
	return true
}

// earlierTwin returns a notice to stop if the named process, which has sent a greeting, has an
// earlier twin. It closes the connections to dead processes and to the other later twins.
func (p *Membership) earlierTwin(id peer.ID, name string) *Twin {
	if p.contacts.get(id).Process == name || len(p.o.Host.Network().ConnsToPeer(id)) < 2 {
		return nil
	}
	alive, silent := p.liveProcesses(id)
	if !slices.ContainsFunc(alive, func(process liveProcess) bool { return process.name == name }) {
		return nil // the check is repeated at the next greeting
	}
	for _, conn := range silent {
		_ = conn.Close() // otherwise requests might use the dead connection
	}
	first := earliest(alive)
	for _, process := range alive {
		if process.name == first.name {
			continue
		}
		p.refuseTwin(id, process, first)
		if process.name != name { // the sender of the greeting still needs its reply
			_ = process.conn.Close()
		}
	}
	if first.name == name {
		return nil
	}
	return &Twin{At: first.ip, First: true}
}

// checkReplyForTwins fails if the reply to a greeting is from a later twin. It returns ErrTwin if
// the reply tells this peer to stop, and is from the admitted process. A twin must stop nobody.
func (p *Membership) checkReplyForTwins(ctx context.Context, id peer.ID, reply Hello) error {
	if p.earlierTwin(id, reply.Process) != nil {
		return errLaterTwin
	}
	if reply.Twin == nil || !reply.Twin.First {
		return nil
	}
	admitted, err := askLife(ctx, p.o.Admitted, id)
	if err == nil && admitted.Process != reply.Process || ctx.Err() != nil {
		return cmp.Or(err, errLaterTwin)
	}
	return twinError(runsAlready(reply.Twin.At))
}

// checkOwnAddr checks a discovered address at which a process has this peer's ID. It returns
// ErrTwin if that is another process, which started earlier.
func (p *Membership) checkOwnAddr(ctx context.Context, addr string, target peer.AddrInfo) error {
	process, err := p.processAt(ctx, target)
	switch {
	case err != nil:
		return fmt.Errorf("identify the process at %s: %w", addr, err)
	case process.name == p.life.Process:
	case process.started.Before(p.life.Started):
		return twinError(runsAlready(addr))
	default:
		p.o.Logger.Error("another peer with the identity of this one started later; it should stop by "+
			"itself", "addr", addr)
	}
	return nil
}

// refuseIfRunning refuses to replace a member that still runs, because the request must then be
// from a copy. The caller itself does not count as running, because it answers no calls.
func (p *Membership) refuseIfRunning(caller peer.ID) Refusal {
	alive, _ := p.liveProcesses(caller)
	if len(alive) == 0 {
		return Refusal{}
	}
	p.o.Logger.Error("refused to replace a running member with a copy that has its identity",
		"peer", caller, "first", alive[0].ip)
	return Refusal{Refused: runsAlready(alive[0].ip), Twin: true}
}

// refuseIfNodeIsTaken refuses a peer that asks to join while a member has the same node. That
// member is a copy, which has replaced its original and so has a new ID. The original has outdated
// cluster data, so it stays out even while the copy is stopped. A peer without cluster data has
// only lost it, and may join unless the member still runs.
func (p *Membership) refuseIfNodeIsTaken(ctx context.Context, caller peer.ID,
	book map[peer.ID]member) Refusal {
	joining := p.contacts.get(caller)
	if !joining.known() || p.o.Consensus.IsMember(caller) {
		return Refusal{}
	}
	for _, id := range p.sortedMembers(ctx) {
		if p.nodeOf(id, book) != joining.Node {
			continue
		}
		if !joining.HasState && id != p.o.Host.ID() {
			if alive, _ := p.liveProcesses(id); len(alive) == 0 {
				continue
			}
		}
		p.o.Logger.Error("refused a peer whose IPFS node has the identity of a member's node",
			"peer", caller, "first", id)
		return Refusal{Twin: true, Refused: fmt.Sprintf("member %s has the IPFS node of this peer, "+
			"and its place in the cluster; only if that member is lost for good, run "+
			"\"underlay peers rm %[1]s\" and start this peer again", id)}
	}
	return Refusal{}
}
