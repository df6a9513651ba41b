package buckets

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"

	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/consensus/authz"
	"github.com/underlay/underlay/consensus/records"
)

// Content is rewritten in two commits. The first claims the replacement, in a record of its own.
// The second releases the original, once enough peers hold the replacement. Versions that share the
// original share its replacement too, so a bucket does not grow.

// replacements returns the table of rewritten content, by replacementID.
func (b *Bucket) replacements() records.Table[Content] {
	return records.NewTable[Content](b.s.o.State, b.keyPrefix("k/new/"))
}

// replacementID returns the ID of the replacement for some content. variant keeps replacements of
// the same content apart: it is the upload's ID for a part, and for a version whether it is
// imported as a CAR file.
func replacementID(of Content, variant string) string { return of.Cid + "/" + variant }

// original is content that must be rewritten, because its bucket has changed kind.
type original struct {
	Content
	id      string // the replacement's ID, see replacementID
	name    string // the object's key
	imports bool   // true if the replacement must also be imported as a CAR file
}

// prepareReplacement stores the replacement of some content, unless it exists, and waits for its
// holders.
func (b *Bucket) prepareReplacement(ctx context.Context, of original, key contentKey) error {
	_, err, _ := b.s.preparing.Do(b.replacements().Prefix+of.id, func() (any, error) {
		known, err := b.replacements().Get(consensus.WithStale(ctx), of.id)
		if err != nil {
			return nil, err
		}
		if known.Revision != 0 {
			return nil, b.awaitHolders(ctx, known.Value)
		}
		err = b.storeReplacement(ctx, of, key)
		if errors.Is(err, ErrBadCAR) { // the CAR file can no longer be imported; store it as a plain file
			of.imports = false
			err = b.storeReplacement(ctx, of, key)
		}
		return nil, err
	})
	return err
}

// quotaAttempts bounds the retries of a commit that exceeds the quota because of concurrent
// rewrites.
const quotaAttempts = 4 * rewriters

// storeReplacement stores and claims the replacement of some content. It raises the account's
// limits for that commit, because a quota must not keep a bucket public.
func (b *Bucket) storeReplacement(ctx context.Context, of original, key contentKey) (err error) {
	var content Content
	from, raised := FromContent(of.Content), *b
	for range quotaAttempts {
		raised.options.Payer, err = b.raisedQuota(ctx, of)
		if err != nil {
			return err
		}
		store := b.storeStep(from, key, &content, of.imports)
		err = raised.commit(ctx, store, func(ctx context.Context, c *change) error {
			known, err := c.replacements().Get(ctx, of.id)
			if err != nil || known.Revision != 0 {
				return err
			}
			if err := c.checkNotExposed(content); err != nil {
				return err
			}
			c.claimSuccessor(content, of.name)
			c.add(c.replacements().Put(of.id, content).IfRevision(0))
			return nil
		})
		if _, refused := errors.AsType[*consensus.QuotaError](err); !refused || content.Cid == "" {
			break
		}
		from = FromContent(content)
	}
	return err
}

// raisedQuota returns the bucket's account with its quota raised enough for one replacement.
func (b *Bucket) raisedQuota(ctx context.Context, of original) (*authz.Owner, error) {
	owner := b.s.o.Owner(b.Account)
	if !owner.Limited() {
		return &owner, nil
	}
	used, err := b.s.o.State.Usage(consensus.WithStale(ctx), owner.Name)
	if err != nil {
		return nil, err
	}
	// The extra bytes allow for the AES-CTR counter that encryption adds to each leaf.
	pins, bytes := uint64(1), of.DAGSize+of.DAGSize/1000+100
	if of.imports {
		pins, bytes = 2*pins, 2*bytes
	}
	if owner.MaxPins > 0 {
		owner.MaxPins = max(owner.MaxPins, used.Pins+pins)
	}
	if owner.MaxBytes > 0 {
		owner.MaxBytes = max(owner.MaxBytes, used.Bytes+bytes)
	}
	return &owner, nil
}

// replace switches one record's claim from the original content to the prepared replacement, and
// returns the replacement. If no other record uses the original, it also deletes the replacement's
// own record.
func (c *change) replace(ctx context.Context, of original) (Content, error) {
	old := of.Content
	prepared, err := c.replacements().Get(ctx, of.id)
	if err != nil {
		return old, err
	}
	if prepared.Revision == 0 {
		return old, errors.New("another leader has dropped its new content")
	}
	root, err := clusterapi.DecodeCid(old.Cid)
	if err != nil {
		return old, err
	}
	entry, err := c.s.o.State.Local().Entry(ctx, root)
	if err != nil {
		return old, err
	}
	if records.Uses(entry.PinOf(c.claimant())) > 1 {
		c.add(c.replacements().Require(prepared))
	} else {
		c.release(prepared.Value)
		c.add(c.replacements().Delete(prepared))
	}
	content := prepared.Value
	content.ETag, content.Checksum = old.ETag, old.Checksum
	c.release(old)
	c.claim(content, of.name)
	return content, nil
}

// dropReplacements releases the replacements whose versions were deleted or changed meanwhile.
func (b *Bucket) dropReplacements(ctx context.Context) error {
	left, err := b.replacements().All(consensus.WithStale(ctx))
	if err != nil {
		return err
	}
	for some := range slices.Chunk(left, batch) {
		err := b.commit(ctx, nil, func(ctx context.Context, c *change) error {
			for _, listed := range some {
				r, err := c.replacements().Get(ctx, listed.ID)
				if err != nil {
					return err
				}
				c.release(r.Value)
				c.add(c.replacements().Delete(r))
			}
			return nil
		})
		if err != nil {
			return err
		}
	}
	return nil
}

// rewriteVersions rewrites versions of one key in turn, because each commit is conditional on the
// key's head.
func (b *Bucket) rewriteVersions(ctx context.Context, all []Object) error {
	var first error
	for _, o := range all {
		if err := b.rewriteVersion(ctx, o); err != nil && first == nil {
			first = fmt.Errorf("an object of %d bytes from %s: %w", o.Size,
				o.Modified().Format(time.RFC3339), err)
		}
	}
	return first
}

// rewriteVersion replaces the content of a version, unless the version is gone or the bucket has
// changed its kind again. Its ID, time, ETag and lock stay.
func (b *Bucket) rewriteVersion(ctx context.Context, listed Object) (err error) {
	if b, err = b.reload(ctx); err != nil { // the pass may have read outdated settings of the bucket
		return err
	}
	if _, _, due, err := b.findDue(ctx, listed); !due {
		return err
	}
	var key contentKey
	if b.wantsPrivate(listed) {
		if key, err = b.s.newKey(); err != nil {
			return err
		}
	}
	imports := listed.isCAR() && key.block == nil
	of := original{listed.Content, replacementID(listed.Content, fmt.Sprint(imports)),
		listed.Key, imports}
	if err := b.prepareReplacement(ctx, of, key); err != nil {
		return err
	}
	return b.commit(ctx, nil, func(ctx context.Context, c *change) error {
		head, o, due, err := c.findDue(ctx, listed)
		if !due {
			return err
		}
		o.Content, err = c.replace(ctx, of)
		if err != nil {
			return err
		}
		c.replaceVersion(head, o)
		return nil
	})
}

// findDue rereads a version that the pass has read earlier. due reports whether it still needs
// rewriting.
func (b *Bucket) findDue(ctx context.Context, listed Object) (head, o Object, due bool, err error) {
	head, o, err = b.find(ctx, listed.Key, listed.Version())
	if errors.Is(err, ErrNoKey) || errors.Is(err, ErrNoVersion) {
		return head, o, false, nil
	}
	return head, o, err == nil && o.Content == listed.Content && b.needsRewrite(o), err
}

// encryptParts encrypts the parts of uploads that a private bucket still has on IPFS. If a bucket
// moves to IPFS instead, its unfinished uploads stay private until they are complete.
func (b *Bucket) encryptParts(ctx context.Context) error {
	if !b.IsPrivate() {
		return nil
	}
	uploads, err := b.Uploads(ctx)
	if err != nil {
		return err
	}
	for _, u := range uploads {
		if err := b.encryptPartsOf(ctx, u); err != nil && !errors.Is(err, ErrNoUpload) {
			return fmt.Errorf("the unfinished upload %s: %w", u.ID, err)
		}
	}
	return nil
}

func (b *Bucket) encryptPartsOf(ctx context.Context, u Upload) error {
	key, err := b.keyOfUpload(ctx, u)
	if err != nil {
		return err
	}
	parts, err := b.Parts(ctx, u)
	if err != nil {
		return err
	}
	for _, listed := range parts {
		if listed.IsPrivate() {
			continue
		}
		if err := b.encryptPart(ctx, u, listed, key); err != nil {
			return err
		}
	}
	return nil
}

func (b *Bucket) encryptPart(ctx context.Context, u Upload, listed Part, key contentKey) error {
	of := original{Content: listed.Content, id: replacementID(listed.Content, u.ID), name: u.Key}
	if err := b.prepareReplacement(ctx, of, key); err != nil {
		return err
	}
	return b.commit(ctx, nil, func(ctx context.Context, c *change) error {
		guard, err := c.upload(ctx, u.Key, u.ID)
		if err != nil {
			return err
		}
		p, err := c.parts(u.ID).Get(ctx, partID(listed.Number))
		if err != nil || p.Value.Content != listed.Content {
			return err
		}
		p.Value.Content, err = c.replace(ctx, of)
		if err != nil {
			return err
		}
		c.add(c.parts(u.ID).Set(p))
		c.add(c.uploads().Set(guard))
		return nil
	})
}
