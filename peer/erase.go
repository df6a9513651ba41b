package peer

import (
	"context"
	"errors"
	"net/http"

	"github.com/ipfs/go-cid"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/consensus/capability"
	"github.com/underlay/underlay/internal/httperr"
	"github.com/underlay/underlay/peer/ipfs"
)

// Erase collects garbage and rewrites the local packs that have removed blocks, on all members or
// only on this peer. The failure of a member is part of its result.
func (p *Peer) Erase(ctx context.Context, local bool) (all []api.PeerErasure, err error) {
	if err := p.consensus.Barrier(ctx); err != nil {
		return nil, err
	}
	if !capability.Finished(ctx, p.consensus, capability.Release09) {
		return nil, httperr.With(http.StatusConflict, errors.New("peers of the previous release "+
			`cannot erase; run "underlay upgrade finish" first`))
	}
	if local {
		return []api.PeerErasure{p.eraseLocal(ctx)}, ctx.Err()
	}
	record := p.beginClusterGC(ctx)
	replies, err := callAll(ctx, p, p.methods.erase, struct{}{})
	complete := err == nil
	for _, reply := range replies {
		if reply.Err != nil {
			reply.Value = api.PeerErasure{Peer: reply.ID.String(), Name: reply.Name,
				Error: reply.Err.Error()}
		}
		all, complete = append(all, reply.Value), complete && reply.Value.Error == ""
	}
	record(complete)
	return all, err
}

func (p *Peer) eraseLocal(ctx context.Context) api.PeerErasure {
	result := api.PeerErasure{Peer: p.ID().String(), Name: p.opts.Name}
	erase := func(ctx context.Context, removed ipfs.RemovedFunc) error {
		done, err := p.maintainer.Erase(ctx, removed)
		result.Rewritten, result.ColdUntil = done.Rewritten, done.ColdUntil
		return err
	}
	err := p.DropUnwanted(ctx)
	if err == nil {
		err = p.collectWith(ctx, erase, func(c cid.Cid) error {
			result.Removed = append(result.Removed, c.String())
			return nil
		})
	}
	if err != nil {
		result.Error = err.Error()
	}
	return result
}
