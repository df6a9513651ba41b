package s3

import (
	"context"
	"net/http"
	"net/url"
	"strings"

	"github.com/aws/aws-sdk-go-v2/service/s3"
	"github.com/aws/aws-sdk-go-v2/service/s3/types"
	"github.com/versity/versitygw/s3response"

	"github.com/underlay/underlay/feature/s3/buckets"
)

// maxPage is the maximum number of entries in a list.
const maxPage = 1000

// encoding is the form of keys in a list. XML cannot carry all characters.
type encoding = types.EncodingType

func (c *call) encoding() (encoding, error) {
	e := c.encodingType
	if e != "" && e != types.EncodingTypeUrl {
		return e, refusal(http.StatusBadRequest, "InvalidArgument", "encoding-type must be url.")
	}
	return e, nil
}

func escape(key string) string {
	return strings.ReplaceAll(strings.ReplaceAll(url.QueryEscape(key), "%2F", "/"), "+", "%20")
}

func encode(e encoding, key string) string {
	if e == "" {
		return key
	}
	return escape(key)
}

// listing is a page with the parts that all kinds of lists share.
type listing struct {
	buckets.Page
	encoding          encoding
	owner             *types.Owner
	prefix, delimiter *string
	folders           []types.CommonPrefix
}

func list(ctx context.Context, name string, q buckets.Query) (listing, error) {
	return withBucket(ctx, name, func(c *call, b *buckets.Bucket) (l listing, err error) {
		l.encoding, err = c.encoding()
		if err != nil {
			return l, err
		}
		l.Page, err = b.List(c.ctx, q)
		if err != nil {
			return l, err
		}
		l.owner = ownerOf(b)
		l.prefix, l.delimiter = new(encode(l.encoding, q.Prefix)), l.key(q.Delimiter)
		for _, folder := range l.Folders {
			l.folders = append(l.folders, types.CommonPrefix{Prefix: l.key(folder)})
		}
		if !l.More {
			l.Last, l.LastVersion = "", ""
		}
		return l, nil
	})
}

func (l listing) key(key string) *string { return optional(encode(l.encoding, key)) }

func (l listing) entry(o buckets.Object) s3response.Object {
	out := s3response.Object{Key: l.key(o.Key), ETag: etag(o.Content), Size: new(o.Size),
		Owner:        l.owner,
		LastModified: new(o.Modified()), StorageClass: types.ObjectStorageClassStandard,
		ChecksumType: typeOf(o.Checksum)}
	if o.Checksum.Algorithm != "" {
		out.ChecksumAlgorithm = []types.ChecksumAlgorithm{types.ChecksumAlgorithm(o.Checksum.Algorithm)}
	}
	return out
}

func (l listing) entries() []s3response.Object {
	all := make([]s3response.Object, len(l.Objects))
	for i, o := range l.Objects {
		all[i] = l.entry(o)
	}
	return all
}

func (store) ListObjects(ctx context.Context, in *s3.ListObjectsInput) (
	s3response.ListObjectsResult, error) {
	l, err := list(ctx, *in.Bucket, buckets.Query{Prefix: *in.Prefix, Delimiter: *in.Delimiter,
		After: *in.Marker, Limit: int(*in.MaxKeys)})
	if err != nil {
		return s3response.ListObjectsResult{}, err
	}
	// Clients do not decode the prefix in this version of the API.
	out := s3response.ListObjectsResult{Name: in.Bucket, Prefix: in.Prefix, Delimiter: l.delimiter,
		Marker: new(encode(l.encoding, *in.Marker)), NextMarker: l.key(l.Last), MaxKeys: in.MaxKeys,
		IsTruncated: &l.More, Contents: l.entries(), CommonPrefixes: l.folders,
		EncodingType: l.encoding}
	if l.More { // versitygw drops NextMarker from a list without a delimiter
		callOf(ctx).reply = out
	}
	return out, nil
}

func (store) ListObjectsV2(ctx context.Context, in *s3.ListObjectsV2Input) (
	out s3response.ListObjectsV2Result, err error) {
	after, err := url.PathUnescape(*in.ContinuationToken)
	if err != nil {
		return out, refusal(http.StatusBadRequest, "InvalidArgument",
			"The continuation token is damaged.")
	}
	l, err := list(ctx, *in.Bucket, buckets.Query{Prefix: *in.Prefix, Delimiter: *in.Delimiter,
		After: max(after, *in.StartAfter), Limit: int(*in.MaxKeys)})
	if err != nil {
		return out, err
	}
	if !*in.FetchOwner {
		l.owner = nil
	}
	out = s3response.ListObjectsV2Result{Name: in.Bucket, Prefix: l.prefix, Delimiter: l.delimiter,
		StartAfter: l.key(*in.StartAfter), NextContinuationToken: optional(escape(l.Last)),
		MaxKeys: in.MaxKeys, KeyCount: new(int32(len(l.Objects) + len(l.Folders))), IsTruncated: &l.More,
		Contents: l.entries(), CommonPrefixes: l.folders, EncodingType: l.encoding}
	if callOf(ctx).fast.QueryArgs().Has("continuation-token") {
		out.ContinuationToken = in.ContinuationToken
	}
	return out, nil
}

func (store) ListObjectVersions(ctx context.Context, in *s3.ListObjectVersionsInput) (
	s3response.ListVersionsResult, error) {
	l, err := list(ctx, *in.Bucket, buckets.Query{Prefix: *in.Prefix, Delimiter: *in.Delimiter,
		After: *in.KeyMarker, AfterVersion: *in.VersionIdMarker, Limit: int(*in.MaxKeys), Versions: true})
	if err != nil {
		return s3response.ListVersionsResult{}, err
	}
	out := s3response.ListVersionsResult{Name: in.Bucket, Prefix: l.prefix, Delimiter: l.delimiter,
		KeyMarker: new(encode(l.encoding, *in.KeyMarker)), VersionIdMarker: in.VersionIdMarker,
		NextKeyMarker: l.key(l.Last), NextVersionIdMarker: optional(l.LastVersion), MaxKeys: in.MaxKeys,
		IsTruncated: &l.More, CommonPrefixes: l.folders, EncodingType: l.encoding}
	for _, o := range l.Objects {
		e, id, latest := l.entry(o), new(o.Version()), new(o.Latest)
		if o.IsMarker() {
			out.DeleteMarkers = append(out.DeleteMarkers, s3response.DeleteMarkerEntry{Key: e.Key,
				VersionId: id, IsLatest: latest, LastModified: e.LastModified, Owner: e.Owner})
			continue
		}
		out.Versions = append(out.Versions, s3response.ObjectVersion{Key: e.Key, VersionId: id,
			IsLatest: latest, LastModified: e.LastModified, Owner: e.Owner, ETag: e.ETag, Size: e.Size,
			ChecksumAlgorithm: e.ChecksumAlgorithm, ChecksumType: e.ChecksumType,
			StorageClass: types.ObjectVersionStorageClassStandard})
	}
	return out, nil
}
