package folder

import (
	"encoding/xml"
	"errors"
	"io"
	"io/fs"
	"net/http"
	"testing"
	"testing/synctest"

	"github.com/aws/aws-sdk-go-v2/service/s3"
	"github.com/aws/aws-sdk-go-v2/service/s3/types"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/test/fuzztest"
	"github.com/underlay/underlay/test/testkit"
	"github.com/underlay/underlay/test/testkit/storetest"
)

// expiryAfter returns the verdict on cold/store/ of a bucket that answers as given.
func expiryAfter(t *testing.T, status int, body string) (e Expiry, err error) {
	synctest.Test(t, func(t *testing.T) {
		s := storetest.New(storetest.AWS())
		s.Intercept(func(w http.ResponseWriter, _ *http.Request) bool {
			w.WriteHeader(status)
			_, _ = io.WriteString(w, body)
			return true
		})
		b := open(t, "s3://bucket/cold", Options{S3: accessTo(s), Client: s.Client()}).(*Bucket)
		e, err = b.Expiry(t.Context(), "store/", ".car")
	})
	return e, err
}

func TestLifecycleRules(t *testing.T) {
	in := func(name, inner string) string { return "<" + name + ">" + inner + "</" + name + ">" }
	on, tag := in("Status", "Enabled"), in("Tag", in("Key", "k")+in("Value", "v"))
	expire := func(when string) string { return on + in("Expiration", when) }
	days, markers := expire(in("Days", "9")), in("ExpiredObjectDeleteMarker", "true")
	below := func(prefix string) string { return in("Filter", in("Prefix", prefix)) }
	google := func(when string) string { return in("Action", "<Delete/>") + in("Condition", when) }
	old := in("Rule", on+in("NoncurrentVersionExpiration", in("NoncurrentDays", "30")))
	for _, c := range []struct {
		rule string // beside a rule about old versions
		want Expiry
	}{
		{days, ExpiryDue},
		{days + "<Filter/>", ExpiryDue},
		{days + below("co"), ExpiryDue},
		{days + below("cold/store/packs/a"), ExpiryDue},
		{days + below("cold/other/"), ExpiryNever},
		{days + below("cold/store2"), ExpiryNever},
		{days + in("Prefix", "cold/"), ExpiryDue},
		{days + in("Prefix", "logs/"), ExpiryNever},
		{days + in("Filter", in("ObjectSizeGreaterThan", "5")), ExpiryDue},
		{days + in("Filter", in("And", in("Prefix", "cold")+in("ObjectSizeLessThan", "5"))), ExpiryDue},
		{days + in("Filter", in("And", in("Prefix", "logs")+tag)), ExpiryNever},
		{days + in("Filter", tag), ExpiryUnclear},
		{days + in("Filter", "<Tag/>"), ExpiryDue},
		{days + in("Filter", in("Not", in("Prefix", "logs/")+tag)), ExpiryDue},
		{days + below("logs/") + "<Also/>", ExpiryUnclear},
		{expire(in("Date", "2090-01-01T00:00:00Z")), ExpiryDue},
		{expire(in("CreatedBeforeDate", "soon")), ExpiryDue},
		{expire(in("Days", "0")), ExpiryDue},
		{expire(markers), ExpiryNever},
		{expire(markers + in("Days", "0")), ExpiryNever},
		{expire(markers + in("Days", "1")), ExpiryDue},
		{on + in("AllVersionsExpiration", in("Days", "9")), ExpiryDue},
		{in("Status", "Disabled") + in("Expiration", in("Days", "9")), ExpiryNever},
		{in("Status", "on") + in("Expiration", in("Days", "9")), ExpiryDue},
		{on + in("Transition", in("Days", "0")+in("StorageClass", "GLACIER_IR")), ExpiryNever},
		{on + in("Purge", in("Days", "9")), ExpiryUnclear},
		{google(in("Age", "9")), ExpiryDue},
		{google(in("Age", "9") + in("MatchesPrefix", "logs/") + in("MatchesPrefix", "c")), ExpiryDue},
		{google(in("Age", "9") + in("MatchesPrefix", in("Prefix", "logs/"))), ExpiryUnclear},
		{google(in("Age", "9") + in("IsLive", "false")), ExpiryUnclear},
		{google(in("MatchesSuffix", in("Suffix", ".tmp"))), ExpiryUnclear},
		{google(in("MatchesSuffix", in("Suffix", ".tmp")+in("Suffix", "0.car"))), ExpiryDue},
		{google(in("MatchesSuffix", "ar")), ExpiryDue},
		{google(in("NumberOfNewerVersions", "1")), ExpiryUnclear},
		{google(in("DaysSinceNoncurrentTime", "30")), ExpiryUnclear},
		{in("Action", in("SetStorageClass", "ARCHIVE")), ExpiryUnclear},
	} {
		got, err := expiryAfter(t, http.StatusOK, in("LifecycleConfiguration", old+in("Rule", c.rule)))
		if got != c.want || err != nil {
			t.Errorf("%s: got %v, %v, want %v", c.rule, got, err, c.want)
		}
	}
}

func TestAnswersAboutLifecycleRules(t *testing.T) {
	const failure Expiry = -1
	refusal := func(code string) string { return "<Error><Code>" + code + "</Code></Error>" }
	for _, c := range []struct {
		status int
		body   string
		want   Expiry
	}{
		{200, "<LifecycleConfiguration/>", ExpiryUnclear},
		{200, "<ListBucketResult/>", ExpiryHidden},
		{404, refusal("NoSuchLifecycleConfiguration"), ExpiryUnclear},
		{400, refusal("InvalidArgument"), ExpiryHidden},
		{501, refusal("NotImplemented"), ExpiryHidden},
		{405, "", ExpiryHidden},
		{404, refusal("NoSuchKey"), ExpiryHidden},
		{403, refusal("AccessDenied"), ExpiryHidden},
		{200, "", failure},
		{200, "<html><body>Hello</body></html>", failure},
		{200, "<LifecycleConfiguration><Rule>", failure},
		{404, "<html/>", failure},
		{404, refusal("NoSuchBucket"), failure},
		{500, refusal("InternalError"), failure},
		{503, refusal("SlowDown"), failure},
	} {
		got, err := expiryAfter(t, c.status, c.body)
		if err != nil {
			got = failure
		}
		if got != c.want || errors.Is(err, fs.ErrNotExist) {
			t.Errorf("%+v: got %v, %v", c, got, err)
		}
	}
}

func TestLifecycleRulesOfMinIO(t *testing.T) {
	minio, ctx := testkit.StartMinIO(t), t.Context()
	minio.CreateLockedBucket(t, "versions")
	b := open(t, "s3://versions/cold", Options{
		S3: api.S3Access{Endpoint: minio.Endpoint, Key: minio.Key, Secret: minio.Secret}}).(*Bucket)
	testkit.Must(t, b.Put(ctx, "store/file", []byte(text)))
	check := func(want Expiry) {
		t.Helper()
		got, err := b.Expiry(ctx, "store/", ".car")
		_, announced, readErr := b.ReadWithExpiry(ctx, "store/file", make([]byte, 1), 0)
		if got != want || err != nil || readErr != nil || announced != (want == ExpiryDue) {
			t.Errorf("got %v, %v, and the header %v, %v; want %v", got, err, announced, readErr, want)
		}
	}
	check(ExpiryUnclear)
	for prefix, want := range map[string]Expiry{"logs/": ExpiryNever, "cold/": ExpiryDue} {
		_, err := b.s3.Load().PutBucketLifecycleConfiguration(ctx,
			&s3.PutBucketLifecycleConfigurationInput{Bucket: b.name,
				LifecycleConfiguration: &types.BucketLifecycleConfiguration{Rules: []types.LifecycleRule{{
					Status:     types.ExpirationStatusEnabled,
					Filter:     &types.LifecycleRuleFilter{Prefix: &prefix},
					Expiration: &types.LifecycleExpiration{Days: new(int32(30))},
					NoncurrentVersionExpiration: &types.NoncurrentVersionExpiration{
						NoncurrentDays: new(int32(30))}}}}})
		testkit.Must(t, err)
		check(want)
	}
}

// An unknown element must never let rules overrule a header, or end an expiry.
func FuzzLifecycleRules(f *testing.F) {
	for _, action := range []string{"<Expiration><Days>9</Days></Expiration>",
		"<NoncurrentVersionExpiration/>", "<Action><Delete/></Action>"} {
		fuzztest.Add(f, "<LifecycleConfiguration><Rule><Status>Enabled</Status><Filter><Prefix>c"+
			"</Prefix></Filter>"+action+"</Rule></LifecycleConfiguration>")
	}
	f.Fuzz(func(t *testing.T, text string) {
		var root element
		if xml.Unmarshal([]byte(text), &root) != nil {
			return
		}
		before := judgeRules(root, "cold/", ".car")
		root.Children = append(root.Children, element{XMLName: xml.Name{Local: "Unknown"}})
		after := judgeRules(root, "cold/", ".car")
		if after == ExpiryNever || (before == ExpiryDue) != (after == ExpiryDue) {
			t.Errorf("%v becomes %v", before, after)
		}
	})
}
