package main

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"fmt"
	"io"
	"log/slog"
	"math/big"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/underlay/underlay/config"
	"github.com/underlay/underlay/test/itest"
	"github.com/underlay/underlay/test/testkit"
)

const testAdminToken = "0123456789abcdef0123456789abcdef"

// writeCertificate writes a self-signed certificate for 127.0.0.1 and its key. It returns a client
// that trusts the certificate.
func writeCertificate(t *testing.T, cert, key string, serial int64) *http.Client {
	t.Helper()
	private, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	testkit.Must(t, err)
	template := &x509.Certificate{
		SerialNumber: big.NewInt(serial), NotBefore: time.Now().Add(-time.Hour),
		NotAfter:    time.Now().Add(time.Hour),
		IPAddresses: []net.IP{net.IPv4(127, 0, 0, 1)}, IsCA: true, BasicConstraintsValid: true,
	}
	public, err := x509.CreateCertificate(rand.Reader, template, template, private.Public(), private)
	testkit.Must(t, err)
	der, err := x509.MarshalPKCS8PrivateKey(private)
	testkit.Must(t, err)
	for name, block := range map[string]*pem.Block{
		cert: {Type: "CERTIFICATE", Bytes: public}, key: {Type: "PRIVATE KEY", Bytes: der},
	} {
		testkit.Must(t, os.WriteFile(name, pem.EncodeToMemory(block), 0o600))
	}
	parsed, err := x509.ParseCertificate(public)
	testkit.Must(t, err)
	roots := x509.NewCertPool()
	roots.AddCert(parsed)
	return &http.Client{Transport: &http.Transport{ForceAttemptHTTP2: true,
		TLSClientConfig: &tls.Config{RootCAs: roots}}}
}

// With a certificate, the private listeners accept only HTTPS, also with HTTP/2. The gateway stays
// on HTTP. A replaced certificate is used at once.
func TestPrivateListenersWithTLS(t *testing.T) {
	dir := t.TempDir()
	cert, key := filepath.Join(dir, "cert.pem"), filepath.Join(dir, "key.pem")
	client := writeCertificate(t, cert, key, 1)
	conf := serveOne(t, func(c *config.Config) {
		c.API.TLSCert, c.API.TLSKey, c.S3.Listen = cert, key, testkit.FreeAddr(t)
		c.API.AdminToken = testAdminToken
	})
	itest.Eventually(t, time.Minute, func() error {
		return checkHealth(t.Context(), client, "https://"+conf.API.RESTListen)
	})
	for _, addr := range []string{conf.API.Listen, conf.API.RESTListen} {
		req, err := http.NewRequest(http.MethodGet, "https://"+addr+"/id", nil)
		testkit.Must(t, err)
		req.SetBasicAuth("anybody", testAdminToken)
		resp, err := client.Do(req)
		testkit.Must(t, err)
		resp.Body.Close()
		if resp.StatusCode != http.StatusOK || resp.ProtoMajor != 2 {
			t.Errorf("%s: %s, %s", addr, resp.Status, resp.Proto)
		}
		clear, err := http.Get("http://" + addr + "/health")
		testkit.Must(t, err)
		clear.Body.Close()
		if clear.StatusCode != http.StatusBadRequest {
			t.Errorf("%s in the clear: %s", addr, clear.Status)
		}
	}
	if status, err := uploadForm(client, "https://"+conf.API.Listen,
		strings.Repeat("content ", 1<<18)); err != nil || status != http.StatusOK {
		t.Errorf("an upload over HTTP/2: %d, %v", status, err)
	}
	for url, want := range map[string]int{
		"http://" + conf.Gateway.Listen + "/healthz": http.StatusOK,
		"https://" + conf.S3.Listen + "/no-bucket":   http.StatusNotFound,
	} {
		resp, err := client.Get(url)
		testkit.Must(t, err)
		if resp.Body.Close(); resp.StatusCode != want {
			t.Errorf("%s: %s, want %d", url, resp.Status, want)
		}
	}
	client.CloseIdleConnections()
	client = writeCertificate(t, cert, key, 2)
	itest.Eventually(t, 20*time.Second, func() error {
		return checkHealth(t.Context(), client, "https://"+conf.API.Listen)
	})
	client.CloseIdleConnections()
}

// uploadForm adds a file of unknown length, and reads the whole answer.
func uploadForm(client *http.Client, api, content string) (status int, err error) {
	const boundary = "boundary"
	body := io.MultiReader(
		strings.NewReader("--"+boundary+"\r\nContent-Disposition: form-data; name=\"file\"; "+
			"filename=\"f\"\r\n\r\n"),
		strings.NewReader(content), strings.NewReader("\r\n--"+boundary+"--\r\n"))
	req, err := http.NewRequest(http.MethodPost, api+"/api/v0/add?progress=true", body)
	if err != nil {
		return 0, err
	}
	req.SetBasicAuth("anybody", testAdminToken)
	req.Header.Set("Content-Type", "multipart/form-data; boundary="+boundary)
	resp, err := client.Do(req)
	if err != nil {
		return 0, err
	}
	defer resp.Body.Close()
	answer, err := io.ReadAll(resp.Body)
	if err == nil && !strings.Contains(string(answer), `"Hash"`) {
		err = fmt.Errorf("answer %s, trailer %v", answer, resp.Trailer)
	}
	return resp.StatusCode, err
}

// A peer that other hosts can reach starts only with an admin token, another credential or a
// trusted network.
func TestExposedListeners(t *testing.T) {
	dir := t.TempDir()
	exposed := func(c *config.Config) {
		c.DataDir = dir
		c.API.RESTListen = strings.Replace(c.API.RESTListen, "127.0.0.1", "0.0.0.0", 1)
	}
	run := func(edit func(*config.Config), token string, want int) {
		t.Helper()
		t.Run("", func(t *testing.T) {
			conf := serveOne(t, func(c *config.Config) { exposed(c); edit(c) })
			_, port, _ := net.SplitHostPort(conf.API.RESTListen)
			rest := "http://127.0.0.1:" + port
			itest.Eventually(t, time.Minute, func() error {
				return checkHealth(t.Context(), http.DefaultClient, rest)
			})
			answers := map[string]int{token: http.StatusCreated}
			answers[""] = want
			for credential, want := range answers {
				req, err := http.NewRequest(http.MethodPost, rest+"/access/users",
					strings.NewReader(`{"name": "u`+port+`", "password": "correct horse", "scopes": ["admin"]}`))
				testkit.Must(t, err)
				if credential != "" {
					req.Header.Set("Authorization", "Bearer "+credential)
				}
				resp, err := http.DefaultClient.Do(req)
				testkit.Must(t, err)
				resp.Body.Close()
				if resp.StatusCode != want {
					t.Errorf("credential %q: %s, want %d", credential, resp.Status, want)
				}
			}
		})
	}
	refused := func() {
		t.Helper()
		conf := threeConfigs(t)[0]
		exposed(&conf)
		err := serve(t.Context(), conf, slog.New(slog.DiscardHandler), environment{fatal: failAt(t)})
		if err == nil || !strings.Contains(err.Error(), "api.rest_listen") {
			t.Errorf("exposed and open: %v", err)
		}
	}
	refused()
	run(func(c *config.Config) {
		c.API.AdminToken = testAdminToken
	}, testAdminToken, http.StatusUnauthorized)
	run(func(*config.Config) {}, "", http.StatusUnauthorized) // the cluster has a user now
}
