package itest

import (
	"context"
	"fmt"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/underlay/underlay/test/testkit"
)

// balancerConfig returns the configuration of an nginx that listens at an address and sends each
// request to the next server, which need not be a peer. Like the load balancers of clouds it keeps
// connections, drops trailers, and retries nothing.
func balancerConfig(listen string, urls []string) string {
	var servers strings.Builder
	for _, url := range urls {
		fmt.Fprintf(&servers, "server %s max_fails=0;\n", strings.TrimPrefix(url, "http://"))
	}
	return `upstream peers {
` + servers.String() + `keepalive 64;
}
server {
	listen ` + listen + `;
	client_max_body_size 0;
	proxy_http_version 1.1;
	proxy_set_header Host $http_host;
	proxy_set_header X-Forwarded-For $proxy_add_x_forwarded_for;
	proxy_set_header Connection "";
	proxy_request_buffering off;
	proxy_buffering off;
	proxy_read_timeout 1h;
	proxy_next_upstream off;
	location / { proxy_pass http://peers; }
}
`
}

// Balance starts nginx with deploy/nginx/underlay.conf in front of all peers until the test ends.
// It sends requests to the ready peers in turn, and is used like a peer. Without nginx the test is
// skipped, except in CI.
func (c *Cluster) Balance() *Peer {
	c.t.Helper()
	var services []string // the file has no port for the pinning service's own listener
	for _, p := range c.Peers {
		services = append(services, p.PSA)
	}
	front := nginxBefore(c.t, c.Peers...)
	front.Name, front.PSA = "the balancer", StartBalancer(c.t, services)
	return front
}

// StartBalancer starts a load balancer in front of the servers at the URLs until the test ends, and
// returns its URL. Without nginx the test is skipped, except in CI.
func StartBalancer(t testing.TB, urls []string) string {
	t.Helper()
	listen := freeAddress(t)
	startNginx(t, t.TempDir(), listen, balancerConfig(listen, urls))
	return "http://" + listen
}

// checkedBalancer is a load balancer with health checks: it sends requests only to ready servers.
// nginx has no such checks, so the test makes them and changes nginx's list of servers.
type checkedBalancer struct {
	URL string

	t       testing.TB
	dir     string // nginx's directory
	pid     int
	servers []string // URLs
	check   string   // path
}

// startChecked starts a load balancer in front of the servers at the URLs until the test ends. It
// checks the given path of each server at the given interval.
func startChecked(t testing.TB, urls []string, path string, every time.Duration) *checkedBalancer {
	t.Helper()
	listen := freeAddress(t)
	b := &checkedBalancer{URL: "http://" + listen, t: t, dir: t.TempDir(), servers: urls, check: path}
	b.pid = startNginx(t, b.dir, listen, balancerConfig(listen, urls))
	ctx, cancel := context.WithCancel(context.Background())
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		b.watch(ctx, listen, every)
	}()
	t.Cleanup(func() {
		cancel()
		<-ended
	})
	return b
}

// watch configures nginx with the ready servers whenever they change.
func (b *checkedBalancer) watch(ctx context.Context, listen string, every time.Duration) {
	client := &http.Client{Timeout: every}
	defer client.CloseIdleConnections()
	tick := time.NewTicker(every)
	defer tick.Stop()
	known := b.servers
	for {
		var ready []string
		for _, server := range b.servers {
			if isReady(ctx, client, server+b.check) {
				ready = append(ready, server)
			}
		}
		if len(ready) > 0 && !slices.Equal(ready, known) && ctx.Err() == nil {
			known = ready
			err := writeNginxConfig(b.dir, balancerConfig(listen, ready))
			if err == nil {
				err = syscall.Kill(b.pid, syscall.SIGHUP)
			}
			if err != nil {
				b.t.Errorf("reload nginx: %v", err)
			}
		}
		select {
		case <-tick.C:
		case <-ctx.Done():
			return
		}
	}
}

func isReady(ctx context.Context, client *http.Client, url string) bool {
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, url, nil)
	if err != nil {
		return false
	}
	resp, err := client.Do(req)
	if err != nil {
		return false
	}
	return resp.Body.Close() == nil && resp.StatusCode < 300
}

// startNginx starts an nginx until the test ends, waits until it listens, and returns its process
// ID. config is the content of its http block. Without nginx the test is skipped, except in CI.
func startNginx(t testing.TB, dir, listen, config string) (pid int) {
	t.Helper()
	return nginxHost{}.start(t, dir, listen, config)
}

// start is startNginx on the host.
func (h nginxHost) start(t testing.TB, dir, listen, config string) (pid int) {
	t.Helper()
	nginx := testkit.Program(t, "nginx", "nginx-light")
	if err := writeNginxConfig(dir, config); err != nil {
		t.Fatal(err)
	}
	log, err := os.Create(filepath.Join(dir, "output.log"))
	if err != nil {
		t.Fatal(err)
	}
	defer log.Close()
	words := append(slices.Clone(h.enter), nginx, "-e", filepath.Join(dir, "error.log"), "-p", dir,
		"-c", filepath.Join(dir, "nginx.conf"))
	cmd := exec.Command(words[0], words[1:]...)
	cmd.Stdout, cmd.Stderr = log, log
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		_ = cmd.Process.Signal(syscall.SIGTERM) // fails if it has ended
		_ = cmd.Wait()
		if t.Failed() {
			for _, name := range []string{"output.log", "error.log", "underlay.log"} {
				raw, _ := os.ReadFile(filepath.Join(dir, name))
				t.Logf("nginx %s:\n%s", name, raw[max(0, len(raw)-6000):])
			}
		}
	})
	if h.dial == nil {
		h.dial = new(net.Dialer).DialContext
	}
	Eventually(t, 10*time.Second, func() error {
		conn, err := h.dial(t.Context(), "tcp", listen)
		if err != nil {
			return err
		}
		return conn.Close()
	})
	return cmd.Process.Pid
}

// writeNginxConfig writes nginx.conf, with all temporary files in dir.
func writeNginxConfig(dir, http string) error {
	text := strings.ReplaceAll(`daemon off;
worker_processes 1;
error_log DIR/error.log;
pid DIR/nginx.pid;
events { worker_connections 4096; }
http {
access_log off;
client_body_temp_path DIR/body;
proxy_temp_path DIR/proxy;
fastcgi_temp_path DIR/fastcgi;
uwsgi_temp_path DIR/uwsgi;
scgi_temp_path DIR/scgi;
`, "DIR", dir) + http + "}\n"
	if os.Geteuid() == 0 { // the default user of the workers cannot enter the test's directories
		text = "user root;\n" + text
	}
	return os.WriteFile(filepath.Join(dir, "nginx.conf"), []byte(text), 0o600)
}
