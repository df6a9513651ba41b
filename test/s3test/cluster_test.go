package s3test

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/credentials"
	"github.com/aws/aws-sdk-go-v2/service/s3"
	"github.com/aws/aws-sdk-go-v2/service/s3/types"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/client"
	"github.com/underlay/underlay/test/itest"
	"github.com/underlay/underlay/test/testkit"
)

const region = "us-east-1"

// cluster is a cluster behind a balancer that sends each request to the next peer.
type cluster struct {
	*itest.Cluster
	api *client.Client
	url string
}

// start starts a cluster. Its new buckets are on IPFS, unless the settings name their kind.
func start(t testing.TB, settings string, args ...string) *cluster {
	t.Helper()
	if !strings.Contains(settings, "buckets:") {
		settings += "\ns3.buckets: on-ipfs\n"
	}
	file := testkit.TempFile(t, "settings.yaml", settings)
	return behindBalancer(t, itest.Start(t, append(args, "--config", file)...))
}

// behindBalancer puts a balancer in front of running peers.
func behindBalancer(t testing.TB, peers *itest.Cluster) *cluster {
	t.Helper()
	c := &cluster{Cluster: peers}
	c.api, c.url = must(client.New(client.Options{URL: c.Peers[0].API}))(t), c.balance(t, false)
	t.Cleanup(c.api.Close)
	return c
}

// balance starts a balancer. It may hide the CIDs, for suites that compare metadata exactly.
func (c *cluster) balance(t testing.TB, hideCID bool) string {
	var turn, down atomic.Int64
	down.Store(-1)
	transport := &http.Transport{MaxIdleConnsPerHost: 64, DisableCompression: true,
		ExpectContinueTimeout: time.Minute}
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		n := turn.Add(1) % int64(len(c.Peers))
		if n == down.Load() {
			n = (n + 1) % int64(len(c.Peers))
		}
		// Else the server closes the body when the response begins, which makes the transport hang up.
		_ = http.NewResponseController(w).EnableFullDuplex()
		(&httputil.ReverseProxy{Transport: transport,
			Rewrite: func(r *httputil.ProxyRequest) {
				r.Out.URL.Scheme, r.Out.URL.Host = "http", strings.TrimPrefix(c.Peers[n].S3, "http://")
				r.Out.URL.RawQuery = r.In.URL.RawQuery
			},
			ErrorHandler: func(w http.ResponseWriter, _ *http.Request, err error) {
				if errors.Is(err, syscall.ECONNREFUSED) {
					down.Store(n)
				}
				http.Error(w, err.Error(), http.StatusBadGateway)
			},
		}).ServeHTTP(metadata{w, hideCID}, r)
	}))
	t.Cleanup(func() { server.Close(); transport.CloseIdleConnections() })
	return server.URL
}

// metadata restores the small letters in the names of metadata, which the proxy has changed.
type metadata struct {
	http.ResponseWriter
	hideCID bool
}

func (m metadata) WriteHeader(status int) {
	for name, values := range m.Header() {
		if strings.HasPrefix(name, "X-Amz-Meta-") {
			delete(m.Header(), name)
			m.Header()[strings.ToLower(name)] = values
		}
	}
	if m.hideCID {
		delete(m.Header(), "x-amz-meta-cid")
	}
	m.ResponseWriter.WriteHeader(status)
}

// must returns the result of a call that has to succeed: must(f())(t).
func must[T any](v T, err error) func(testing.TB) T {
	return func(t testing.TB) T { t.Helper(); testkit.Must(t, err); return v }
}

// refused checks the code of a call's error: refused(f())(t, "NoSuchKey").
func refused(_ any, err error) func(testing.TB, string) {
	return func(t testing.TB, code string) {
		t.Helper()
		if err == nil || !strings.Contains(err.Error(), code) {
			t.Errorf("got the error %v, want %s", err, code)
		}
	}
}

// run runs a program with only the given variables, so that it finds no settings of the user.
func run(t testing.TB, env []string, program string, args ...string) (string, error) {
	cmd := exec.CommandContext(t.Context(), program, args...)
	cmd.Env = append([]string{"HOME=" + t.TempDir(), "AWS_EC2_METADATA_DISABLED=true"}, env...)
	out, err := cmd.CombinedOutput()
	if err != nil {
		err = fmt.Errorf("%s %v: %w\n%s", filepath.Base(program), args, err, out)
	}
	return strings.TrimSpace(string(out)), err
}

func (c *cluster) underlay(t testing.TB, args ...string) string {
	t.Helper()
	return must(run(t, nil, itest.Underlay(t), append(args, "--api", c.Peers[0].API)...))(t)
}

// createKey returns the output of `underlay s3 key create`, without its warnings.
func (c *cluster) createKey(t testing.TB, args ...string) string {
	t.Helper()
	out := c.underlay(t, append([]string{"s3", "key", "create"}, args...)...)
	isWarning := func(line string) bool { return strings.HasPrefix(line, "underlay: ") }
	return strings.Join(slices.DeleteFunc(strings.Split(out, "\n"), isWarning), "\n")
}

// user is a client with a key. It never repeats a request.
type user struct {
	*s3.Client
	key api.S3Key
}

// newUser creates a key with the arguments of `underlay s3 key create`.
func (c *cluster) newUser(t testing.TB, args ...string) (u user) {
	t.Helper()
	out := c.createKey(t, append([]string{"--json"}, args...)...)
	testkit.Must(t, json.Unmarshal([]byte(out), &u.key))
	return u.at(c.url)
}

func (u user) at(url string) user {
	u.Client = s3.New(s3.Options{BaseEndpoint: &url, Region: region, UsePathStyle: true,
		Retryer: aws.NopRetryer{}, HTTPClient: &http.Client{Transport: &http.Transport{}},
		Credentials: credentials.NewStaticCredentialsProvider(u.key.ID, u.key.Secret, "")})
	return u
}

func (u user) makeBucket(t testing.TB, name string) *string {
	t.Helper()
	must(u.CreateBucket(t.Context(), &s3.CreateBucketInput{Bucket: &name}))(t)
	return &name
}

func (u user) put(t testing.TB, bucket *string, key string, content []byte) (any, error) {
	return u.PutObject(t.Context(), &s3.PutObjectInput{Bucket: bucket, Key: &key,
		Body: bytes.NewReader(content)})
}

func (u user) get(t testing.TB, bucket *string, key string) ([]byte, error) {
	out, err := u.GetObject(t.Context(), &s3.GetObjectInput{Bucket: bucket, Key: &key})
	if err != nil {
		return nil, err
	}
	defer out.Body.Close()
	return io.ReadAll(out.Body)
}

func (u user) copy(t testing.TB, bucket *string, key, source string) (any, error) {
	return u.CopyObject(t.Context(), &s3.CopyObjectInput{Bucket: bucket, Key: &key,
		CopySource: &source})
}

func (u user) publish(t testing.TB, bucket *string) (any, error) {
	return u.PutBucketWebsite(t.Context(), &s3.PutBucketWebsiteInput{Bucket: bucket,
		WebsiteConfiguration: &types.WebsiteConfiguration{
			IndexDocument: &types.IndexDocument{Suffix: new("index.html")}}})
}

// awaitListed waits until `underlay s3 ls` shows a text.
func (c *cluster) awaitListed(t *testing.T, want string) {
	t.Helper()
	itest.Eventually(t, 2*time.Minute, func() error {
		if out := c.underlay(t, "s3", "ls"); !strings.Contains(out, want) {
			return fmt.Errorf("got the buckets\n%s\nwant %q", out, want)
		}
		return nil
	})
}

func (u user) remove(t testing.TB, bucket *string, key string) (any, error) {
	return u.DeleteObject(t.Context(), &s3.DeleteObjectInput{Bucket: bucket, Key: &key})
}

func (u user) cid(t testing.TB, bucket *string, key string) string {
	t.Helper()
	head := must(u.HeadObject(t.Context(), &s3.HeadObjectInput{Bucket: bucket, Key: &key}))(t)
	return head.Metadata["cid"]
}

func same[T string | []byte](t testing.TB, what string, got, want T) {
	t.Helper()
	if string(got) != string(want) {
		t.Errorf("%s: got %.200q, want %.200q", what, got, want)
	}
}

func contains(t testing.TB, got string, all ...string) {
	t.Helper()
	for _, want := range all {
		if !strings.Contains(got, want) {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
