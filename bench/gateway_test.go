package bench

import (
	"bytes"
	"fmt"
	"net"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/underlay/underlay/test/itest"
	"github.com/underlay/underlay/test/stock"
	"github.com/underlay/underlay/test/testkit"
)

const bareServerPackage = "github.com/underlay/underlay/bench/bareserver"

// workVariable limits BenchmarkGateway to the kinds of work with this prefix. For BenchmarkSize it
// is a list, and so it is for BenchmarkInternet. For BenchmarkEveryday it is a pattern.
const workVariable = "BENCH_WORK"

// gatewayRunTime is the length of a measurement.
const gatewayRunTime = 1500 * time.Millisecond

// webServer is one of the compared servers.
type webServer struct {
	name     string
	address  string                 // host:port
	requests map[string][]fetchSpec // by gatewayCell.file
	pids     func() []int
}

// gatewayCell is a kind of work.
type gatewayCell struct {
	what        string
	file        string
	rangeOf     int // see fetching
	connections int
	unit        string // of the printed figure
}

func gatewayCells() (cells []gatewayCell) {
	for _, connections := range []int{1, 16} {
		cells = append(cells,
			gatewayCell{"4 KiB", "4KiB", 0, connections, "req/s"},
			gatewayCell{"1 MiB", "1MiB", 0, connections, "MiB/s"},
			gatewayCell{"100 MiB", "100MiB", 0, connections, "MiB/s"},
			gatewayCell{"64 KiB ranges in 100 MiB", "100MiB", 64 << 10, connections, "req/s"})
	}
	return cells
}

// BenchmarkGateway compares the gateway with a bare net/http server that has the files in memory,
// with nginx, and with a plain kubo. All caches are warm.
func BenchmarkGateway(b *testing.B) {
	for range b.N {
		compareServers(b, "Gateways", startWebServers(b, gatewayFiles()), gatewayCells())
	}
	b.ReportMetric(0, "ns/op") // hides a meaningless figure
}

// BenchmarkGatewayLimits compares the defaults with a gateway that serves only pins, and has an
// allowance that no measurement spends.
func BenchmarkGatewayLimits(b *testing.B) {
	const limits = "gateway: {without_key: pins}\ntraffic: {monthly: 1000TB}\n"
	for range b.N {
		files := gatewayFiles()
		compareServers(b, "Only pins, with an allowance", []webServer{
			startGateway(b, "defaults", "{}", files), startGateway(b, "limited", limits, files),
		}, gatewayCells())
	}
	b.ReportMetric(0, "ns/op")
}

func gatewayFiles() map[string][]byte {
	return map[string][]byte{"4KiB": testkit.RandomBytes(4 << 10),
		"1MiB": testkit.RandomBytes(1 << 20), "100MiB": testkit.RandomBytes(100 << 20)}
}

// gatewayFigures are the figures of a measurement.
type gatewayFigures struct {
	requests  float64       // per second
	mebibytes float64       // per second
	cpu       time.Duration // the server's processor time for a request
}

func measureGateway(b *testing.B, s webServer, c gatewayCell) gatewayFigures {
	b.Helper()
	all := slices.Clone(s.requests[c.file])
	for i := range all {
		all[i].rangeOf = c.rangeOf
	}
	pids := s.pids()
	fetch(b, s.address, c.connections, all, gatewayRunTime/10) // warms caches and buffers
	before := cpuTime(b, pids)
	r := fetch(b, s.address, c.connections, all, gatewayRunTime)
	return gatewayFigures{
		requests:  r.perSecond(),
		mebibytes: float64(r.bytes) / (1 << 20) / r.took.Seconds(),
		cpu:       (cpuTime(b, pids) - before) / time.Duration(r.requests),
	}
}

// startWebServers starts all servers with the same files.
func startWebServers(b *testing.B, files map[string][]byte) []webServer {
	b.Helper()
	dir := b.TempDir()
	plain := make(map[string]string)
	for name, content := range files {
		plain[name] = "/" + name
		if err := os.WriteFile(filepath.Join(dir, name), content, 0o644); err != nil {
			b.Fatal(err)
		}
	}
	plainKubo := startPlainKubo(b)
	servers := []webServer{
		startBareServer(b, dir),
		startNginx(b, dir, false),
		{name: "kubo", address: hostPort(b, plainKubo.hosts[0].gateway),
			pids: func() []int { return plainKubo.hosts[0].pids }},
	}
	for i, paths := range []map[string]string{plain, plain, plainKubo.addAll(b, files)} {
		servers[i].setFiles(paths, files)
	}
	return append(servers, startGateway(b, "underlay", "{}", files))
}

// startGateway starts one peer with settings in YAML, and adds the files.
func startGateway(b *testing.B, name, settings string, files map[string][]byte) webServer {
	b.Helper()
	file := filepath.Join(b.TempDir(), "settings.yaml")
	testkit.WriteFile(b, file, settings)
	peer := itest.Start(b, "--peers", "1", "--config", file).Peers[0]
	ours := &side{name: name, client: newClient(), hosts: []*host{{rpc: peer.API}}}
	s := gatewayOf(b, name, peer)
	s.setFiles(ours.addAll(b, files), files)
	return s
}

// setFiles sets the server's requests, given the paths and the content of the files by name.
func (s *webServer) setFiles(paths map[string]string, files map[string][]byte) {
	s.requests = make(map[string][]fetchSpec)
	for name, path := range paths {
		s.requests[name] = []fetchSpec{{host: s.address, path: path, content: files[name]}}
	}
}

func gatewayOf(b *testing.B, name string, peer *itest.Peer) webServer {
	b.Helper()
	return webServer{name: name, address: hostPort(b, peer.Gateway),
		pids: func() []int { return []int{peer.PID} }}
}

// addAll adds the files and returns their paths on a gateway.
func (s *side) addAll(b *testing.B, files map[string][]byte) map[string]string {
	b.Helper()
	paths := make(map[string]string)
	for name, content := range files {
		cid, err := s.add(s.hosts[0].rpc, bytes.NewReader(content), "cid-version=1")
		if err != nil {
			b.Fatalf("%s: add %s: %v", s.name, name, err)
		}
		paths[name] = "/ipfs/" + cid
	}
	return paths
}

func startBareServer(b *testing.B, dir string) webServer {
	b.Helper()
	address := testkit.FreeAddr(b)
	p := stock.Start(b, filepath.Join(b.TempDir(), "log"), nil, itest.Program(b, bareServerPackage),
		address, dir)
	p.StopAfter(b)
	awaitServer(b, address, p)
	return webServer{name: "bare", address: address, pids: func() []int { return []int{p.PID()} }}
}

// fileServerConfig has the defaults of Debian's nginx, except tcp_nopush. With that, some answers
// on loopback wait for a delayed acknowledgement.
const fileServerConfig = `daemon off;
user root;
worker_processes auto;
error_log %[1]s/error.log;
pid %[1]s/nginx.pid;
events { worker_connections 768; }
http {
	sendfile on;
	access_log off;
	keepalive_requests 1000000;
	client_body_temp_path %[1]s/body;
	proxy_temp_path %[1]s/proxy;
	fastcgi_temp_path %[1]s/fastcgi;
	uwsgi_temp_path %[1]s/uwsgi;
	scgi_temp_path %[1]s/scgi;
	server { listen %[2]s; root %[3]s; %[4]s }
}
`

// startNginx starts nginx, or skips the benchmark if it is not installed.
func startNginx(b *testing.B, files string, precompressed bool) webServer {
	b.Helper()
	nginx, err := exec.LookPath("nginx")
	if err != nil {
		b.Skip("needs nginx (Debian: apt-get install nginx-light)")
	}
	dir, address := b.TempDir(), testkit.FreeAddr(b)
	conf := filepath.Join(dir, "nginx.conf")
	var more string
	if precompressed {
		more = "gzip_static on; gzip_vary on;"
	}
	testkit.WriteFile(b, conf, fmt.Appendf(nil, fileServerConfig, dir, address, files, more))
	p := stock.Start(b, filepath.Join(dir, "log"), nil, nginx, "-e", filepath.Join(dir, "error.log"),
		"-p", dir, "-c", conf)
	p.StopAfter(b)
	awaitServer(b, address, p)
	return webServer{name: "nginx", address: address, pids: func() []int {
		return append(children(b, p.PID()), p.PID())
	}}
}

func awaitServer(b *testing.B, address string, p *stock.Process) {
	b.Helper()
	itest.Eventually(b, time.Minute, func() error {
		if err := p.Check(); err != nil {
			b.Fatal(err)
		}
		conn, err := net.Dial("tcp", address)
		if err != nil {
			return err
		}
		return conn.Close()
	})
}

// children returns the child processes of a process.
func children(b *testing.B, pid int) (pids []int) {
	b.Helper()
	raw := testkit.ReadFile(b, fmt.Sprintf("/proc/%[1]d/task/%[1]d/children", pid))
	for field := range strings.FieldsSeq(string(raw)) {
		child, err := strconv.Atoi(field)
		if err != nil {
			b.Fatal(err)
		}
		pids = append(pids, child)
	}
	return pids
}

func hostPort(b *testing.B, raw string) string {
	b.Helper()
	u, err := url.Parse(raw)
	if err != nil || u.Host == "" {
		b.Fatalf("%q is not a URL: %v", raw, err)
	}
	return u.Host
}
