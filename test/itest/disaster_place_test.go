package itest

import (
	"context"
	"errors"
	"io/fs"
	"maps"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/internal/folder"
	"github.com/underlay/underlay/test/testkit"
	"github.com/underlay/underlay/test/testkit/storetest"
)

// destination is a place for backups: a directory, or a bucket of MinIO behind a proxy.
type destination struct {
	t      *testing.T
	to     string
	s3     api.S3Access  // as the peers reach it; zero for a directory
	direct folder.Folder // for the test, without the proxy

	// intercept is called for each request to the bucket, with its method and the folder or file.
	intercept atomic.Pointer[func(method, name string, forward func())]
}

// destinations are the two kinds.
var destinations = map[string]func(*testing.T) *destination{
	"directory": newDirectory, "bucket": newLockedBucket}

func newDirectory(t *testing.T) *destination {
	d := &destination{t: t, to: filepath.Join(t.TempDir(), "backups")}
	d.open(api.S3Access{})
	return d
}

// newLockedBucket returns a bucket with Object Lock.
func newLockedBucket(t *testing.T) *destination {
	const prefix = "safe/cluster/"
	server := testkit.StartMinIO(t)
	server.CreateLockedBucket(t, "safe")
	d := &destination{t: t, to: "s3://" + strings.TrimSuffix(prefix, "/")}
	d.s3 = api.S3Access{Endpoint: server.Endpoint, Key: server.Key, Secret: server.Secret}
	d.open(d.s3)
	target, err := url.Parse(server.Endpoint)
	if err != nil {
		t.Fatal(err)
	}
	reverse := httputil.NewSingleHostReverseProxy(target)
	reverse.ErrorHandler = func(w http.ResponseWriter, _ *http.Request, _ error) {
		w.WriteHeader(http.StatusBadGateway) // a killed peer has left
	}
	proxy := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		forward := func() { reverse.ServeHTTP(w, r) }
		intercept := d.intercept.Load()
		if intercept == nil {
			forward()
			return
		}
		method, name := r.Method, strings.TrimPrefix(r.URL.Path, "/"+prefix)
		if listed := r.URL.Query().Get("prefix"); listed != "" {
			method, name = "LIST", strings.TrimPrefix(listed, "cluster/")
		}
		forwarded := false
		(*intercept)(method, name, func() { forwarded = true; forward() })
		if !forwarded {
			w.WriteHeader(http.StatusForbidden)
		}
	}))
	t.Cleanup(proxy.Close)
	d.s3.Endpoint = proxy.URL
	return d
}

// newStore returns a bucket of the stand-in for a provider.
func newStore(t *testing.T, p storetest.Provider) (*destination, *storetest.Store) {
	store := storetest.Start(t, p)
	d := &destination{t: t, to: "s3://" + storetest.Bucket, s3: api.S3Access{Endpoint: store.URL,
		Region: p.Region, Key: storetest.Key, Secret: storetest.Secret}}
	return d, store
}

func (d *destination) open(access api.S3Access) {
	var err error
	if d.direct, err = folder.Open(d.t.Context(), d.to, folder.Options{S3: access}); err != nil {
		d.t.Fatal(err)
	}
}

func (d *destination) isBucket() bool { return d.s3.Endpoint != "" }

// settings returns the section backup for this destination, without a schedule.
func (d *destination) settings() map[string]any {
	section := map[string]any{"to": d.to, "every": "0s"}
	if d.isBucket() {
		maps.Copy(section, map[string]any{"s3_endpoint": d.s3.Endpoint, "s3_key": d.s3.Key,
			"s3_secret": d.s3.Secret, "s3_region": d.s3.Region})
	}
	return section
}

// variables returns the environment with which a command reaches the bucket.
func (d *destination) variables() []string {
	return []string{"AWS_ENDPOINT_URL=" + d.s3.Endpoint, "AWS_ACCESS_KEY_ID=" + d.s3.Key,
		"AWS_SECRET_ACCESS_KEY=" + d.s3.Secret}
}

// files returns the sizes of the files in a folder; "" is the whole destination.
func (d *destination) files(dir string) map[string]int64 {
	d.t.Helper()
	all, err := d.direct.List(context.Background(), dir)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		d.t.Fatal(err)
	}
	sizes := make(map[string]int64)
	for name, f := range all {
		sizes[name] = f.Size
	}
	return sizes
}

// added returns the sorted files in a folder that are not in an earlier listing.
func (d *destination) added(dir string, before map[string]int64) []string {
	d.t.Helper()
	return slices.DeleteFunc(slices.Sorted(maps.Keys(d.files(dir))),
		func(name string) bool { _, old := before[name]; return old })
}

// expectUnchanged compares the whole destination with an earlier listing.
func (d *destination) expectUnchanged(before map[string]int64) {
	d.t.Helper()
	if now := d.files(""); !maps.Equal(now, before) {
		d.t.Errorf("the destination has changed from\n%v\nto\n%v", before, now)
	}
}

// withhold makes a small file unreadable, but not missing, until release is called.
func (d *destination) withhold(file string) (release func()) {
	if d.isBucket() {
		d.intercept.Store(new(func(_, name string, forward func()) {
			if name != file {
				forward()
			}
		}))
		return func() { d.intercept.Store(nil) }
	}
	// A link to a directory takes its place. That must be as large, or the file looks cut off.
	path, aside := filepath.Join(d.to, file), d.t.TempDir()
	must := func(err error) {
		if err != nil {
			d.t.Fatal(err)
		}
	}
	size := d.files("")[file]
	must(os.Rename(path, filepath.Join(aside, "file")))
	must(os.Symlink(aside, path))
	for n := 0; d.files("")[file] < size; n++ {
		must(os.Mkdir(filepath.Join(aside, strconv.Itoa(n)), 0o700))
	}
	return func() { must(os.Rename(filepath.Join(aside, "file"), path)) }
}

// remove takes the destination away from the peers.
func (d *destination) remove() {
	if d.isBucket() {
		d.intercept.Store(new(func(string, string, func()) {}))
	} else if err := os.RemoveAll(d.to); err != nil {
		d.t.Fatal(err)
	}
}
