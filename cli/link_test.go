package cli

import (
	"net"
	"strings"
	"testing"

	"github.com/underlay/underlay/client"
)

func TestLinks(t *testing.T) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	_, port, _ := net.SplitHostPort(l.Addr().String())
	for _, c := range []struct{ api, gateway, want, note, container string }{
		{"localhost", "0.0.0.0:" + port, "http://127.0.0.1:" + port, "", ""}, // the session's address
		{"localhost", "0.0.0.0:" + port, "http://localhost:" + port, "gateway.public_url", "oci"},
		{"localhost", "127.0.0.1:80", "http://127.0.0.1:80", "ssh -L 80:127.0.0.1:80", ""},
		{"localhost", "gw.example/", "http://gw.example", "", ""},
		{"localhost", "gw.example/", "http://gw.example", "", "oci"},
		{"peer.example", "[::]:80", "http://peer.example:80", "", ""},
		{"peer.example", "[::]:80", "http://peer.example:80", "", "oci"},
		{"peer.example", "127.0.0.1:80", "", "", ""},
	} {
		env := map[string]string{"SSH_CONNECTION": "192.0.2.1 4711 127.0.0.1 22", "container": c.container}
		var notes strings.Builder
		s := &Session{Progress: &Progress{}, links: map[string]string{}, Environment: Environment{
			Stderr: &notes,
			Lookup: func(name string) (string, bool) { return env[name], true }}}
		if s.API, err = client.New(client.Options{URL: "http://" + c.api}); err != nil {
			t.Fatal(err)
		}
		got := s.linkTo("http://" + c.gateway)
		if got != c.want || !strings.Contains(notes.String(), c.note) || c.note == "" && notes.Len() > 0 {
			t.Errorf("%+v: got %q and the note %q", c, got, notes.String())
		}
	}
}
