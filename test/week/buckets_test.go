package week

import (
	"bytes"
	"crypto/md5"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/aws/aws-sdk-go-v2/service/s3"
	"github.com/aws/aws-sdk-go-v2/service/s3/types"
)

// buckets are the account's buckets, with their objects, uploads and lifecycle rules.
type buckets struct {
	*account
	owned map[string]*bucket // by name
}

func newBuckets(a *account) feature { return &buckets{a, make(map[string]*bucket)} }

func (f *buckets) steps() []step {
	in := func(do func(*bucket)) func() { return func() { do(f.anyBucket()) } }
	return []step{{12, in(f.put)}, {4, in(f.copy)}, {12, in(f.delete)}, {5, in(f.multipart)},
		{1, in(f.expire)}, {1, in(f.snapshot)}, {1, in(f.give)}, {1, in(f.abortAndRemove)}}
}

// anyBucket keeps the account at two to four buckets, and returns one.
func (f *buckets) anyBucket() *bucket {
	if len(f.owned) > 4 {
		f.abortAndRemove(f.owned[sorted(f.owned)[0]])
	}
	if len(f.owned) < 2 {
		b := f.createBucket("bucket", f.chance(50))
		f.owned[b.name] = b
	}
	name, _ := pick(f.worker, f.owned)
	return f.owned[name]
}

// temporary is the prefix of the keys that expire next. Each rule has a new one, because the leader
// may apply a rule for a moment after its removal.
func (b *bucket) temporary() string { return fmt.Sprintf("tmp%d/", b.expiries) }

func (f *buckets) anyKey(b *bucket) string {
	keys := []string{"k0", "k1", "d/k2", b.temporary() + "k3", b.temporary() + "k4"}
	return keys[f.choices.IntN(len(keys))]
}

func (f *buckets) put(b *bucket) { f.putObject(b, f.anyKey(b), f.draw()) }

func (f *buckets) copy(b *bucket) {
	key := f.anyKey(b)
	sources := make(map[string]version)
	for _, from := range f.owned {
		for name := range from.folder() {
			sources[from.name+"/"+name] = from.keys[name][0]
		}
	}
	delete(sources, b.name+"/"+key)
	source, ok := pick(f.worker, sources)
	if !ok {
		return
	}
	v := sources[source]
	f.changeKey(b, key, change[history]{what: "copy " + v.content.cid,
		apply: b.push(v), overQuota: f.exceedsQuota(v.content), send: func(p peer) error {
			return errorOf(p.s3.CopyObject(p.ctx,
				&s3.CopyObjectInput{Bucket: &b.name, Key: &key, CopySource: &source}))
		}})
}

func (f *buckets) delete(b *bucket) {
	key, ok := pick(f.worker, b.keys)
	switch h := b.keys[key]; {
	case !ok:
	case !b.versioned, h.exists() && f.chance(25):
		f.deleteObject(b, key)
	default:
		f.deleteVersion(b, key, f.choices.IntN(len(h)))
	}
}

// multipart begins an upload, or ends one that an earlier step has begun.
func (f *buckets) multipart(b *bucket) {
	key, ok := pick(f.worker, b.uploads)
	if !ok {
		key = f.anyKey(b)
		f.beginUpload(b, key)
	} else {
		if f.chance(70) {
			f.completeUpload(b, key)
		}
		delete(b.uploads, key)
	}
	f.abortOthers(b)
}

func (f *buckets) beginUpload(b *bucket, key string) {
	var begun *s3.CreateMultipartUploadOutput
	f.insist("begin-upload "+b.name+"/"+key, func(p peer) (err error) {
		begun, err = p.s3.CreateMultipartUpload(p.ctx,
			&s3.CreateMultipartUploadInput{Bucket: &b.name, Key: &key})
		return err
	})
	part := f.draw()
	_, done := perform(f.caller, change[int]{
		what:  "upload-part " + b.name + "/" + key + " " + part.cid,
		apply: becomes(1),
		send: func(p peer) error {
			return errorOf(p.s3.UploadPart(p.ctx, &s3.UploadPartInput{Bucket: &b.name, Key: &key,
				UploadId: begun.UploadId, PartNumber: new(int32(1)), Body: bytes.NewReader(part.data)}))
		},
		look: func(p peer) (int, error) {
			out, err := p.s3.ListParts(p.ctx,
				&s3.ListPartsInput{Bucket: &b.name, Key: &key, UploadId: begun.UploadId})
			if err != nil {
				return 0, err
			}
			return len(out.Parts), nil
		}})
	if done {
		b.uploads[key] = upload{*begun.UploadId, part}
	}
}

func (f *buckets) completeUpload(b *bucket, key string) {
	u := b.uploads[key]
	sum := md5.Sum(u.part.data)
	whole := version{fmt.Sprintf(`"%x-1"`, md5.Sum(sum[:])), u.part}
	parts := []types.CompletedPart{{PartNumber: new(int32(1)), ETag: new(versionOf(u.part).etag)}}
	f.changeKey(b, key, change[history]{what: "complete-upload " + u.part.cid,
		overQuota: f.exceedsQuota(u.part),
		apply:     becomes(b.push(whole)(b.keys[key])), send: func(p peer) error {
			return errorOf(p.s3.CompleteMultipartUpload(p.ctx, &s3.CompleteMultipartUploadInput{
				Bucket: &b.name, Key: &key, UploadId: &u.id,
				MultipartUpload: &types.CompletedMultipartUpload{Parts: parts}}))
		}})
}

// abortOthers aborts the uploads that are not in the model, such as those of repeated requests.
func (f *buckets) abortOthers(b *bucket) {
	out, _ := query(f.caller, "the uploads of "+b.name,
		func(p peer) (*s3.ListMultipartUploadsOutput, error) {
			return p.s3.ListMultipartUploads(p.ctx, &s3.ListMultipartUploadsInput{Bucket: &b.name})
		})
	for _, u := range out.Uploads {
		if b.uploads[*u.Key].id == *u.UploadId {
			continue
		}
		f.insist("abort-upload "+b.name+"/"+*u.Key, func(p peer) error {
			_, err := p.s3.AbortMultipartUpload(p.ctx,
				&s3.AbortMultipartUploadInput{Bucket: &b.name, Key: u.Key, UploadId: u.UploadId})
			return allow(http.StatusNotFound, err)
		})
	}
}

// expire lets a lifecycle rule delete the temporary objects.
func (f *buckets) expire(b *bucket) {
	prefix := b.temporary()
	stays := func(key string) bool { return !strings.HasPrefix(key, prefix) }
	deleted := func(key string) bool { return !b.keys[key].exists() }
	due := slices.DeleteFunc(sorted(b.keys), stays)
	if len(due) == 0 || slices.ContainsFunc(due, deleted) {
		return
	}
	rule := types.LifecycleRule{Status: "Enabled",
		Filter:     &types.LifecycleRuleFilter{Prefix: &prefix},
		Expiration: &types.LifecycleExpiration{Date: new(time.Date(2020, 1, 1, 0, 0, 0, 0, time.UTC))}}
	f.insist(fmt.Sprint("expire ", b.name, " ", due), func(p peer) error {
		return errorOf(p.s3.PutBucketLifecycleConfiguration(p.ctx,
			&s3.PutBucketLifecycleConfigurationInput{Bucket: &b.name,
				LifecycleConfiguration: &types.BucketLifecycleConfiguration{
					Rules: []types.LifecycleRule{rule}}}))
	})
	for _, key := range due {
		b.keys[key] = b.push(version{})(b.keys[key])
		if !b.versioned {
			delete(b.keys, key)
		}
	}
	await(f.caller, "the objects of "+b.name+" after a lifecycle rule", b.keys, b.histories)
	f.insist("remove-lifecycle "+b.name, func(p peer) error {
		return errorOf(p.s3.DeleteBucketLifecycle(p.ctx,
			&s3.DeleteBucketLifecycleInput{Bucket: &b.name}))
	})
	b.expiries++
}

// snapshot pins the objects as a folder.
func (f *buckets) snapshot(b *bucket) {
	folder := &content{files: b.folder()}
	if f.full() || len(folder.files) == 0 {
		return
	}
	f.insist("snapshot "+b.name, func(p peer) error {
		made, err := p.api.SnapshotBucket(p.ctx, b.name)
		folder.cid = made.Cid
		return err
	})
	f.notef("the snapshot of %s is %s", b.name, folder)
	featureOf[*pins](f.account).pinned[folder.cid] = folder
	f.expectServed("a snapshot of "+b.name, "/ipfs/"+folder.cid, folder)
}

func (f *buckets) give(b *bucket) {
	f.giveBucket(b)
	delete(f.owned, b.name)
	featureOf[*buckets](f.partner()).owned[b.name] = b
	f.account.check(0)
	f.partner().check(0)
}

// abortAndRemove removes a bucket while faults may strike. It aborts the uploads first, because an
// interrupted removal keeps their parts until the hourly tidying. The end of the week checks that a
// complete removal frees them.
func (f *buckets) abortAndRemove(b *bucket) {
	clear(b.uploads)
	f.abortOthers(b)
	f.remove(b)
}

func (f *buckets) remove(b *bucket) {
	f.removeBucket(b)
	delete(f.owned, b.name)
}

func (f *buckets) holdings() (all []holding) {
	for _, name := range sorted(f.owned) {
		all = append(all, f.owned[name].holdings()...)
	}
	return all
}

func (f *buckets) check() {
	expect(f.caller, "the buckets of "+f.name, sorted(f.owned), func(p peer) ([]string, error) {
		all, err := p.api.Buckets(p.ctx)
		var names []string
		for _, b := range all {
			if strings.Contains(b.Name, "-bucket") {
				names = append(names, b.Name)
			}
		}
		return names, err
	})
	for _, name := range sorted(f.owned) {
		f.checkBucket(f.owned[name])
	}
}

func (f *buckets) giveTo(other feature) { move(f.owned, other.(*buckets).owned) }

func (f *buckets) clear() {
	for _, name := range sorted(f.owned) {
		f.remove(f.owned[name])
	}
}

func listBuckets(p peer) (lines []string, err error) {
	all, err := p.api.Buckets(p.ctx)
	for _, b := range all {
		lines = append(lines, fmt.Sprint(b.Name, " ", b.Account, " ", b.Created, " ", b.Versioning, " ",
			b.Website))
	}
	return lines, err
}
