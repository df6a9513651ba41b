package gateway

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"io"
	"log/slog"
	"net"
	"net/http"
	"net/netip"
	"strings"
	"testing"
	"time"

	"github.com/ipfs/boxo/exchange/offline"
	"github.com/ipfs/boxo/files"
	"github.com/ipfs/boxo/namesys"
	"github.com/ipfs/boxo/path"
	"github.com/ipfs/go-datastore"
	dssync "github.com/ipfs/go-datastore/sync"
	"github.com/ipfs/kubo/config"
	"github.com/ipfs/kubo/core"
	"github.com/ipfs/kubo/core/coreapi"
	"github.com/ipfs/kubo/core/coreiface/options"
	"github.com/ipfs/kubo/core/node/libp2p"
	"github.com/ipfs/kubo/repo"
	"github.com/prometheus/client_golang/prometheus"

	"github.com/underlay/underlay/gateway/policy"
	"github.com/underlay/underlay/test/proxytest"
	"github.com/underlay/underlay/test/testkit"
)

// newNode opens a real kubo node on an in-memory store. An online one listens on loopback and knows
// no other peer.
func newNode(t testing.TB, online bool, edit func(*config.Config)) *core.IpfsNode {
	t.Helper()
	identity, err := config.CreateIdentity(io.Discard,
		[]options.KeyGenerateOption{options.Key.Type(options.Ed25519Key)})
	if err != nil {
		t.Fatalf("make identity: %v", err)
	}
	cfg := config.Config{Identity: identity}
	cfg.Addresses.Swarm = []string{"/ip4/127.0.0.1/tcp/0"}
	cfg.Swarm.DisableNatPortMap = true
	cfg.AutoTLS.Enabled = config.False
	if edit != nil {
		edit(&cfg)
	}
	build := &core.BuildCfg{Repo: &repo.Mock{C: cfg, D: dssync.MutexWrap(datastore.NewMapDatastore())}}
	if online {
		build.Online = true
		build.Routing = libp2p.NilRouterOption
	}
	node, err := core.NewNode(context.Background(), build)
	if err != nil {
		t.Fatalf("open node: %v", err)
	}
	t.Cleanup(func() {
		if err := node.Close(); err != nil {
			t.Errorf("close node: %v", err)
		}
	})
	return node
}

// add stores a file tree and returns its path.
func add(t testing.TB, node *core.IpfsNode, f files.Node) path.ImmutablePath {
	t.Helper()
	api, err := coreapi.NewCoreAPI(node)
	if err != nil {
		t.Fatalf("open core API: %v", err)
	}
	p, err := api.Unixfs().Add(t.Context(), f, options.Unixfs.CidVersion(1))
	if err != nil {
		t.Fatalf("add content: %v", err)
	}
	return p
}

// running is a serving gateway with its shutdown.
type running struct {
	*Gateway
	url    string
	cancel context.CancelFunc
	done   chan error
}

// noSites has no published names.
type noSites struct{}

func (noSites) At(context.Context, string) (Name, bool, error) { return Name{}, false, nil }
func (noSites) CatchUp(context.Context)                        {}
func (noSites) Revision() (uint64, bool)                       { return 0, true }
func (noSites) IsDirect(context.Context, string) bool          { return false }
func (noSites) Reserves(string) bool                           { return false }
func (noSites) Wrap(next http.Handler) http.Handler            { return next }

// validKey is the gateway key of the tests.
const validKey = "valid-key"

// complete fills the required options that a test has left out.
func complete(o Options) Options {
	o.Observe = func(h http.Handler) http.Handler { return h }
	o.ForBlocks = func(ctx context.Context) context.Context { return ctx }
	if o.WithoutGateways == nil {
		o.WithoutGateways = o.ForBlocks
	}
	if o.WrapNames == nil {
		o.WrapNames = func(n namesys.NameSystem) namesys.NameSystem { return n }
	}
	if o.Sites == nil {
		o.Sites = noSites{}
	}
	if o.Directory == nil {
		o.Directory = directory{}
	}
	if o.Pins == nil {
		o.Pins = &pinList{}
	}
	if o.Key == nil {
		valid := sha256.Sum256([]byte(validKey))
		o.Key = func(hash keyHash) (string, bool) { return "app", hash == valid }
	}
	if o.Removals == nil {
		o.Removals = func() uint64 { return 0 }
	}
	if o.MemberExchange == nil && o.Node != nil {
		o.MemberExchange = offline.Exchange(o.Node.Blocks.Blockstore())
	}
	o.Logger = cmp.Or(o.Logger, slog.New(slog.DiscardHandler))
	o.Policy = cmp.Or(o.Policy, policy.Open(policy.Options{}))
	o.Metrics = cmp.Or[prometheus.Registerer](o.Metrics, prometheus.NewRegistry())
	o.BoxoMetrics = cmp.Or[prometheus.Registerer](o.BoxoMetrics, prometheus.NewRegistry())
	o.ShutdownTimeout = cmp.Or(o.ShutdownTimeout, 5*time.Second)
	l := &o.Limits
	l.MaxReadPause, l.MaxHeaderBytes = cmp.Or(l.MaxReadPause, time.Minute), 16<<10
	l.MaxPathLength, l.MaxPathDepth = cmp.Or(l.MaxPathLength, 8<<10), cmp.Or(l.MaxPathDepth, 256)
	return o
}

// open returns a gateway that is ready to serve. The caller must close it.
func open(t *testing.T, l net.Listener, o Options) *Gateway {
	t.Helper()
	o = complete(o)
	g := New(l, o)
	if err := g.Open(o); err != nil {
		t.Fatal(errors.Join(err, g.Close()))
	}
	return g
}

func start(t *testing.T, o Options) *running {
	t.Helper()
	return startOn(t, proxytest.Listen(t), o)
}

// startOnPipes is start for a test with a virtual clock.
func startOnPipes(t *testing.T, o Options) *testkit.Pipes {
	t.Helper()
	listener := testkit.NewPipes()
	g := startOn(t, listener, o)
	t.Cleanup(func() {
		g.cancel()
		testkit.Must(t, g.ended(t))
	})
	return listener
}

func startOn(t *testing.T, listener net.Listener, o Options) *running {
	t.Helper()
	g := open(t, listener, o)
	ctx, cancel := context.WithCancel(context.Background())
	r := &running{Gateway: g, url: "http://" + g.Addr().String(), cancel: cancel,
		done: make(chan error, 1)}
	go func() { r.done <- g.Serve(ctx) }()
	t.Cleanup(func() {
		cancel()
		if err := g.Close(); err != nil {
			t.Errorf("close gateway: %v", err)
		}
	})
	return r
}

func (r *running) ended(t *testing.T) error {
	t.Helper()
	select {
	case err := <-r.done:
		return err
	case <-time.After(20 * time.Second):
		t.Fatal("Serve does not return")
		return nil
	}
}

// reply is a response with its body read.
type reply struct {
	*http.Response
	body []byte
}

// ask sends one request without following redirects. Header pairs follow the URL; "Host" may be
// among them.
func ask(t *testing.T, method, url string, header ...string) reply {
	t.Helper()
	transport := &http.Transport{}
	defer transport.CloseIdleConnections()
	return askThrough(t, transport, method, url, header...)
}

// askThrough is ask with a transport, which may keep its connection for further requests.
func askThrough(t *testing.T, transport *http.Transport, method, url string,
	header ...string) reply {
	t.Helper()
	req, err := http.NewRequestWithContext(t.Context(), method, url, nil)
	if err != nil {
		t.Fatalf("make request: %v", err)
	}
	for i := 0; i+1 < len(header); i += 2 {
		req.Header.Set(header[i], header[i+1])
		if header[i] == "Host" {
			req.Host = header[i+1]
		}
	}
	res, err := transport.RoundTrip(req)
	if err != nil {
		t.Fatalf("%s %s: %v", method, url, err)
	}
	defer res.Body.Close()
	body, err := io.ReadAll(res.Body)
	if err != nil {
		t.Fatalf("read %s: %v", url, err)
	}
	return reply{res, body}
}

func refused(addr net.Addr) bool {
	c, err := net.DialTimeout("tcp", addr.String(), time.Second)
	if err != nil {
		return !errors.Is(err, context.DeadlineExceeded)
	}
	c.Close()
	return false
}

// site returns a directory tree with a page, a picture, a large file, and a directory without an
// index.
func site() (files.Node, map[string][]byte) {
	png := append([]byte("\x89PNG\r\n\x1a\n"), bytes.Repeat([]byte{0, 1, 2, 3}, 500)...)
	content := map[string][]byte{
		"index.html":      []byte("<html><body>front page</body></html>"),
		"docs/a note.txt": []byte("a note\n"),
		"docs/pixel.png":  png,
		"large.bin":       testkit.Noise(0, 3<<20),
	}
	return files.NewMapDirectory(map[string]files.Node{
		"index.html": files.NewBytesFile(content["index.html"]),
		"large.bin":  files.NewBytesFile(content["large.bin"]),
		"docs": files.NewMapDirectory(map[string]files.Node{
			"a note.txt": files.NewBytesFile(content["docs/a note.txt"]),
			"pixel.png":  files.NewBytesFile(png),
		}),
	}), content
}

// converse sends bytes on one connection and reads one response for each request in them.
func converse(t *testing.T, address, requests string) (answers []reply) {
	t.Helper()
	conn, err := net.Dial("tcp", address)
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	if _, err := io.WriteString(conn, requests); err != nil {
		t.Fatal(err)
	}
	in := bufio.NewReader(conn)
	for request := range strings.SplitSeq(strings.TrimSuffix(requests, "\r\n\r\n"), "\r\n\r\n") {
		method, _, _ := strings.Cut(request, " ")
		resp, err := http.ReadResponse(in, &http.Request{Method: method})
		if err != nil {
			t.Fatal(err)
		}
		if method == http.MethodConnect { // the next response follows
			answers = append(answers, reply{resp, nil})
			continue
		}
		body, err := io.ReadAll(resp.Body)
		resp.Body.Close()
		if err != nil {
			t.Fatal(err)
		}
		answers = append(answers, reply{resp, body})
	}
	return answers
}

// prefixes parses prefixes.
func prefixes(text string) []netip.Prefix { return []netip.Prefix{netip.MustParsePrefix(text)} }
