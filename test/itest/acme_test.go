package itest

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"encoding/pem"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/underlay/underlay/test/dnstest"
	"github.com/underlay/underlay/test/testkit"
)

// pebble is the ACME test server with its DNS server. Both stay on loopback.
type pebble struct {
	dns      *dnstest.Server
	settings string            // a file for the peers
	gateway  map[string]string // the settings in its section gateway
	roots    *x509.CertPool
	process  *os.Process
	// route returns the address that gets a challenge over TLS or HTTP; empty: none.
	route atomic.Pointer[func(secure bool) string]
}

// startPebble starts an authority whose certificates last so long.
func startPebble(t *testing.T, lifetime time.Duration) *pebble {
	exe := testkit.Program(t, "pebble", "pebble")
	pb := &pebble{dns: dnstest.Start(t), roots: x509.NewCertPool()}
	model := httptest.NewTLSServer(nil) // provides its certificate for 127.0.0.1
	defer model.Close()
	key, err := x509.MarshalPKCS8PrivateKey(model.TLS.Certificates[0].PrivateKey)
	if err != nil {
		t.Fatal(err)
	}
	dir, base := t.TempDir(), portsFor(t, 1)
	listen, manage := fmt.Sprint("127.0.0.1:", base+94), fmt.Sprint("127.0.0.1:", base+95)
	testkit.WriteTree(t, dir, map[string]string{
		"cert": string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE",
			Bytes: model.Certificate().Raw})),
		"key": string(pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: key})),
		"config": fmt.Sprintf(`{"pebble": {"listenAddress": %q, "managementListenAddress": %q,
			"certificate": "cert", "privateKey": "key", "httpPort": %d, "tlsPort": %d,
			"certificateValidityPeriod": %.0f, "profiles": {"default": {"validityPeriod": %.0[5]f}}}}`,
			listen, manage, pb.relay(t, false), pb.relay(t, true), lifetime.Seconds()),
	})
	cmd := exec.CommandContext(t.Context(), exe, "-config", "config", "-dnsserver", pb.dns.Addr)
	cmd.Dir, cmd.Env, cmd.Stderr = dir, []string{"PEBBLE_VA_NOSLEEP=1"}, os.Stderr
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	pb.process = cmd.Process
	t.Cleanup(func() { _ = cmd.Wait() })
	Eventually(t, time.Minute, func() error {
		resp, err := model.Client().Get("https://" + manage + "/roots/0")
		if err != nil {
			return err
		}
		root, err := ReadResponse(resp)
		pb.roots.AppendCertsFromPEM(root)
		return err
	})
	pb.gateway = map[string]string{"tls_listen": "127.0.0.1:8443", "sites_domain": "sites.test",
		"dns_server": pb.dns.Addr, "acme_directory": "https://" + listen + "/dir",
		"acme_roots_file": filepath.Join(dir, "cert")}
	section, _ := json.Marshal(pb.gateway) // strings always encode
	pb.settings = settingsFile(t, "gateway: "+string(section)+"\nipfs: {Gateway: {NoDNSLink: true}}")
	return pb
}

// relay stands for port 80 or 443 of all domains, and returns its real port.
func (pb *pebble) relay(t *testing.T, secure bool) int {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { l.Close() })
	go func() {
		for in, err := l.Accept(); err == nil; in, err = l.Accept() {
			go func() {
				defer in.Close()
				if out, err := net.Dial("tcp", (*pb.route.Load())(secure)); err == nil {
					go func() { _, _ = io.Copy(out, in); out.Close() }()
					_, _ = io.Copy(in, out)
				}
			}()
		}
	}()
	return l.Addr().(*net.TCPAddr).Port
}

// gatewayAddr returns the address of the peer's listener for HTTPS or HTTP.
func (p *Peer) gatewayAddr(secure bool) string {
	at := netip.MustParseAddrPort(strings.TrimPrefix(p.Gateway, "http://"))
	if secure {
		at = netip.AddrPortFrom(at.Addr(), at.Port()+3)
	}
	return at.String()
}

// challenge lets only one kind of challenge through, and only to one peer.
func (pb *pebble) challenge(p *Peer, overTLS bool) {
	pb.route.Store(new(func(secure bool) string {
		if secure != overTLS {
			return ""
		}
		return p.gatewayAddr(secure)
	}))
}

// visit requests a URL from a peer, as a browser that trusts the authority.
func (pb *pebble) visit(p *Peer, url string) (*http.Response, string, error) {
	transport := &http.Transport{ForceAttemptHTTP2: true,
		TLSClientConfig: &tls.Config{RootCAs: pb.roots},
		DialContext: func(_ context.Context, _, address string) (net.Conn, error) {
			return net.Dial("tcp", p.gatewayAddr(!strings.HasSuffix(address, ":80")))
		}}
	defer transport.CloseIdleConnections()
	resp, err := (&http.Client{Transport: transport, Timeout: requestTimeout}).Get(url)
	if err != nil {
		return nil, "", err
	}
	body, err := ReadResponse(resp)
	return resp, string(body), err
}

// await waits until a URL shows the shop over HTTP/2, and returns the certificate's serial number.
func (pb *pebble) await(t *testing.T, p *Peer, url string) (serial string) {
	t.Helper()
	Eventually(t, time.Minute, func() error {
		resp, body, err := pb.visit(p, url)
		if err != nil {
			return err
		}
		if body != "shop" || resp.ProtoMajor != 2 {
			return fmt.Errorf("%s shows %q over %s", url, body, resp.Proto)
		}
		serial = resp.TLS.PeerCertificates[0].SerialNumber.String()
		return nil
	})
	return serial
}

// awaitOther waits until a URL has a new certificate, and returns its serial number.
func (pb *pebble) awaitOther(t *testing.T, p *Peer, url, old string) (serial string) {
	t.Helper()
	Eventually(t, time.Minute, func() error {
		if serial = pb.await(t, p, url); serial == old {
			return fmt.Errorf("the certificate is still %s", old)
		}
		return nil
	})
	return serial
}

func TestCertificates(t *testing.T) {
	t.Parallel()
	a := startPebble(t, time.Hour)
	c := Start(t, "--config", a.settings)
	u, leader := c.shell(), c.Leader()
	rest := c.Others(leader)
	testkit.WriteTree(t, u.dir, map[string]string{"shop/index.html": "shop"})
	u.must("publish", "shop")
	u.must("names", "set", "--host=www.shop.test", "shop")
	if out := u.run("", "names", "check", "shop"); out.code != 1 ||
		!strings.Contains(out.stdout, "www.shop.test.  A  127.0.0.1") {
		t.Errorf("without a record: %+v", out)
	}
	a.dns.Set("www.shop.test A 127.0.0.1", "shop.test A 127.0.0.1", "shop.sites.test A 127.0.0.1",
		"none.sites.test A 127.0.0.1")
	a.challenge(rest[0], false)
	began := time.Now()
	u.run("", "names", "check", "shop") // orders the certificate
	first := a.await(t, rest[1], "http://www.shop.test/")
	t.Logf("FIGURE first certificate after %v", time.Since(began))
	u.must("names", "check", "shop")
	u.must("certs", "renew", "www.shop.test")
	if audit := u.must("audit"); !strings.Contains(audit, "certificate of www.shop.test") {
		t.Errorf("the audit log lacks the renewal:\n%s", audit)
	}
	first = a.awaitOther(t, rest[1], "https://www.shop.test/", first)

	a.challenge(rest[0], true)
	a.await(t, rest[1], "https://shop.test/") // the first visitor orders it
	if _, _, err := a.visit(rest[0], "https://none.sites.test/"); err == nil ||
		!strings.Contains(err.Error(), "unrecognized name") {
		t.Errorf("a host without a name: %v", err)
	}

	leader = c.Leader()
	rest = c.Others(leader)
	asked, ask := context.WithTimeout(t.Context(), time.Minute)
	killed := make(chan struct{})
	a.route.Store(new(func(secure bool) string {
		ask()
		<-killed
		return rest[0].gatewayAddr(secure)
	}))
	go a.visit(rest[0], "https://shop.sites.test/")
	<-asked.Done()
	c.Kill(leader) // in the middle of its order
	close(killed)
	began = time.Now()
	for _, p := range rest {
		if serial := a.await(t, p, "https://www.shop.test/"); serial != first {
			t.Errorf("%s has another certificate", p.Name)
		}
		a.await(t, p, "https://shop.sites.test/")
	}
	t.Logf("FIGURE certificate %v after the loss of the ordering peer", time.Since(began))
	if found, _ := exec.Command("grep", "-rl", "PRIVATE KEY", c.Dir).Output(); len(found) > 0 {
		t.Errorf("a key is not sealed in %s", found)
	}
}

func TestCertificateIsRetriedAndRenewed(t *testing.T) {
	t.Parallel()
	a := startPebble(t, 6*time.Second)
	a.dns.Set("shop.test A 127.0.0.1")
	c := Start(t, "--peers", "1", "--config", a.settings)
	u, p := c.shell(), c.Peers[0]
	a.route.Store(new(func(bool) string { return "" }))
	testkit.WriteTree(t, u.dir, map[string]string{"shop/index.html": "shop"})
	u.must("publish", "shop")
	u.must("names", "set", "--host=shop.test", "shop")
	Eventually(t, time.Minute, func() error {
		check, err := p.Do(http.MethodGet, p.REST+"/names/shop/domains")
		if !strings.Contains(string(check), "the order of the certificate failed") {
			return fmt.Errorf("the check does not report the failure: %s, %v", check, err)
		}
		return nil
	})
	Eventually(t, time.Minute, func() error {
		metrics, err := p.Do(http.MethodGet, p.API+"/metrics")
		status, list := u.run("", "status"), u.run("", "certs", "ls")
		if !strings.Contains(string(metrics), "\nunderlay_certificates_missing 1\n") ||
			!strings.Contains(status.stdout, "shop.test") || !strings.Contains(list.stdout, "missing") {
			return fmt.Errorf("the failure is not reported everywhere: %+v, %+v, %v", status, list, err)
		}
		return nil
	})
	a.route.Store(new(p.gatewayAddr))
	const address = "https://shop.test/"
	a.awaitOther(t, p, address, a.await(t, p, address))
}
