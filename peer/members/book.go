package members

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
	ma "github.com/multiformats/go-multiaddr"

	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/consensus/capability"
	"github.com/underlay/underlay/consensus/pinset"
	"github.com/underlay/underlay/consensus/records"
	"github.com/underlay/underlay/internal/loops"
	"github.com/underlay/underlay/peer/link"
	"github.com/underlay/underlay/peer/members/secrets"
	"github.com/underlay/underlay/peer/pins/replication"
)

// announceInterval is how often a peer compares its record with its actual state.
const announceInterval = 10 * time.Second

// member is a peer's record in the cluster's address book, which is replicated with the pinset.
// Peers thus find each other after restarts at new addresses, as long as one of them has kept its
// address.
type member struct {
	ID      peer.ID `json:"-"`
	Name    string  `json:"name"`
	Version string  `json:"version"`
	// Slot is the peer's setting cluster.slot. Only one member of a slot has a vote.
	Slot    string `json:"slot,omitempty"`
	Machine string `json:"machine,omitempty"` // name of the peer's machine, if known
	// Secret is a fingerprint of the peer's cluster secret; releases before 0.3 omit it.
	Secret string `json:"secret,omitempty"`
	// Removed is set if an operator has removed the peer, which then cannot rejoin on its own.
	Removed bool           `json:"removed,omitempty"`
	Addrs   []ma.Multiaddr `json:"addrs"`
	// BehindNAT is set if Addrs has the address of a NAT, which other machines may share.
	BehindNAT bool `json:"translated,omitempty"`
	// Tags and Copies are the peer's configured tags and number of copies. Releases before 0.4 omit
	// them.
	Tags   map[string]string   `json:"tags,omitempty"`
	Copies *replication.Copies `json:"copies,omitempty"`
	// Edge marks a member that neither votes nor holds pins.
	Edge bool `json:"edge,omitempty"`
	// Voters is the maximum number of voters in the peer's settings. Releases before 0.4 have no such
	// limit.
	Voters int `json:"voters,omitempty"`
	// Capability identifies the peer's release, and Upgraded is when it first ran that release.
	Capability capability.Number `json:"capability,omitempty"`
	Upgraded   time.Time         `json:"upgraded,omitzero"`
	// Node is the ID of the peer's IPFS node. Releases before 0.5 omit it.
	Node peer.ID `json:"node,omitempty"`
}

// encode returns the record as JSON. It sorts the addresses, so that equal records have equal
// bytes.
func (m member) encode() ([]byte, error) {
	m.Addrs = slices.SortedFunc(slices.Values(m.Addrs), func(a, b ma.Multiaddr) int {
		return cmp.Compare(a.String(), b.String())
	})
	raw, err := json.Marshal(m)
	if err != nil {
		return nil, fmt.Errorf("encode record of peer %s: %w", m.ID, err)
	}
	return raw, nil
}

func decodeMember(r pinset.MemberRecord) (member, error) {
	m := member{ID: r.ID}
	if err := json.Unmarshal(r.Record, &m); err != nil {
		return member{}, fmt.Errorf("decode record of peer %s: %w", r.ID, err)
	}
	return m, nil
}

// AddressBook reads and writes the members' records. It writes only changed records, and only
// ClearRemoval undoes a removal. Any goroutine may use it.
type AddressBook struct {
	o        *Options
	contacts *Contacts
	now      func() time.Time // returns the cluster's time
	machine  machine
	recorded atomic.Bool // CheckOwnRecord has found this peer's record
}

// readLocal returns the records of all peers, this one included, from this peer's applied state.
func (b *AddressBook) readLocal(ctx context.Context) (map[peer.ID]member, error) {
	stored, err := b.o.Consensus.Members(ctx)
	if err != nil {
		return nil, fmt.Errorf("read address book: %w", err)
	}
	book := make(map[peer.ID]member, len(stored))
	for _, r := range stored {
		book[r.ID], err = decodeMember(r)
		if err != nil {
			return nil, err
		}
	}
	return book, nil
}

// readCurrent returns the address book after a read barrier, so it has all committed changes.
func (b *AddressBook) readCurrent(ctx context.Context) (map[peer.ID]member, error) {
	if err := b.o.Consensus.Barrier(ctx); err != nil {
		return nil, err
	}
	return b.readLocal(ctx)
}

// MemberNames returns the names of the members, this peer included. Outside a cluster a peer knows
// only itself.
func (m *Membership) MemberNames(ctx context.Context) (map[peer.ID]string, error) {
	names := map[peer.ID]string{m.o.Host.ID(): m.o.Name}
	ids, err := m.o.Consensus.RaftConfig.Peers(ctx)
	if errors.Is(err, consensus.ErrNotMember) {
		return names, nil
	}
	if err != nil {
		return nil, fmt.Errorf("list members: %w", err)
	}
	book, err := m.Book.readLocal(ctx)
	if err != nil {
		return nil, err
	}
	for _, id := range ids {
		if id != m.o.Host.ID() {
			// The name is empty for a member that has no record yet.
			names[id] = book[id].Name
		}
	}
	return names, nil
}

// Count is the number of other peers in the address book, by state.
type Count struct{ Connected, Unreachable, Removed int }

// Count counts the other peers of the address book.
func (b *AddressBook) Count(ctx context.Context) (n Count) {
	members, _ := b.readLocal(ctx)
	for _, m := range members {
		switch {
		case m.ID == b.o.Host.ID():
		case m.Removed:
			n.Removed++
		case b.contacts.Responds(m.ID):
			n.Connected++
		default:
			n.Unreachable++
		}
	}
	return n
}

// announce keeps this peer's own record up to date until ctx ends. It writes only on a change.
func (m *Membership) announce(ctx context.Context) error {
	select {
	case <-m.o.Consensus.Ready(ctx):
	case <-ctx.Done():
		return nil
	}
	ctx, loop := loops.Start(ctx, "record this peer's addresses", loops.Quick)
	defer loop.Stop()
	for loop.Begin(); ; {
		// Finish the upgrade of a newly founded cluster before writing this peer's record. Otherwise the
		// cluster would briefly report that it can be rolled back to the previous release.
		err := errors.Join(m.finishNewCluster(ctx), m.finishPreviousUpgrade(ctx), m.Book.Announce(ctx))
		loop.Fail(err)
		pause := announceInterval
		if err != nil && ctx.Err() == nil {
			m.o.Logger.Debug("could not announce this peer's addresses; retrying", "error", err)
			// Retry soon, because a new member is not ready until its record is written.
			pause = bookInterval
		}
		if !loop.Tick(ctx, pause) {
			return nil
		}
	}
}

// Announce updates this peer's own record. It writes nothing if the record is unchanged.
func (b *AddressBook) Announce(ctx context.Context) error {
	book, err := b.readLocal(ctx)
	if err != nil {
		return err
	}
	self := b.self(ctx)
	self.Addrs = b.keepObserved(book[self.ID].Addrs)
	self.BehindNAT = len(self.Addrs) > len(b.o.Host.Addrs())
	self.Upgraded = book[self.ID].currentSince()
	if book[self.ID].Secret == "" {
		// The record is from the member that admitted this peer. One of the previous release has stored
		// the time of the upgrade to that release, which would shorten the rollback period.
		_, self.Upgraded, err = b.upgradeProgress(ctx)
		if err != nil {
			return err
		}
	}
	if self.Upgraded.IsZero() {
		self.Upgraded = b.now().UTC().Truncate(time.Second)
	}
	return b.setMember(ctx, self)
}

// CheckOwnRecord returns an error until this peer has written its own record. Without the record,
// other members may not know this peer's name, and they refuse to restore a backup or to change the
// secret. It also fails until the upgrade to the previous release is recorded as finished.
func (b *AddressBook) CheckOwnRecord(ctx context.Context) error {
	if b.recorded.Load() {
		return nil
	}
	book, err := b.readLocal(ctx)
	if err != nil {
		return err
	}
	if book[b.o.Host.ID()].Secret == "" {
		return errors.New("the cluster has no record of this new member yet")
	}
	if !capability.Finished(ctx, b.o.Consensus, capability.Previous) {
		return errUnfinishedUpgrade
	}
	b.recorded.Store(true)
	return nil
}

// SecretsOfMembers returns the fingerprint of the cluster secret that each member uses, according
// to this peer's copy of the address book.
func (b *AddressBook) SecretsOfMembers(ctx context.Context) (all []secrets.Member, err error) {
	ids, err := b.o.Consensus.RaftConfig.Peers(ctx)
	if err != nil {
		return nil, fmt.Errorf("list members: %w", err)
	}
	book, err := b.readLocal(ctx)
	if err != nil {
		return nil, err
	}
	for _, id := range ids {
		m := secrets.Member{Name: id.String(), Connected: b.contacts.Responds(id)}
		if record, ok := book[id]; ok {
			m.Name = record.Name
			m.Fingerprint = record.Secret
		}
		if id == b.o.Host.ID() {
			m.Name = b.o.Name
			m.Fingerprint = link.Fingerprint(b.o.Secrets.Current())
		}
		all = append(all, m)
	}
	return all, nil
}

// self returns the current record of this peer.
func (b *AddressBook) self(ctx context.Context) member {
	return member{
		ID: b.o.Host.ID(), Name: b.o.Name, Version: b.o.Version, Addrs: b.ownAddrs().Addrs,
		Slot: b.o.Slot, Machine: b.machine.name(ctx), Secret: link.Fingerprint(b.o.Secrets.Current()),
		Tags: b.o.Tags, Copies: &b.o.Copies, Edge: b.o.Edge, Voters: b.o.MaxVoters,
		Capability: capability.Current, Node: b.o.Node.Identity,
	}
}

// setMember commits a record, unless the address book has the same one or marks the peer as
// removed.
func (b *AddressBook) setMember(ctx context.Context, m member) error {
	record, err := m.encode()
	if err != nil {
		return err
	}
	stored, err := b.o.Consensus.Members(ctx)
	if err != nil {
		return fmt.Errorf("read address book: %w", err)
	}
	for _, r := range stored {
		if r.ID != m.ID {
			continue
		}
		old, err := decodeMember(r)
		if string(r.Record) == string(record) || (err == nil && old.Removed && !m.Removed) {
			// Skip the write if the record is unchanged, or would undo a removal. Only ClearRemoval undoes
			// one.
			return nil
		}
	}
	if err := records.Commit(ctx, b.o.Consensus, pinset.SetMemberOp(m.ID, record)); err != nil {
		return fmt.Errorf("commit record of peer %s: %w", m.ID, err)
	}
	return nil
}

// ProfileOf returns the fields of a peer's record that determine whether the peer may be a voter.
func ProfileOf(r pinset.MemberRecord) consensus.Profile {
	m, err := decodeMember(r)
	if err != nil {
		return consensus.Profile{}
	}
	if m.Removed {
		return consensus.Profile{Removed: true}
	}
	return consensus.Profile{Slot: m.Slot, Zone: m.Tags["zone"], Edge: m.Edge, MaxVoters: m.Voters}
}
