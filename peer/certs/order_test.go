package certs

import (
	"crypto/x509"
	"fmt"
	"net/http"
	"net/http/httptest"
	"testing"
)

// Pebble, with which test/itest orders certificates, states no CAA names.
func TestIssuers(t *testing.T) {
	s := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		fmt.Fprint(w, `{"meta": {"caaIdentities": ["ca.test"]}}`)
	}))
	defer s.Close()
	roots := x509.NewCertPool()
	roots.AddCert(s.Certificate())
	c := Open(Options{Settings: Settings{Directory: s.URL, Roots: roots}})
	defer c.Close()
	if got, err := c.Issuers(t.Context()); fmt.Sprint(got) != "[ca.test]" {
		t.Errorf("issuers %v, %v", got, err)
	}
}
