package rpc

import (
	"context"
	"errors"
	"fmt"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"
	"github.com/ipfs-cluster/ipfs-cluster/state"
	pin "github.com/ipfs/boxo/pinning/pinner"
	"github.com/ipfs/go-cid"
	ipld "github.com/ipfs/go-ipld-format"

	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/internal/parse"
	"github.com/underlay/underlay/peer/ipfs"
	"github.com/underlay/underlay/proxy/fault"
)

// clusterPinner is a pinner for kubo's commands that uses the cluster's pinset. Its error texts are
// those of boxo's dspinner, because clients match them.
type clusterPinner struct {
	ipfs.PinView
	pinset Pinset
	files  Files // nil: none
}

func newClusterPinner(pinset Pinset, dag ipld.DAGService) *clusterPinner {
	return &clusterPinner{pinset: pinset,
		PinView: ipfs.PinView{DAG: dag, Open: func(ctx context.Context) (ipfs.PinSnapshot, error) {
			st, err := pinset.State(ctx)
			if err != nil {
				return nil, NoteFailure(ctx, err)
			}
			return statePins{st, pinset.Now()}, nil
		}}}
}

var _ pin.Pinner = (*clusterPinner)(nil)

// CheckIfPinned implements pin.Pinner. Kubo's block rm asks it what to keep, so blocks of the files
// count as pinned via the root of the tree, as for a collection.
func (p *clusterPinner) CheckIfPinned(ctx context.Context, cids ...cid.Cid) ([]pin.Pinned, error) {
	all, err := p.PinView.CheckIfPinned(ctx, cids...)
	if err != nil {
		return nil, err
	}
	loose := make(map[string][]int) // blocks without a pin, by hash
	for i, found := range all {
		if !found.Pinned() {
			loose[string(found.Key.Hash())] = append(loose[string(found.Key.Hash())], i)
		}
	}
	if p.files == nil || len(loose) == 0 {
		return all, nil
	}
	root, err := p.files.Root()
	if err != nil {
		return nil, NoteFailure(ctx, err)
	}
	err = p.files.EachProtected(ctx, func(c cid.Cid) error {
		for _, i := range loose[string(c.Hash())] {
			all[i].Mode = pin.Indirect
			all[i].Via = root
		}
		return nil
	})
	return all, NoteFailure(ctx, err)
}

// Pin stores and pins the node, with all blocks below it if recursive is set.
func (p *clusterPinner) Pin(ctx context.Context, node ipld.Node, recursive bool,
	name string) error {
	if err := p.DAG.Add(ctx, node); err != nil {
		return err
	}
	mode := pin.Direct
	if recursive {
		mode = pin.Recursive
	}
	return p.pin(ctx, node.Cid(), mode, name, false)
}

// PinWithMode pins content that the command has stored. Only an add has stored all of it. After
// other commands, blocks below c may be on another peer.
func (p *clusterPinner) PinWithMode(ctx context.Context, c cid.Cid, mode pin.Mode,
	name string) error {
	a, ofRequest := acksOf(ctx)
	return p.pin(ctx, c, mode, name, !ofRequest || a.adds)
}

func (p *clusterPinner) pin(ctx context.Context, c cid.Cid, mode pin.Mode, name string,
	stored bool) error {
	clusterMode := clusterapi.PinModeRecursive
	switch mode {
	case pin.Recursive:
	case pin.Direct:
		clusterMode = clusterapi.PinModeDirect
		if own, err := p.pinset.ClaimsRecursively(ctx, c); err != nil {
			return NoteFailure(ctx, err)
		} else if own {
			return fmt.Errorf("%s already pinned recursively", c)
		}
	default:
		return errors.New("unrecognized pin mode")
	}
	await, err := p.pinset.PinAndCommit(ctx, c, clusterMode, name, stored)
	if err != nil {
		return pinFailure(ctx, err)
	}
	awaitLater(ctx, await)
	return nil
}

// pinFailure returns the error of a failed pin. If the request's timeout ended a fetch, it is the
// plain timeout, as in kubo.
func pinFailure(ctx context.Context, err error) error {
	if over := ctx.Err(); over != nil && errors.Is(err, over) && !fault.Unavailable(err) &&
		!errors.Is(err, consensus.ErrUnknownOutcome) {
		return over
	}
	return NoteFailure(ctx, err)
}

// Unpin removes a pin; without recursive only a direct one.
func (p *clusterPinner) Unpin(ctx context.Context, c cid.Cid, recursive bool) error {
	// The commit compares the pin's revision, so only a refusal needs the current state.
	if mode, _ := p.lookup(consensus.WithStale(ctx), c); recursive && mode != pin.NotPinned {
		if err := p.pinset.Unpin(ctx, c); !errors.Is(err, state.ErrNotFound) {
			return NoteFailure(ctx, err)
		}
	}
	mode, err := p.lookup(ctx, c)
	switch {
	case err != nil:
		return err
	case mode == pin.NotPinned:
		// As in kubo, the other CID version is kept: scripts convert a pin by adding, then removing.
		if other, ok := parse.OtherCIDVersion(c); ok {
			if mode, _ := p.lookup(ctx, other); mode != pin.NotPinned {
				return fmt.Errorf("the same content is pinned as %s; %s is %w", other, c, pin.ErrNotPinned)
			}
		}
		return pin.ErrNotPinned
	case mode == pin.Recursive && !recursive:
		return fmt.Errorf("%s is pinned recursively", c)
	}
	err = p.pinset.Unpin(ctx, c)
	if errors.Is(err, state.ErrNotFound) { // a concurrent request removed it
		return pin.ErrNotPinned
	}
	return NoteFailure(ctx, err)
}

// Update moves a recursive pin to another CID and keeps its name and options. If one of the two
// pins changes meanwhile, it tries again.
func (p *clusterPinner) Update(ctx context.Context, from, to cid.Cid, unpin bool) error {
	for {
		same, err := p.checkUpdate(ctx, from, to)
		if same || err != nil {
			return err
		}
		await, err := p.pinset.Update(ctx, from, to, unpin)
		switch {
		case err == nil:
			awaitLater(ctx, await)
			return nil
		case !errors.Is(err, consensus.ErrConflict) && !errors.Is(err, state.ErrNotFound):
			return pinFailure(ctx, err)
		}
	}
}

// checkUpdate applies kubo's checks. same means that there is nothing to do.
func (p *clusterPinner) checkUpdate(ctx context.Context, from, to cid.Cid) (same bool, err error) {
	mode, err := p.lookup(ctx, from)
	switch {
	case err != nil:
		return false, err
	case mode != pin.Recursive:
		return false, errors.New("'from' cid was not recursively pinned already")
	case from == to:
		return true, nil
	}
	if own, err := p.pinset.ClaimsRecursively(ctx, to); err != nil {
		return false, NoteFailure(ctx, err)
	} else if own {
		return false, errors.New("'to' cid was already recursively pinned")
	}
	return false, nil
}

// lookup returns the mode in which the pinset pins c itself.
func (p *clusterPinner) lookup(ctx context.Context, c cid.Cid) (pin.Mode, error) {
	pins, err := p.Open(ctx)
	if err != nil {
		return pin.NotPinned, err
	}
	found, err := pins.Get(ctx, c)
	if err != nil {
		return pin.NotPinned, err
	}
	return found.Mode, nil
}

// Flush does nothing, because commits are durable before they return.
func (*clusterPinner) Flush(context.Context) error { return nil }

// Close does nothing, because the pinset belongs to the peer.
func (*clusterPinner) Close() error { return nil }

// splitPinner reads pins through the blocks of all peers, but pins on this one.
type splitPinner struct {
	*clusterPinner // for reads
	pins           *clusterPinner
}

// Pin pins the node, with all blocks below it if recursive is set. Like kubo, it fetches missing
// blocks even for an offline request.
func (p splitPinner) Pin(ctx context.Context, node ipld.Node, recursive bool, name string) error {
	return p.pins.Pin(ctx, node, recursive, name)
}
