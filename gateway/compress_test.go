package gateway

import (
	"bytes"
	"compress/gzip"
	"fmt"
	"io"
	"net/http"
	"strconv"
	"strings"
	"sync"
	"testing"

	"github.com/andybalholm/brotli"

	"github.com/underlay/underlay/test/testkit"
)

// script returns a text of about 20 bytes a line.
func script(lines int) string {
	var text strings.Builder
	for i := range lines {
		fmt.Fprintf(&text, "console.log(%d);\n", i)
	}
	return text.String()
}

// zipped compresses a text to bytes that the gateway's own compressors do not give.
func zipped(coding, text string) string {
	var out bytes.Buffer
	var w io.WriteCloser = brotli.NewWriterLevel(&out, 1)
	if coding == "gzip" {
		w, _ = gzip.NewWriterLevel(&out, gzip.BestSpeed)
	}
	_, _ = io.WriteString(w, text)
	_ = w.Close()
	return out.String()
}

// decoded returns the body of a reply without its coding.
func decoded(t *testing.T, got reply) string {
	t.Helper()
	var r io.Reader = bytes.NewReader(got.body)
	var err error
	switch got.Header.Get("Content-Encoding") {
	case "br":
		r = brotli.NewReader(r)
	case "gzip":
		if r, err = gzip.NewReader(r); err != nil {
			t.Fatal(err)
		}
	}
	text, err := io.ReadAll(r)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

// askShop requests a path of the shop's domain in these codings.
func (s *shop) askShop(t *testing.T, method, path, codings string, header ...string) reply {
	t.Helper()
	return ask(t, method, s.url+path,
		append(header, "Host", "shop.test", "Accept-Encoding", codings)...)
}

// awaitCompressed requests a path until it comes in one of the codings.
func (s *shop) awaitCompressed(t *testing.T, path, codings string) (got reply) {
	t.Helper()
	testkit.Await(t, "the file is compressed", func() bool {
		got = s.askShop(t, "GET", path, codings)
		return got.Header["Content-Encoding"] != nil
	})
	return got
}

func TestTextOfANameIsCompressed(t *testing.T) {
	const browser = "gzip, deflate, br, zstd"
	text, long := script(500), script(40_000) // one block, and several
	site := map[string]string{"index.html": text, "app.js": text, "long.js": long, "tiny.js": "1",
		"picture.png": text, "noise.txt": string(testkit.Noise(0, 5000)), "data.json": text,
		"icon.svg": text,
		"both.js":  text, "both.js.br": zipped("br", text), "both.js.gz": zipped("gzip", text),
		"one.js": text, "one.js.gz": zipped("gzip", text),
		"stale.js": text, "stale.js.br": zipped("br", "old"), "stale.js.gz": "damaged",
		"folder.js": text, "folder.js.br/file": text, "fixed.js": text,
		"_headers": "/fixed.js\n  Cache-Control: no-transform\n"}
	s := newShop(t)
	s.publish(t, folder(site), version{})
	for _, c := range []struct{ file, accepts, coding, from string }{
		{"index.html", browser, "br", ""},
		{"app.js", browser, "br", ""},
		{"app.js", "gzip, deflate", "gzip", ""},
		{"app.js", "br;q=0.5, gzip", "gzip", ""},
		{"app.js", "identity", "", ""},
		{"app.js", "zstd", "", ""},
		{"long.js", browser, "br", ""},
		{"long.js", "gzip", "gzip", ""},
		{"data.json", browser, "br", ""},
		{"icon.svg", browser, "br", ""},
		{"tiny.js", browser, "", ""},
		{"picture.png", browser, "", ""},
		{"noise.txt", browser, "", ""},
		{"fixed.js", browser, "", ""},
		{"both.js", browser, "br", "both.js.br"},
		{"both.js", "gzip", "gzip", "both.js.gz"},
		{"both.js.gz", browser, "", ""},
		{"one.js", browser, "gzip", "one.js.gz"},
		{"one.js", "br", "br", ""},
		{"stale.js", "br", "br", ""},
		{"stale.js", "gzip", "gzip", ""},
		{"folder.js", "br", "br", ""},
	} {
		path := "/" + strings.TrimSuffix(c.file, "index.html")
		if c.file == "long.js" { // a busy machine may need more than a second for it
			s.awaitCompressed(t, path, c.accepts)
		}
		for range 2 { // the second one comes from memory
			got, head := s.askShop(t, "GET", path, c.accepts), s.askShop(t, "HEAD", path, c.accepts)
			switch h := got.Header; {
			case h.Get("Content-Encoding") != c.coding, decoded(t, got) != site[c.file]:
				t.Errorf("%v: other content, in the coding %q", c, h.Get("Content-Encoding"))
			case c.from != "" && string(got.body) != site[c.from]:
				t.Errorf("%v: the copy beside the file is not used", c)
			case c.coding != "" && h.Get("Vary") != "Accept, Accept-Encoding":
				t.Errorf("%v: Vary: %q", c, h["Vary"])
			case head.Header.Get("Content-Length") != strconv.Itoa(len(got.body)):
				t.Errorf("%v: HEAD has the length %q", c, head.Header["Content-Length"])
			}
		}
	}
}

func TestCompressedConditionsAndRanges(t *testing.T) {
	text := script(500)
	s := newShop(t)
	s.publish(t, folder(map[string]string{"app.js": text}), version{})
	tags := make(map[string]string)
	for _, coding := range []string{"br", "gzip", "identity"} {
		tags[coding] = s.askShop(t, "GET", "/app.js", coding).Header.Get("Etag")
	}
	for coding := range tags {
		for cached, tag := range tags {
			got := s.askShop(t, "GET", "/app.js", coding, "If-None-Match", tag)
			if (got.StatusCode == http.StatusNotModified) != (cached == coding) ||
				got.Header.Get("Etag") != tags[coding] ||
				got.Header.Get("Vary") != "Accept, Accept-Encoding" {
				t.Errorf("%s with the tag of %s: %s %v", coding, cached, got.Status, got.Header)
			}
		}
	}
	matched := s.askShop(t, "GET", "/app.js", "br", "If-Match", tags["identity"])
	if matched.StatusCode != http.StatusOK {
		t.Errorf("If-Match with the tag of the file: %s", matched.Status)
	}
	for tag, want := range map[string]string{"": text[10:20], tags["identity"]: text[10:20],
		tags["br"]: text} { // a download that began in Brotli starts again
		got := s.askShop(t, "GET", "/app.js", "br", "Range", "bytes=10-19", "If-Range", tag)
		if string(got.body) != want || got.Header["Content-Encoding"] != nil {
			t.Errorf("a range if %q: %s %v", tag, got.Status, got.Header)
		}
	}
}

func TestContentUnderACIDIsNotCompressed(t *testing.T) {
	text := script(500)
	s := newShop(t)
	root := s.publish(t, folder(map[string]string{"app.js": text, "app.js.gz": zipped("gzip", text)}),
		version{})
	s.askShop(t, "GET", "/app.js", "gzip") // the copy is now in memory
	got := ask(t, "GET", s.url+"/ipfs/"+root+"/app.js", "Accept-Encoding", "gzip, br")
	if string(got.body) != text || strings.Contains(got.Header.Get("Vary"), "Accept-Encoding") {
		t.Errorf("%s %v", got.Status, got.Header)
	}
}

// Neither concurrent visitors, other addresses nor a new version compress a file again.
func TestFileIsCompressedOnce(t *testing.T) {
	text := script(40_000)
	s := newShop(t)
	for _, page := range []string{"first", "second"} {
		s.publish(t, folder(map[string]string{"index.html": page, "app.js": text}), version{})
		var visitors sync.WaitGroup
		for range 8 {
			visitors.Go(func() { s.askShop(t, "GET", "/app.js", "br") })
			visitors.Go(func() { ask(t, "GET", s.url+"/ipns/my-shop/app.js", "Accept-Encoding", "br") })
		}
		visitors.Wait()
		s.awaitCompressed(t, "/app.js", "br")
	}
	if got := s.active.Load().cache.Stats()["compressed"]; got.Misses != 1 || got.Hits < 16 {
		t.Errorf("%+v", got)
	}
}
