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
	s := restoreRig{t, c, c.newUser(t, "--for=owner")}
	rows := slices.Concat(forwardVersions(), forwardBuckets(), forwardNames())
	changes, checks := make([]func(), len(rows)), make([]func(restoreRig), len(rows))
	for i, row := range rows {
		changes[i], checks[i] = row.play(s)
	}
	file := filepath.Join(t.TempDir(), "backup")
	c.underlay(t, "backup", file)
	for _, change := range changes {
		change()
	}
	for round := range 2 {
		out := c.underlay(t, "restore", "--force", file)
		c.underlay(t, "gc")
		for i, row := range rows {
			t.Run(row.name, func(t *testing.T) {
				if checks[i](restoreRig{t, c, s.u}); round == 0 {
					contains(t, out, row.plan)
				}
			})
		}
	}
}

func (s restoreRig) lockedBucket(name string) *string {
	must(s.u.CreateBucket(s.Context(), &s3.CreateBucketInput{Bucket: &name,
		ObjectLockEnabledForBucket: new(true)}))(s)
	return &name
}

func inYears(n int) time.Time { return time.Date(2100+n, 1, 1, 0, 0, 0, 0, time.UTC) }

func (s restoreRig) retain(b *string, key, version string, years int) {
	must(s.u.PutObjectRetention(s.Context(), &s3.PutObjectRetentionInput{Bucket: b, Key: &key,
		VersionId: &version, Retention: &types.ObjectLockRetention{
			Mode: types.ObjectLockRetentionModeCompliance, RetainUntilDate: new(inYears(years))}}))(s)
}

// write stores a version whose content is unique to the bucket, and returns its ID.
func (s restoreRig) write(b *string, key, text string) string {
	out := must(s.u.put(s, b, key, []byte(strings.Repeat(*b+" ", 20)+text)))(s)
	return aws.ToString(out.(*s3.PutObjectOutput).VersionId)
}

// versions describes all versions of a bucket, latest first, as their text and their lock.
func (s restoreRig) versions(b *string) string {
	var all []string
	list := must(s.u.ListObjectVersions(s.Context(), &s3.ListObjectVersionsInput{Bucket: b}))(s)
	for _, v := range list.Versions {
		out := must(s.u.GetObject(s.Context(),
			&s3.GetObjectInput{Bucket: b, Key: v.Key, VersionId: v.VersionId}))(s)
		var content bytes.Buffer
		must(content.ReadFrom(out.Body))(s)
		testkit.Must(s, out.Body.Close())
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
func (s restoreRig) act(b *string, key, steps string, ids map[string]string) {
	for step := range strings.FieldsSeq(steps) {
		version, lock, _ := strings.Cut(step, "+")
		switch {
		case step == "lock":
			must(s.u.PutBucketVersioning(s.Context(), &s3.PutBucketVersioningInput{Bucket: b,
				VersioningConfiguration: &types.VersioningConfiguration{Status: "Enabled"}}))(s)
			must(s.u.PutObjectLockConfiguration(s.Context(), &s3.PutObjectLockConfigurationInput{Bucket: b,
				ObjectLockConfiguration: &types.ObjectLockConfiguration{ObjectLockEnabled: "Enabled"}}))(s)
		case step == "-":
			must(s.u.remove(s, b, key))(s)
		case step[0] == '-':
			must(s.u.DeleteObject(s.Context(),
				&s3.DeleteObjectInput{Bucket: b, Key: &key, VersionId: new(ids[step[1:]])}))(s)
		case lock == "held":
			must(s.u.PutObjectLegalHold(s.Context(), &s3.PutObjectLegalHoldInput{Bucket: b, Key: &key,
				VersionId: new(ids[version]), LegalHold: &types.ObjectLockLegalHold{Status: "ON"}}))(s)
		case lock != "":
			s.retain(b, key, ids[version], int(lock[0]-'0'))
		default:
			if ids[step] = s.write(b, key, step); ids[step] == "" {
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
		{"new bucket", func(s restoreRig) (func(), func(restoreRig)) {
			return func() { s.act(s.lockedBucket("newer"), "key", "a a+1 b", map[string]string{}) },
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

func forwardBlock(s restoreRig) (func(), func(restoreRig)) {
	b := s.u.makeBucket(s, "blocked")
	must(s.u.PutBucketPolicy(s.Context(), &s3.PutBucketPolicyInput{Bucket: b, Policy: new(`{"Statement":
		[{"Effect":"Allow","Principal":"*","Action":"s3:GetObject","Resource":"arn:aws:s3:::blocked/*"}]}`),
	}))(s)
	return func() {
			must(s.u.DeleteBucketPolicy(s.Context(), &s3.DeleteBucketPolicyInput{Bucket: b}))(s)
			must(s.u.PutPublicAccessBlock(s.Context(), &s3.PutPublicAccessBlockInput{Bucket: b,
				PublicAccessBlockConfiguration: &types.PublicAccessBlockConfiguration{
					BlockPublicPolicy: new(true)}}))(s)
		}, func(s restoreRig) {
			must(s.u.GetPublicAccessBlock(s.Context(), &s3.GetPublicAccessBlockInput{Bucket: b}))(s)
			refused(s.u.GetBucketPolicy(s.Context(), &s3.GetBucketPolicyInput{Bucket: b}))(s,
				"NoSuchBucketPolicy")
		}
}
