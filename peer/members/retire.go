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

// onRetire replaces the caller with its successor, which gets its pins. It is idempotent. It
// refuses a copy whose original runs.
func (p *Membership) onRetire(ctx context.Context, caller peer.ID,
	in RetireRequest) (RetireReply, error) {
	if reason := p.runningOriginal(ctx, caller); reason != "" {
		return RetireReply{Refused: reason, Twin: true}, nil
	}
	book, err := p.currentBook(ctx)
	if err != nil {
		return RetireReply{}, err
	}
	successor, recorded := book[caller]
	_, repeated := book[in.Successor]
	switch {
	case successor.Removed:
		return RetireReply{Refused: "according to " + p.o.Name}, nil
	case recorded:
		successor.ID = in.Successor
		if err := p.setMember(ctx, successor); err != nil {
			return RetireReply{}, err
		}
	case !repeated:
		return RetireReply{}, errors.New("the caller was never a member of this cluster")
	}
	// The successor must be a member before it gets the pins. Otherwise they would count as lost, and
	// go to others.
	if err := p.o.Consensus.AddPeer(ctx, in.Successor); err != nil {
		return RetireReply{}, err
	}
	if err := p.bequeath(ctx, caller, in.Successor); err != nil {
		return RetireReply{}, err
	}
	if err := p.o.Consensus.RmPeer(ctx, caller); err != nil {
		return RetireReply{}, err
	}
	p.o.Logger.Warn("replaced a member whose consensus data is damaged", "peer", caller, "new",
		in.Successor)
	return RetireReply{}, records.Commit(ctx, p.o.Consensus, pinset.DelMemberOp(caller))
}

// Retire asks the other members, until one agrees, to replace the peer with this key. It uses only
// the options Discovery, Key, Secrets and Logger.
func Retire(ctx context.Context, o Options, successor peer.ID) error {
	h, err := link.OpenCaller(libp2p.Identity(o.Key), o.Secrets)
	if err != nil {
		return fmt.Errorf("open a host to ask the other members: %w", err)
	}
	defer h.Close()
	failures := logging.Throttle{
		Logger: o.Logger, Fails: "no other member can remove this one yet; retrying",
		Works: "the other members have removed this one",
	}
	for {
		addrs, err := o.Discovery.Addrs(ctx)
		faults := []error{err}
		members := make([]peer.AddrInfo, 0, len(addrs))
		for _, addr := range addrs {
			there, err := o.identify(ctx, h, addr)
			if errors.Is(err, ErrTwin) { // it must not be removed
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
				failures.Note(nil)
			}
			if err == nil || isRefusal(err) {
				return err
			}
			faults = append(faults, err)
		}
		if ctx.Err() == nil {
			failures.Note(errors.Join(faults...))
		}
		if !syncs.Sleep(ctx, joinInterval) {
			return ctx.Err()
		}
	}
}

// identify returns the peer at an address. The error is ErrTwin if it has the identity of h.
func (o Options) identify(ctx context.Context, h host.Host, addr string) (peer.AddrInfo, error) {
	id, err := link.Identify(ctx, addr, o.Key, o.Secrets)
	if err != nil {
		return peer.AddrInfo{}, err
	}
	if id == h.ID() {
		return peer.AddrInfo{}, twinError(runsAlready(addr))
	}
	return addrInfo(id, addr)
}

func retireVia(ctx context.Context, h host.Host, member peer.AddrInfo, successor peer.ID) error {
	if err := h.Connect(ctx, member); err != nil {
		return fmt.Errorf("connect to the peer at %v: %w", member.Addrs, err)
	}
	reply, err := call[RetireReply](ctx, h, member.ID, "Retire", RetireRequest{successor})
	if err != nil {
		return fmt.Errorf("ask the peer at %v: %w", member.Addrs, err)
	}
	if reply.Refused != "" {
		return refusedError(h.ID(), reply.Refused, reply.Twin)
	}
	return nil
}
