package moves

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"
	"github.com/ipfs/go-cid"

	"github.com/underlay/underlay/consensus/authz"
	"github.com/underlay/underlay/consensus/pinset"
	"github.com/underlay/underlay/feature/moves/pinlist"
	"github.com/underlay/underlay/feature/s3"
	"github.com/underlay/underlay/peer/pins"
)

// Restoring a state file brings back pins, names and buckets, but no blocks. Adopting an export
// afterwards supplies those blocks, and should add no pins of its own. This file recognizes the
// content that already has such an owner.

// treesKind is the resource kind of the trees of `ipfs files`. The names of their entries in an
// export begin with it.
const treesKind = "files"

// skipIfOwned reports whether this cluster already keeps an entry's content for the owner that it
// had in the exporting cluster, as after a restore. Such content needs no new pin. skipIfOwned
// then increments the given counter, and has the move check that the content is complete.
func (r *run) skipIfOwned(ctx context.Context, c cid.Cid, e pinlist.Entry,
	field *int) (bool, error) {
	claimed, err := r.isClaimed(ctx, c, e)
	if err != nil {
		return false, err
	}
	if claimed {
		r.awaitLater(c)
	} else {
		if kept, err := r.isUnclaimedRoot(ctx, c, e); err != nil || !kept {
			return false, err
		}
		if err := r.report(ctx, c.String(), e.Name, r.replicateUnclaimed(ctx, c)); err != nil {
			return false, err
		}
	}
	r.count(field, true)
	if e.Published == nil {
		r.note("content that still has its owner from the export stays with that owner, and gets no " +
			"pin of yours")
	}
	return true, nil
}

// awaitLater makes the move wait for the holders of an existing pin.
func (r *run) awaitLater(c cid.Cid) {
	r.pinMu.Lock()
	defer r.pinMu.Unlock()
	r.addPending(clusterapi.NewCid(c))
}

// isClaimed reports whether the cluster has the claim that an entry was exported from. The adopting
// account's own claim does not count, because adopting the entry may extend that claim's options.
func (r *run) isClaimed(ctx context.Context, c cid.Cid, e pinlist.Entry) (bool, error) {
	if e.KeptBy == nil && (e.CAR == "" || e.Timestamp.IsZero()) {
		return false, nil
	}
	entry, err := r.o.State.Local().Entry(ctx, clusterapi.NewCid(c))
	if err != nil {
		return false, fatalError{err}
	}
	return slices.ContainsFunc(entry.Claims, func(claim pinset.Claim) bool {
		pin := claim.Pin
		expired := !pin.ExpireAt.IsZero() && pin.ExpireAt.Before(r.o.Now())
		covers := e.Mode == clusterapi.PinModeDirect || pin.MaxDepth != 0 ||
			pin.Type == clusterapi.MetaType
		return claim.Owner != authz.OwnerOf(ctx).Name && !expired && covers &&
			isExportedFrom(claim, e)
	}), nil
}

// isExportedFrom reports whether an entry of an export was made from the given claim.
func isExportedFrom(claim pinset.Claim, e pinlist.Entry) bool {
	// Exports of release 0.3 record no owners, so the claim is matched by name and timestamp.
	if e.KeptBy == nil {
		return claim.Pin.Name == e.Name && claim.Pin.Timestamp.Unix() == e.Timestamp.Unix()
	}
	return e.KeptBy.Claim == authz.Anybody ||
		e.KeptBy.Claim == cmp.Or(claim.Owner, authz.ByCluster)
}

// mayBeUnclaimed reports whether an entry may be for content without a claim, such as a file tree.
func mayBeUnclaimed(e pinlist.Entry) bool {
	if e.KeptBy == nil {
		return e.CAR != "" && e.CARBytes > 0 && e.Timestamp.IsZero() &&
			(e.Name == treesKind || strings.HasPrefix(e.Name, treesKind+" of "))
	}
	return e.KeptBy.Claim == "" || e.KeptBy.Claim == authz.Anybody
}

// isUnclaimedRoot reports whether this cluster keeps an entry's content without a claim, as it does
// for file trees.
func (r *run) isUnclaimedRoot(ctx context.Context, c cid.Cid, e pinlist.Entry) (bool, error) {
	if !mayBeUnclaimed(e) {
		return false, nil
	}
	r.unclaimedMu.Lock()
	defer r.unclaimedMu.Unlock()
	if r.unclaimed == nil {
		roots := make(map[cid.Cid]bool)
		for _, resource := range r.o.Pinset.Resources.All() {
			if resource.Kind().ClaimPrefix != "" {
				continue
			}
			err := r.retry(ctx, func() error { return addUnclaimedRoots(ctx, resource, roots) })
			// Only a transient error aborts the move. After any other error, the content of the unreadable
			// record is adopted as an ordinary pin.
			if isTransient(err) {
				return false, fatalError{fmt.Errorf("list the %s: %w", resource.Kind().Name, err)}
			}
		}
		r.unclaimed = roots
	}
	return r.unclaimed[c], nil
}

func addUnclaimedRoots(ctx context.Context, from pins.Resource, to map[cid.Cid]bool) error {
	return from.Roots(ctx, func(root pins.Root) error {
		if root.Owner == "" {
			to[root.Cid.Cid] = true
		}
		return nil
	})
}

// replicateUnclaimed checks that content without a claim is complete. If the content is a file
// tree, a real run first copies it to a majority of the peers.
func (r *run) replicateUnclaimed(ctx context.Context, c cid.Cid) error {
	var err error
	if !r.dry {
		err = r.retry(ctx, func() error { return r.o.Files.ReplicateTree(ctx, c) })
	}
	if err != nil {
		err = missingError{fmt.Errorf("copy it to the other peers: %w", err)}
	}
	return errors.Join(err, r.checkComplete(ctx, clusterapi.PinCid(clusterapi.NewCid(c))))
}

// needsRecord reports whether an entry is an earlier version of a private S3 object, or a part of
// such an object. Only the bucket's record has the key that decrypts that content.
func needsRecord(e pinlist.Entry) bool {
	return e.KeptBy != nil && strings.HasPrefix(e.KeptBy.Claim, authz.ForBucket) &&
		strings.HasPrefix(e.Name, authz.PrivatePin) && !s3.IsRedacted(e.PinOptions)
}

// pinEntry pins an entry's content with the given function, unless the content still has its owner
// from the exporting cluster.
func (r *run) pinEntry(ctx context.Context, c cid.Cid, e pinlist.Entry,
	pin func(context.Context, clusterapi.Pin) error) error {
	if kept, err := r.skipIfOwned(ctx, c, e, &r.record.Pins); kept || err != nil {
		return err
	}
	if e.KeptBy != nil && e.KeptBy.Kind == treesKind {
		r.note("file trees that differ from the cluster's have come back as pins; an account makes one " +
			"its tree with POST /api/v0/files/chroot?confirm=true&arg=CID")
	}
	return pin(ctx, pinOf(c, e))
}
