package certs

import (
	"bytes"
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"io"
	"log"
	"log/slog"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/ipfs-cluster/ipfs-cluster/state"
	"github.com/letsencrypt/pebble/v2/ca"
	"github.com/letsencrypt/pebble/v2/db"
	"github.com/letsencrypt/pebble/v2/va"
	"github.com/letsencrypt/pebble/v2/wfe"

	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/consensus/authz"
	"github.com/underlay/underlay/consensus/pinset"
	"github.com/underlay/underlay/consensus/records"
	"github.com/underlay/underlay/test/dnstest"
	"github.com/underlay/underlay/test/testkit"
	"github.com/underlay/underlay/test/testkit/sharedlog"
)

const day = 24 * time.Hour

func TestMain(m *testing.M) {
	for name, value := range map[string]string{"PEBBLE_VA_NOSLEEP": "1", "PEBBLE_AUTHZREUSE": "0",
		"PEBBLE_WFE_NONCEREJECT": "0"} {
		os.Setenv(name, value)
	}
	os.Exit(m.Run())
}

// cluster has one host, a clock that tests advance, and a leader that they restart.
type cluster struct {
	records.State
	*Certs
	t        *testing.T
	ctx      context.Context
	host     string // certmagic keeps challenges by host in a global, so each test has its own
	own      []string
	unlisted bool // the host is a www counterpart or a label

	ahead         atomic.Int64
	refused       atomic.Int64 // commits on a full disk
	full, blocked atomic.Bool  // the disk; the ports for challenges
	plain, secure net.Listener
	serving       atomic.Pointer[Certs]
}

func newCluster(t *testing.T) *cluster {
	t.Parallel()
	c := &cluster{State: sharedlog.New().Join(t), t: t, ctx: authz.AsOperator(t.Context()),
		host: strings.ToLower(strings.NewReplacer("/", ".", "_", "-").Replace(t.Name())) + ".test"}
	c.own = []string{c.host}
	plain := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if !c.blocked.Load() {
			c.serving.Load().Wrap(http.NotFoundHandler()).ServeHTTP(w, r)
		}
	}))
	secure := httptest.NewUnstartedServer(nil)
	secure.Config.ErrorLog = log.New(io.Discard, "", 0)
	secure.TLS = &tls.Config{GetConfigForClient: func(*tls.ClientHelloInfo) (*tls.Config, error) {
		if c.blocked.Load() {
			return nil, net.ErrClosed
		}
		return c.serving.Load().TLS(), nil
	}}
	secure.StartTLS()
	t.Cleanup(plain.Close)
	t.Cleanup(secure.Close)
	c.plain, c.secure = plain.Listener, secure.Listener
	return c
}

func (c *cluster) now() time.Time { return time.Now().Add(time.Duration(c.ahead.Load())) }

func (c *cluster) Own() []string { return c.own }

func (c *cluster) Serves(_ context.Context, host string) (bool, error) {
	return strings.HasSuffix(host, c.host), nil
}

func (c *cluster) Lists(context.Context, string) (bool, error) { return !c.unlisted, nil }

func (c *cluster) Value(ctx context.Context, key string) (pinset.Value, error) {
	values, err := c.Values(ctx, key)
	if err != nil || len(values) == 0 || values[0].Key != key {
		return pinset.Value{}, cmp.Or(err, state.ErrNotFound)
	}
	return values[0], nil
}

func (c *cluster) Commit(ctx context.Context, o consensus.CommitOptions,
	ops ...pinset.Op) (consensus.Commit, error) {
	if c.full.Load() {
		c.refused.Add(1)
		return consensus.Commit{}, consensus.ErrDiskFull
	}
	return c.State.Commit(ctx, o, ops...)
}

// lead makes a new process the leader, with an authority in its settings. Without an address
// certmagic would use that of another test.
func (c *cluster) lead(p *pebble) *Certs { return c.leadAs(p, "first@example.org") }

func (c *cluster) leadAs(p *pebble, email string) *Certs {
	opened := Open(Options{State: c, Hosts: c, Now: c.now, Logger: slog.New(slog.DiscardHandler),
		Settings: Settings{Directory: p.directory, Roots: p.roots, Email: email,
			HTTP: c.plain.Addr().String(), HTTPS: c.secure.Addr().String()}})
	c.t.Cleanup(func() { opened.Close() })
	c.use(opened)
	return opened
}

func (c *cluster) use(leader *Certs) {
	c.Certs = leader
	c.serving.Store(leader)
}

// after advances the clock, and does all work that is then due.
func (c *cluster) after(d time.Duration) {
	c.t.Helper()
	c.ahead.Add(int64(d))
	for seen := uint64(0); ; {
		if _, err := c.startDue(c.ctx); err != nil {
			c.t.Fatal(err)
		}
		c.jobs.Wait()
		last, _ := records.LastChange(c, "cert", seen)
		if last == seen {
			return
		}
		seen = last
	}
}

func (c *cluster) record() record {
	r, err := c.hosts.Get(c.ctx, c.host)
	testkit.Must(c.t, err)
	return r.Value
}

// leaf returns the certificate that visitors get.
func (c *cluster) leaf() *x509.Certificate {
	c.t.Helper()
	cert := c.Valid(c.ctx, c.host)
	if cert == nil {
		c.t.Fatalf("there is no certificate: %s", c.record().Error)
	}
	return cert.Leaf
}

func (c *cluster) expectMissing(want ...string) {
	c.t.Helper()
	if _, got, err := c.Problems(c.ctx); err != nil || !slices.Equal(got, want) {
		c.t.Errorf("hosts without a certificate: %v, %v, want %v", got, err, want)
	}
}

// pebble is Let's Encrypt's test server, behind a front that can answer in its place.
type pebble struct {
	url       string
	directory string // the URL of its directory
	roots     *x509.CertPool
	db        *db.MemoryStore
	front     atomic.Pointer[func(http.ResponseWriter, *http.Request) (answered bool)]

	mu       sync.Mutex
	replaces []string // of each order
	paths    []string
}

const (
	orderPath  = "/order-plz"
	advicePath = "/renewalInfo/"
)

func (c *cluster) startPebble() *pebble {
	quiet := log.New(io.Discard, "", 0)
	p := &pebble{db: db.NewMemoryStore(), roots: x509.NewCertPool()}
	port := func(l net.Listener) int { return l.Addr().(*net.TCPAddr).Port }
	dns := dnstest.Start(c.t, c.host+" A 127.0.0.1", "www."+c.host+" A 127.0.0.1")
	issuing := ca.New(quiet, p.db, "", "ecdsa", 0, 1,
		map[string]ca.Profile{"default": {ValidityPeriod: uint64(90 * day / time.Second)}})
	server := wfe.New(quiet, p.db, va.New(quiet, port(c.plain), port(c.secure), false, dns.Addr, p.db),
		issuing, []string{"ca.test"}, false, false, 0, 0)
	handler := server.Handler()
	s := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		p.note(r)
		if front := p.front.Load(); front == nil || !(*front)(w, r) {
			handler.ServeHTTP(w, r)
		}
	}))
	s.Config.ErrorLog = quiet
	s.StartTLS()
	c.t.Cleanup(s.Close)
	p.url, p.directory = s.URL, s.URL+wfe.DirectoryPath
	p.roots.AddCert(s.Certificate())
	return p
}

func (p *pebble) note(r *http.Request) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.paths = append(p.paths, r.URL.Path)
	if r.URL.Path != orderPath {
		return
	}
	body, _ := io.ReadAll(r.Body)
	r.Body = io.NopCloser(bytes.NewReader(body))
	var signed struct{ Payload string }
	var order struct{ Replaces string }
	_ = json.Unmarshal(body, &signed) // Pebble refuses a malformed one
	payload, _ := base64.RawURLEncoding.DecodeString(signed.Payload)
	_ = json.Unmarshal(payload, &order)
	p.replaces = append(p.replaces, order.Replaces)
}

func (p *pebble) lastReplaces() string {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.replaces[len(p.replaces)-1]
}

// count returns the number of requests with a part in their path.
func (p *pebble) count(part string) (n int) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, path := range p.paths {
		if strings.Contains(path, part) {
			n++
		}
	}
	return n
}

func (p *pebble) expect(t *testing.T, part string, want int, when string) {
	t.Helper()
	if got := p.count(part); got != want {
		t.Fatalf("%s: %d requests for %s, want %d", when, got, part, want)
	}
}

// refuseOnce answers the next request for a path as Let's Encrypt does at a limit.
func (p *pebble) refuseOnce(part string, status int, retryAfter, detail string) {
	p.front.Store(new(func(w http.ResponseWriter, r *http.Request) bool {
		if !strings.Contains(r.URL.Path, part) {
			return false
		}
		p.front.Store(nil)
		w.Header().Set("Content-Type", "application/problem+json")
		w.Header().Set("Retry-After", retryAfter)
		w.WriteHeader(status)
		fmt.Fprintf(w, `{"type": "urn:ietf:params:acme:error:rateLimited", "detail": %q}`, detail)
		return true
	}))
}

func (p *pebble) hasIssued(leaf *x509.Certificate) bool {
	return p.db.GetCertificateBySerial(leaf.SerialNumber) != nil
}
