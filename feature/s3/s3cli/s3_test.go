package s3cli

import (
	"net"
	"strings"
	"testing"

	"github.com/underlay/underlay/cli"
	"github.com/underlay/underlay/client"
	"github.com/underlay/underlay/test/testkit"
)

func TestEndpoint(t *testing.T) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	testkit.Must(t, err)
	defer l.Close()
	_, port, _ := net.SplitHostPort(l.Addr().String())
	for _, c := range []struct {
		api, listener, want string
		note                bool
		container           string
	}{
		{"http://localhost", "0.0.0.0", "http://127.0.0.1", false, ""}, // the address of the SSH session
		{"http://localhost", "0.0.0.0", "http://localhost", false, "oci"},
		{"https://localhost", "0.0.0.0", "https://localhost", false, ""},
		{"http://localhost", "s3.example", "http://s3.example", false, ""},
		{"http://peer.example", "[::]", "http://peer.example", false, ""},
		{"http://peer.example", "127.0.0.1", "http://127.0.0.1", true, ""},
	} {
		peer, err := client.New(client.Options{URL: c.api})
		testkit.Must(t, err)
		env := map[string]string{"SSH_CONNECTION": "192.0.2.1 4711 127.0.0.1 22", "container": c.container}
		var notes strings.Builder
		s := cli.NewSession(cli.Environment{Stderr: &notes,
			Lookup: func(name string) (string, bool) { return env[name], true }}, peer)
		got := endpointFor(s, "http://"+c.listener+":"+port)
		if got != c.want+":"+port || (notes.Len() > 0) != c.note {
			t.Errorf("%+v: got %q and the note %q", c, got, &notes)
		}
	}
}
