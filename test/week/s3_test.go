package week

import (
	"bytes"
	"crypto/md5"
	"fmt"
	"io"
	"maps"
	"net/http"
	"slices"
	"strings"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/s3"
	"github.com/aws/aws-sdk-go-v2/service/s3/types"
)

// bucket is the model of a bucket, for all features that use S3.
type bucket struct {
	name      string
	versioned bool
	keys      map[string]history
	uploads   map[string]upload // by key
	expiries  int               // how often lifecycle rules have run
}

// upload is an unfinished multipart upload with one part.
type upload struct {
	id   string
	part *content
}

// version is a version of an object. The zero value is a delete marker.
type version struct {
	etag    string
	content *content
}

// history has the versions of a key, latest first.
type history []version

// String leaves out how older markers and versions interleave, because a listing does.
func (h history) String() string {
	var etags []string
	for _, v := range h {
		if v.etag != "" {
			etags = append(etags, v.etag)
		}
	}
	return fmt.Sprintf("{versions %v, markers %d, deleted %t}", etags, len(h)-len(etags), !h.exists())
}

func (h history) exists() bool { return len(h) > 0 && h[0].etag != "" }

func versionOf(file *content) version {
	return version{fmt.Sprintf(`"%x"`, md5.Sum(file.data)), file}
}

// push returns the effect of a write or a deletion on a key.
func (b *bucket) push(v version) func(history) history {
	return func(h history) history {
		switch {
		case b.versioned:
			return append(history{v}, h...)
		case v.etag == "":
			return nil
		}
		return history{v}
	}
}

// folder returns the latest versions of the objects.
func (b *bucket) folder() map[string]*content {
	files := make(map[string]*content)
	for key, h := range b.keys {
		if h.exists() {
			files[key] = h[0].content
		}
	}
	return files
}

func (b *bucket) holdings() (all []holding) {
	for _, key := range sorted(b.keys) {
		for i, v := range b.keys[key] {
			h := holding{what: b.name + "/" + key, content: v.content, claim: b.name}
			if i == 0 {
				h.read = getObject(b.name, key)
			}
			if v.content != nil {
				all = append(all, h)
			}
		}
	}
	for _, key := range sorted(b.uploads) {
		all = append(all, holding{what: "a part of " + b.name + "/" + key,
			content: b.uploads[key].part, claim: b.name, interim: true})
	}
	return all
}

func putObject(bucket, key string, data []byte) func(peer) error {
	return func(p peer) error {
		return errorOf(p.s3.PutObject(p.ctx,
			&s3.PutObjectInput{Bucket: &bucket, Key: &key, Body: bytes.NewReader(data)}))
	}
}

func getObject(bucket, key string) func(peer) ([]byte, error) {
	return func(p peer) ([]byte, error) {
		out, err := p.s3.GetObject(p.ctx, &s3.GetObjectInput{Bucket: &bucket, Key: &key})
		if err != nil {
			return nil, err
		}
		defer out.Body.Close()
		return io.ReadAll(out.Body)
	}
}

// list returns the versions and markers whose keys have a prefix.
func (b *bucket) list(p peer, prefix string) (*s3.ListObjectVersionsOutput, error) {
	return p.s3.ListObjectVersions(p.ctx,
		&s3.ListObjectVersionsInput{Bucket: &b.name, Prefix: &prefix})
}

// histories reads the histories of all keys.
func (b *bucket) histories(p peer) (map[string]history, error) {
	out, err := b.list(p, "")
	if err != nil {
		return nil, err
	}
	all := make(map[string]history)
	for _, v := range out.Versions {
		all[*v.Key] = append(all[*v.Key], version{etag: aws.ToString(v.ETag)})
	}
	for _, marker := range out.DeleteMarkers {
		at := len(all[*marker.Key])
		if aws.ToBool(marker.IsLatest) {
			at = 0
		}
		all[*marker.Key] = slices.Insert(all[*marker.Key], at, version{})
	}
	return all, nil
}

// versionID reads the ID of the i-th entry in the history of a key.
func (a *account) versionID(b *bucket, key string, i int) *string {
	h := b.keys[key]
	what := fmt.Sprintf("the versions of %s/%s", b.name, key)
	out, through := query(a.caller, what, func(p peer) (*s3.ListObjectVersionsOutput, error) {
		return b.list(p, key)
	})
	var ids []*string
	for _, v := range h {
		switch {
		case v.etag == "" && len(out.DeleteMarkers) > 0:
			ids = append(ids, out.DeleteMarkers[0].VersionId)
			out.DeleteMarkers = out.DeleteMarkers[1:]
		case v.etag != "" && len(out.Versions) > 0:
			ids = append(ids, out.Versions[0].VersionId)
			out.Versions = out.Versions[1:]
		default:
			a.failf("%s: want %v, but %s shows fewer", what, h, through)
		}
	}
	return ids[i]
}

func (a *account) createBucket(kind string, versioned bool) *bucket {
	b := &bucket{name: a.fresh(kind), versioned: versioned, keys: make(map[string]history),
		uploads: make(map[string]upload)}
	a.insist("create-bucket "+b.name, func(p peer) error {
		_, err := p.s3.CreateBucket(p.ctx, &s3.CreateBucketInput{Bucket: &b.name})
		return allow(http.StatusConflict, err)
	})
	if versioned {
		a.insist("versioning "+b.name, func(p peer) error {
			return errorOf(p.s3.PutBucketVersioning(p.ctx, &s3.PutBucketVersioningInput{Bucket: &b.name,
				VersioningConfiguration: &types.VersioningConfiguration{Status: "Enabled"}}))
		})
	}
	return b
}

// changeKey completes and performs a change of one key.
func (a *account) changeKey(b *bucket, key string, ch change[history]) (done bool) {
	verb, cid, _ := strings.Cut(ch.what, " ")
	ch.what = fmt.Sprintf("%s %s/%s %s", verb, b.name, key, cid)
	ch.before = b.keys[key]
	ch.look = func(p peer) (history, error) {
		all, err := b.histories(p)
		return all[key], err
	}
	ch.unanswered = func(now history) {
		if ch.before.exists() && now.exists() {
			a.expectBytes("after an unanswered "+ch.what, now[0].content, getObject(b.name, key))
		}
	}
	b.keys[key], done = perform(a.caller, ch)
	maps.DeleteFunc(b.keys, func(_ string, h history) bool { return len(h) == 0 })
	return done
}

func (a *account) putObject(b *bucket, key string, file *content) (done bool) {
	return a.changeKey(b, key, change[history]{what: "put " + file.cid, overQuota: a.exceedsQuota(file),
		apply: b.push(versionOf(file)), send: putObject(b.name, key, file.data)})
}

func (a *account) deleteObject(b *bucket, key string) {
	a.changeKey(b, key, change[history]{what: "delete " + b.keys[key][0].content.String(),
		apply: b.push(version{}), send: func(p peer) error {
			return errorOf(p.s3.DeleteObject(p.ctx, &s3.DeleteObjectInput{Bucket: &b.name, Key: &key}))
		}})
}

func (a *account) deleteVersion(b *bucket, key string, i int) {
	h, id := b.keys[key], a.versionID(b, key, i)
	a.changeKey(b, key, change[history]{what: "delete-version " + h[i].content.String(),
		apply: becomes(slices.Delete(slices.Clone(h), i, i+1)), send: func(p peer) error {
			return errorOf(p.s3.DeleteObject(p.ctx,
				&s3.DeleteObjectInput{Bucket: &b.name, Key: &key, VersionId: id}))
		}})
}

// removeBucket removes a bucket with its objects. Its unfinished uploads must go with it.
func (a *account) removeBucket(b *bucket) {
	for _, key := range sorted(b.keys) {
		for len(b.keys[key]) > 0 {
			a.deleteVersion(b, key, 0)
		}
	}
	a.insist("remove-bucket "+b.name, func(p peer) error {
		_, err := p.s3.DeleteBucket(p.ctx, &s3.DeleteBucketInput{Bucket: &b.name})
		return allow(http.StatusNotFound, err)
	})
}

func (a *account) checkBucket(b *bucket) {
	expect(a.caller, "the objects of "+b.name, b.keys, b.histories)
}

// giveBucket transfers a bucket to the worker's other account.
func (a *account) giveBucket(b *bucket) {
	to := a.partner()
	a.admin.insist("give-bucket "+b.name+" "+to.name, func(p peer) error {
		return errorOf(p.api.GiveBucket(p.ctx, b.name, to.name))
	})
}
