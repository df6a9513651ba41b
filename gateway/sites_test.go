package gateway

import (
	"archive/zip"
	"bytes"
	"context"
	"errors"
	"io/fs"
	"net"
	"net/http"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/ipfs/boxo/files"
	"github.com/ipfs/boxo/namesys"
	"github.com/ipfs/boxo/path"
	"github.com/ipfs/kubo/config"
	"github.com/ipfs/kubo/core"

	"github.com/underlay/underlay/gateway/policy"
	"github.com/underlay/underlay/test/testkit"
)

// folder returns a directory with texts at paths.
func folder(texts map[string]string) files.Node {
	entries, below := map[string]files.Node{}, map[string]map[string]string{}
	for at, text := range texts {
		if name, rest, deeper := strings.Cut(at, "/"); !deeper {
			entries[name] = files.NewBytesFile([]byte(text))
		} else if below[name] == nil {
			below[name] = map[string]string{rest: text}
		} else {
			below[name][rest] = text
		}
	}
	for name, texts := range below {
		entries[name] = folder(texts)
	}
	return files.NewMapDirectory(entries)
}

type version struct {
	Cid, File   string
	Preview     bool
	SPA         bool
	PastVersion []PastVersion
}

// shop is a gateway with one published name, at the label my-shop and the host shop.test.
type shop struct {
	*running
	namesys.NameSystem
	node       *core.IpfsNode
	policy     *policy.Policy
	current    atomic.Pointer[version] // nil: taken down
	unreadable atomic.Bool             // the name resolves, but its record cannot be read
	behind     atomic.Bool             // the peer may have missed a change
	lookups    atomic.Int64            // of the record

	mu       sync.Mutex
	seen     shopState
	revision uint64
}

type shopState struct {
	*version
	unreadable bool
}

func newShop(t *testing.T) *shop {
	s := &shop{policy: policy.Open(policy.Options{})}
	s.node = newNode(t, false, func(c *config.Config) {
		c.Gateway.NoFetch = true
		c.Gateway.HTTPHeaders = map[string][]string{"referrer-policy": {"origin"}}
	})
	s.running = start(t, Options{Node: s.node, Policy: s.policy, Sites: s,
		WrapNames: func(namesys.NameSystem) namesys.NameSystem { return s }})
	return s
}

// Revision counts the changes since its previous call.
func (s *shop) Revision() (revision uint64, usable bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if now := (shopState{s.current.Load(), s.unreadable.Load()}); now != s.seen {
		s.seen = now
		s.revision++
	}
	return s.revision, !s.behind.Load()
}

func (*shop) CatchUp(context.Context)               {}
func (*shop) IsDirect(context.Context, string) bool { return true }
func (*shop) Reserves(host string) bool             { return strings.HasSuffix(host, ".sites.test") }
func (*shop) Wrap(next http.Handler) http.Handler   { return next }

func (s *shop) publish(t *testing.T, content files.Node, v version) string {
	v.Cid = add(t, s.node, content).RootCid().String()
	s.current.Store(&v)
	return v.Cid
}

func (s *shop) At(_ context.Context, address string) (Name, bool, error) {
	s.lookups.Add(1)
	if s.unreadable.Load() {
		return Name{}, false, errors.New("the record is damaged")
	}
	n := Name{Title: "My shop", Addresses: []string{"my-shop", "shop.test"}}
	if v := s.current.Load(); v != nil {
		n.Files, n.Preview = map[string]string{v.Cid: v.File}, v.Preview
		n.SPA, n.History = v.SPA, v.PastVersion
	}
	return n, slices.Contains(n.Addresses, address), nil
}

type takenDown struct{ error }

func (takenDown) HTTPStatus() int { return http.StatusGone }

func (s *shop) Resolve(ctx context.Context, p path.Path,
	_ ...namesys.ResolveOption) (r namesys.Result, err error) {
	if _, ok, err := s.At(ctx, p.Segments()[1]); !ok && err == nil {
		return r, &net.DNSError{Err: "no server"}
	}
	v := s.current.Load()
	if v == nil {
		return r, takenDown{errors.New("taken down")}
	}
	r.Path, err = path.NewPath("/ipfs/" + v.Cid + "/" + strings.Join(p.Segments()[2:], "/"))
	return r, err
}

// expect requests HOST/PATH twice, the second time from memory. The response's text, with its
// status and header, must contain each of wanted, and none of those that begin with "!".
func (r *running) expect(t *testing.T, address string, wanted ...string) {
	t.Helper()
	r.expectWith(t, nil, address, wanted...)
}

// expectWith is expect with the names and values of request headers.
func (r *running) expectWith(t *testing.T, sent []string, address string, wanted ...string) {
	t.Helper()
	host, at, _ := strings.Cut(address, "/")
	for range 2 {
		got := ask(t, "GET", r.url+"/"+at, append([]string{"Host", host}, sent...)...)
		var header strings.Builder
		_ = got.Header.Write(&header)
		text := got.Status + "\n" + strings.ReplaceAll(header.String(), "\r", "") + string(got.body)
		for _, want := range wanted {
			if want, not := strings.CutPrefix(want, "!"); strings.Contains(text, want) == not {
				t.Errorf("%s %v: %q is there: %t\n%.1500s", address, sent, want, not, text)
				return
			}
		}
	}
}

// The address of a removed name does not show the gateway's front page.
func TestUnknownSite(t *testing.T) {
	newShop(t).expect(t, "removed.sites.test/", "404 Not Found", "Nothing is published")
}

func TestWebsiteOfAName(t *testing.T) {
	s := newShop(t)
	id := s.publish(t, folder(map[string]string{
		"index.html": "<home>", "about.html": "<about>", "blog.html": "<blog>", "blog/1.html": "<one>",
		"404.html": "<lost>", "de/404.html": "<weg>", "de/index.html": "<start>", "old.html": "<old>",
		"_redirects": "wrong\n/team /about?a=1#team\n/old.html /about 302!\n/app/* /de/ 200\n" +
			"/about /never\n/out /../bafkqaaa 200\n",
		"_headers": "/*\n X-Frame-Options: DENY\n Service-Worker-Allowed: /\n Set-Cookie: a=b\n" +
			" Referrer-Policy: unsafe-url\n/blog/*\n Cache-Control: max-age=99\n",
	}), version{})
	for host, base := range map[string]string{"shop.test": "", "my-shop.ipns.localhost": "",
		"127.0.0.1": "/ipns/my-shop"} {
		at := host + base
		s.expect(t, at+"/", "<home>", "X-Frame-Options: DENY", "max-age=0, s-maxage=10", "!Set-Cookie",
			"Referrer-Policy: origin", "!noindex")
		s.expect(t, at+"/about", "200 OK", "<about>", "Type: text/html")
		s.expect(t, at+"/about/", "Location: "+base+"/about\n")
		s.expect(t, at+"/blog", "<blog>")
		s.expect(t, at+"/blog/1", "<one>", "Cache-Control: max-age=99\n")
		s.expect(t, at+"/blog/2", "404 Not", "<lost>", "no-store", "DENY")
		s.expect(t, at+"/de", "Location: "+base+"/de/\n", "max-age=0")
		s.expect(t, at+"/de/x/y", "404 Not", "<weg>")
		s.expect(t, at+"/team?b=%2F", "301 Moved", "Location: "+base+"/about?a=1&b=%2F#team\n")
		s.expect(t, at+"/old.html", "302 Found")
		s.expect(t, at+"/app/a/b", "200 OK", "<start>")
		s.expect(t, at+"/out", "404 Not", "<lost>")
		s.expect(t, at+"/..%2f..%2fipfs/bafkqaaa", "400 Bad")
		s.expect(t, at+"/robots.txt", "404 Not")
	}
	s.expect(t, "shop.test/", "Service-Worker-Allowed")
	s.expect(t, "127.0.0.1/ipns/my-shop/", "!Service-Worker-Allowed")
	s.expect(t, "www.shop.test:81/a%20b?c", "Location: http://shop.test:81/a%20b?c\n")
	s.expect(t, "localhost/ipns/my-shop/a?b", "Location: http://my-shop.ipns.localhost/a?b\n")
	s.expect(t, "127.0.0.1/ipns/my-shpo/", "404 Not", "Nothing is published")
	s.expect(t, "my-shop/", "!<home>")
	// Under its CID, the same content is served as the specifications say.
	s.expect(t, id+".ipfs.localhost/", "<home>", "immutable", "!DENY")
	s.expect(t, id+".ipfs.localhost/about", "500 Int", "line 1", "its owner", "!Request number")
	s.expect(t, id+".ipfs.localhost/robots.txt", "Disallow: /\n")
	s.expect(t, "127.0.0.1/ipfs/"+id+"/about", "404 Not", "!<lost>")

	deny(t, s.policy, "/ipns/my-shop/about.html", "/ipfs/"+id+"/de/index.html")
	s.expect(t, "shop.test/about", "410 Gone")
	s.expect(t, "shop.test/de/", "410 Gone")
	s.expect(t, "shop.test/", "<home>")
}

// The request after a change of a name sees that change, whatever is in memory.
func TestVersionsOfASingleFile(t *testing.T) {
	s := newShop(t)
	for _, v := range []struct{ text, file string }{{"a;1", "Preise für Mai.csv"}, {"a;2", "June.csv"},
		{"a;2", "July.csv"}, {"a;1", "Preise für Mai.csv"}} {
		s.publish(t, files.NewBytesFile([]byte(v.text)), version{File: v.file})
		name := `; filename="` + strings.ReplaceAll(v.file, "ü", "_")
		for _, at := range []string{"shop.test/", "127.0.0.1/ipns/my-shop", "shop.test/" + v.file} {
			s.expect(t, at, v.text, "text/csv", "inline"+name)
			s.expect(t, at+"?download=true", "attachment"+name)
		}
		got := ask(t, "GET", s.url+"/ipns/my-shop", "If-Modified-Since", future)
		if got.StatusCode != 200 {
			t.Errorf("with a date: %s", got.Status)
		}
	}
	s.publish(t, files.NewBytesFile([]byte("draft")), version{Preview: true})
	s.expect(t, "shop.test/", "draft", "X-Robots-Tag: noindex")
	s.current.Store(nil)
	for _, at := range []string{"shop.test/", "shop.test/?format=car", "127.0.0.1/ipns/my-shop"} {
		s.expect(t, at, "410 Gone", "no longer shared", "no-store")
	}
}

func TestSharedFolderAndItsZIP(t *testing.T) {
	s := newShop(t)
	large := string(testkit.Noise(0, 600_000))
	id := s.publish(t, folder(map[string]string{"Größe.pdf": large, "a/b.txt": "b", "a/empty": "",
		"hall.jpg": "x", "secret": "secret", `..\up`: "up"}), version{})
	s.expect(t, "shop.test/", "<title>My shop<", `src="/hall.jpg"`, `href="/a/"`, "585.9 KiB",
		"!Index of", "max-age=0", "!stale-while")
	deny(t, s.policy, "/ipfs/"+id+"/secret")
	got := ask(t, "GET", s.url+"/ipns/my-shop/?download=zip")
	z, err := zip.NewReader(bytes.NewReader(got.body), int64(len(got.body)))
	if err != nil || !strings.Contains(got.Header.Get("Content-Disposition"), `"My shop.zip"`) {
		t.Fatalf("%s, %v, %v", got.Status, got.Header, err)
	}
	for name, want := range map[string]string{"Größe.pdf": large, "a/b.txt": "b", "a/empty": "",
		".._up": "up", "secret": ""} {
		if text, err := fs.ReadFile(z, name); string(text) != want || (err != nil) != (name == "secret") {
			t.Errorf("%s: %d bytes, %v", name, len(text), err)
		}
	}
	last := lastBlock(t, s.node, add(t, s.node, files.NewBytesFile([]byte(large))))
	deny(t, s.policy, "/ipfs/"+last.String())
	if resp, _, err := stream(t, s.url+"/ipns/my-shop/?download=zip"); err == nil {
		t.Errorf("without a block: %s, looks complete", resp.Status)
	}
}
