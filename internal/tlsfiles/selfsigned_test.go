package tlsfiles

import (
	"bytes"
	"crypto/x509"
	"log/slog"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

func selfSignedIn(dir string) SelfSignedOptions {
	return SelfSignedOptions{KeyFile: filepath.Join(dir, "key"), CertFile: filepath.Join(dir, "cert"),
		Subject: "test", Addresses: []net.IP{net.IPv4(10, 0, 0, 1)},
		Logger: slog.New(slog.DiscardHandler)}
}

func openSelfSigned(t *testing.T, o SelfSignedOptions) *SelfSigned {
	t.Helper()
	s, err := OpenSelfSigned(o)
	if err != nil {
		t.Fatal(err)
	}
	return s
}

// checkSaved checks that a client with the certificate's file accepts it, and that the key is
// private.
func checkSaved(t *testing.T, s *SelfSigned, o SelfSignedOptions) {
	t.Helper()
	roots, _, err := ReadAuthorities(o.CertFile)
	if err != nil {
		t.Fatal(err)
	}
	for _, name := range []string{"localhost", "127.0.0.1", "::1", o.Addresses[0].String()} {
		_, err := s.Certificate().Leaf.Verify(x509.VerifyOptions{Roots: roots, DNSName: name})
		if err != nil {
			t.Errorf("%s: %v", name, err)
		}
	}
	public, _ := os.ReadFile(o.CertFile)
	if string(public) != s.PEM() || strings.Contains(s.PEM(), "KEY") || s.Certificate().Leaf.IsCA {
		t.Errorf("the file for clients is not just the server's certificate:\n%s", public)
	}
	if info, err := os.Stat(o.KeyFile); err != nil || info.Mode().Perm() != 0o600 {
		t.Errorf("the key's file: %v, %v", info, err)
	}
	if openSelfSigned(t, o).PEM() != s.PEM() {
		t.Error("a restart has changed the certificate")
	}
}

func TestSelfSignedAtAStart(t *testing.T) {
	edit := func(change func([]byte) []byte) func(*SelfSignedOptions) error {
		return func(o *SelfSignedOptions) error {
			raw, _ := os.ReadFile(o.KeyFile)
			return os.WriteFile(o.KeyFile, change(raw), 0o600)
		}
	}
	wait := func(d time.Duration) func(*SelfSignedOptions) error {
		return func(*SelfSignedOptions) error { time.Sleep(d); return nil }
	}
	for name, c := range map[string]struct {
		before func(*SelfSignedOptions) error
		stays  bool
	}{
		"two years later":  {wait(2 * 365 * 24 * time.Hour), true},
		"near its end":     {wait(selfSignedLifetime - selfSignedRenewal), false},
		"after its end":    {wait(2 * selfSignedLifetime), false},
		"without the copy": {func(o *SelfSignedOptions) error { return os.Remove(o.CertFile) }, true},
		"without the key":  {func(o *SelfSignedOptions) error { return os.Remove(o.KeyFile) }, false},
		"truncated":        {edit(func(raw []byte) []byte { return raw[:len(raw)-60] }), false},
		"with a damaged signature": {edit(func(raw []byte) []byte {
			pair, _ := parseSelfSigned(raw)
			der := pair.cert.Certificate[0]
			der[len(der)-1]++
			return bytes.Replace(raw, pair.public, encodePEM("CERTIFICATE", der), 1)
		}), false},
		"with a new address": {func(o *SelfSignedOptions) error {
			o.Addresses = []net.IP{net.IPv4(10, 0, 0, 2)}
			return nil
		}, false},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				o := selfSignedIn(t.TempDir())
				first := openSelfSigned(t, o)
				if err := c.before(&o); err != nil {
					t.Fatal(err)
				}
				second := openSelfSigned(t, o)
				stays := first.Certificate().Leaf.SerialNumber.Cmp(
					second.Certificate().Leaf.SerialNumber) == 0
				if stays != c.stays {
					t.Errorf("the certificate has stayed: %t, want %t", stays, c.stays)
				}
				checkSaved(t, second, o)
			})
		})
	}
}

// A missing directory stands for a full disk.
func TestSelfSignedWhileWritesFail(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		dir := filepath.Join(t.TempDir(), "data")
		o := selfSignedIn(dir)
		s := openSelfSigned(t, o)
		after := func(step string, err error, stays bool) {
			t.Helper()
			before := s.PEM()
			if failed := s.Maintain(); err != nil || failed != nil || stays != (s.PEM() == before) {
				t.Fatalf("%s: %v, %v; the certificate should stay: %t", step, err, failed, stays)
			}
		}
		after("writes work again", os.Mkdir(dir, 0o700), true)
		checkSaved(t, s, o)
		time.Sleep(selfSignedLifetime - selfSignedRenewal)
		after("a renewal cannot be saved", os.RemoveAll(dir), true)
		time.Sleep(selfSignedRenewal)
		after("it has expired", nil, false)
		time.Sleep(selfSignedLifetime - selfSignedRenewal)
		after("a renewal can be saved", os.Mkdir(dir, 0o700), false)
		checkSaved(t, s, o)
	})
}
