package ipfs

import (
	"context"
	"errors"
	"sync"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"
	"github.com/ipfs/go-cid"
	ipld "github.com/ipfs/go-ipld-format"

	"github.com/underlay/underlay/peer/ipfs/dags"
)

// A new version of a website shares most of its blocks with the one before. If the node pins that
// one, it is the base of the new pin, and a fetch visits only the blocks that differ. A pin that
// the new one links to is a base too, such as the previous entry of a log.
//
// The skipped blocks count as unused, so only the base protects them. The new pin therefore enters
// the table only while the base is still there. A collection reads the table at one instant, and
// finds at least one of the two.

// ErrBaseGone reports that the blocks that a fetch has skipped may be missing. The caller fetches
// the pin again, without a base.
var ErrBaseGone = errors.New("the earlier version is no longer pinned here")

// Base returns previous if it can be the base of a pin, and otherwise the undefined CID. A node
// that may have lost blocks relies on no base.
func (p *LocalPins) Base(ctx context.Context, wanted clusterapi.Pin,
	previous clusterapi.Cid) (clusterapi.Cid, error) {
	if !previous.Defined() || previous.Equals(wanted.Cid) || wanted.MaxDepth == 0 {
		return clusterapi.CidUndef, nil
	}
	if p.proofs.state(wanted.Cid.Cid, p.Losses()) == PartialCopy {
		return clusterapi.CidUndef, nil
	}
	if doubtful, err := p.store.mayMissBlocks(); doubtful || err != nil {
		return clusterapi.CidUndef, err
	}
	if held, err := p.Has(ctx, clusterapi.PinCid(previous)); !held {
		return clusterapi.CidUndef, err
	}
	return previous, nil
}

// PinOnto is PinLocally after FetchOnto. The caller holds the locks of the bases too.
func (p *LocalPins) PinOnto(ctx context.Context, wanted clusterapi.Pin,
	bases ...clusterapi.Cid) error {
	for _, base := range bases {
		still, err := p.Base(ctx, wanted, base)
		if err != nil {
			return err
		}
		if still != base {
			return ErrBaseGone
		}
	}
	return p.PinLocally(ctx, wanted)
}

// maxLinkedBases bounds the linked pins that one fetch skips, because each needs a lock and a
// second check.
const maxLinkedBases = 64

// LinkedBases collects the local pins that a fetch has met and skipped. The caller passes them to
// PinOnto. The zero value is ready for one fetch.
type LinkedBases struct {
	// Accept, unless it is nil, must agree to each base.
	Accept func(context.Context, clusterapi.Cid) (bool, error)

	mu    sync.Mutex
	found []clusterapi.Cid
}

// Found returns the bases, after the fetch has ended.
func (l *LinkedBases) Found() []clusterapi.Cid { return l.found }

// skip reports whether the fetch of a pin may skip c and all blocks below it, and notes c if so.
func (l *LinkedBases) skip(ctx context.Context, p *LocalPins, wanted clusterapi.Pin,
	c cid.Cid) (bool, error) {
	// Few blocks are pins, and this lookup costs much less than Base.
	if status, err := p.Status(ctx, c); status != clusterapi.IPFSPinStatusRecursive || l.isFull() {
		return false, err
	}
	base, err := p.Base(ctx, wanted, clusterapi.NewCid(c))
	if !base.Defined() {
		return false, err
	}
	if l.Accept != nil {
		if accepted, err := l.Accept(ctx, base); !accepted || err != nil {
			return false, err
		}
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.found = append(l.found, base)
	return true, nil
}

func (l *LinkedBases) isFull() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return len(l.found) >= maxLinkedBases
}

// baseDiff finds blocks of a base during a walk over a new DAG, and marks them as visited. For
// each new node it reads the one with the same path in the base, so its cost grows with the change
// only. A nil one finds none.
type baseDiff struct {
	local  ipld.NodeGetter
	visits *dags.Visits // of the walk

	mu       sync.Mutex
	replaces map[cid.Cid]cid.Cid // the counterparts of new nodes that are not visited yet
}

func newBaseDiff(local ipld.NodeGetter, visits *dags.Visits, root, base cid.Cid) *baseDiff {
	if !base.Defined() {
		return nil
	}
	return &baseDiff{local: local, visits: visits, replaces: map[cid.Cid]cid.Cid{root: base}}
}

// visit compares a new node with its counterpart, before the walk follows its links.
func (d *baseDiff) visit(ctx context.Context, node ipld.Node) error {
	if d == nil {
		return nil
	}
	counterpart, links := d.takeCounterpart(node.Cid()), node.Links()
	if !counterpart.Defined() || len(links) == 0 {
		return nil
	}
	old, err := d.local.Get(ctx, counterpart)
	if err != nil {
		return nil // the walk visits all blocks below the node
	}
	if _, err := d.visits.Add(counterpart); err != nil {
		return err
	}
	named := make(map[string]cid.Cid)
	for _, link := range old.Links() {
		if _, err := d.visits.Add(link.Cid); err != nil {
			return err
		}
		named[link.Name] = link.Cid
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	for _, link := range links {
		before, found := named[link.Name]
		if !found || link.Name == "" || link.Cid.Type() == cid.Raw {
			continue
		}
		visited, err := d.visits.Has(link.Cid)
		if err != nil {
			return err
		}
		if !visited {
			d.replaces[link.Cid] = before
		}
	}
	return nil
}

func (d *baseDiff) takeCounterpart(c cid.Cid) cid.Cid {
	d.mu.Lock()
	defer d.mu.Unlock()
	defer delete(d.replaces, c)
	return d.replaces[c]
}
