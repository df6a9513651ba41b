// This file can be deleted with support for release 0.4. It has two parts:
//
//   - Members of that release stop at a requirement (see pinset.RequireOp). The first part decides
//     from when on commits may have one. Until then, callers use the fallbacks in their compat.go.
//   - Those members make the calls of forward.go with gorpc, each on a stream of its own. The
//     second part, from oldProtocol on, serves and calls them.

package consensus

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	rpc "github.com/libp2p/go-libp2p-gorpc"
	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/underlay/underlay/consensus/pinset"
	"github.com/underlay/underlay/consensus/space"
	"github.com/underlay/underlay/internal/httperr"
	"github.com/underlay/underlay/internal/kept"
)

// FinishKey is the key under which package capability records that the upgrade is finished. Release
// 0.5 added that record together with requirements, so its existence shows that all members support
// requirements.
const FinishKey = space.Member + "/upgrade"

// ValueReader reads replicated values, see [Consensus.Value].
type ValueReader interface {
	Value(ctx context.Context, key string) (pinset.Value, error)
}

// finishRevision returns the index of the log entry that marked the cluster's upgrade as finished
// (see FinishKey), from this peer's applied state. It returns 0 if there is none, or if the read
// fails.
func finishRevision(ctx context.Context, s ValueReader) uint64 {
	finish, err := s.Value(WithStale(ctx), FinishKey)
	if err != nil {
		return 0
	}
	return finish.Revision
}

// MayRequire reports whether commits may have requirements. It reads one local value. Peers learn
// at different times that the upgrade is finished, so other peers may still commit without
// requirements after MayRequire has returned true.
func MayRequire(ctx context.Context, s ValueReader) bool { return finishRevision(ctx, s) != 0 }

// MayRequireInsteadOf reports whether a commit may use requirements instead of a compare-and-swap
// on a value that all writers share. The parameter guard is that value's revision, as the caller
// has read it. The result is true only if the value was rewritten after the upgrade finished. That
// rewrite fails every compare-and-swap still in flight, which could otherwise miss a concurrent
// commit that uses requirements.
func MayRequireInsteadOf(ctx context.Context, s ValueReader, guard uint64) bool {
	finish := finishRevision(ctx, s)
	return finish != 0 && guard > finish
}

// refuseEarlyRequirements keeps requirements out of the log while the upgrade is unfinished.
func (c *Consensus) refuseEarlyRequirements(ctx context.Context, ops []pinset.Op) error {
	if !slices.ContainsFunc(ops, pinset.Op.IsRequirement) || MayRequire(ctx, c) {
		return nil
	}
	return fmt.Errorf("%w: members of release 0.4 cannot apply a requirement; finish the upgrade "+
		"first", ErrInvalid)
}

const (
	oldProtocol    = "/underlay/consensus/1"
	oldServiceName = "Consensus"
)

// The result codes in the replies. gorpc carries errors only as text.
const (
	codeOK        = iota
	codeNotLeader // the peer does not lead, nothing was changed
	codeUnknown   // the call failed, but may have taken effect
	codeForgotten // the entry's outcome is no longer known
	codeInvalid   // the entry or request is invalid
	codeClosed    // the peer is stopping, nothing was changed
	codeDiskFull  // the leader has no space, nothing was changed
)

// gorpc requires its types to be exported or unnamed. These are unnamed, so they stay private.
type (
	oldForwarded = struct {
		Entry []byte
		For   []string
	}
	// oldReply has the fields of all gorpc replies with a result code. The decoder ignores unknown
	// fields.
	oldReply = struct {
		Code                int
		Message             string // the error text, if Code is codeInvalid
		Index, Term         uint64
		Packed              []byte
		LastContactMs       int64
		LastTerm, LastIndex uint64
	}
)

// codeOf returns the result code for a handler's error.
func codeOf(err error) int {
	switch code := httperr.CodeOf(err); {
	case err == nil:
		return codeOK
	case errors.Is(err, errStopping):
		return codeClosed
	case code == httperr.NoLeader:
		return codeNotLeader
	case code == httperr.Invalid:
		return codeInvalid
	case code == httperr.NoRoom:
		return codeDiskFull
	}
	return codeUnknown
}

// errorOf is the inverse of codeOf.
func errorOf(r oldReply) error {
	switch r.Code {
	case codeOK, codeForgotten:
		return nil
	case codeClosed:
		return errStopping
	case codeNotLeader:
		return errNotLeader
	case codeInvalid:
		return invalid(errors.New(r.Message))
	case codeDiskFull:
		return ErrDiskFull
	}
	return ErrUnknownOutcome
}

// oldService serves the gorpc calls of members of release 0.4. gorpc cannot wait for running
// handlers at shutdown, so the handlers that use raft enter Consensus.gate.
type oldService struct{ c *Consensus }

func (c *Consensus) serveOldService() error {
	err := rpc.NewServer(c.host, oldProtocol).RegisterName(oldServiceName, &oldService{c})
	if err != nil {
		c.stopOldService()
		return fmt.Errorf("register consensus service: %w", err)
	}
	return nil
}

func (c *Consensus) stopOldService() { c.host.RemoveStreamHandler(oldProtocol) }

// ProposeFor appends a log entry that a member of release 0.4 has forwarded.
func (s *oldService) ProposeFor(ctx context.Context, in oldForwarded, out *oldReply) error {
	from, _ := rpc.GetRequestSender(ctx) // every remote call has a sender
	done, err := s.c.appendForwarded(ctx, from, in)
	*out = oldReply{Code: codeOf(err), Index: done.index, Packed: done.packed}
	if done.forgotten {
		out.Code = codeForgotten
	}
	return nil
}

// ReadIndex returns the log index that a barrier must wait for, to a caller of release 0.4.
func (s *oldService) ReadIndex(ctx context.Context, _ struct{}, out *oldReply) error {
	from, _ := rpc.GetRequestSender(ctx) // every remote call has a sender
	r, err := s.c.readIndexAsLeader(ctx, from, 0)
	*out = oldReply{Code: codeOf(err), Index: r.index, Term: r.term}
	return nil
}

// AddPeer adds a member, for a caller of release 0.4.
func (s *oldService) AddPeer(_ context.Context, id string, out *oldReply) error {
	*out = s.changeMember(memberChange{ID: id})
	return nil
}

// RmPeer removes a member, for a caller of release 0.4.
func (s *oldService) RmPeer(_ context.Context, id string, out *oldReply) error {
	*out = s.changeMember(memberChange{ID: id, Remove: true})
	return nil
}

func (s *oldService) changeMember(change memberChange) oldReply {
	err := s.c.changeMemberAsLeader(change)
	return oldReply{Code: codeOf(err), Message: httperr.Pack(err).Message}
}

// Leases returns the remaining time of the members' leases, to a caller of release 0.4.
func (s *oldService) Leases(ctx context.Context, ids []peer.ID, out *[]time.Duration) (err error) {
	*out, err = s.c.leasesAsLeader(ctx, "", ids)
	return err
}

// Stats returns this peer's log position, to a caller of release 0.4.
func (s *oldService) Stats(ctx context.Context, in struct{}, out *oldReply) error {
	p, err := s.c.ownPosition(ctx, "", in)
	*out = oldReply{Code: codeOf(err), LastContactMs: p.LastContactMs, LastTerm: p.LastTerm,
		LastIndex: p.LastIndex}
	return nil
}

// HasRoom tells a caller of release 0.4 whether this peer has the free space to lead.
func (s *oldService) HasRoom(_ context.Context, _ struct{}, out *bool) error {
	*out = s.c.disk.hasRoom()
	return nil
}

// Confirm waits until this peer has applied the entry at index, for a caller of release 0.4.
func (s *oldService) Confirm(ctx context.Context, index uint64, _ *struct{}) error {
	return s.c.confirmEntry(ctx, index)
}

// Expect notes that a published name is about to change, for a caller of release 0.4.
func (s *oldService) Expect(context.Context, struct{}, *struct{}) error {
	s.c.lease.Expect()
	return nil
}

// fallBackToOldService lets c.methods call members of 0.4.
func (c *Consensus) fallBackToOldService() {
	m := c.methods
	m.propose.FallBack(oldProtocol,
		func(ctx context.Context, s network.Stream, in forwarded) (proposal, error) {
			r, err := callCoded(ctx, s, "ProposeFor", oldForwarded(in))
			return proposal{index: r.Index, packed: r.Packed, forgotten: r.Code == codeForgotten}, err
		})
	m.readIndex.FallBack(oldProtocol,
		func(ctx context.Context, s network.Stream, _ uint64) (readIndex, error) {
			r, err := callCoded(ctx, s, "ReadIndex", struct{}{})
			return readIndex{index: r.Index, term: r.Term}, err
		})
	m.changeMember.FallBack(oldProtocol,
		func(ctx context.Context, s network.Stream, change memberChange) (struct{}, error) {
			name := "AddPeer"
			if change.Remove {
				name = "RmPeer"
			}
			_, err := callCoded(ctx, s, name, change.ID)
			return struct{}{}, err
		})
	m.position.FallBack(oldProtocol,
		func(ctx context.Context, s network.Stream, in struct{}) (logPosition, error) {
			r, err := callCoded(ctx, s, "Stats", in)
			return logPosition{r.LastContactMs, r.LastTerm, r.LastIndex}, err
		})
	m.leases.FallBackToGorpc(oldProtocol, oldServiceName, "Leases")
	m.canLead.FallBackToGorpc(oldProtocol, oldServiceName, "HasRoom")
	m.confirm.FallBackToGorpc(oldProtocol, oldServiceName, "Confirm")
	m.expect.FallBackToGorpc(oldProtocol, oldServiceName, "Expect")
}

// callCoded makes a gorpc call whose reply has a result code, and returns that code as an error.
func callCoded(ctx context.Context, s network.Stream, name string, in any) (oldReply, error) {
	r, err := kept.CallGorpc[oldReply](ctx, s, oldServiceName, name, in)
	if err != nil {
		return oldReply{}, err
	}
	return r, errorOf(r)
}
