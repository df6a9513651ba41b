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

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"

	"github.com/underlay/underlay/consensus/authz"
	"github.com/underlay/underlay/feature/s3/buckets"
)

const metaPrefix = "x-amz-meta-"

// Exporter lists objects for an export, and stores those of an adopted one. It describes an object
// as a pin with the name s3://BUCKET/KEY and the object's headers as metadata. The
// description of a private object must pass through [Redact] before it leaves the peer.
type Exporter struct{ Buckets *buckets.Store }

// ExportedObject is an object in an export.
type ExportedObject struct {
	Account string // the bucket's owner; an adoption ignores it
	Claim   string // the owner of its bucket's claims; empty in the exports of release 0.3
	Cid     string
	Options clusterapi.PinOptions
}

// EachObject calls f with the current objects of all buckets, until f fails. For an unreadable
// bucket or object, f gets an error, and the account and claim if they are known.
func (ex Exporter) EachObject(ctx context.Context, f func(ExportedObject, error) error) error {
	all, unreadable, err := ex.Buckets.Readable(ctx)
	if err != nil {
		return err
	}
	for _, fault := range unreadable {
		if err := f(ExportedObject{}, fault); err != nil {
			return err
		}
	}
	for _, b := range all {
		if err := eachObjectOf(ctx, b, f); err != nil {
			return err
		}
	}
	return nil
}

func eachObjectOf(ctx context.Context, b *buckets.Bucket,
	f func(ExportedObject, error) error) error {
	of := ExportedObject{Account: b.Account, Claim: authz.ForBucket + b.ID}
	changing, err := b.KindProgress(ctx)
	unsettled := changing != nil || err != nil // an error matters only for a private bucket
	for o, err := range b.Current(ctx) {
		object := of
		if err != nil {
			err = fmt.Errorf("list the bucket %s: %w", b.Name, err)
		} else if object.Options, err = describe(b, o); err != nil {
			err = fmt.Errorf("describe %s: %w", b.Address(o.Key), err)
		} else if b.IsPrivate() && (unsettled || !o.IsPrivate()) {
			object.Options.Metadata[sealedMeta] = unfinishedMarker
		}
		object.Cid = o.Cid
		if err := f(object, err); err != nil {
			return err
		}
	}
	return nil
}

// sealedMeta is the metadata with the sealed record of a private object.
const sealedMeta = "sealed"

// unfinishedMarker replaces the record in a private bucket that may still have plaintext.
const unfinishedMarker = "-"

// AsPin returns the name and the metadata by which an object is selected.
func AsPin(b *buckets.Bucket, o buckets.Object) clusterapi.PinOptions {
	return clusterapi.PinOptions{Name: "s3://" + b.Name + "/" + o.Key, Metadata: headersOf(o)}
}

func describe(b *buckets.Bucket, o buckets.Object) (clusterapi.PinOptions, error) {
	as := AsPin(b, o)
	if !o.IsPrivate() {
		return as, nil
	}
	sealed, err := b.SealPortable(o)
	as.Metadata[sealedMeta] = base64.StdEncoding.EncodeToString(sealed)
	return as, err
}

// Redact returns the description of an object from EachObject for a list that others may read.
// That of a private object has only its bucket and its sealed record.
func Redact(as clusterapi.PinOptions) (clusterapi.PinOptions, error) {
	place, isObject := strings.CutPrefix(as.Name, "s3://")
	if !isObject || as.Metadata[sealedMeta] == "" {
		return as, nil
	}
	bucket, _, _ := strings.Cut(place, "/")
	if as.Metadata[sealedMeta] == unfinishedMarker {
		return clusterapi.PinOptions{}, fmt.Errorf("%s: %w", bucket, buckets.ErrChanging)
	}
	return clusterapi.PinOptions{Name: authz.PrivatePin + "s3://" + bucket,
		Metadata: map[string]string{sealedMeta: as.Metadata[sealedMeta]}}, nil
}

// IsRedacted reports whether a pin is the description of a private object.
func IsRedacted(as clusterapi.PinOptions) bool {
	return strings.HasPrefix(as.Name, authz.PrivatePin) && as.Metadata[sealedMeta] != ""
}

func headersOf(o buckets.Object) map[string]string {
	headers := map[string]string{"etag": o.ETag, "content-type": cmp.Or(o.Type, defaultContentType)}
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

// Presence says whether a bucket had an object before its adoption.
type Presence int

// The values of Presence.
const (
	Absent  Presence = iota
	Current          // as the latest version of its key
	Earlier          // as an earlier version
)

// AdoptObject stores an object that EachObject has described. It creates a missing bucket for the
// owner of ctx, and never replaces an object. It adds to the bucket of another account only if the
// object was exported from that very bucket. For a dry run, content is nil.
func (ex Exporter) AdoptObject(ctx context.Context, e ExportedObject,
	content io.Reader) (Presence, error) {
	name, key, _ := strings.Cut(strings.TrimPrefix(e.Options.Name, "s3://"), "/")
	b, err := ex.bucketFor(ctx, name, "", content == nil)
	if err != nil || b == nil {
		return Absent, err
	}
	o, err := objectOf(b, key, e.Options.Metadata)
	if err != nil {
		return Absent, err
	}
	o.ETag = e.Options.Metadata["etag"] // not the MD5 after a multipart upload
	if content == nil {
		return e.putIfAbsent(ctx, b, o, nil)
	}
	from := func(ctx context.Context, to buckets.Target) (buckets.Content, error) {
		c, err := checksumReader{Reader: content}.source("", -1)(ctx, to)
		c.ETag = o.ETag
		return c, err
	}
	return e.putIfAbsent(ctx, b, o, from)
}

// AdoptRedacted is AdoptObject for a private object whose blocks are in the cluster. It stays
// private, even in a bucket on IPFS.
func (ex Exporter) AdoptRedacted(ctx context.Context, e ExportedObject,
	dry bool) (Presence, error) {
	sealed, err := base64.StdEncoding.DecodeString(e.Options.Metadata[sealedMeta])
	if err != nil {
		return Absent, fmt.Errorf("its sealed record is damaged: %w", err)
	}
	p, err := ex.Buckets.OpenPortable(sealed)
	if err != nil {
		return Absent, err
	}
	o := p.Object
	if o.Cid != e.Cid {
		return Absent, errors.New("its sealed record belongs to other content")
	}
	b, err := ex.bucketFor(ctx, p.Bucket, p.Kind, dry)
	if err != nil || b == nil {
		return Absent, err
	}
	o.StaysPrivate = o.StaysPrivate || !b.IsPrivate()
	if dry {
		return e.putIfAbsent(ctx, b, o, nil)
	}
	return e.putIfAbsent(ctx, b, o, buckets.FromContent(o.Content))
}

// bucketFor returns a bucket that the owner of ctx may change. It creates a missing one with the
// given kind, except in a dry run, where the result is nil.
func (ex Exporter) bucketFor(ctx context.Context, name string, kind buckets.Kind,
	dry bool) (*buckets.Bucket, error) {
	b, err := ex.Buckets.Bucket(ctx, name)
	if errors.Is(err, buckets.ErrNoBucket) {
		if dry {
			return nil, nil
		}
		err = ex.Buckets.Create(ctx, name, buckets.Settings{Kind: kind})
		if err == nil || errors.Is(err, buckets.ErrExists) { // a concurrent call may be first
			b, err = ex.Buckets.Bucket(ctx, name)
		}
	}
	if err != nil {
		return nil, err
	}
	if !authz.OwnerOf(ctx).May(authz.Change, authz.KindClaim, b.Account) {
		return nil, foreignBucket(name)
	}
	return b, nil
}

func foreignBucket(name string) error {
	return fmt.Errorf("the bucket %s belongs to another account; adopt as its owner", name)
}

var errAdopted = errors.New("the bucket has this object already")

// putIfAbsent stores an object, unless its key has a version with that ETag. Without a source it
// only checks the key.
func (e ExportedObject) putIfAbsent(ctx context.Context, b *buckets.Bucket, o buckets.Object,
	from buckets.Source) (Presence, error) {
	absent := func(old buckets.Object) error {
		switch {
		case !old.Exists():
			return nil
		case old.ETag == o.ETag:
			return errAdopted
		}
		return errors.New("the bucket has other content under this key")
	}
	head, err := b.Get(ctx, o.Key, "")
	if err != nil && !errors.Is(err, buckets.ErrNoKey) {
		return Absent, err
	}
	taken := absent(head)
	if errors.Is(taken, errAdopted) {
		return Current, nil
	}
	for old, err := range b.EarlierVersions(ctx, o.Key) {
		if err != nil {
			return Absent, err
		}
		if errors.Is(absent(old), errAdopted) {
			return Earlier, nil
		}
	}
	if b.Account != authz.OwnerOf(ctx).Name && e.Claim != authz.ForBucket+b.ID {
		return Absent, foreignBucket(b.Name)
	}
	if taken != nil || from == nil {
		return Absent, taken
	}
	if _, err = b.Put(ctx, o, from, absent); errors.Is(err, errAdopted) {
		return Current, nil
	}
	return Absent, err
}
