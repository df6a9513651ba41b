package bench

import (
	"bytes"
	"compress/gzip"
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/test/docs"
	"github.com/underlay/underlay/test/itest"
	"github.com/underlay/underlay/test/stock"
	"github.com/underlay/underlay/test/testkit"
)

const (
	siteLabel  = "manual"
	siteDomain = "manual.example.test"
	sitePage   = "/docs/start/"
)

func websiteCells() []gatewayCell {
	return []gatewayCell{
		{"page", "page", 0, 1, "req/s"},
		{"page", "page", 0, 16, "req/s"},
		{"page with its styles and scripts", "all", 0, 16, "req/s"},
	}
}

// BenchmarkGatewayWebsite serves this project's manual, as MkDocs builds it, through a follower of
// three peers. It compares a domain with the CID, and compressed responses with nginx and Caddy.
// All servers send the same .gz files, because Debian's nginx has no Brotli.
func BenchmarkGatewayWebsite(b *testing.B) {
	for range b.N {
		site := buildManual(b)
		follower := itest.Start(b).Follower()
		root := site.publish(b, follower)
		ours := func(name, host, prefix string) webServer {
			return site.servedBy(gatewayOf(b, name, follower), host, prefix, site.plain, "")
		}
		address := hostPort(b, follower.Gateway)
		compareServers(b, "A website by CID and by name, uncompressed", []webServer{
			ours("CID", address, "/ipfs/"+root), ours("path", address, "/ipns/"+siteLabel),
			ours("subdomain", siteLabel+".ipns.localhost", ""), ours("domain", siteDomain, ""),
		}, websiteCells())
		servers := []webServer{startNginx(b, site.dir, true), startCaddy(b, site.dir),
			gatewayOf(b, "underlay", follower)}
		for i, s := range servers {
			servers[i] = site.servedBy(s, siteDomain, "", site.zipped, "Accept-Encoding: gzip\r\n")
		}
		compareServers(b, "A website by its domain, compressed", servers, websiteCells())
	}
	b.ReportMetric(0, "ns/op") // hides a meaningless figure
}

// builtSite is a website in a directory.
type builtSite struct {
	dir           string
	paths         []string          // of one page, and of its styles and scripts
	plain, zipped map[string][]byte // by path
}

// buildManual builds the website, or skips the benchmark if MkDocs is not installed.
func buildManual(b *testing.B) builtSite {
	b.Helper()
	s := builtSite{dir: docs.BuildSite(b, ".."), plain: make(map[string][]byte),
		zipped: make(map[string][]byte)}
	s.add(b, sitePage)
	assets := regexp.MustCompile(`(?:href|src)="(\.\./[^"]+\.(?:css|js))"`)
	for _, found := range assets.FindAllSubmatch(s.plain[sitePage], -1) {
		s.add(b, path.Join(sitePage, string(found[1])))
	}
	return s
}

// add reads the file at a path, and writes its compressed copy.
func (s *builtSite) add(b *testing.B, at string) {
	b.Helper()
	file := filepath.Join(s.dir, at)
	if strings.HasSuffix(at, "/") {
		file = filepath.Join(file, "index.html")
	}
	content := testkit.ReadFile(b, file)
	var zipped bytes.Buffer
	w := gzip.NewWriter(&zipped)
	_, _ = w.Write(content) // writes to a buffer cannot fail
	_ = w.Close()
	testkit.Must(b, os.WriteFile(file+".gz", zipped.Bytes(), 0o644))
	s.paths = append(s.paths, at)
	s.plain[at], s.zipped[at] = content, zipped.Bytes()
	fmt.Printf("%s: %d bytes, compressed %d\n", at, len(content), zipped.Len())
}

// publish publishes the website with its domain, and returns its CID.
func (s *builtSite) publish(b *testing.B, p *itest.Peer) string {
	b.Helper()
	run(b, itest.Underlay(b), "--api", p.API, "publish", "--name", siteLabel, s.dir)
	res, err := http.Post(p.REST+"/names/"+siteLabel, "application/json",
		strings.NewReader(`{"hosts": ["`+siteDomain+`"]}`))
	testkit.Must(b, err)
	defer res.Body.Close()
	var n api.Name
	testkit.Must(b, json.NewDecoder(res.Body).Decode(&n))
	if !slices.Contains(n.Hosts, siteDomain) {
		b.Fatalf("set the domain: %s", res.Status)
	}
	return n.Current().Cid
}

// servedBy returns the server with the requests for the website.
func (s *builtSite) servedBy(server webServer, host, prefix string, bodies map[string][]byte,
	header string) webServer {
	var all []fetchSpec
	for _, at := range s.paths {
		all = append(all, fetchSpec{host: host, path: prefix + at, header: header, content: bodies[at]})
	}
	server.requests = map[string][]fetchSpec{"page": all[:1], "all": all}
	return server
}

const caddyConfig = `{
	admin off
	auto_https off
}
http://:%s {
	bind %s
	root * %q
	file_server {
		precompressed gzip
	}
}
`

// startCaddy starts Caddy, or skips the benchmark if it is not installed.
func startCaddy(b *testing.B, files string) webServer {
	b.Helper()
	caddy, err := exec.LookPath("caddy")
	if err != nil {
		b.Skip("needs Caddy (Debian: apt-get install caddy)")
	}
	dir, address := b.TempDir(), testkit.FreeAddr(b)
	host, port, _ := strings.Cut(address, ":")
	conf := filepath.Join(dir, "Caddyfile")
	testkit.WriteFile(b, conf, fmt.Appendf(nil, caddyConfig, port, host, files))
	p := stock.Start(b, filepath.Join(dir, "log"),
		[]string{"XDG_DATA_HOME=" + dir, "XDG_CONFIG_HOME=" + dir}, caddy, "run", "--config", conf)
	p.StopAfter(b)
	awaitServer(b, address, p)
	return webServer{name: "Caddy", address: address, pids: func() []int { return []int{p.PID()} }}
}

func run(b *testing.B, program string, args ...string) {
	b.Helper()
	if out, err := exec.CommandContext(b.Context(), program, args...).CombinedOutput(); err != nil {
		b.Fatalf("%s %q: %v\n%s", program, args, err, out)
	}
}
