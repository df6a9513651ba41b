package console

import (
	"bytes"
	"compress/gzip"
	"crypto/sha256"
	"embed"
	"fmt"
	"mime"
	"net/http"
	"path"
	"strings"
	"sync"

	"github.com/underlay/underlay/gateway/coding"
	"github.com/underlay/underlay/internal/design"
)

// assetRoot is the path of the static files.
const assetRoot = Root + "static/"

// static holds our own files and unmodified libraries with their licences: htmx 2.0.11, uPlot
// 1.6.32 and the htmx extension of idiomorph 0.7.4.
//
//go:embed static
var static embed.FS

// assets are the static files by name. Their URLs contain a hash of the content, so browsers cache
// them forever.
type assets map[string]asset

// cacheForever is the Cache-Control of responses that never change.
const cacheForever = "private, max-age=31536000, immutable"

type asset struct {
	url    string
	plain  []byte
	zipped func() []byte // returns the gzipped content, which it computes at the first call
}

func loadAssets() assets {
	a := make(assets)
	entries, _ := static.ReadDir("static") // embedded files are always readable
	for _, e := range entries {
		content, _ := static.ReadFile("static/" + e.Name())
		if e.Name() == "console.css" {
			content = append([]byte(design.CSS), content...)
		}
		sum := sha256.Sum256(content)
		ext := path.Ext(e.Name())
		url := fmt.Sprintf("%s%s.%x%s", assetRoot, strings.TrimSuffix(e.Name(), ext), sum[:6], ext)
		a[e.Name()] = asset{url, content, sync.OnceValue(func() []byte { return compress(content) })}
	}
	return a
}

// compress returns content in the gzip format.
func compress(content []byte) []byte {
	var zipped bytes.Buffer
	w := gzip.NewWriter(&zipped)
	_, _ = w.Write(content) // writes to a buffer never fail
	_ = w.Close()
	return zipped.Bytes()
}

// url returns the URL of a static file.
func (a assets) url(name string) (string, error) {
	file, ok := a[name]
	if !ok {
		return "", fmt.Errorf("the console has no static file %q", name)
	}
	return file.url, nil
}

func (a assets) routes() []route { return []route{{"GET", assetRoot + "{name}", a.serve}} }

// serve sends a static file, compressed if the browser accepts that.
func (a assets) serve(c *call) error {
	file, ok := a[withoutHash(c.r.PathValue("name"))]
	if !ok {
		http.Error(c.w, "no such file", http.StatusNotFound)
		return nil
	}
	caching := cacheForever
	// Do not cache a file whose hash differs from the requested one. Behind a load balancer, the page
	// may come from a peer with another version of the file.
	if c.r.URL.Path != file.url {
		caching = "no-store"
	}
	content := file.plain
	if c.useGzip() {
		content = file.zipped()
	}
	return c.send(http.StatusOK, mime.TypeByExtension(path.Ext(file.url)), caching, content)
}

// withoutHash removes the hash from a file name: page.0a1b2c3d4e5f.css becomes page.css.
func withoutHash(name string) string {
	ext := path.Ext(name)
	stem := strings.TrimSuffix(name, ext)
	return strings.TrimSuffix(stem, path.Ext(stem)) + ext
}

// useGzip reports whether the client accepts gzip, and sets the headers accordingly.
func (c *call) useGzip() bool {
	c.w.Header().Set("Vary", "Accept-Encoding")
	accepts := coding.ParseAccepted(c.r.Header.Values("Accept-Encoding")).Weight(coding.Gzip) > 0
	if accepts {
		c.w.Header().Set("Content-Encoding", "gzip")
	}
	return accepts
}
