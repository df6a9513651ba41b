package s3test

import (
	"bytes"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/s3"
	"github.com/aws/aws-sdk-go-v2/service/s3/types"

	"github.com/underlay/underlay/test/testkit"
)

// restoreRig is a cluster with a user, for one test.
type restoreRig struct {
	*testing.T
	*cluster
	u user
}

// laterChange is a change after a backup that a restore must not turn back.
type laterChange struct {
	name string
	// play prepares the state for the backup. It returns the change, and the check after a restore.
	play func(restoreRig) (change func(), check func(restoreRig))
	plan string // a part of the plan
}

// A forced restore turns back no lock, denial, revocation or sequence number.
func TestRestoreOnlyGoesForward(t *testing.T) {
	t.Parallel()
	c := start(t, "", "--peers", "1")
	r := restoreRig{t, c, c.newUser(t, "--for=owner")}
	rows := slices.Concat(forwardVersions(), forwardBuckets(), forwardNames())
	changes, checks := make([]func(), len(rows)), make([]func(restoreRig), len(rows))
	for i, row := range rows {
		changes[i], checks[i] = row.play(r)
	}
	file := filepath.Join(t.TempDir(), "backup")
	c.underlay(t, "backup", "--state-only", file)
	for _, change := range changes {
		change()
	}
	for round := range 2 {
		out := c.underlay(t, "restore", "--force", file)
		c.underlay(t, "gc")
		for i, row := range rows {
			t.Run(row.name, func(t *testing.T) {
				if checks[i](restoreRig{t, c, r.u}); round == 0 {
					contains(t, out, row.plan)
				}
			})
		}
	}
}

func (r restoreRig) lockedBucket(name string) *string {
	must(r.u.CreateBucket(r.Context(), &s3.CreateBucketInput{Bucket: &name,
		ObjectLockEnabledForBucket: new(true)}))(r)
	return &name
}

func inYears(n int) time.Time { return time.Date(2100+n, 1, 1, 0, 0, 0, 0, time.UTC) }

func (r restoreRig) retain(b *string, key, version string, years int) {
	must(r.u.PutObjectRetention(r.Context(), &s3.PutObjectRetentionInput{Bucket: b, Key: &key,
		VersionId: &version, Retention: &types.ObjectLockRetention{
			Mode: types.ObjectLockRetentionModeCompliance, RetainUntilDate: new(inYears(years))}}))(r)
}

// write stores a version whose content is unique to the bucket, and returns its ID.
func (r restoreRig) write(b *string, key, text string) string {
	out := must(r.u.put(r, b, key, []byte(strings.Repeat(*b+" ", 20)+text)))(r)
	return aws.ToString(out.(*s3.PutObjectOutput).VersionId)
}

// versions describes all versions of a bucket, latest first, as their text and their lock.
func (r restoreRig) versions(b *string) string {
	var all []string
	list := must(r.u.ListObjectVersions(r.Context(), &s3.ListObjectVersionsInput{Bucket: b}))(r)
	for _, v := range list.Versions {
		out := must(r.u.GetObject(r.Context(),
			&s3.GetObjectInput{Bucket: b, Key: v.Key, VersionId: v.VersionId}))(r)
		var content bytes.Buffer
		must(content.ReadFrom(out.Body))(r)
		testkit.Must(r, out.Body.Close())
		text := strings.ReplaceAll(content.String(), *b+" ", "")
		if until := out.ObjectLockRetainUntilDate; until != nil {
			text += fmt.Sprint("+", until.Year()-2100)
		}
		if out.ObjectLockLegalHoldStatus == types.ObjectLockLegalHoldStatusOn {
			text += "+held"
		}
		all = append(all, text)
	}
	return strings.Join(all, " ") + strings.Repeat(" marker", len(list.DeleteMarkers))
}

// act plays steps on one key: "a" writes that version, "a+1" retains it for a year, "a+held" puts
// it on legal hold, "-a" deletes it, "-" adds a delete marker, and "lock" turns object lock on.
func (r restoreRig) act(b *string, key, steps string, ids map[string]string) {
	for step := range strings.FieldsSeq(steps) {
		version, lock, _ := strings.Cut(step, "+")
		switch {
		case step == "lock":
			must(r.u.PutBucketVersioning(r.Context(), &s3.PutBucketVersioningInput{Bucket: b,
				VersioningConfiguration: &types.VersioningConfiguration{Status: "Enabled"}}))(r)
			must(r.u.PutObjectLockConfiguration(r.Context(), &s3.PutObjectLockConfigurationInput{Bucket: b,
				ObjectLockConfiguration: &types.ObjectLockConfiguration{ObjectLockEnabled: "Enabled"}}))(r)
		case step == "-":
			must(r.u.remove(r, b, key))(r)
		case step[0] == '-':
			must(r.u.DeleteObject(r.Context(),
				&s3.DeleteObjectInput{Bucket: b, Key: &key, VersionId: new(ids[step[1:]])}))(r)
		case lock == "held":
			must(r.u.PutObjectLegalHold(r.Context(), &s3.PutObjectLegalHoldInput{Bucket: b, Key: &key,
				VersionId: new(ids[version]), LegalHold: &types.ObjectLockLegalHold{Status: "ON"}}))(r)
		case lock != "":
			r.retain(b, key, ids[version], int(lock[0]-'0'))
		default:
			if ids[step] = r.write(b, key, step); ids[step] == "" {
				ids[step] = "null"
			}
		}
	}
}

func forwardVersions() (rows []laterChange) {
	for i, r := range []struct{ name, before, after, want string }{
		{"new object", "lock", "a a+1", "a+1"},
		{"legal hold", "lock", "a a+held", "a+held"},
		{"new lock", "lock a", "a+1", "a+1"},
		{"longer lock", "lock a a+1 b b+1", "a+2 b+3", "b+3 a+2"},
		{"later version", "lock a", "b b+1", "b+1 a"},
		{"among unlocked ones", "lock a", "b c c+1 d -", "c+1 a"},
		{"replaced since", "lock a", "a+1 b", "a+1"},
		{"below a deleted one", "lock a b", "-b a+1", "b a+1"},
		{"no lock", "lock a", "b -a", "a"},
		{"from before versioning", "a", "b lock b+1", "b+1 a"},
		{"long key", "lock a", "b b+1 c", "b+1 a"},
		{"new long key", "lock", "a a+1 b", "a+1"},
	} {
		play := func(s restoreRig) (func(), func(restoreRig)) {
			b, key, ids := s.u.makeBucket(s, fmt.Sprint("versions-", i)), "key", map[string]string{}
			if strings.HasSuffix(r.name, "long key") {
				key = strings.Repeat("long/", 180) + key
			}
			s.act(b, key, r.before, ids)
			return func() { s.act(b, key, r.after, ids) }, func(s restoreRig) {
				same(s, "the versions", s.versions(b), r.want)
				pins := strings.Count(s.underlay(s, "pin", "ls"), "s3://"+*b+"/")
				same(s, "the pins", fmt.Sprint(pins), fmt.Sprint(len(strings.Fields(r.want))))
			}
		}
		rows = append(rows, laterChange{r.name, play, "locked versions of objects"})
	}
	return rows
}

func forwardBuckets() []laterChange {
	return []laterChange{
		{"new bucket", func(r restoreRig) (func(), func(restoreRig)) {
			return func() { r.act(r.lockedBucket("newer"), "key", "a a+1 b", map[string]string{}) },
				func(s restoreRig) { same(s, "the versions", s.versions(new("newer")), "a+1") }
		}, "buckets with object lock: 1 (newer)"},
		{"bucket of the same name", func(s restoreRig) (func(), func(restoreRig)) {
			b := s.u.makeBucket(s, "again")
			return func() {
				must(s.u.DeleteBucket(s.Context(), &s3.DeleteBucketInput{Bucket: b}))(s)
				s.act(s.lockedBucket(*b), "key", "a a+1", map[string]string{})
			}, func(s restoreRig) { same(s, "the versions", s.versions(b), "a+1") }
		}, "in place of the saved ones of that name: 1 (again)"},
		{"parts", func(s restoreRig) (func(), func(restoreRig)) {
			b, key := s.lockedBucket("parts"), new("key")
			return func() {
					id := must(s.u.CreateMultipartUpload(s.Context(),
						&s3.CreateMultipartUploadInput{Bucket: b, Key: key}))(s).UploadId
					part := must(s.u.UploadPart(s.Context(), &s3.UploadPartInput{Bucket: b, Key: key,
						UploadId: id, PartNumber: new(int32(1)), Body: strings.NewReader("part")}))(s)
					done := must(s.u.CompleteMultipartUpload(s.Context(), &s3.CompleteMultipartUploadInput{
						Bucket: b, Key: key, UploadId: id, MultipartUpload: &types.CompletedMultipartUpload{
							Parts: []types.CompletedPart{{ETag: part.ETag, PartNumber: new(int32(1))}}}}))(s)
					s.retain(b, *key, *done.VersionId, 1)
				}, func(s restoreRig) {
					head := must(s.u.HeadObject(s.Context(),
						&s3.HeadObjectInput{Bucket: b, Key: key, PartNumber: new(int32(1))}))(s)
					same(s, "the parts", fmt.Sprint(aws.ToInt32(head.PartsCount)), "1")
				}
		}, "objects:"},
		{"public access block", forwardBlock, "public access blocks: 1 (blocked)"},
		{"revoked key", func(s restoreRig) (func(), func(restoreRig)) {
			u := s.newUser(s, "--for=owner")
			return func() { s.underlay(s, "s3", "key", "rm", u.key.ID) },
				func(s restoreRig) { refused(u.ListBuckets(s.Context(), nil))(s, "InvalidAccessKeyId") }
		}, "revocations of credentials: 1"},
	}
}

func forwardBlock(r restoreRig) (func(), func(restoreRig)) {
	b := r.u.makeBucket(r, "blocked")
	must(r.u.PutBucketPolicy(r.Context(), &s3.PutBucketPolicyInput{Bucket: b, Policy: new(`{"Statement":
		[{"Effect":"Allow","Principal":"*","Action":"s3:GetObject","Resource":"arn:aws:s3:::blocked/*"}]}`),
	}))(r)
	return func() {
			must(r.u.DeleteBucketPolicy(r.Context(), &s3.DeleteBucketPolicyInput{Bucket: b}))(r)
			must(r.u.PutPublicAccessBlock(r.Context(), &s3.PutPublicAccessBlockInput{Bucket: b,
				PublicAccessBlockConfiguration: &types.PublicAccessBlockConfiguration{
					BlockPublicPolicy: new(true)}}))(r)
		}, func(s restoreRig) {
			must(s.u.GetPublicAccessBlock(s.Context(), &s3.GetPublicAccessBlockInput{Bucket: b}))(s)
			refused(s.u.GetBucketPolicy(s.Context(), &s3.GetBucketPolicyInput{Bucket: b}))(s,
				"NoSuchBucketPolicy")
		}
}
