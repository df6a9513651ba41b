package main

import (
	"crypto/tls"
	"errors"
	"io"
	"log/slog"
	"net"
	"testing"

	"github.com/underlay/underlay/config"
	"github.com/underlay/underlay/feature/sites/domains"
)

func automaticFor(gateway string) *automaticTLS {
	hosts := func() []string { return []string{"other.test", "*.wild.test", "localhost"} }
	return &automaticTLS{hosts: domains.New(domains.Options{
		Settings: domains.Settings{Gateway: gateway, Hosts: hosts}})}
}

func TestCertifiedURL(t *testing.T) {
	for _, c := range []struct{ gateway, listen, want string }{
		{"https://IPFS.test", "0.0.0.0:9098", "https://ipfs.test:9098"},
		{"https://ipfs.test:8443/path", ":9095", "https://ipfs.test:9095"},
		{"https://ipfs.test", "[::]:9095", "https://ipfs.test:9095"},
		{"https://ipfs.test", "127.0.0.1:9098", ""},
		{"https://ipfs.test", "10.0.0.1:9098", ""},
		{"https://ipfs.test", "", ""},
		{"http://0.0.0.0:8080", "0.0.0.0:9098", ""},
	} {
		if got := automaticFor(c.gateway).certifiedURL(c.listen); got != c.want {
			t.Errorf("%+v: got %q", c, got)
		}
	}
}

// A peer that is not open must not show the self-signed certificate in place of a stored one.
func TestHandshakesOfAStartingPeer(t *testing.T) {
	a := automaticFor("https://ipfs.test")
	logger := slog.New(slog.DiscardHandler)
	if err := a.openSelfSigned(t.TempDir(), "one", &listenerSet{}, logger); err != nil {
		t.Fatal(err)
	}
	files, err := certificates(config.API{}, a).Open(logger)
	if err != nil {
		t.Fatal(err)
	}
	for name, want := range map[string]error{"IPFS.test": io.EOF, "other.test": io.EOF,
		"127.0.0.1": nil, "localhost": nil, "a.wild.test": nil, "shop.test": nil} {
		near, far := net.Pipe()
		go func() { _ = tls.Server(far, files.Config()).Handshake() }()
		err := tls.Client(near, &tls.Config{ServerName: name, InsecureSkipVerify: true}).Handshake()
		if !errors.Is(err, want) {
			t.Errorf("%s: got %v, want %v", name, err, want)
		}
		near.Close()
	}
}
