package itest

import (
	"cmp"
	"context"
	"fmt"
	"net"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"github.com/underlay/underlay/test/testkit"
)

// shippedNginx runs deploy/nginx/underlay.conf. Only its addresses and paths are replaced.
type shippedNginx struct {
	peers       []*Peer
	certificate string // file with the key and the certificate; empty: plain HTTP
	dir         string // for nginx's files and logs; empty: a new one
	host        nginxHost
}

// nginxHost is the place where nginx runs. The zero value is the test's own network namespace.
type nginxHost struct {
	enter []string // the command that runs another one there
	dial  func(ctx context.Context, network, address string) (net.Conn, error)
}

func shippedNginxFile(t testing.TB) string {
	return string(testkit.ReadFile(t, filepath.Join(root(), "deploy/nginx/underlay.conf")))
}

// nginxBefore starts the shipped nginx in front of peers.
func nginxBefore(t testing.TB, peers ...*Peer) *Peer {
	t.Helper()
	return shippedNginx{peers: peers}.start(t)
}

// start runs nginx until the test ends. The result is used like a peer.
func (n shippedNginx) start(t testing.TB) *Peer {
	t.Helper()
	if n.dir == "" {
		n.dir = t.TempDir()
	}
	base := portsFor(t, 1)
	ports := map[string]int{"443": base + 80, "9095": base + 95, "9098": base + 98}
	var config strings.Builder
	for line := range strings.Lines(shippedNginxFile(t)) {
		config.WriteString(n.adapt(line, ports))
	}
	n.host.start(t, n.dir, localAddr(ports["9098"]), config.String())
	url := func(port string) string {
		if n.certificate != "" {
			return "https://" + localAddr(ports[port])
		}
		return localURL(ports[port])
	}
	front := &Peer{Name: "nginx", Gateway: url("443"), API: url("9095"), REST: url("9095"),
		S3: url("9098"), dial: n.host.dial}
	front.http = front.newClient()
	return front
}

// adapt returns the replacement for a line of the file. ports has the replacements of nginx's own.
func (n shippedNginx) adapt(line string, ports map[string]int) string {
	words := append(strings.Fields(line), "", "")
	switch name, value := words[0], strings.TrimSuffix(words[1], ";"); {
	case name == "server" && strings.HasPrefix(value, "10.0.0.1:"):
		return n.servers(line, value)
	case name == "server" && value != "{", name == "listen" && ports[value] == 0:
		return "" // the other peers, and IPv6
	case name == "listen" && n.certificate == "":
		return fmt.Sprintf("listen %s default_server;\n", localAddr(ports[value]))
	case name == "listen":
		return strings.Replace(line, value, localAddr(ports[value]), 1)
	case ports[name] != 0:
		return strings.Replace(line, name, strconv.Itoa(ports[name]), 1)
	case strings.HasPrefix(name, "ssl_certificate") && n.certificate == "":
		return ""
	case strings.HasPrefix(name, "ssl_certificate"):
		return strings.Replace(line, value, n.certificate, 1)
	}
	return strings.Replace(line, "/var/log/nginx", n.dir, 1)
}

// servers repeats the line of the example address for each peer.
func (n shippedNginx) servers(line, example string) (lines string) {
	for _, p := range n.peers {
		// An upstream needs a server, even if a peer has no such listener.
		url := cmp.Or(map[string]string{"10.0.0.1:8080": p.Gateway, "10.0.0.1:9098": p.S3}[example], p.API)
		lines += strings.ReplaceAll(line, example, strings.TrimPrefix(url, "http://"))
	}
	return lines
}
