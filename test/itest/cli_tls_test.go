package itest

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"fmt"
	"math/big"
	"net"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/underlay/underlay/test/testkit"
)

// authority is a certificate authority with its certificate in a file.
type authority struct {
	t    *testing.T
	dir  string
	cert *x509.Certificate
	key  *ecdsa.PrivateKey
	file string
}

func newAuthority(t *testing.T, name string) *authority {
	t.Helper()
	a := &authority{t: t, dir: t.TempDir()}
	a.file, _, a.cert, a.key = a.issue(name, true)
	return a
}

// issue creates a certificate for programs on this machine. With own it is the authority's own,
// self-signed one.
func (a *authority) issue(name string,
	own bool) (certFile, keyFile string, cert *x509.Certificate, key *ecdsa.PrivateKey) {
	a.t.Helper()
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		a.t.Fatal(err)
	}
	template := &x509.Certificate{
		SerialNumber: big.NewInt(time.Now().UnixNano()), Subject: pkix.Name{CommonName: name},
		NotBefore: time.Now().Add(-time.Hour), NotAfter: time.Now().Add(time.Hour),
		IPAddresses: []net.IP{net.IPv4(127, 0, 0, 1)}, IsCA: own, BasicConstraintsValid: true,
		ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth, x509.ExtKeyUsageClientAuth},
	}
	parent, signer := a.cert, a.key
	if own {
		parent, signer = template, key
	}
	der, err := x509.CreateCertificate(rand.Reader, template, parent, key.Public(), signer)
	if err != nil {
		a.t.Fatal(err)
	}
	if cert, err = x509.ParseCertificate(der); err != nil {
		a.t.Fatal(err)
	}
	private, err := x509.MarshalPKCS8PrivateKey(key)
	if err != nil {
		a.t.Fatal(err)
	}
	certFile, keyFile = filepath.Join(a.dir, name+".pem"), filepath.Join(a.dir, name+".key")
	for file, block := range map[string]*pem.Block{
		certFile: {Type: "CERTIFICATE", Bytes: der}, keyFile: {Type: "PRIVATE KEY", Bytes: private},
	} {
		testkit.WriteFile(a.t, file, pem.EncodeToMemory(block))
	}
	return certFile, keyFile, cert, key
}

// startDaemon starts a peer that is a cluster of its own, with further flags. It does not wait
// until the peer is ready, because that may need a certificate.
func startDaemon(t *testing.T, flags ...string) *Cluster {
	t.Helper()
	c := newCluster(t)
	t.Cleanup(c.end)
	c.prepare("alone").flags = flags
	c.Restart(c.Peers[0])
	return c
}

// The command line connects to a peer with a private certificate authority. The user configures it
// with flags, environment variables or a settings file.
func TestCommandLineOverTLS(t *testing.T) {
	t.Parallel()
	ours, others := newAuthority(t, "ours"), newAuthority(t, "others")
	cert, key, _, _ := ours.issue("peer", false)
	api := startTLS(t, "--api-tls-cert", cert, "--api-tls-key", key)
	u := newUser(t)
	Eventually(t, time.Minute, func() error { return healthy(u, "--api", api, "--tls-ca", ours.file) })
	for _, args := range [][]string{{"--api", api}, {"--api", api, "--tls-ca", others.file}} {
		if out := u.run("", append(args, "id")...); out.code != 4 ||
			!strings.Contains(out.stderr, "certificate") {
			t.Errorf("id with %v: %+v, want code 4 and an error about the certificate", args, out)
		}
	}
	admin := strings.TrimSpace(u.must("--api", api, "--tls-ca", ours.file, "token", "create", "-q",
		"--scope=admin", "me"))
	env := newUser(t)
	env.env = append(env.env, "UNDERLAY_API="+api, "UNDERLAY_TLS_CA="+ours.file,
		"UNDERLAY_TOKEN="+admin)
	if self := env.must("token", "self"); !strings.Contains(self, "me: admin") {
		t.Errorf("token self with settings from the environment: %s, want me: admin", self)
	}
	file := newUser(t)
	settings := "api: " + api + "\ntoken: " + admin + "\ntls_ca: " + ours.file + "\n"
	path := filepath.Join(file.dir, "client.yaml")
	testkit.WriteFile(t, path, settings)
	file.env = append(file.env, "UNDERLAY_CLIENT="+path)
	file.must("add", "--wait", path)
	if list := file.must("pin", "ls", "-q"); len(strings.Fields(list)) != 1 {
		t.Errorf("pin ls with a settings file: %s, want one pin", list)
	}
}

// A peer can require client certificates. The command line connects with a certificate of the right
// authority only.
func TestCommandLineOverMutualTLS(t *testing.T) {
	t.Parallel()
	ours, others := newAuthority(t, "ours"), newAuthority(t, "others")
	cert, key, _, _ := ours.issue("peer", false)
	api := startTLS(t, "--api-tls-cert", cert, "--api-tls-key", key, "--api-tls-client-ca", ours.file)
	mine, myKey, _, _ := ours.issue("ann", false)
	theirs, theirKey, _, _ := others.issue("eve", false)
	u := newUser(t)
	known := []string{"--api", api, "--tls-ca", ours.file, "--tls-cert", mine, "--tls-key", myKey}
	Eventually(t, time.Minute, func() error { return healthy(u, known...) })
	if self := u.must(append(known, "token", "self")...); !strings.Contains(self,
		"certificate ann: admin") {
		t.Errorf("token self with a certificate: %s, want certificate ann: admin", self)
	}
	for name, args := range map[string][]string{
		"without a certificate": {"--api", api, "--tls-ca", ours.file},
		"with a certificate of another authority": {"--api", api, "--tls-ca", ours.file,
			"--tls-cert", theirs,
			"--tls-key", theirKey},
	} {
		// A peer refuses a certificate after the client has begun to send, so the reason may be lost.
		if out := u.run("", append(args, "id")...); out.code != 4 ||
			!strings.Contains(out.stderr, "cannot reach") {
			t.Errorf("id %s: %+v, want code 4", name, out)
		}
	}
	if out := u.run("", "--api", api, "--tls-cert", mine, "id"); out.code != 2 {
		t.Errorf("id with a certificate without its key: %+v, want code 2", out)
	}
}

// startTLS starts a peer with TLS, and returns the URL of its API.
func startTLS(t *testing.T, flags ...string) string {
	t.Helper()
	return strings.Replace(startDaemon(t, flags...).Peers[0].API, "http:", "https:", 1)
}

// healthy returns nil if `underlay health` succeeds.
func healthy(cl *commandLine, flags ...string) error {
	if out := cl.run("", append(flags, "health")...); out.code != 0 {
		return fmt.Errorf("underlay health: exit code %d: %s", out.code, out.stderr)
	}
	return nil
}
