package members

import (
	"context"
	"errors"
	"fmt"

	"github.com/libp2p/go-libp2p"
	"github.com/libp2p/go-libp2p/core/host"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/underlay/underlay/consensus/pinset"
	"github.com/underlay/underlay/consensus/records"
	"github.com/underlay/underlay/internal/logging"
	"github.com/underlay/underlay/internal/syncs"
	"github.com/underlay/underlay/peer/link"
)

// onRetire replaces the calling member with its successor, which is the same disk under a new ID
// and gets the caller's pins. It is idempotent. It refuses the request if another process is
// running with the caller's ID.
func (m *Membership) onRetire(ctx context.Context, caller peer.ID,
	in RetireRequest) (Refusal, error) {
	if refusal := m.clones.refuseIfRunning(caller); refusal.Refused != "" {
		return refusal, nil
	}
	book, err := m.Book.readCurrent(ctx)
	if err != nil {
		return Refusal{}, err
	}
	record, recorded := book[caller]
	_, repeated := book[in.Successor]
	switch {
	case record.Removed:
		return m.refuseIfRemoved(record), nil
	case recorded:
		record.ID = in.Successor
		if err := m.Book.setMember(ctx, record); err != nil {
			return Refusal{}, err
		}
	case repeated, m.o.Consensus.RaftConfig.IsMember(in.Successor):
	// A caller without a record is refused only if it is not a member either. The command "peers add"
	// creates members that have no record yet.
	case !m.o.Consensus.RaftConfig.IsMember(caller):
		return Refusal{}, errors.New("the caller was never a member of this cluster")
	}
	// The successor must be a member before it inherits the caller's pins. Otherwise those pins would
	// count as having lost a holder, and be assigned to other members.
	if err := m.o.Consensus.AddPeer(ctx, in.Successor); err != nil {
		return Refusal{}, err
	}
	if err := m.recordNewID(ctx, caller, in.Successor); err != nil {
		return Refusal{}, err
	}
	if err := m.o.Consensus.RmPeer(ctx, caller); err != nil {
		return Refusal{}, err
	}
	m.o.Logger.Warn("replaced a member whose consensus data is damaged", "peer", caller, "new",
		in.Successor)
	return Refusal{}, records.Commit(ctx, m.o.Consensus, pinset.DelMemberOp(caller))
}

// Retire asks the other members to replace the peer whose key is o.Key with its successor, until
// one of them agrees. If an operator has removed that peer, Retire passes ErrRemoved to removed
// and keeps asking. The only other options that it uses are Discovery, Secrets and Logger.
func Retire(ctx context.Context, o Options, successor peer.ID, removed func(error)) error {
	h, err := link.OpenDialOnlyHost(libp2p.Identity(o.Key), o.Secrets)
	if err != nil {
		return fmt.Errorf("open a host to ask the other members: %w", err)
	}
	defer h.Close()
	failures := logging.Throttle{
		Logger: o.Logger, FailureMessage: "no other member can remove this one yet; retrying",
		RecoveryMessage: "the other members have removed this one",
	}
	for {
		addrs, err := o.Discovery.Addrs(ctx)
		faults := []error{err}
		members := make([]peer.AddrInfo, 0, len(addrs))
		for _, addr := range addrs {
			there, err := o.identify(ctx, h, addr)
			// Another process runs with this identity. It is the original, and must not be replaced.
			if errors.Is(err, ErrClone) {
				return err
			}
			if err == nil {
				members = append(members, there)
			}
			faults = append(faults, err)
		}
		for _, member := range members {
			err := retireVia(ctx, h, member, successor)
			if err == nil {
				failures.Record(nil)
			}
			if err == nil || errors.Is(err, ErrClone) {
				return err
			}
			if errors.Is(err, ErrRemoved) {
				removed(err)
			}
			faults = append(faults, err)
		}
		if ctx.Err() == nil {
			failures.Record(errors.Join(faults...))
		}
		if !syncs.Sleep(ctx, joinInterval) {
			return ctx.Err()
		}
	}
}

// identify returns the ID and the dial target of the peer at an address. The error is ErrClone if
// that peer has the same ID as the host h.
func (o Options) identify(ctx context.Context, h host.Host, addr string) (peer.AddrInfo, error) {
	id, err := link.Identify(ctx, addr, o.Key, o.Secrets)
	if err != nil {
		return peer.AddrInfo{}, err
	}
	if id == h.ID() {
		return peer.AddrInfo{}, cloneError(alreadyRunning(addr))
	}
	return addrInfo(id, addr)
}

func retireVia(ctx context.Context, h host.Host, member peer.AddrInfo, successor peer.ID) error {
	if err := h.Connect(ctx, member); err != nil {
		return fmt.Errorf("connect to the peer at %v: %w", member.Addrs, err)
	}
	s := newService(h, handlers{})
	defer s.endpoint.Close()
	reply, err := s.retire.Call(ctx, member.ID, RetireRequest{successor})
	if err != nil {
		return fmt.Errorf("ask the peer at %v: %w", member.Addrs, err)
	}
	return reply.asError(h.ID())
}
