package s3

import (
	"cmp"
	"context"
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
// as a pin with the name s3://BUCKET/KEY and the object's headers as metadata.
type Exporter struct{ Buckets *buckets.Store }

// EachObject calls f with the current objects of all buckets.
func (m Exporter) EachObject(ctx context.Context,
	f func(account, cid string, as api.PinOptions)) error {
	all, err := m.Buckets.List(ctx)
	if err != nil {
		return err
	}
	for _, b := range all {
		for o, err := range b.Current(ctx) {
			if err != nil {
				return fmt.Errorf("list the bucket %s: %w", b.Name, err)
			}
			f(b.Account, o.Cid, api.PinOptions{Name: "s3://" + b.Name + "/" + o.Key, Metadata: headersOf(o)})
		}
	}
	return nil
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
	b, err := m.Buckets.Bucket(ctx, name)
	if errors.Is(err, buckets.ErrNoBucket) {
		if content == nil {
			return false, nil
		}
		b, err = m.createBucket(ctx, name)
	}
	if err != nil {
		return false, err
	}
	if b.Account != consensus.OwnerOf(ctx).Name {
		return false, fmt.Errorf("the bucket %s belongs to another account; adopt as its owner", name)
	}
	o, err := objectOf(b, key, as.Metadata)
	if err != nil {
		return false, err
	}
	err = putIfAbsent(ctx, b, o, as.Metadata["etag"], content)
	if errors.Is(err, errAdopted) {
		return true, nil
	}
	return false, err
}

// createBucket creates a bucket and returns it, even if a concurrent call was first.
func (m Exporter) createBucket(ctx context.Context, name string) (*buckets.Bucket, error) {
	err := m.Buckets.Create(ctx, name, buckets.Settings{})
	if err != nil && !errors.Is(err, buckets.ErrExists) {
		return nil, err
	}
	return m.Buckets.Bucket(ctx, name)
}

var errAdopted = errors.New("the bucket has this object already")

// putIfAbsent stores an object with the ETag of its source, which is not the MD5 after a multipart
// upload. Without content it only checks the key.
func putIfAbsent(ctx context.Context, b *buckets.Bucket, o buckets.Object, etag string,
	content io.Reader) error {
	absent := func(old buckets.Object) error {
		switch {
		case !old.Exists():
			return nil
		case old.ETag == etag:
			return errAdopted
		}
		return errors.New("the bucket has other content under this key")
	}
	if content == nil {
		old, err := b.Get(ctx, o.Key, "")
		if err != nil && !errors.Is(err, buckets.ErrNoKey) {
			return err
		}
		return absent(old)
	}
	from := func(ctx context.Context, to buckets.Target) (buckets.Content, error) {
		c, err := checksummed{Reader: content}.source("", -1)(ctx, to)
		if err != nil {
			return c, err
		}
		c.ETag = etag
		return c, nil
	}
	_, err := b.Put(ctx, o, from, absent)
	return err
}
