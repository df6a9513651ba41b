package s3

import (
	"bytes"
	"cmp"
	"crypto/md5"
	"crypto/sha256"
	"encoding/base64"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	v4 "github.com/aws/aws-sdk-go-v2/aws/signer/v4"
	"golang.org/x/crypto/bcrypt"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/consensus/authz"
	"github.com/underlay/underlay/feature/accounts"
	"github.com/underlay/underlay/feature/s3/buckets"
	"github.com/underlay/underlay/feature/sites"
	"github.com/underlay/underlay/peer"
	"github.com/underlay/underlay/test/testkit"
	"github.com/underlay/underlay/test/testkit/peertest"
)

const (
	testRegion = "us-east-1"
	testDomain = "s3.test"
	testToken  = "admin-token-of-more-than-32-characters"
)

// server is the S3 API of a real peer.
type server struct {
	*Service
	peer     *peer.Peer
	names    *sites.Sites
	url      string
	accounts http.Handler
	ann, bob api.S3Key // the keys of two ordinary accounts, whose new buckets are on IPFS
}

func startServer(t *testing.T) *server {
	s := serverOf(t, peertest.Start(t, nil))
	s.addKeys(t)
	return s
}

// serverOf serves the S3 API of a peer.
func serverOf(t *testing.T, p *peer.Peer) *server {
	logger := slog.New(slog.DiscardHandler)
	guard, err := accounts.Open(p, accounts.Options{Logger: logger,
		PasswordCost: bcrypt.MinCost,
		Settings:     accounts.Settings{AdminToken: testToken}})
	testkit.Must(t, err)
	names, err := sites.Open(p, sites.Options{Logger: logger})
	testkit.Must(t, err)
	service, err := Open(p, Options{Accounts: guard, Sites: names, Listens: true,
		Domain: strings.ToUpper(testDomain), // the case of the setting does not matter
		Logger: logger})
	testkit.Must(t, err)
	web := httptest.NewServer(service.Handler())
	t.Cleanup(web.Close)
	return &server{Service: service, peer: p, names: names, url: web.URL,
		accounts: guard.Wrap(guard.Feature().Handler, accounts.Private)}
}

func (s *server) addKeys(t *testing.T) {
	s.ann = s.newKey(t, `{"id": "ann", "secret": "the secret of ann", "kind": "on-ipfs"}`)
	s.bob = s.newKey(t, `{"id": "bob", "secret": "the secret of bob", "kind": "on-ipfs"}`)
}

// newKey creates a key. An imported key gets an account whose principal is the key's ID.
func (s *server) newKey(t *testing.T, request string) (key api.S3Key) {
	t.Helper()
	r := httptest.NewRequest("POST", "http://localhost/access/s3keys", strings.NewReader(request))
	r.Header.Set("Authorization", "Bearer "+testToken)
	w := httptest.NewRecorder()
	s.accounts.ServeHTTP(w, r)
	if w.Code != http.StatusCreated {
		t.Fatalf("create a key: status %d: %s", w.Code, w.Body)
	}
	testkit.Must(t, json.Unmarshal(w.Body.Bytes(), &key))
	return key
}

// caller sends the requests of a test. It begins as Ann, with a bucket of hers.
type caller struct {
	*server
	t      *testing.T
	key    api.S3Key // zero: anonymous
	bucket string
}

func (c caller) as(key api.S3Key) caller {
	c.key = key
	return c
}

func (c caller) anonymous() caller { return c.as(api.S3Key{}) }

// withNewBucket returns a caller for another bucket, which it creates.
func (c caller) withNewBucket(suffix string, headers ...string) caller {
	c.t.Helper()
	c.bucket += suffix
	c.send("PUT", "", headers...).is(200)
	return c
}

// stored returns the caller's bucket as the store has it.
func (c caller) stored() *buckets.Bucket {
	c.t.Helper()
	b, err := c.Buckets().Bucket(authz.AsOperator(c.t.Context()), c.bucket)
	testkit.Must(c.t, err)
	return b
}

// request builds an unsigned request. line is a method, and what follows the bucket in the URL. If
// that begins with two slashes, it replaces the bucket. BUCKET in a body or header is the bucket.
func (c caller) request(line, body string, headers ...string) *http.Request {
	c.t.Helper()
	method, rest, _ := strings.Cut(line, " ")
	path := "/" + c.bucket + rest
	if strings.HasPrefix(rest, "//") {
		path = rest[1:]
	}
	body = strings.ReplaceAll(body, "BUCKET", c.bucket)
	r, err := http.NewRequestWithContext(c.t.Context(), method, c.url+path, strings.NewReader(body))
	testkit.Must(c.t, err)
	r.Header.Set("Accept-Encoding", "identity")
	if strings.HasPrefix(body, "<") { // some documents need it
		sum := md5.Sum([]byte(body))
		r.Header.Set("Content-Md5", base64.StdEncoding.EncodeToString(sum[:]))
	}
	if c.key.ID != "" {
		sum := sha256.Sum256([]byte(body))
		r.Header.Set("X-Amz-Content-Sha256", hex.EncodeToString(sum[:]))
	}
	for _, header := range headers {
		name, value, _ := strings.Cut(strings.ReplaceAll(header, "BUCKET", c.bucket), ": ")
		r.Header.Set(name, value)
	}
	r.Host = cmp.Or(r.Header.Get("Host"), r.Host)
	r.Header.Del("Host")
	return r
}

func (c caller) credentials() aws.Credentials {
	return aws.Credentials{AccessKeyID: c.key.ID, SecretAccessKey: c.key.Secret}
}

func signerOfS3() *v4.Signer {
	return v4.NewSigner(func(o *v4.SignerOptions) { o.DisableURIPathEscaping = true })
}

// send sends a request with the caller's version 4 signature.
func (c caller) send(line, body string, headers ...string) response {
	c.t.Helper()
	r := c.request(line, body, headers...)
	if c.key.ID != "" {
		testkit.Must(c.t, signerOfS3().SignHTTP(c.t.Context(), c.credentials(), r,
			r.Header.Get("X-Amz-Content-Sha256"), "s3", testRegion, time.Now()))
	}
	return c.roundTrip(r)
}

// do is send without a body.
func (c caller) do(line string, headers ...string) response {
	c.t.Helper()
	return c.send(line, "", headers...)
}

// put stores an object.
func (c caller) put(key, content string, headers ...string) response {
	c.t.Helper()
	return c.send("PUT /"+key, content, headers...).is(200)
}

func (c caller) roundTrip(r *http.Request) response {
	c.t.Helper()
	resp, err := http.DefaultTransport.RoundTrip(r)
	testkit.Must(c.t, err)
	defer resp.Body.Close()
	body, err := io.ReadAll(resp.Body)
	testkit.Must(c.t, err)
	return response{c.t, r.Method + " " + r.URL.RequestURI(), resp.StatusCode, resp.Header, string(body)}
}

// response is a response. Its checks return it, so that they can be chained.
type response struct {
	t       *testing.T
	request string
	status  int
	header  http.Header
	body    string
}

// is checks the status, and that the headers or the body contain each part. A part that begins with
// "!" must be absent. Header names have their canonical case.
func (r response) is(status int, parts ...string) response {
	r.t.Helper()
	var all bytes.Buffer
	testkit.Must(r.t, r.header.Write(&all))
	all.WriteString(r.body)
	if r.status != status {
		r.t.Errorf("%s: got status %d, want %d: %.500s", r.request, r.status, status, r.body)
		return r
	}
	for _, part := range parts {
		text, absent := strings.CutPrefix(part, "!")
		if strings.Contains(all.String(), text) == absent {
			r.t.Errorf("%s: want %q in\n%.1500s", r.request, part, &all)
		}
	}
	return r
}

// fails checks the status and the code of an error.
func (r response) fails(status int, code string) response {
	r.t.Helper()
	return r.is(status, "<Code>"+code+"</Code>")
}

func (r response) denied() {
	r.t.Helper()
	r.fails(403, "AccessDenied")
}

// shows checks the status and the whole body.
func (r response) shows(status int, body string) response {
	r.t.Helper()
	if r.status != status || r.body != body {
		r.t.Errorf("%s: got %d %.300q, want %d %.300q", r.request, r.status, r.body, status, body)
	}
	return r
}

// texts returns the texts of the elements whose names match a pattern, with spaces between them.
func (r response) texts(pattern string) string {
	var all []string
	for _, m := range regexp.MustCompile("<(?:"+pattern+")>([^<]+)").FindAllStringSubmatch(r.body,
		-1) {
		all = append(all, m[1])
	}
	return strings.Join(all, " ")
}

// lists checks the result of texts in a successful response.
func (r response) lists(pattern, want string) response {
	r.t.Helper()
	if got := r.is(200).texts(pattern); got != want {
		r.t.Errorf("%s: got %s %q, want %q", r.request, pattern, got, want)
	}
	return r
}

func (r response) version() string { return r.header.Get("X-Amz-Version-Id") }

// element returns an XML element.
func element(name string, content ...string) string {
	return fmt.Sprintf("<%s>%s</%[1]s>", name, strings.Join(content, ""))
}
