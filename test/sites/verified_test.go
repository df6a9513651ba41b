package sites

import (
	"crypto/sha256"
	"crypto/tls"
	"encoding/json"
	"fmt"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/chromedp/chromedp"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/test/browser"
	"github.com/underlay/underlay/test/itest"
	"github.com/underlay/underlay/test/testkit"
)

// The release of @helia/verified-fetch that the manual names, and the SHA-256 of its bundle.
const (
	verifiedFetchVersion = "8.0.4"
	verifiedFetchSum     = "2affc26b95c63e76d4e2a7ebea354bafa5887ae56b03685b69bf2dfce0ffa843"
)

// The manual's example loads a website by its IPNS name, from another origin, and the browser
// contacts nothing but the cluster.
func TestVerifiedFetch(t *testing.T) {
	example := testkit.ReadFile(t, "../../docs/clients/verified-fetch.html")
	dir := testkit.TempTree(t, map[string]string{
		"underlay.yaml": "gateway: {public_url: 'https://ipfs.example.org', " +
			"sites_domain: sites.example.org}",
		"viewer/index.html":   string(example),
		"viewer/index.min.js": verifiedFetchBundle(t),
		"shop/index.html":     `<link rel="stylesheet" href="/css/a.css"><h1>Shop</h1><img src="a.svg">`,
		"shop/css/a.css":      "h1 { color: darkgreen }",
		"shop/a.svg":          `<svg xmlns="http://www.w3.org/2000/svg" width="7" height="7"/>`,
	})
	peer := itest.Start(t, "--peers", "1", "--config", filepath.Join(dir, "underlay.yaml")).Peers[0]
	publish := func(name string) (n api.Name) {
		out, _ := project{t: t, dir: dir}.run(itest.Underlay(t), "publish", "--json", "--api", peer.REST,
			"--name", name, name)
		if err := json.Unmarshal([]byte(out), &n); err != nil {
			t.Fatal(err)
		}
		return n
	}
	publish("viewer")
	shop := publish("shop")
	front := startFront(t, peer.Gateway)
	tab := browser.Open(t, chromedp.Flag("ignore-certificate-errors", true),
		chromedp.Flag("no-proxy-server", true),
		chromedp.Flag("host-resolver-rules", "MAP * "+front.Listener.Addr().String()))

	tab.Goto("https://viewer.sites.example.org/?url=ipns://"+shop.IPNS+"/", 800, "light")
	itest.Eventually(t, time.Minute, func() error {
		got := browser.Evaluate[string](tab, `(d => d.images.length == 0 ? '' :
			[d.body.innerText.trim(), getComputedStyle(d.body.firstChild).color, d.images[0].naturalWidth]
			.join(' '))(document.querySelector('iframe').contentDocument)`)
		if want := "Shop rgb(0, 100, 0) 7"; got != want {
			return fmt.Errorf("the frame shows %q, want %q", got, want)
		}
		return nil
	})
	tab.ExpectNoScriptErrors()
	tab.ExpectOnlyHost("https://example.org") // the front would miss a request without TLS
	if got, want := front.hosts(), []string{"ipfs.example.org",
		"viewer.sites.example.org"}; !slices.Equal(got, want) {
		t.Errorf("the browser has contacted %q, want only %q", got, want)
	}
}

// front is the TLS proxy before a gateway. The browser's connections to all hosts lead to it.
type front struct {
	*httptest.Server
	mu    sync.Mutex
	named []string // the host that each connection has asked for
}

func startFront(t *testing.T, gateway string) *front {
	to, err := url.Parse(gateway)
	if err != nil {
		t.Fatal(err)
	}
	f := &front{Server: httptest.NewUnstartedServer(httputil.NewSingleHostReverseProxy(to))}
	f.TLS = &tls.Config{GetConfigForClient: func(hello *tls.ClientHelloInfo) (*tls.Config, error) {
		f.mu.Lock()
		defer f.mu.Unlock()
		f.named = append(f.named, hello.ServerName)
		return nil, nil
	}}
	f.EnableHTTP2 = true
	f.StartTLS()
	t.Cleanup(f.Close)
	return f
}

// hosts returns the hosts of all connections so far, sorted.
func (f *front) hosts() []string {
	f.mu.Lock()
	defer f.mu.Unlock()
	return slices.Compact(slices.Sorted(slices.Values(f.named)))
}

// verifiedFetchBundle returns the library's script for browsers, from the user's cache. The script
// contains all dependencies, whose installation would take 350 MB.
func verifiedFetchBundle(t *testing.T) string {
	npm := testkit.Program(t, "npm", "npm")
	kept, err := testkit.Cached("verified-fetch-"+verifiedFetchVersion, func(path string) error {
		p := project{t: t, dir: t.TempDir()}
		archive, _ := p.run(npm, "pack", "--silent", "@helia/verified-fetch@"+verifiedFetchVersion)
		script, err := exec.Command("tar", "-xzOf", filepath.Join(p.dir, archive),
			"package/dist/index.min.js").Output()
		if err != nil {
			return fmt.Errorf("unpack %s: %w", archive, err)
		}
		if sum := fmt.Sprintf("%x", sha256.Sum256(script)); sum != verifiedFetchSum {
			return fmt.Errorf("the script in %s has the SHA-256 %s, want %s", archive, sum, verifiedFetchSum)
		}
		return os.WriteFile(path, script, 0o600)
	})
	if err != nil {
		t.Fatal(err)
	}
	return string(testkit.ReadFile(t, kept))
}
