package itest

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/underlay/underlay/test/browser"
	"github.com/underlay/underlay/test/testkit"
)

// A browser behind a caching proxy plays a film, loads many pictures at once, and runs an app of
// another origin.
func TestBrowserBehindACache(t *testing.T) {
	if !testkit.FaultMode() {
		t.Skip("a film needs an idle machine; runs in make fault")
	}
	b := browser.Open(t)
	cache, _ := NewCDN(t)
	c := Start(t, "--peers", "1", "--config", settingsFile(t, "gateway: {unlimited_clients: "+
		"[192.0.2.1/32], client_rate: 1, client_burst: 1000}\n"))
	cache.Serve(c.Peers)
	t.Run("film", func(t *testing.T) { updateFilm(t, b.In(t), c, cache) })
	t.Run("pictures", func(t *testing.T) { openPictures(b.In(t), c, cache) })
	t.Run("another origin", func(t *testing.T) { fetchFromApp(b.In(t), c, cache) })
}

// updateFilm seeks in a film on a web site, and again after an update of the site. The browser must
// not mix parts of both versions.
func updateFilm(t *testing.T, b *browser.Tab, c *Cluster, cache *CDN) {
	film, err := gunzip(clip)
	if err != nil {
		b.T.Fatal(err)
	}
	for version := range 2 {
		site, err := c.Peers[0].AddTree(map[string][]byte{
			"film.mp4": film, "version": fmt.Append(nil, version),
			"player.html": []byte(
				`<!DOCTYPE html><video src="film.mp4" muted preload="metadata" width="320"></video>`),
		})
		if err != nil {
			b.T.Fatal(err)
		}
		c.Acked(site)
		name := c.Peers[0].keyCommand(t, "name/publish", "/ipfs/"+site, "ttl=1s",
			"allow-offline=true").Name
		marker := "/ipns/" + name + "/version?awaited="
		Eventually(b.T, 20*time.Second, func() error {
			_, body, _, err := cache.Get(fmt.Sprint(marker, version))
			if err == nil && body != fmt.Sprint(version) {
				err = fmt.Errorf("version %q in the cache, want %d", body, version)
			}
			return err
		})
		seekInFilm(b, cache.URL+"/ipns/"+name+"/player.html")
		for _, part := range b.PartialRanges("/film.mp4") {
			if !strings.HasSuffix(part, fmt.Sprintf("/%d", len(film))) {
				b.T.Errorf("version %d has %d bytes, but the browser got the range %s", version,
					len(film), part)
			}
		}
		// The next marker enters the cache after the film, so it does not expire before it.
		if _, _, _, err := cache.Get(fmt.Sprint(marker, version+1)); err != nil {
			b.T.Fatal(err)
		}
		// An empty MP4 box, so that the versions differ in size.
		film = append(append(film, "\x00\x10\x00\x00free"...), make([]byte, 1<<20-8)...)
	}
}

// openPictures opens a page with 200 pictures.
func openPictures(b *browser.Tab, c *Cluster, cache *CDN) {
	const pictures = 200
	tree, page := make(map[string][]byte), new(strings.Builder)
	for n := range pictures {
		name := fmt.Sprintf("picture %d.png", n)
		tree[name] = fmt.Append(picture(), n)
		fmt.Fprintf(page, `<img src="%s">`, name)
	}
	tree["index.html"] = []byte("<!DOCTYPE html>" + page.String())
	site, err := c.Peers[0].AddTree(tree)
	if err != nil {
		b.T.Fatal(err)
	}
	c.Acked(site)
	b.Goto(cache.URL+"/ipfs/"+site+"/", 1280, "light")
	if shown := browser.Evaluate[int](b, "[...document.images].filter(i => i.naturalWidth == "+
		"300).length"); shown != pictures {
		b.T.Errorf("%d pictures are shown, want %d", shown, pictures)
	}
}

// fetchFromApp makes an app of another origin read content with its headers, and a refusal.
func fetchFromApp(b *browser.Tab, c *Cluster, cache *CDN) {
	cid := c.add(c.Peers[0], []byte("for everybody"), "cid-version=1")
	app := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Type", "text/html")
		fmt.Fprint(w, "<!DOCTYPE html><title>app</title>")
	}))
	defer app.Close()
	b.Goto(app.URL, 1280, "light")
	url := cache.URL + "/ipfs/" + cid
	ask := fmt.Sprintf(
		`fetch(%q, {headers: {'Content-Type': 'application/json'}}).then(async r => [r.status + '', await r.text(), r.headers.get('Ipfs-Uri')])`, url)
	if got := browser.Evaluate[[]string](b, ask); got[0] != "200" || got[1] != "for everybody" ||
		got[2] != "ipfs://"+cid {
		b.T.Errorf("the app got %q, want the content and its headers", got)
	}
	// Other requests would wait for the rate.
	refused := fmt.Sprintf(`(async () => {
		for (let n = 0; n < 3000; n++) {
			const r = await fetch(%q, {method: 'POST', body: 'an upload'})
			if (r.status != 405) return [r.status + '', r.headers.get('Retry-After')]
		}
	})()`, url)
	if got := browser.Evaluate[[]string](b, refused); len(got) != 2 || got[0] != "429" ||
		got[1] != "1" {
		b.T.Errorf("the app got %q, want status 429 and Retry-After: 1", got)
	}
}
