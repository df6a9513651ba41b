package itest

import (
	"bytes"
	"crypto/x509"
	"encoding/json"
	"encoding/pem"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"net/url"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/s3"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/test/testkit"
)

// crashingPeer breaks the connection of each request after reading it, which no real peer does on
// demand. It passes its health checks.
type crashingPeer struct {
	*httptest.Server
	unready  atomic.Bool
	requests atomic.Int64
}

// ServeHTTP implements http.Handler.
func (p *crashingPeer) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	switch {
	case r.URL.Path == "/readyz" && p.unready.Load():
		w.WriteHeader(http.StatusServiceUnavailable)
	case r.URL.Path != "/readyz" && r.URL.Path != "/healthz":
		_, _ = io.Copy(io.Discard, r.Body) // the request counts even if it is incomplete
		p.requests.Add(1)
		panic(http.ErrAbortHandler)
	}
}

// testCertificate returns a file with a key and a certificate for 127.0.0.1, and a client that
// trusts it and speaks HTTP/2.
func testCertificate(t *testing.T) (file string, client *http.Client) {
	server := httptest.NewUnstartedServer(nil)
	server.EnableHTTP2 = true
	server.StartTLS()
	t.Cleanup(server.Close)
	key, err := x509.MarshalPKCS8PrivateKey(server.TLS.Certificates[0].PrivateKey)
	testkit.Must(t, err)
	both := append(pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: key}),
		pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw})...)
	return testkit.TempFile(t, "underlay.pem", string(both)), server.Client()
}

// A request reaches at most one peer, whichever peers are ready. No log has its secret.
func TestNginxRepeatsNoRequest(t *testing.T) {
	t.Parallel()
	certificate, client := testCertificate(t)
	n := shippedNginx{certificate: certificate, dir: t.TempDir()}
	var peers [3]crashingPeer
	for i := range peers {
		peers[i].Server = httptest.NewServer(&peers[i])
		t.Cleanup(peers[i].Close)
		n.peers = append(n.peers, &Peer{API: peers[i].URL})
	}
	front := n.start(t)
	front.http = client
	// expect sends each kind of request. candidates are the peers that may get it.
	expect := func(state string, status int, candidates []crashingPeer) {
		for _, url := range []string{front.Gateway + "/_underlay/upload?token=SECRET",
			front.API + "/pins?arg=SECRET", front.S3 + "/bucket/SECRET"} {
			for _, request := range []struct {
				method string
				size   int
			}{{"GET", 0}, {"DELETE", 0}, {"POST", 0}, {"PUT", 10}, {"POST", 2 << 20}} {
				_, err := front.send(request.method, url, bytes.NewReader(make([]byte, request.size)), "")
				arrived := int64(0)
				for i := range candidates {
					arrived += candidates[i].requests.Swap(0)
				}
				if !isStatus(err, status) || arrived != int64(min(len(candidates), 1)) {
					t.Errorf("%s: %v to %s arrived %d times: %v", state, request, url, arrived, err)
				}
			}
		}
	}
	expect("all are ready", http.StatusBadGateway, peers[:])
	peers[0].Close()
	peers[1].unready.Store(true)
	expect("one is ready", http.StatusBadGateway, peers[2:])
	peers[2].unready.Store(true)
	expect("none is ready", http.StatusBadGateway, peers[1:])
	peers[1].Close()
	peers[2].Close()
	expect("none runs", http.StatusServiceUnavailable, nil)

	logs := string(testkit.ReadFile(t, filepath.Join(n.dir, "underlay.log"))) +
		string(testkit.ReadFile(t, filepath.Join(n.dir, "error.log")))
	if strings.Contains(logs, "SECRET") || !strings.Contains(logs, `"DELETE /pins" 502`) {
		t.Errorf("want logs with the requests, and without their secrets:\n%s", logs)
	}
}

// useThrough returns a step for each way to use a cluster through nginx. No step retries.
func useThrough(t *testing.T, front *Peer) map[string]func(n int) error {
	visitor := &Peer{http: front.newClient()}
	front.http.Transport = bearerTransport{front.http.Transport, adminToken}
	var key api.S3Key
	front.postFor(t, "/access/s3keys", `{"scopes": ["admin"], "kind": "on-ipfs"}`, &key)
	objects := s3.New(s3Client(front.S3, key).Options(), func(o *s3.Options) {
		o.HTTPClient, o.Retryer = visitor.http, aws.NopRetryer{}
	})
	bucket := aws.String("behind-nginx")
	_, err := objects.CreateBucket(t.Context(), &s3.CreateBucketInput{Bucket: bucket})
	testkit.Must(t, err)
	page := front.mustAdd(t, []byte("page"), "")
	return map[string]func(int) error{
		"read": func(int) error {
			return visit(visitor.http, front.Gateway+"/ipfs/"+page, []byte("page"))
		},
		"add": func(n int) error {
			_, err := front.Add(fmt.Append(nil, "file ", n), "")
			return err
		},
		"unpin": func(n int) error {
			pin := "/pins/" + InlineCID(fmt.Sprint("pin ", n))
			_, err := front.Do(http.MethodPost, pin)
			if err == nil {
				_, err = front.Do(http.MethodDelete, pin)
			}
			return err
		},
		"S3": func(n int) error {
			name := fmt.Sprint("object ", n)
			_, err := objects.PutObject(t.Context(), &s3.PutObjectInput{Bucket: bucket, Key: &name,
				Body: strings.NewReader(name), Metadata: map[string]string{"signed_header.1": "x"}})
			return err
		},
		"upload link": func(n int) error {
			return uploadThrough(front, visitor, fmt.Append(nil, "upload ", n))
		},
	}
}

// uploadThrough makes an upload link, and lets a visitor use it at nginx.
func uploadThrough(front, visitor *Peer, content []byte) error {
	answer, err := front.post("/psa/uploads/links", "{}")
	if err != nil {
		return err
	}
	var made struct{ URL string }
	if err := json.Unmarshal(answer, &made); err != nil {
		return err
	}
	link, err := url.Parse(made.URL)
	if err != nil {
		return err
	}
	form, contentType := FileForm(content)
	_, err = visitor.send(http.MethodPost, front.Gateway+link.RequestURI(), form, contentType)
	return err
}

// No request fails while the peers restart in turn, even without a drain delay.
func TestNginxThroughRestarts(t *testing.T) {
	t.Parallel()
	c := startWithAdmin(t, "")
	users := newClients(t, 0)
	for name, step := range useThrough(t, nginxBefore(t, c.Peers...)) {
		users.run(name, 100*time.Millisecond, step)
	}
	leader := c.Leader()
	for _, p := range append([]*Peer{leader}, c.Others(leader)...) {
		users.awaitSteps(30)
		c.Stop(p)
		users.awaitSteps(30)
		c.RestartReady(p)
	}
	users.awaitSteps(30)
	users.stop()
	users.expectNoFailures()
}
