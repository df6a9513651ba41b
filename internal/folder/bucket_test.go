package folder

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/aws/aws-sdk-go-v2/service/s3/types"

	"github.com/underlay/underlay/api"
	cloud "github.com/underlay/underlay/internal/aws"
	"github.com/underlay/underlay/internal/webget"
	"github.com/underlay/underlay/test/testkit"
	"github.com/underlay/underlay/test/testkit/storetest"
)

const text = "the content of the only object"

func accessTo(s *storetest.Store) api.S3Access {
	return api.S3Access{Endpoint: s.URL, Key: storetest.Key, Secret: storetest.Secret}
}

// inMemory returns a bucket with the object "file", which is reached without the network.
func inMemory(t *testing.T, p storetest.Provider) (*Bucket, *storetest.Store) {
	s := storetest.New(p)
	s.Put("file", []byte(text), "cid", "a CID")
	return open(t, "s3://bucket", Options{S3: accessTo(s), Client: s.Client()}).(*Bucket), s
}

func create(ctx context.Context, f Folder, size int) error {
	return f.Create(ctx, "new", func(w io.Writer) error {
		_, err := w.Write(make([]byte, size))
		return err
	})
}

func wantError(t *testing.T, err, kind error, words string) {
	t.Helper()
	if err == nil || kind != nil && !errors.Is(err, kind) || !strings.Contains(err.Error(), words) {
		t.Errorf("got %v, want %v with %q", err, kind, words)
	}
}

func TestRefusalsOfProviders(t *testing.T) {
	for _, p := range storetest.Providers() {
		t.Run(p.Name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				b, s := inMemory(t, p)
				waitsForEveryRequest(t, b, s, p.Busy)
				s.SetCapacity(s.Used())
				before := s.Requests()
				wantError(t, b.Put(t.Context(), "new", []byte("x")), ErrFull, "quota")
				s.Revoke(storetest.Key)
				_, err := b.List(t.Context(), "")
				wantError(t, err, ErrKeyRefused, "valid key")
				if n := s.Requests() - before; n != 2 {
					t.Errorf("two lasting refusals took %d requests", n)
				}
			})
		})
	}
}

// waitsForEveryRequest refuses each request of each operation for over a minute.
func waitsForEveryRequest(t *testing.T, b *Bucket, s *storetest.Store, busy storetest.Refusal) {
	const refusals = 12
	requests, pauses := 0, 0
	b.onThrottle = func(error) { pauses++ }
	s.SetPage(1)
	s.Intercept(func(w http.ResponseWriter, _ *http.Request) bool {
		if requests++; requests%(refusals+1) == 0 {
			return false
		}
		busy.Write(w)
		return true
	})
	defer s.Intercept(nil)
	testkit.Must(t, b.Put(t.Context(), "new", []byte(text)))
	wantContent(t, b, "new", []byte(text))
	wantList(t, b, "", map[string]int64{"file": int64(len(text)), "new": int64(len(text))})
	if metadata, err := b.Metadata(t.Context(), "file"); metadata["cid"] != "a CID" {
		t.Errorf("the metadata is %v, %v", metadata, err)
	}
	testkit.Must(t, b.Remove(t.Context(), "new"))
	if pauses != 6*refusals {
		t.Errorf("%d pauses were reported for 6 requests", pauses)
	}
}

func TestThrottling(t *testing.T) {
	const forever, second, minute = 1000, time.Second, time.Minute
	slow, many := storetest.SlowDown(), storetest.TooManyRequests()
	for name, c := range map[string]struct {
		refusals    int
		with        storetest.Refusal
		retryAfter  string
		deadline    time.Duration
		least, most time.Duration
		want        string // in the error
	}{
		"once":       {1, many, "", time.Hour, 0, second, ""},
		"seconds":    {2, many, "45", time.Hour, 90 * second, 91 * second, ""},
		"date":       {1, slow, "Sat, 01 Jan 2000 00:02:00 GMT", time.Hour, 2 * minute, 121 * second, ""},
		"zero":       {forever, many, "0", time.Hour, 5 * minute, 330 * second, "TooManyRequests"},
		"for good":   {forever, slow, "soon", time.Hour, 5 * minute, 330 * second, "SlowDown"},
		"for a day":  {1, slow, "86400", time.Hour, 0, 0, "asks to wait"},
		"deadline":   {forever, slow, "", minute, minute, minute, "SlowDown"},
		"only coded": {7, storetest.Refusal{Status: 400, Code: "SlowDown"}, "", time.Hour, 0, minute, ""},
		"broken": {forever, storetest.Refusal{Status: 500, Code: "InternalError"}, "", time.Hour,
			second, 5 * second, "InternalError"},
		"full disk": {forever, storetest.Refusal{Status: 507, Code: "XMinioStorageFull"}, "", time.Hour,
			0, 0, ErrFull.Error()},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				b, s := inMemory(t, storetest.AWS())
				s.Throttle(c.refusals, c.with, c.retryAfter)
				ctx, cancel := context.WithTimeout(t.Context(), c.deadline)
				defer cancel()
				began := time.Now()
				err := b.Put(ctx, "new", []byte(text))
				if c.want == "" {
					testkit.Must(t, err)
				} else {
					wantError(t, err, ctx.Err(), c.want)
				}
				if took := time.Since(began); took < c.least || took > c.most || s.Requests() > 30 {
					t.Errorf("it took %s and %d requests", took, s.Requests())
				}
			})
		})
	}
}

func TestArchivedObjects(t *testing.T) {
	for _, class := range []string{"GLACIER", "DEEP_ARCHIVE"} {
		b, s := inMemory(t, storetest.AWS())
		s.ArchiveAs("file", class)
		_, err := b.Open(t.Context(), "file")
		wantError(t, err, ErrArchived, "restore the object")
		_, err = b.ReadAt(t.Context(), "file", make([]byte, 1), 1)
		wantError(t, err, ErrArchived, "restore the object")
		s.Thaw("file")
		wantContent(t, b, "file", []byte(text))
		if files, err := b.List(t.Context(), ""); !files["file"].Archived {
			t.Errorf("%s is listed as %v, %v", class, files, err)
		}
	}
}

func TestRefusedKeys(t *testing.T) {
	s := storetest.New(storetest.AWS())
	s.AddKey("live", "secret", "session")
	s.AddKey("old", "secret", "session")
	s.Expire("old")
	for keys, want := range map[[3]string]string{{"old", "secret", "session"}: "has expired",
		{"live", "wrong", "session"}: "its secret", {"live", "secret", ""}: "session token"} {
		f := open(t, "s3://bucket", Options{Client: s.Client(),
			S3: api.S3Access{Endpoint: s.URL, Key: keys[0], Secret: keys[1], Session: keys[2]}})
		wantError(t, f.Put(t.Context(), "new", nil), ErrKeyRefused, want)
	}
}

func TestRegions(t *testing.T) {
	p := storetest.AWS()
	p.Region = "eu-west-3"
	b, s := inMemory(t, p)
	wantContent(t, b, "file", []byte(text))
	s.Throttle(1, storetest.Refusal{Status: 400, Code: "AuthorizationHeaderMalformed"}, "")
	_, err := b.List(t.Context(), "")
	wantError(t, err, nil, "set its region")
}

// A listing that cannot be continued is no complete listing.
func TestCutListing(t *testing.T) {
	b, s := inMemory(t, storetest.AWS())
	s.Intercept(func(w http.ResponseWriter, _ *http.Request) bool {
		fmt.Fprint(w, "<ListBucketResult><IsTruncated>true</IsTruncated></ListBucketResult>")
		return true
	})
	_, err := b.List(t.Context(), "")
	wantError(t, err, nil, "ListObjectsV2")
}

func TestDownloadsResume(t *testing.T) {
	t.Parallel()
	s := storetest.Start(t, storetest.AWS())
	s.Put("file", []byte(text))
	f := open(t, "s3://bucket", Options{S3: accessTo(s),
		Client: webget.NewClientWithTimeout(nil, time.Second)})
	var stalled atomic.Bool
	s.Intercept(func(_ http.ResponseWriter, r *http.Request) bool {
		if stalled.Swap(true) {
			return false
		}
		<-r.Context().Done()
		return true
	})
	s.InterruptDownloads(2)
	wantContent(t, f, "file", []byte(text))
	s.InterruptDownloads(1)
	p := make([]byte, 10)
	if _, err := f.ReadAt(t.Context(), "file", p, 4); err != nil || string(p) != text[4:14] {
		t.Errorf("the range is %q, %v", p, err)
	}

	s.InterruptDownloads(1)
	file, err := f.Open(t.Context(), "file")
	testkit.Must(t, err)
	defer file.Close()
	s.Put("file", []byte(strings.ToUpper(text)))
	_, err = io.ReadAll(file)
	wantError(t, err, nil, "PreconditionFailed")
}

// Every provider must notice an upload that was damaged on its way.
func TestUploadsAreChecked(t *testing.T) {
	for _, p := range storetest.Providers() {
		b, s := inMemory(t, p)
		s.Intercept(func(_ http.ResponseWriter, r *http.Request) bool {
			r.Body = io.NopCloser(strings.NewReader(strings.ToUpper(text)))
			return false
		})
		wantError(t, b.Put(t.Context(), "new", []byte(text)), nil, "BadDigest")
	}
}

func TestParts(t *testing.T) {
	b, s := inMemory(t, storetest.R2())
	s.SetCapacity(partBytes + 100)
	wantError(t, create(t.Context(), b, partBytes+100), ErrFull, "quota")
	if s.Used() != int64(len(text)) {
		t.Errorf("a failed upload has left %d bytes", s.Used())
	}
	s.SetCapacity(storetest.Unlimited)

	var sizes []int64
	s.Intercept(func(_ http.ResponseWriter, r *http.Request) bool {
		if r.Method == http.MethodPut {
			sizes = append(sizes, r.ContentLength)
		}
		return false
	})
	const size = partBytes + 2
	err := b.Create(t.Context(), "new", func(w io.Writer) error {
		wantError(t, SetSizeHint(w, 5<<40), ErrTooLarge, "directory")
		testkit.Must(t, SetSizeHint(w, maxParts*(size-1)+1))
		u := w.(*upload)
		u.parts = make([]types.CompletedPart, maxParts-3) // as if these were sent
		_, err := w.Write(make([]byte, 3*size))
		testkit.Must(t, err)
		_, err = w.Write([]byte{0})
		return err
	})
	wantError(t, err, ErrTooLarge, "directory")
	if fmt.Sprint(sizes) != fmt.Sprint([]int{size, size}) {
		t.Errorf("the parts have %v bytes, want %d each", sizes, size)
	}
}

func TestProxy(t *testing.T) {
	s := storetest.Start(t, storetest.Google())
	s.RequireProxy(true)
	for name, value := range map[string]string{"HTTP_PROXY": s.URL, "NO_PROXY": "", "no_proxy": ""} {
		t.Setenv(name, value)
	}
	access := accessTo(s)
	access.Endpoint = storetest.ProxiedURL
	listsFiles(t, open(t, "s3://bucket", Options{S3: access}))
}

func setOwnSettings(t *testing.T, variable, endpoint string) {
	for name, value := range map[string]string{"AWS_ACCESS_KEY_ID": storetest.Key,
		"AWS_SECRET_ACCESS_KEY": storetest.Secret, "AWS_SESSION_TOKEN": "",
		"AWS_EC2_METADATA_DISABLED": "true", "AWS_REGION": "us-east-1",
		"AWS_CONFIG_FILE": os.DevNull, "AWS_SHARED_CREDENTIALS_FILE": os.DevNull,
		"AWS_ENDPOINT_URL": "", "AWS_ENDPOINT_URL_S3": ""} {
		t.Setenv(name, value)
	}
	t.Setenv(variable, endpoint)
}

func TestOwnSettings(t *testing.T) {
	s := storetest.Start(t, storetest.LockedAWS())
	for _, variable := range []string{"AWS_ENDPOINT_URL", "AWS_ENDPOINT_URL_S3"} {
		setOwnSettings(t, variable, s.URL)
		f := open(t, "s3://bucket/"+variable, Options{})
		testkit.Must(t, f.Put(t.Context(), "file", []byte("own")))
		wantContent(t, f, "file", []byte("own"))
	}
}

func TestUpload(t *testing.T) {
	s := storetest.Start(t, storetest.LockedAWS())
	setOwnSettings(t, "AWS_ENDPOINT_URL_S3", s.URL)
	account, err := cloud.Open(t.Context())
	testkit.Must(t, err)
	file, content := filepath.Join(t.TempDir(), "file"), bytes.Repeat([]byte("x"), partBytes+1)
	testkit.Must(t, os.WriteFile(file, content, 0o600))
	s.Intercept(func(_ http.ResponseWriter, r *http.Request) bool {
		if r.Method != http.MethodPut || r.URL.RawQuery != "" {
			t.Errorf("%s %s is not PutObject", r.Method, r.URL)
		}
		return false
	})
	s.Throttle(1, storetest.SlowDown(), "")
	const key = "a b/2026-01-01T00:00.backup"
	testkit.Must(t, Upload(t.Context(), account, file, "s3://bucket/"+key, nil))
	if got, _ := s.Get(key); !bytes.Equal(got, content) {
		t.Errorf("the object has %d bytes", len(got))
	}
	wantError(t, Upload(t.Context(), account, file, "s3://absent/key", nil), nil, "404")
	for _, object := range []string{"bucket/key", "s3://bucket", "s3:///key", "s3://bucket/"} {
		wantError(t, Upload(t.Context(), account, file, object, nil), nil, "not of the form")
	}
}
