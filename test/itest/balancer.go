package itest

import (
	"context"
	"fmt"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/underlay/underlay/test/testkit"
)

// manualNginxLines returns the directives that the manual gives for a load balancer.
func manualNginxLines(t testing.TB) string {
	t.Helper()
	const page, heading = "docs/operate/install.md", "\n## Behind a load balancer\n"
	raw := testkit.ReadFile(t, filepath.Join(root(), page))
	_, section, _ := strings.Cut(string(raw), heading)
	section, _, _ = strings.Cut(section, "\n## ")
	lines := regexp.MustCompile(`(?m)^    \w+ .*;$`).FindAllString(section, -1)
	if len(lines) == 0 {
		t.Fatalf("%s has no lines for nginx below %q", page, heading)
	}
	return strings.Join(lines, "\n")
}

// balancerConfig returns the configuration of an nginx that listens at an address and sends each
// request to the next server. lines are the directives of its server block. Like the load balancers
// of clouds it keeps connections, and drops trailers.
func balancerConfig(lines, listen string, urls []string) string {
	var servers strings.Builder
	for _, url := range urls {
		fmt.Fprintf(&servers, "server %s max_fails=0;\n", strings.TrimPrefix(url, "http://"))
	}
	return `upstream peers {
` + servers.String() + `keepalive 64;
}
server {
	listen ` + listen + `;
	` + lines + `
	proxy_set_header Connection "";
	location / { proxy_pass http://peers; }
}
`
}

// Balance starts a load balancer in front of all peers until the test ends. It sends requests to
// the peers in turn, and is used like a peer. Without nginx the test is skipped, except in CI.
func (c *Cluster) Balance() *Peer {
	c.t.Helper()
	var apis, gateways, psas []string
	for _, p := range c.Peers {
		apis, gateways, psas = append(apis, p.API), append(gateways, p.Gateway), append(psas, p.PSA)
	}
	api := StartBalancer(c.t, apis)
	return &Peer{Name: "the balancer", API: api, REST: api, Gateway: StartBalancer(c.t, gateways),
		PSA: StartBalancer(c.t, psas), http: newClient()}
}

// StartBalancer starts a load balancer in front of the servers at the URLs until the test ends, and
// returns its URL. Without nginx the test is skipped, except in CI.
func StartBalancer(t testing.TB, urls []string) string {
	t.Helper()
	listen := freeAddress(t)
	startNginx(t, t.TempDir(), listen, balancerConfig(manualNginxLines(t), listen, urls))
	return "http://" + listen
}

// checkedBalancer is a load balancer with health checks: it sends requests only to ready servers.
// nginx has no such checks, so the test makes them and changes nginx's list of servers.
type checkedBalancer struct {
	URL string

	t       testing.TB
	dir     string // nginx's directory
	lines   string // for balancerConfig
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
	b.lines = manualNginxLines(t)
	b.pid = startNginx(t, b.dir, listen, balancerConfig(b.lines, listen, urls))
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
			err := writeNginxConfig(b.dir, balancerConfig(b.lines, listen, ready))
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
	nginx := testkit.Program(t, "nginx", "nginx-light")
	if err := writeNginxConfig(dir, config); err != nil {
		t.Fatal(err)
	}
	log, err := os.Create(filepath.Join(dir, "output.log"))
	if err != nil {
		t.Fatal(err)
	}
	defer log.Close()
	cmd := exec.Command(nginx, "-e", filepath.Join(dir, "error.log"), "-p", dir, "-c",
		filepath.Join(dir, "nginx.conf"))
	cmd.Stdout, cmd.Stderr = log, log
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		_ = cmd.Process.Signal(syscall.SIGTERM) // fails if it has ended
		_ = cmd.Wait()
		if t.Failed() {
			for _, name := range []string{"output.log", "error.log"} {
				raw, _ := os.ReadFile(filepath.Join(dir, name))
				t.Logf("nginx %s:\n%s", name, raw)
			}
		}
	})
	Eventually(t, 10*time.Second, func() error {
		conn, err := net.Dial("tcp", listen)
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
