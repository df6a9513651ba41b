package buckets

import (
	"context"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"
	ipld "github.com/ipfs/go-ipld-format"

	"github.com/underlay/underlay/peer/pins"
)

// Source is a function that stores the content of an object, or of a part of an upload.
type Source func(context.Context, Target) (Content, error)

// Target is where a Source stores content, and with which encryption key.
type Target struct {
	bucket *Bucket
	dag    ipld.DAGService
	key    contentKey
}

// FromContent returns a Source for content that the cluster already has. It reuses the blocks and
// their encryption key. If the content is private and the target is not, or the reverse, it stores
// the bytes again.
func FromContent(c Content) Source {
	return func(ctx context.Context, to Target) (Content, error) {
		if c.IsPrivate() == (to.key.block != nil) {
			return c, nil
		}
		return rewrite(ctx, to, c)
	}
}

// rewrite stores the bytes of content again, with the target's encryption key, if it has one.
func rewrite(ctx context.Context, to Target, c Content) (Content, error) {
	r, err := to.bucket.Open(ctx, c, 0, c.Size)
	if err != nil {
		return Content{}, err
	}
	defer r.Close()
	again, err := FromReader(r)(ctx, to)
	if err != nil {
		return Content{}, err
	}
	again.ETag, again.Checksum = c.ETag, c.Checksum
	return again, nil
}

// storeStep returns the step of a commit that stores a Source and writes the result to c. It
// imports a CAR file only if the content is not private.
func (b *Bucket) storeStep(from Source, key contentKey, c *Content, isCAR bool) pins.Store {
	return func(ctx context.Context, w pins.Write, to ipld.DAGService) (_ []clusterapi.Cid,
		err error) {
		if key.block == nil {
			to = plaintextGuard{to, b}
		}
		*c, err = from(ctx, Target{b, to, key})
		if err != nil {
			return nil, err
		}
		c.Imported = "" // a copy must not inherit the root of the original's CAR import
		file, err := clusterapi.DecodeCid(c.Cid)
		if err != nil {
			return nil, err
		}
		if !isCAR || c.IsPrivate() {
			return []clusterapi.Cid{file}, nil
		}
		root, err := b.importCAR(ctx, w, to, *c)
		if err != nil {
			return nil, err
		}
		c.Imported = root.String()
		return []clusterapi.Cid{file, root}, nil
	}
}

// plaintextGuard is a DAGService that refuses batches of plaintext once its bucket has become
// private. Small files are not stored in batches, and skip this check.
type plaintextGuard struct {
	ipld.DAGService
	bucket *Bucket
}

// AddMany implements ipld.DAGService.
func (g plaintextGuard) AddMany(ctx context.Context, nodes []ipld.Node) error {
	now, err := g.bucket.reload(ctx)
	if err != nil {
		return err
	}
	if now.IsPrivate() {
		return ErrWentPrivate
	}
	return g.DAGService.AddMany(ctx, nodes)
}
