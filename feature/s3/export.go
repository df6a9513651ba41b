package s3

import (
	"cmp"
	"context"
	"encoding/base64"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/url"
	"strings"

	"github.com/ipfs-cluster/ipfs-cluster/api"

	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/feature/s3/buckets"
)

const metaPrefix = "x-amz-meta-"

// Exporter lists objects for an export, and stores those of an adopted one. It describes an object
// as a pin with the name s3://BUCKET/KEY and the object's headers as metadata. The
// description of a private object must pass through [Conceal] before it leaves the peer.
type Exporter struct{ Buckets *buckets.Store }

// EachObject calls f with the current objects of all buckets.
func (m Exporter) EachObject(ctx context.Context,
	f func(account, cid string, as api.PinOptions)) error {
	all, err := m.Buckets.List(ctx)
	if err != nil {
		return err
	}
	for _, b := range all {
		changing, err := b.Changing(ctx)
		if err != nil {
			return err
		}
		for o, err := range b.Current(ctx) {
			if err != nil {
				return fmt.Errorf("list the bucket %s: %w", b.Name, err)
			}
			as, err := describe(b, o)
			if err != nil {
				return fmt.Errorf("describe %s: %w", b.Address(o.Key), err)
			}
			if b.IsPrivate() && (changing != nil || !o.IsPrivate()) {
				as.Metadata[sealedMeta] = unfinished
			}
			f(b.Account, o.Cid, as)
		}
	}
	return nil
}

// sealedMeta is the metadata with the sealed record of a private object.
const sealedMeta = "sealed"

// unfinished replaces the record in a private bucket that may still have plaintext.
const unfinished = "-"

func describe(b *buckets.Bucket, o buckets.Object) (api.PinOptions, error) {
	as := api.PinOptions{Name: "s3://" + b.Name + "/" + o.Key, Metadata: headersOf(o)}
	if !o.IsPrivate() {
		return as, nil
	}
	sealed, err := b.SealPortable(o)
	as.Metadata[sealedMeta] = base64.StdEncoding.EncodeToString(sealed)
	return as, err
}

// Conceal returns the description of an object from EachObject for a list that others may read.
// That of a private object has only its bucket and its sealed record.
func Conceal(as api.PinOptions) (api.PinOptions, error) {
	place, isObject := strings.CutPrefix(as.Name, "s3://")
	if !isObject || as.Metadata[sealedMeta] == "" {
		return as, nil
	}
	bucket, _, _ := strings.Cut(place, "/")
	if as.Metadata[sealedMeta] == unfinished {
		return api.PinOptions{}, fmt.Errorf("%s: %w", bucket, buckets.ErrChanging)
	}
	return api.PinOptions{Name: consensus.PrivatePin + "s3://" + bucket,
		Metadata: map[string]string{sealedMeta: as.Metadata[sealedMeta]}}, nil
}

// IsConcealed reports whether a pin is the description of a private object.
func IsConcealed(as api.PinOptions) bool {
	return strings.HasPrefix(as.Name, consensus.PrivatePin) && as.Metadata[sealedMeta] != ""
}

func headersOf(o buckets.Object) map[string]string {
	headers := map[string]string{"etag": o.ETag, "content-type": cmp.Or(o.Type, untyped)}
	maps.Copy(headers, o.Headers)
	for name, value := range o.Meta {
		headers[metaPrefix+name] = value
	}
	tags := make(url.Values)
	for name, value := range o.Tags {
		tags.Set(name, value)
	}
	if len(tags) > 0 {
		headers["x-amz-tagging"] = tags.Encode()
	}
	return headers
}

// objectOf is the inverse of headersOf.
func objectOf(b *buckets.Bucket, key string, headers map[string]string) (buckets.Object, error) {
	get := func(name string) *string { return new(headers[name]) }
	o, err := objectFields{key: &key, kind: get("content-type"), encoding: get("content-encoding"),
		disposition: get("content-disposition"), language: get("content-language"),
		cache: get("cache-control"), expires: get("expires"), redirect: get(redirectHeader)}.object(b)
	if err != nil {
		return o, err
	}
	o.Meta, o.Tags = make(map[string]string), make(map[string]string)
	for name, value := range headers {
		if name, ok := strings.CutPrefix(name, metaPrefix); ok {
			o.Meta[name] = value
		}
	}
	tags, err := url.ParseQuery(headers["x-amz-tagging"])
	if err != nil {
		return o, err
	}
	for name := range tags {
		o.Tags[name] = tags.Get(name)
	}
	return o, nil
}

// AdoptObject stores an object that EachObject has described, in a bucket of the owner of ctx. It
// creates a missing bucket, and never replaces an object. For a dry run, content is nil.
func (m Exporter) AdoptObject(ctx context.Context, as api.PinOptions,
	content io.Reader) (known bool, err error) {
	name, key, _ := strings.Cut(strings.TrimPrefix(as.Name, "s3://"), "/")
	b, err := m.ownBucket(ctx, name, "", content == nil)
	if err != nil || b == nil {
		return false, err
	}
	o, err := objectOf(b, key, as.Metadata)
	if err != nil {
		return false, err
	}
	o.ETag = as.Metadata["etag"] // not the MD5 after a multipart upload
	if content == nil {
		return putIfAbsent(ctx, b, o, nil)
	}
	from := func(ctx context.Context, to buckets.Target) (buckets.Content, error) {
		c, err := checksummed{Reader: content}.source("", -1)(ctx, to)
		c.ETag = o.ETag
		return c, err
	}
	return putIfAbsent(ctx, b, o, from)
}

// AdoptConcealed is AdoptObject for a private object whose blocks are below root. It stays private,
// even in a bucket on IPFS.
func (m Exporter) AdoptConcealed(ctx context.Context, as api.PinOptions, root string,
	dry bool) (known bool, err error) {
	sealed, err := base64.StdEncoding.DecodeString(as.Metadata[sealedMeta])
	if err != nil {
		return false, fmt.Errorf("its sealed record is damaged: %w", err)
	}
	p, err := m.Buckets.OpenPortable(sealed)
	if err != nil {
		return false, err
	}
	o := p.Object
	if o.Cid != root {
		return false, errors.New("its sealed record belongs to other content")
	}
	b, err := m.ownBucket(ctx, p.Bucket, p.Kind, dry)
	if err != nil || b == nil {
		return false, err
	}
	o.StaysPrivate = o.StaysPrivate || !b.IsPrivate()
	if dry {
		return putIfAbsent(ctx, b, o, nil)
	}
	return putIfAbsent(ctx, b, o, buckets.Same(o.Content))
}

// ownBucket returns a bucket of the owner of ctx. It creates a missing one with the given kind,
// except in a dry run, where the result is nil.
func (m Exporter) ownBucket(ctx context.Context, name string, kind buckets.Kind,
	dry bool) (*buckets.Bucket, error) {
	b, err := m.Buckets.Bucket(ctx, name)
	if errors.Is(err, buckets.ErrNoBucket) {
		if dry {
			return nil, nil
		}
		err = m.Buckets.Create(ctx, name, buckets.Settings{Kind: kind})
		if err == nil || errors.Is(err, buckets.ErrExists) { // a concurrent call may be first
			b, err = m.Buckets.Bucket(ctx, name)
		}
	}
	if err != nil {
		return nil, err
	}
	if b.Account != consensus.OwnerOf(ctx).Name {
		return nil, fmt.Errorf("the bucket %s belongs to another account; adopt as its owner", name)
	}
	return b, nil
}

var errAdopted = errors.New("the bucket has this object already")

// putIfAbsent stores an object, unless the bucket has it with that ETag. Without a source it only
// checks the key.
func putIfAbsent(ctx context.Context, b *buckets.Bucket, o buckets.Object,
	from buckets.Source) (known bool, err error) {
	absent := func(old buckets.Object) error {
		switch {
		case !old.Exists():
			return nil
		case old.ETag == o.ETag:
			return errAdopted
		}
		return errors.New("the bucket has other content under this key")
	}
	if from != nil {
		_, err = b.Put(ctx, o, from, absent)
	} else if old, missing := b.Get(ctx, o.Key, ""); !errors.Is(missing, buckets.ErrNoKey) {
		err = cmp.Or(missing, absent(old))
	}
	if errors.Is(err, errAdopted) {
		return true, nil
	}
	return false, err
}
