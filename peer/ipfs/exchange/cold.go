package exchange

import (
	"context"
	"fmt"
	"slices"

	blocks "github.com/ipfs/go-block-format"
	"github.com/ipfs/go-cid"

	"github.com/underlay/underlay/peer/ipfs/coldread"
	"github.com/underlay/underlay/peer/ipfs/packs"
)

// ColdReads returns Options.Cold.
func (x *Exchange) ColdReads() *coldread.Reads { return x.cold }

// FromMembers returns a block if a member sends it, or nil. It stores nothing.
func (x *Exchange) FromMembers(ctx context.Context, c cid.Cid) blocks.Block {
	return (&session{Exchange: x}).queryMembers(ctx, c)
}

// fromCold repeats a request on the member's stream for cold blocks. That member has the block, so
// every failure counts as replyCannotRead.
func (s *session) fromCold(ctx context.Context, c cid.Cid, first callResult) callResult {
	unread := callResult{from: first.from, reply: reply{kind: replyCannotRead}}
	if s.cold.Admit(ctx, first.size) != nil {
		return unread
	}
	l, replies := first.from.cold, make(chan callResult, 1)
	l.callCosting(ctx, request{kindGetCold, c}, int64(first.size), replies)
	r, _, replied := l.await(ctx, replies, l.timeout)
	if !replied || r.err != nil {
		return unread
	}
	r.from = first.from
	return r
}

// checkReadable returns a packs.ErrCannotRead if a member has a block, and has failed to read it.
func (s *session) checkReadable(ctx context.Context, c cid.Cid) error {
	member, failed := s.unreadable.Load(c)
	if !failed {
		return nil
	}
	return s.cold.NoteFailure(ctx, fmt.Errorf("get block %s from member %s: %w", c, member,
		packs.ErrCannotRead))
}

// withoutOwnCold removes this node's cold blocks from a request. Boxo's block service asks for
// several blocks after any failed read, as if they were missing.
func (s *session) withoutOwnCold(cids []cid.Cid) []cid.Cid {
	if !s.cold.Enabled() {
		return cids
	}
	return slices.DeleteFunc(slices.Clone(cids), s.cold.IsCold)
}
