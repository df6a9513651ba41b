package itest

import (
	"context"
	"crypto/tls"
	"encoding/json"
	"fmt"
	"net"
	"net/http"
	"net/url"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/service/s3"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/test/testkit"
)

const (
	certifiedHost  = "ipfs.test"
	certifiedToken = "the-admin-token-of-a-cluster-with-automatic-tls"
)

// certified returns a peer as a client with the token sees it, under the gateway's host. The client
// trusts only the authority.
func (pb *pebble) certified(p *Peer) *Peer {
	named := strings.NewReplacer("127.0.0.1", certifiedHost).Replace
	transport := &http.Transport{DisableKeepAlives: true,
		TLSClientConfig: &tls.Config{RootCAs: pb.roots},
		DialContext: func(_ context.Context, network, address string) (net.Conn, error) {
			return net.Dial(network, strings.Replace(address, certifiedHost, "127.0.0.1", 1))
		}}
	return &Peer{Name: p.Name, API: named(p.API), REST: named(p.REST), PSA: named(p.PSA),
		S3: named(p.S3),
		http: &http.Client{Timeout: requestTimeout,
			Transport: bearerTransport{transport, certifiedToken}}}
}

// issuerAt returns the issuer and serial number of the certificate that a listener has for a name.
func issuerAt(listener, name string) (string, error) {
	conn, err := tls.Dial("tcp", strings.TrimPrefix(listener, "https://"),
		&tls.Config{ServerName: name, InsecureSkipVerify: true})
	if err != nil {
		return "", err
	}
	defer conn.Close()
	leaf := conn.ConnectionState().PeerCertificates[0]
	return fmt.Sprint(leaf.Issuer.CommonName, " ", leaf.SerialNumber), nil
}

// awaitIssued waits until all private listeners of the peers have one certificate for the gateway's
// host, which is from the authority and is not old.
func awaitIssued(t *testing.T, old string, peers ...*Peer) (issued string) {
	t.Helper()
	Eventually(t, time.Minute, func() error {
		issued, _ = issuerAt(peers[0].API, certifiedHost) // the loop reports an error
		for _, p := range peers {
			for _, listener := range []string{p.API, p.REST, p.PSA, p.S3} {
				got, err := issuerAt(listener, certifiedHost)
				if got != issued || got == old || !strings.HasPrefix(got, "Pebble") {
					return fmt.Errorf("%s has the certificate %q: %v", listener, got, err)
				}
			}
		}
		return nil
	})
	return issued
}

func TestPrivateListenersShareTheCertificate(t *testing.T) {
	t.Parallel()
	a := startPebble(t, time.Hour)
	a.dns.Set(certifiedHost + " A 127.0.0.1")
	a.gateway["public_url"] = "https://" + certifiedHost
	section, _ := json.Marshal(a.gateway) // strings always encode
	_ = a.process.Signal(syscall.SIGSTOP) // the authority hangs; the checks below show that
	c := Start(t, "--peers", "2", "--config", settingsFile(t, fmt.Sprintf(
		"gateway: %s\napi: {tls_automatic: true, admin_token_file: %q}", section,
		testkit.TempFile(t, "token", certifiedToken))))
	c.closed = true // the final checks use plain HTTP
	t.Cleanup(c.end)
	u, one, two := c.shell(), c.Peers[0], c.Peers[1]
	a.route.Store(new(one.gatewayAddr))
	own, err := issuerAt(one.API, certifiedHost)
	if !strings.HasPrefix(own, "underlay "+one.Name) {
		t.Fatalf("before the first certificate: %q, %v", own, err)
	}
	awaitStatus(t, u, two.Name)
	if out := newUser(t).run("", "--api", one.API, "health"); !strings.Contains(out.stderr,
		"--tls-ca") {
		t.Errorf("without the run file: %+v", out)
	}

	_ = a.process.Signal(syscall.SIGCONT)
	first := awaitIssued(t, "", one, two)
	cid, err := a.certified(one).Add([]byte("hello"), "")
	far := a.certified(two)
	if got, failed := far.Do(http.MethodPost, far.API+"/api/v0/cat?arg="+cid); string(got) != "hello" {
		t.Errorf("read %q: %v, %v", got, err, failed)
	}
	checkCertifiedS3(t, u, far)
	checkConsoleHosts(t, one)
	u.must("certs", "renew", certifiedHost)
	renewed := awaitIssued(t, first, one, two)

	_ = a.process.Kill()
	c.Stop(one) // a kill could lose the last applied entries
	c.Kill(two)
	c.Restart(one) // without a leader
	if got := awaitIssued(t, first, one); got != renewed {
		t.Errorf("after a restart: %q, want %q", got, renewed)
	}
	for _, name := range []string{"127.0.0.1", "localhost", "shop.sites.test"} {
		if got, err := issuerAt(one.API, name); got != own {
			t.Errorf("%s has %q, want %q: %v", name, got, own, err)
		}
	}
	awaitStatus(t, u, "no leader")
	ca := filepath.Join(one.dir, "data", "api-cert.pem")
	if out := newUser(t).run("", "--api", one.API, "--tls-ca", ca, "health"); !strings.Contains(
		out.stdout, "does not take part") {
		t.Errorf("with a copy of the certificate: %+v", out)
	}
}

// awaitStatus waits until the output of `underlay status` has a text.
func awaitStatus(t *testing.T, u *commandLine, want string) {
	t.Helper()
	Eventually(t, time.Minute, func() error {
		if out := u.run("", "status"); !strings.Contains(out.stdout, want) {
			return fmt.Errorf("the status lacks %q: %+v", want, out)
		}
		return nil
	})
}

func checkCertifiedS3(t *testing.T, u *commandLine, far *Peer) {
	var key api.S3Key
	if err := json.Unmarshal([]byte(u.must("s3", "key", "create", "--json")), &key); err != nil {
		t.Fatal(err)
	}
	store := s3.New(s3Client(far.S3, key).Options(), func(o *s3.Options) {
		o.HTTPClient = &http.Client{Transport: far.http.Transport.(bearerTransport).RoundTripper}
	})
	bucket, name := new("files"), new("hello")
	if _, err := store.CreateBucket(t.Context(), &s3.CreateBucketInput{Bucket: bucket}); err != nil {
		t.Fatal(err)
	}
	_, err := store.PutObject(t.Context(),
		&s3.PutObjectInput{Bucket: bucket, Key: name, Body: strings.NewReader("hello")})
	if err != nil {
		t.Fatal(err)
	}
	got, err := store.GetObject(t.Context(), &s3.GetObjectInput{Bucket: bucket, Key: name})
	if err != nil {
		t.Fatal(err)
	}
	if body, err := ReadResponse(&http.Response{StatusCode: 200, Body: got.Body}); string(body) !=
		"hello" {
		t.Errorf("the object has %q: %v", body, err)
	}
}

// checkConsoleHosts checks that the console and its sessions work at an address, as through a
// tunnel, but not at the gateway's host.
func checkConsoleHosts(t *testing.T, p *Peer) {
	browser := &http.Transport{DisableKeepAlives: true,
		TLSClientConfig: &tls.Config{InsecureSkipVerify: true}}
	var session string
	send := func(method, host, path, form string) *http.Response {
		r, _ := http.NewRequest(method, p.API+path, strings.NewReader(form)) // the URL is valid
		r.Host = host + ":" + r.URL.Port()
		r.Header = http.Header{"Content-Type": {"application/x-www-form-urlencoded"}, "Cookie": {session}}
		resp, err := browser.RoundTrip(r)
		if err != nil {
			t.Fatal(err)
		}
		resp.Body.Close()
		return resp
	}
	form := url.Values{"password": {certifiedToken}}.Encode()
	session, _, _ = strings.Cut(
		send("POST", "127.0.0.1", "/ui/sign-in", form).Header.Get("Set-Cookie"), ";")
	for _, c := range []struct {
		method, host, path string
		want               int
	}{
		{"GET", "127.0.0.1", "/ui/admin", http.StatusOK},
		{"GET", "127.0.0.1", "/id", http.StatusOK},
		{"GET", certifiedHost, "/id", http.StatusUnauthorized},
		{"GET", certifiedHost, "/ui/admin", http.StatusMisdirectedRequest},
		{"GET", "IPFS.test.", "/ui", http.StatusMisdirectedRequest},
		{"POST", certifiedHost, "/ui/sign-in", http.StatusMisdirectedRequest},
	} {
		if got := send(c.method, c.host, c.path, form).StatusCode; got != c.want {
			t.Errorf("%+v: got %d", c, got)
		}
	}
}
