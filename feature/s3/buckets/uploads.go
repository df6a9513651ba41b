package buckets

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"
	"uuid"

	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/consensus/authz"
	"github.com/underlay/underlay/consensus/records"
)

// Upload is an unfinished multipart upload. Storing a part also rewrites the upload's record, so a
// concurrent completion or abort cannot miss that part.
type Upload struct {
	ID    string    `json:"id"`
	Key   string    `json:"key"`
	By    string    `json:"by,omitempty"`
	Began time.Time `json:"began"`
	// Object has the headers of the future object, the kind of checksum that the client has chosen,
	// and the encryption key of all private parts.
	Object Object `json:"object"`
}

// Part is a part of an upload.
type Part struct {
	Content
	Number   int32     `json:"number"`
	Modified time.Time `json:"modified"`
}

// Extent describes one part of a completed multipart upload.
type Extent struct {
	Size     int64  `json:"size"`
	Checksum string `json:"sum,omitempty"`
}

// layout is a record that lists some of the parts of a completed multipart upload.
type layout struct {
	Extents []Extent `json:"extents"`
}

func (b *Bucket) uploads() records.Table[Upload] {
	return records.NewTable[Upload](b.s.o.State, b.keyPrefix("u/"))
}

// partRecords is the key prefix of the records of all upload parts in a bucket.
const partRecords = "p/"

func (b *Bucket) parts(upload string) records.Table[Part] {
	return records.NewTable[Part](b.s.o.State, b.keyPrefix(partRecords+upload+"/"))
}

func (b *Bucket) layouts(upload string) records.Table[layout] {
	return records.NewTable[layout](b.s.o.State, b.keyPrefix("e/"+upload+"/"))
}

func partID(n int32) string { return fmt.Sprintf("%05d", n) }

// valuesOf returns all values of a table that this peer has applied.
func valuesOf[T any](ctx context.Context, t records.Table[T]) (values []T, err error) {
	all, err := t.All(consensus.WithStale(ctx))
	if err != nil {
		return nil, err
	}
	for _, r := range all {
		values = append(values, r.Value)
	}
	return values, nil
}

// Begin starts a multipart upload of an object. The argument by names the client.
func (b *Bucket) Begin(ctx context.Context, o Object, by string) (Upload, error) {
	if err := checkKey(o.Key); err != nil {
		return Upload{}, err
	}
	key, err := b.keyForNew(ctx, o)
	if err != nil {
		return Upload{}, err
	}
	o.SealedKey = key.sealed
	u := Upload{ID: uuid.NewV4().String(), Key: o.Key, By: by, Began: b.s.o.Now().UTC(),
		Object: o}
	return u, b.commit(authz.AsSideEffect(ctx), nil, func(_ context.Context, c *change) error {
		c.add(b.uploads().Put(u.ID, u))
		return nil
	})
}

// Upload returns an unfinished upload, or ErrNoUpload.
func (b *Bucket) Upload(ctx context.Context, key, id string) (Upload, error) {
	r, err := b.upload(ctx, key, id)
	return r.Value, err
}

func (b *Bucket) upload(ctx context.Context, key, id string) (records.Record[Upload], error) {
	r, err := b.uploads().Get(consensus.WithStale(ctx), id)
	if err == nil && (r.Revision == 0 || r.Value.Key != key) {
		err = ErrNoUpload
	}
	return r, err
}

// Uploads returns the unfinished uploads, by key and time.
func (b *Bucket) Uploads(ctx context.Context) ([]Upload, error) {
	all, err := valuesOf(ctx, b.uploads())
	if err != nil {
		return nil, err
	}
	slices.SortStableFunc(all, func(x, y Upload) int {
		return cmp.Or(cmp.Compare(x.Key, y.Key), x.Began.Compare(y.Began))
	})
	return all, nil
}

// Parts returns the parts of an upload by number, or ErrNoUpload if it has ended.
func (b *Bucket) Parts(ctx context.Context, u Upload) ([]Part, error) {
	parts, err := valuesOf(ctx, b.parts(u.ID))
	if err != nil {
		return nil, err
	}
	if _, err := b.upload(ctx, u.Key, u.ID); err != nil {
		return nil, err
	}
	return parts, nil
}

// Extents returns the parts that make up an object; none for a single-part upload.
func (b *Bucket) Extents(ctx context.Context, o Object) (all []Extent, err error) {
	pages, err := valuesOf(ctx, b.layouts(o.Upload))
	if err != nil {
		return nil, err
	}
	for _, page := range pages {
		all = append(all, page.Extents...)
	}
	return all, nil
}

// PutPart stores a part, replacing any with the same number. A part is as durable as an object, but
// its pin may exceed the account's pin limit; see InterimPins.
func (b *Bucket) PutPart(ctx context.Context, u Upload, number int32, from Source) (Part, error) {
	p := Part{Number: number, Modified: b.s.o.Now().UTC()}
	key, err := b.keyOfUpload(ctx, u)
	if err != nil {
		return p, err
	}
	store := b.storeStep(from, key, &p.Content, false)
	ctx = b.auditObject(ctx, "upload a part of", u.Key)
	interim := consensus.CommitOptions{Interim: true, ExtraPins: b.s.extraPins}
	err = b.withOptions(interim).commit(ctx, store, func(ctx context.Context, c *change) error {
		if err := c.checkNotExposed(p.Content); err != nil {
			return err
		}
		guard, err := b.upload(ctx, u.Key, u.ID)
		if err != nil {
			return err
		}
		old, err := b.parts(u.ID).Get(ctx, partID(number))
		if err != nil {
			return err
		}
		c.endsParts = old.Revision != 0
		c.release(old.Value.Content)
		c.claim(p.Content, u.Key)
		c.add(b.parts(u.ID).Put(old.ID, p))
		c.add(b.uploads().Set(guard))
		return nil
	})
	if errors.Is(err, consensus.ErrOverPins) {
		return p, fmt.Errorf("%w, and no room for more parts; complete or abort its uploads", err)
	}
	return p, err
}

// keyOfUpload returns the encryption key for the parts of an upload. If the upload began before the
// bucket became private, it creates the key now.
func (b *Bucket) keyOfUpload(ctx context.Context, u Upload) (contentKey, error) {
	if u.Object.IsPrivate() || !b.IsPrivate() {
		return b.s.keyOf(u.Object.Content)
	}
	u, err := b.encryptUpload(ctx, u, false)
	if err != nil {
		return contentKey{}, err
	}
	return b.s.keyOf(u.Object.Content)
}

// KeepPrivate changes an upload as if it had asked for encryption.
func (b *Bucket) KeepPrivate(ctx context.Context, u Upload) (Upload, error) {
	if u.Object.StaysPrivate {
		return u, nil
	}
	return b.encryptUpload(ctx, u, true)
}

// encryptUpload gives an upload an encryption key, unless it already has one.
func (b *Bucket) encryptUpload(ctx context.Context, u Upload, stays bool) (Upload, error) {
	key, err := b.keyForNew(ctx, Object{StaysPrivate: true})
	if err != nil {
		return u, err
	}
	var stored records.Record[Upload]
	err = b.transact(authz.AsSideEffect(ctx), nil, func(ctx context.Context, c *change) error {
		stored, err = b.upload(ctx, u.Key, u.ID)
		if err != nil {
			return err
		}
		o := &stored.Value.Object
		o.SealedKey = cmp.Or(o.SealedKey, key.sealed)
		o.StaysPrivate = o.StaysPrivate || stays
		c.add(b.uploads().Set(stored))
		return nil
	})
	return stored.Value, err
}

// endUpload deletes an upload and releases its parts.
func (c *change) endUpload(ctx context.Context, u Upload) error {
	guard, err := c.upload(ctx, u.Key, u.ID)
	if err != nil {
		return err
	}
	c.add(c.uploads().Delete(guard))
	parts, err := c.parts(u.ID).All(ctx)
	if err != nil {
		return err
	}
	c.endsParts = len(parts) > 0
	for _, p := range parts {
		c.release(p.Value.Content)
		c.add(c.parts(u.ID).Delete(p))
	}
	return nil
}

// Abort ends an upload without an object.
func (b *Bucket) Abort(ctx context.Context, u Upload) error {
	ctx = b.auditObject(ctx, "abort an upload of", u.Key)
	return b.commit(ctx, nil, func(ctx context.Context, c *change) error {
		return c.endUpload(ctx, u)
	})
}

// Complete ends an upload, and joins the given parts into a new object. The object's metadata, ETag
// and checksum come from u.Object.
func (b *Bucket) Complete(ctx context.Context, u Upload, parts []Part,
	when Condition) (Object, error) {
	o, files, extents := u.Object, make([]Content, len(parts)), make([]Extent, len(parts))
	o.Key, o.Upload = u.Key, u.ID
	for i, p := range parts {
		files[i], extents[i] = p.Content, Extent{p.Size, p.Checksum.Value}
	}
	// Read the upload again, because it may have become private since the caller read it.
	now, err := b.Upload(ctx, u.Key, u.ID)
	if err != nil {
		return o, err
	}
	o.StaysPrivate = now.Object.StaysPrivate
	key, err := b.keyOfUpload(ctx, now)
	if err != nil {
		return o, err
	}
	var whole Content
	joined := func(ctx context.Context, to Target) (Content, error) {
		c, err := b.join(ctx, to, files)
		if err != nil {
			return Content{}, err
		}
		c.ETag, c.Checksum = o.ETag, o.Checksum
		whole = c
		return c, nil
	}
	return b.put(ctx, o, joined, key, when, func(ctx context.Context, c *change) error {
		for i := 0; i < len(extents); i += batch {
			c.add(b.layouts(u.ID).Put(partID(int32(i)), layout{extents[i:min(i+batch, len(extents))]}))
		}
		// An object with a single part shares that part's pin. Relabel makes the quota count that pin as
		// a finished object, and no longer as a part.
		c.use(whole, records.Use{Relabel: true})
		return c.endUpload(ctx, u)
	})
}

// Completed returns the latest version of a key if this upload created it, and otherwise
// ErrNoUpload. It waits until enough peers hold the content, because the request that completed the
// upload may have ended before that.
func (b *Bucket) Completed(ctx context.Context, key, upload string) (Object, error) {
	o, err := b.head(ctx, key)
	if err != nil {
		return Object{}, err
	}
	if o.Upload != upload || upload == "" {
		return Object{}, ErrNoUpload
	}
	return o, b.awaitHolders(ctx, o.Content)
}

// maxRechunk bounds the bytes that join rechunks, because the client waits meanwhile.
const maxRechunk = 1 << 30

// join concatenates files by linking their leaves. If a file other than the last ends with a
// partial leaf, the CID would differ from that of a single upload. join then rechunks the content,
// unless it is private or larger than maxRechunk.
func (b *Bucket) join(ctx context.Context, to Target, files []Content) (_ Content, err error) {
	size, aligned := int64(0), true
	for i, file := range files {
		// A part that was stored before the bucket became private must be encrypted now.
		if file.SealedKey != to.key.sealed {
			files[i], err = rewrite(ctx, to, file)
			if err != nil {
				return Content{}, err
			}
		}
		aligned = aligned && size%leafBytes == 0
		size += file.Size
	}
	if !aligned && size <= maxRechunk && to.key.block == nil {
		r, err := b.newReader(ctx, 0, size, files...)
		if err != nil {
			return Content{}, err
		}
		defer r.Close()
		return FromReader(r)(ctx, to)
	}
	reading, members, end := b.newFetcher(ctx, files[0])
	defer end()
	t := &fileBuilder{to: to}
	for _, file := range files {
		root, err := b.rootOf(file)
		if err != nil {
			return Content{}, err
		}
		err = members.eachLeaf(reading, root, func(leaf fileNode) error { return t.add(ctx, 0, leaf) })
		if err != nil {
			return Content{}, err
		}
	}
	return t.finish(ctx)
}
