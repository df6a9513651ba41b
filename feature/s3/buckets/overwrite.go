package buckets

import (
	"bytes"
	"context"
	"crypto/sha256"
	"fmt"
	"io"
	"slices"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"
	ipld "github.com/ipfs/go-ipld-format"

	"github.com/underlay/underlay/peer/pins"
)

// overwriteCheck applies Bucket.KeepsObjects to one write. It compares the bytes, because neither
// CIDs nor ETags can replace that: private content gets a new CID with each upload, an ETag depends
// on the parts, and MD5 has collisions.
type overwriteCheck struct {
	o *Object // the new object, whose content is set by the store step
	// equal and other are the CIDs of stored content that has, or lacks, the new object's bytes.
	equal, other string
}

// after returns a store step that also compares the stored content. The commit then reads no
// content, unless another writer has changed the object meanwhile.
func (k *overwriteCheck) after(store pins.Store, b *Bucket) pins.Store {
	if !b.KeepsObjects {
		return store
	}
	return func(ctx context.Context, w pins.Write, to ipld.DAGService) ([]clusterapi.Cid, error) {
		roots, err := store(ctx, w, to)
		if err != nil {
			return nil, err
		}
		if head, err := b.head(ctx, k.o.Key); err == nil {
			_ = k.check(ctx, b, head) // this peer may lag, so only the commit refuses
		}
		return roots, nil
	}
}

// check returns ErrOverwrite if the write would destroy a version with other bytes. head is the
// key's latest version.
func (k *overwriteCheck) check(ctx context.Context, b *Bucket, head Object) error {
	if b.Versioning == Enabled {
		return nil
	}
	old, err := b.nullVersion(ctx, k.o.Key, head)
	switch {
	case err != nil, !old.Exists():
		return err
	case old.Size != k.o.Size, old.Cid == k.other:
		return ErrOverwrite
	case b.beginsToExpire(old, *k.o):
		return ErrExpiringTags
	case old.Cid == k.o.Cid, old.Cid == k.equal:
		return nil
	}
	before, err := b.hashOf(ctx, old.Content)
	if err != nil {
		return err
	}
	after, err := b.hashOf(ctx, k.o.Content)
	if err != nil {
		return err
	}
	if !bytes.Equal(before, after) {
		k.other = old.Cid
		return ErrOverwrite
	}
	k.equal = old.Cid
	return nil
}

// beginsToExpire reports whether a lifecycle rule selects a version only after a change.
func (b *Bucket) beginsToExpire(before, after Object) bool {
	return slices.ContainsFunc(b.Rules,
		func(r Rule) bool { return r.selects(after) && !r.selects(before) })
}

// hashOf returns the SHA-256 of the plaintext of some content.
func (b *Bucket) hashOf(ctx context.Context, c Content) ([]byte, error) {
	sum := sha256.New()
	r, err := b.Open(ctx, c, 0, c.Size)
	if err == nil {
		defer r.Close()
		_, err = io.Copy(sum, r)
	}
	if err != nil {
		return nil, fmt.Errorf("compare an upload with its object in %s: %w", b.Name, err)
	}
	return sum.Sum(nil), nil
}
