package exchange

import (
	"context"
	"time"

	blocks "github.com/ipfs/go-block-format"
	"github.com/ipfs/go-cid"
)

// Source fetches related blocks from members and the fallback source only. It stores none of them.
type Source struct{ session *session }

// NewSource returns a Source. Its method may be called from any goroutine.
func (x *Exchange) NewSource() *Source { return &Source{&session{Exchange: x}} }

// Get returns the block, or nil if no member sends it. Then absent is the number of members that
// report it missing, without edges. The others could not be asked. Errors come from ctx or the
// fallback source, or are a packs.ErrCannotRead: a member has the block, and cannot read it.
func (s *Source) Get(ctx context.Context, c cid.Cid) (block blocks.Block, absent int, err error) {
	if block, absent, err = s.fromMembers(ctx, c); block == nil && err == nil {
		block, err = s.session.fromFallbackSource(ctx, c)
	}
	if block == nil && err == nil {
		err = s.session.checkReadable(ctx, c)
	}
	return block, absent, err
}

func (s *Source) fromMembers(ctx context.Context,
	c cid.Cid) (block blocks.Block, absent int, err error) {
	if !isRequestable(c) {
		return nil, 0, nil
	}
	preferred := s.session.preferred.Load()
	links := s.session.members.usable(ctx, preferred)
	if len(links) > 0 && links[0] == preferred {
		if block := s.session.get(ctx, c, preferred); block != nil {
			return block, 0, nil
		}
	}
	if len(links) == 0 {
		return nil, 0, ctx.Err()
	}
	replies := s.session.broadcastHas(ctx, c, links)
	late := time.NewTimer(links[0].idleTimeout)
	defer late.Stop()
	for range links {
		select {
		case r := <-replies:
			switch {
			case r.err != nil:
			case r.kind == replyAbsent:
				if !s.session.members.toEdge(r.from) {
					absent++
				}
			default:
				if block := s.session.get(ctx, c, r.from); block != nil {
					return block, 0, nil
				}
			}
		case <-late.C:
			return nil, absent, ctx.Err()
		case <-ctx.Done():
			return nil, 0, ctx.Err()
		}
	}
	return nil, absent, ctx.Err()
}
