package itest

import (
	"bytes"
	"compress/gzip"
	_ "embed"
	"fmt"
	"image"
	"image/color"
	"image/png"
	"io"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/chromedp/chromedp"

	"github.com/underlay/underlay/test/browser"
)

// clip is a film of ten seconds, the first five red and the others blue. Between them are 16 MiB of
// padding, which a player skips if it can seek.
//
//go:embed testdata/clip.mp4.gz
var clip []byte

// Pages and files of the gateways work in a real browser.
func TestPagesInABrowser(t *testing.T) {
	b := browser.Open(t)
	c := Start(t)
	film, err := gunzip(clip)
	if err != nil {
		t.Fatal(err)
	}
	tree, err := c.Peers[0].AddTree(map[string][]byte{
		"docs/a note.txt": []byte("a note\n"), "docs/ą ę.txt": []byte("letters\n"),
		"docs/50% #1?.txt": []byte("signs\n"),
		"docs/a picture that somebody has given a name which is much too long for a narrow screen.png": picture(),
		"docs/film.mp4": film, "docs/deep/er": []byte("x"), "picture.png": picture(),
		"player.html": []byte(
			`<!DOCTYPE html><video src="docs/film.mp4" muted preload="metadata" width="320"></video>`),
	})
	if err != nil {
		t.Fatal(err)
	}
	c.Acked(tree)
	data, err := c.Peers[0].putDAG("store-codec=dag-json&pin=true",
		`{"title": "a piece of data", "numbers": [1, 2.5], "tree": {"/": "`+tree+`"}}`)
	if err != nil {
		t.Fatal(err)
	}
	c.Acked(data)
	gateway, byName := c.Peers[1].Gateway, strings.Replace(c.Peers[2].Gateway, "127.0.0.1",
		"localhost", 1)
	listing := gateway + "/ipfs/" + tree + "/docs/"
	c.shell().must("publish", tree, "--name", "spring-fair")
	shared := gateway + "/ipns/spring-fair/"

	for _, page := range []struct {
		name, url, want string
		status          int64
	}{
		{"landing", gateway + "/", "underlay gateway", 200},
		{"landing-by-name", byName + "/", "underlay gateway", 200},
		{"listing", listing, "Index of", 200},
		{"shared", shared + "docs/", "Download all", 200},
		{"data", gateway + "/ipfs/" + data + "/", "a piece of data", 200},
		{"missing", listing + "film.mpeg", "There is no “film.mpeg” here", 404},
		{"no-cid", gateway + "/ipfs/bafybroken", "incomplete or incorrect", 400},
		{"nothing", gateway + "/nothing", "nothing at this address", 404},
	} {
		for _, width := range []int64{390, 1400} {
			for _, scheme := range []string{"light", "dark"} {
				name := fmt.Sprintf("%s-%d-%s", page.name, width, scheme)
				t.Run(name, func(t *testing.T) {
					checkPage(b.In(t), page.url, page.want, page.status, width, scheme, name)
				})
			}
		}
	}
	t.Run("keyboard", func(t *testing.T) { useKeyboard(b.In(t), listing) })
	t.Run("shared", func(t *testing.T) {
		b := b.In(t)
		b.Goto(shared, 1400, "light")
		const width = "document.images[0].decode().then(() => document.images[0].naturalWidth)"
		if got := browser.Evaluate[int](b, width); got != 300 {
			t.Errorf("the picture in the folder is %d pixels wide, want 300", got)
		}
	})
	t.Run("image", func(t *testing.T) { showImage(b.In(t), gateway+"/ipfs/"+tree+"/picture.png") })
	t.Run("video", func(t *testing.T) { seekInFilm(b.In(t), gateway+"/ipfs/"+tree+"/player.html") })
	t.Run("websites", func(t *testing.T) { isolateSites(b.In(t), c, byName) })
}

// checkPage checks status, text, width, contrast and colours of a page, and that it loads nothing
// from other hosts.
func checkPage(b *browser.Tab, url, want string, status, width int64, scheme, name string) {
	b.Goto(url, width, scheme)
	b.Screenshot(name)
	if got := b.StatusOf(strings.TrimPrefix(url, "http://")); got != status {
		b.T.Errorf("status %d of %s, want %d", got, url, status)
	}
	if text := browser.Evaluate[string](b, "document.body.innerText"); !strings.Contains(text, want) {
		b.T.Errorf("the page contains %q, want %q", text, want)
	}
	if needs := browser.Evaluate[int64](b, "document.documentElement.scrollWidth"); needs > width {
		b.T.Errorf("the page is %d pixels wide, want at most %d", needs, width)
	}
	if contrast := b.LeastContrast(); contrast < 4.5 {
		b.T.Errorf("the lowest contrast is %.1f, want at least 4.5", contrast)
	}
	lightColour := regexp.MustCompile(`^rgb\(2\d\d, 2\d\d, 2\d\d\)$`)
	background := browser.Evaluate[string](b, "getComputedStyle(document.body).backgroundColor")
	if isLight := lightColour.MatchString(background); isLight != (scheme == "light") {
		b.T.Errorf("the background is %s with a %s colour scheme", background, scheme)
	}
	b.ExpectOnlyHost(url)
}

// useKeyboard visits all links of a listing with the tab key, and opens one with the enter key.
func useKeyboard(b *browser.Tab, listing string) {
	b.Goto(listing, 1280, "light")
	links := browser.Evaluate[[]string](b, "[...document.links].map(l => l.href)")
	for _, want := range links {
		b.Do(chromedp.KeyEvent("\t"))
		if got := browser.Evaluate[string](b, "document.activeElement.href || ''"); got != want {
			b.T.Fatalf("the tab key moved to the link %q, want %q", got, want)
		}
		if outline := browser.Evaluate[string](b,
			"getComputedStyle(document.activeElement).outlineStyle"); outline != "solid" {
			b.T.Fatalf("the focused link %s has the outline %q, want solid", want, outline)
		}
	}
	note := browser.Evaluate[string](b,
		`(() => { const l = [...document.links].find(l => l.textContent == 'a note.txt'); l.focus(); return l.href })()`)
	b.Press("\r")
	if at := browser.Evaluate[string](b, "location.href"); at != note {
		b.T.Errorf("the enter key opened %s, want %s", at, note)
	}
}

func showImage(b *browser.Tab, url string) {
	b.Goto(url, 1280, "light")
	b.Screenshot("image")
	if size := browser.Evaluate[[]int](b, "[document.images[0].naturalWidth, "+
		"document.images[0].naturalHeight]"); size[0] != 300 || size[1] != 200 {
		b.T.Errorf("the picture has %v pixels, want 300 by 200", size)
	}
	if kind := browser.Evaluate[string](b, "document.contentType"); kind != "image/png" {
		b.T.Errorf("the picture has the type %s, want image/png", kind)
	}
}

// colourAt is a script that returns the colour of the film at a time.
const colourAt = `(async at => {
	const film = document.querySelector('video')
	const until = name => new Promise((done, failed) => {
		film.addEventListener(name, done, {once: true}); film.addEventListener('error', () => failed(film.error), {once: true}) })
	if (film.readyState < 1) await until('loadedmetadata')
	const there = until('seeked'); film.currentTime = at; await there
	const canvas = Object.assign(document.createElement('canvas'), {width: 1, height: 1}), ink = canvas.getContext('2d')
	ink.drawImage(film, 0, 0, 1, 1)
	return [...ink.getImageData(0, 0, 1, 1).data]
})(%d)`

// seekInFilm plays the end before the beginning, and checks that the padding is skipped.
func seekInFilm(b *browser.Tab, url string) {
	b.Goto(url, 1280, "light")
	shows := func(at, strong, weak int, colour string) {
		// A busy browser may draw the frame some time after the event seeked.
		Eventually(b.T, 20*time.Second, func() error {
			if got := browser.Evaluate[[]int](b, fmt.Sprintf(colourAt, at)); got[strong] < 200 ||
				got[weak] > 60 {
				return fmt.Errorf("at %d seconds the film is %v, want %s", at, got, colour)
			}
			return nil
		})
	}
	shows(8, 2, 0, "blue")
	b.Screenshot("video")
	shows(2, 0, 2, "red")
	far := false
	for _, part := range b.PartialRanges("/film.mp4") {
		var from, to, size int
		if _, err := fmt.Sscanf(part, "bytes %d-%d/%d", &from, &to, &size); err != nil {
			b.T.Errorf("range %q: %v", part, err)
		}
		far = far || from >= 16<<20
	}
	if !far {
		b.T.Errorf("the browser requested the ranges %q, want one that begins near the end",
			b.PartialRanges("/film.mp4"))
	}
}

// isolateSites opens two web sites. Each has its own host name, and so its own local storage.
func isolateSites(b *browser.Tab, c *Cluster, gateway string) {
	var hosts []string
	for n, peer := range c.Peers[:2] {
		site, err := peer.AddTree(map[string][]byte{
			"index.html": fmt.Appendf(nil,
				`<!DOCTYPE html><title>loading</title><link rel="stylesheet" href="/style.css"><h1>Site %d</h1><script src="app.js"></script>`, n),
			"style.css": []byte("h1 { color: rgb(1, 2, 3) }"),
			"app.js": fmt.Appendf(nil,
				`document.title = 'before: ' + localStorage.getItem('who'); localStorage.setItem('who', 'site %d')`, n),
		})
		if err != nil {
			b.T.Fatal(err)
		}
		c.Acked(site)
		b.Goto(gateway+"/ipfs/"+site+"/", 1280, "light")
		b.Screenshot(fmt.Sprint("site-", n))
		host := browser.Evaluate[string](b, "location.host")
		if !strings.HasPrefix(host, site+".ipfs.localhost:") {
			b.T.Errorf("the site has the host %s, want one that begins with its CID", host)
		}
		if title := browser.Evaluate[string](b, "document.title"); title != "before: null" {
			b.T.Errorf("site %d has the title %q, want no stored value", n, title)
		}
		if colour := browser.Evaluate[string](b,
			"getComputedStyle(document.querySelector('h1')).color"); colour != "rgb(1, 2, 3)" {
			b.T.Errorf("the heading has the colour %s, want that of style.css", colour)
		}
		b.ExpectOnlyHost(gateway)
		hosts = append(hosts, host)
	}
	b.Goto("http://"+hosts[0]+"/", 1280, "light")
	if title := browser.Evaluate[string](b, "document.title"); title != "before: site 0" {
		b.T.Errorf("the first site has the title %q, want its stored value", title)
	}
}

func gunzip(packed []byte) ([]byte, error) {
	r, err := gzip.NewReader(bytes.NewReader(packed))
	if err != nil {
		return nil, err
	}
	return io.ReadAll(r)
}

// picture returns a PNG of 300 by 200 pixels.
func picture() []byte {
	img := image.NewRGBA(image.Rect(0, 0, 300, 200))
	for y := range 200 {
		for x := range 300 {
			img.Set(x, y, color.RGBA{uint8(x), uint8(y), 120, 255})
		}
	}
	var out bytes.Buffer
	_ = png.Encode(&out, img) // writing to memory never fails
	return out.Bytes()
}
