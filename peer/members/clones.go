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
)

// This file has all rules about clones. A clone has the ID of a running peer, and would vote in
// that peer's name. Of several live processes with one ID, members accept only the one that started
// first. That process wins even if it runs on the copy of the directory, because it has voted since
// the copy was made.
//
// A process counts as live only if it replies on its own connection, so a restart is never taken
// for a clone. The process that started later is told to stop in the reply to its hello.

// recordedAddrTimeout bounds the search for a clone at a member's recorded address. It is short,
// because nobody may reply there after the member has moved.
const recordedAddrTimeout = time.Second

// ErrClone reports another process with this peer's identity, for example after a copy of its data
// directory.
var ErrClone = errors.New("a data directory and its copy must not be used by two peers; " +
	"a further peer needs an empty directory and a name of its own")

// errLaterClone reports that the process at the other end of a call is a clone that started later.
var errLaterClone = errors.New("another process with its identity started first")

// cloneError returns ErrClone, preceded by the reason why this peer must stop.
func cloneError(reason string) error { return fmt.Errorf("%s; %w", reason, ErrClone) }

// alreadyRunning returns the message that a process with this peer's ID is already running at addr.
func alreadyRunning(addr string) string {
	return "another peer with the identity of this one is running already (at " + addr + ")"
}

// CloneNotice is a notice in a hello: another process has the ID of the receiver.
type CloneNotice struct {
	At    string `json:"At"`    // the IP address of the other process
	First bool   `json:"First"` // the other process started first, so the receiver must stop
}

// refusedClone describes a process that was refused because it started later.
type refusedClone struct {
	ip        string
	refusedAt time.Time
}

// notice returns the value for Hello.Clone, which tells the accepted process that its clone was
// refused. It returns nil if no clone was refused within helloTTL.
func (c refusedClone) notice() *CloneNotice {
	if time.Since(c.refusedAt) >= helloTTL {
		return nil
	}
	return &CloneNotice{At: c.ip}
}

// storeClone records that a clone of a peer was refused. It returns true unless a clone of that
// peer was already refused within helloTTL.
func (cs *Contacts) storeClone(id peer.ID, ip string) (first bool) {
	cs.update(id, func(c *contact) {
		first = c.clone.notice() == nil
		c.clone = refusedClone{ip, time.Now()}
	})
	return first
}

// cloneGuard accepts, of all live processes with one ID, only the one that started first.
type cloneGuard struct {
	o        *Options
	process  ProcessInfo // identifies this process
	contacts *Contacts
}

// refuseClone records and logs that a process is refused in favour of an earlier one.
func (g *cloneGuard) refuseClone(id peer.ID, later, first liveProcess) {
	if g.contacts.storeClone(id, later.ip) {
		g.o.Logger.Error("refused a second peer with the identity of a member; a data directory must "+
			"not be used by two peers", "peer", id, "at", later.ip, "first", first.ip)
	}
}

// noteOwnClone records a notice that another peer has refused a clone of this one.
func (g *cloneGuard) noteOwnClone(notice *CloneNotice) {
	if notice != nil && !notice.First && g.contacts.storeClone(g.o.Host.ID(), notice.At) {
		g.o.Logger.Error("another peer with the identity of this one was refused", "at", notice.At)
	}
}

// Admits is the [link.Check] for raft and all other streams except hellos. It refuses a process
// that has an incompatible release, or that started later than its clone. Raft must not receive
// even one message from such a clone: copied peers may have elected their own leader, whose term
// and log would displace those of the cluster.
//
// The connection of a refused clone stays open, because a hello must tell the clone to stop.
func (m *Membership) Admits(conn network.Conn, admittedBefore bool) bool {
	var record member
	// A clone may connect while the earlier process with its ID has no connection: just after this
	// peer's start, or while that process reconnects. In those cases, also look for the earlier
	// process at the addresses in the address book.
	if id := conn.RemotePeer(); !admittedBefore || m.Contacts.get(id).clone.notice() != nil {
		// If the address book is unreadable, only the open connections are searched for a clone.
		book, _ := m.Book.readLocal(context.Background())
		record = book[id]
	}
	return m.clones.startedFirst(conn, record) && m.admitsRelease(conn)
}

// startedFirst reports whether the process behind a connection has no earlier clone. It looks for
// clones on all connections, and at the addresses in the record.
func (g *cloneGuard) startedFirst(conn network.Conn, record member) bool {
	id, addrs := conn.RemotePeer(), record.Addrs
	var unconnected []liveProcess
	if len(addrs) > 0 && (record.BehindNAT || !comesFrom(conn, addrs)) {
		ctx, cancel := context.WithTimeout(context.Background(), recordedAddrTimeout)
		defer cancel()
		if process, err := g.processAt(ctx, peer.AddrInfo{ID: id, Addrs: addrs}); err == nil {
			unconnected = append(unconnected, process)
		}
	}
	conns := g.o.Host.Network().ConnsToPeer(id)
	if len(unconnected) == 0 && slices.Equal(conns, []network.Conn{conn}) {
		return true
	}
	alive, _ := g.liveProcesses(id)
	i := slices.IndexFunc(alive, func(process liveProcess) bool { return process.conn == conn })
	if i < 0 {
		return false
	}
	first := earliest(append(unconnected, alive...))
	if first.name != alive[i].name {
		g.refuseClone(id, alive[i], first)
		return false
	}
	return true
}

// earlierClone returns a notice to stop if the sender of a hello has a clone that started earlier,
// and otherwise nil. name is the sender's process name. It also closes the connections to the
// peer's dead processes, and to its later clones other than the sender.
func (g *cloneGuard) earlierClone(id peer.ID, name string) *CloneNotice {
	if g.contacts.get(id).Process == name || len(g.o.Host.Network().ConnsToPeer(id)) < 2 {
		return nil
	}
	alive, silent := g.liveProcesses(id)
	if !slices.ContainsFunc(alive, func(process liveProcess) bool { return process.name == name }) {
		// The hello's sender has not identified itself in time. Its next hello is checked again.
		return nil
	}
	for _, conn := range silent {
		// Close a connection that does not reply, so that no request is sent on it.
		_ = conn.Close()
	}
	first := earliest(alive)
	for _, process := range alive {
		if process.name == first.name {
			continue
		}
		g.refuseClone(id, process, first)
		// Keep the connection of the hello's sender, because the reply must tell that clone to stop.
		if process.name != name {
			_ = process.conn.Close()
		}
	}
	if first.name == name {
		return nil
	}
	return &CloneNotice{At: first.ip, First: true}
}

// checkReplyForClones returns errLaterClone if the reply to a hello is from a clone that started
// later than its original. It returns ErrClone if the reply tells this peer to stop. Only the other
// peer's admitted process may demand that: if Options.AdmittedHost reaches a different process, the
// error is errLaterClone.
func (g *cloneGuard) checkReplyForClones(ctx context.Context, id peer.ID, reply Hello) error {
	if g.earlierClone(id, reply.Process) != nil {
		return errLaterClone
	}
	if reply.Clone == nil || !reply.Clone.First {
		return nil
	}
	admitted, err := fetchProcessInfo(ctx, g.o.AdmittedHost, id)
	if err == nil && admitted.Process != reply.Process || ctx.Err() != nil {
		return cmp.Or(err, errLaterClone)
	}
	return cloneError(alreadyRunning(reply.Clone.At))
}

// checkOwnAddr checks a discovered address at which a process has this peer's ID. It returns
// ErrClone if that is another process, which started earlier.
func (g *cloneGuard) checkOwnAddr(ctx context.Context, addr string, target peer.AddrInfo) error {
	process, err := g.processAt(ctx, target)
	switch {
	case err != nil:
		return fmt.Errorf("identify the process at %s: %w", addr, err)
	case process.name == g.process.Process:
	case process.started.Before(g.process.Started):
		return cloneError(alreadyRunning(addr))
	default:
		g.o.Logger.Error("another peer with the identity of this one started later; it should stop by "+
			"itself", "addr", addr)
	}
	return nil
}

// refuseIfRunning refuses a RetireRequest if a process with the caller's ID is running, because the
// request must then be from a copy of that member. The caller itself does not count as running,
// because it serves no calls.
func (g *cloneGuard) refuseIfRunning(caller peer.ID) Refusal {
	alive, _ := g.liveProcesses(caller)
	if len(alive) == 0 {
		return Refusal{}
	}
	g.o.Logger.Error("refused to replace a running member with a copy that has its identity",
		"peer", caller, "first", alive[0].ip)
	return Refusal{Refused: alreadyRunning(alive[0].ip), Clone: true}
}

// refuseIfNodeIsTaken refuses a peer that asks to join while a member has the same node ID.
//
// A caller with cluster data has been replaced by a copy of its disk, which is now that member. The
// caller's data is outdated, so it is refused even while the member is stopped. A caller without
// cluster data has merely lost that data, and is refused only while the member runs.
func (m *Membership) refuseIfNodeIsTaken(ctx context.Context, caller peer.ID,
	book map[peer.ID]member) Refusal {
	joining := m.Contacts.get(caller)
	if !joining.known() || m.o.Consensus.RaftConfig.IsMember(caller) {
		return Refusal{}
	}
	for _, id := range m.sortedMembers(ctx) {
		if m.Contacts.nodeOf(id, book) != joining.Node {
			continue
		}
		if !joining.HasState && id != m.o.Host.ID() {
			if alive, _ := m.clones.liveProcesses(id); len(alive) == 0 {
				continue
			}
		}
		m.o.Logger.Error("refused a peer whose IPFS node has the identity of a member's node",
			"peer", caller, "first", id)
		return Refusal{Clone: true, Refused: fmt.Sprintf("member %s has the IPFS node of this peer, "+
			"and its place in the cluster; only if that member is lost for good, run "+
			"\"underlay peers rm %[1]s\" and start this peer again", id)}
	}
	return Refusal{}
}
