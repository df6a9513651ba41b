package pages

import (
	"bytes"
	"context"
	"crypto/sha256"
	"embed"
	"encoding/base64"
	"fmt"
	"html/template"
	"log/slog"
	"net/http"
	"net/url"
	"strings"

	"github.com/ipfs/boxo/gateway/assets"

	"github.com/underlay/underlay/gateway/limits"
	"github.com/underlay/underlay/internal/design"
	"github.com/underlay/underlay/internal/human"
)

//go:embed html
var files embed.FS

// Options configure the pages. Logger is required.
type Options struct {
	Landing  string // HTML file for the path /; empty: a built-in page
	Redirect string // path or URL to which / redirects; empty: it shows the landing page
	Robots   string // file for /robots.txt; empty: it excludes crawlers from content

	PinsOnly    bool   // strangers get only the paths below pins
	PlainErrors bool   // no HTML for errors
	Diagnostics string // URL of a page that looks for the peers of ?cid=CID; empty: none

	Logger *slog.Logger // for failures of the gateway itself
}

// Pages renders the pages. Any goroutine may call its methods.
type Pages struct {
	Options
	templates *template.Template
	style     template.CSS
	designSum string // hash of the design of listings and previews
	policy    string
	builtin   map[string]http.Handler
}

// New reads the templates and the files in the options.
func New(o Options) (*Pages, error) {
	css, err := files.ReadFile("html/style.css")
	if err != nil {
		return nil, fmt.Errorf("read the pages' style: %w", err)
	}
	css = append([]byte(design.CSS), css...)
	p := &Pages{Options: o, style: template.CSS(css)}
	functions := template.FuncMap{"escape": Escape, "size": human.Size, "short": assets.ShortHash,
		"name": human.Visible, "filename": filenameInLink}
	p.templates, err = template.New("").Funcs(functions).ParseFS(files, "html/*.html")
	if err != nil {
		return nil, fmt.Errorf("read the pages' templates: %w", err)
	}
	p.policy = contentPolicy(css)
	sum := sha256.New()
	for _, name := range []string{"top", "more", "listing.html", "folder.html", "preview.html"} {
		fmt.Fprint(sum, p.policy, p.templates.Lookup(name).Tree.Root)
	}
	fmt.Fprint(sum, o.PinsOnly)
	p.designSum = string(sum.Sum(nil))
	p.builtin, err = p.builtinPages()
	if err != nil {
		return nil, err
	}
	return p, nil
}

// contentPolicy returns a content security policy that allows only our style, and pictures.
func contentPolicy(css []byte) string {
	sum := sha256.Sum256(css)
	return "default-src 'none'; style-src 'sha256-" + base64.StdEncoding.EncodeToString(sum[:]) +
		"'; img-src 'self' data:; base-uri 'none'; form-action 'none'; frame-ancestors 'none'"
}

// DesignHash returns a short hash of the design of listings and previews and of a title, for Etags.
func (p *Pages) DesignHash(title string) string {
	return fmt.Sprintf("%.6x", sha256.Sum256([]byte(p.designSum+title)))
}

// SetPageHeaders sets the headers of our own HTML pages.
func (p *Pages) SetPageHeaders(h http.Header) {
	h.Set("Content-Type", "text/html; charset=utf-8")
	h.Set("Content-Security-Policy", p.policy)
	h.Set("X-Content-Type-Options", "nosniff")
	h.Set("Referrer-Policy", "no-referrer")
}

func (p *Pages) render(ctx context.Context, name string, data any) ([]byte, error) {
	out := yieldingBuffer{ctx: ctx}
	if err := p.templates.ExecuteTemplate(&out, name, data); err != nil {
		return nil, fmt.Errorf("make page %s: %w", name, err)
	}
	return human.VisibleInPage(out.Bytes()), nil
}

// yieldEvery is the number of bytes between yields: a fraction of a millisecond of work.
const yieldEvery = 4 << 10

// yieldingBuffer yields regularly while a long page is written.
type yieldingBuffer struct {
	bytes.Buffer
	ctx  context.Context
	next int // length at the next yield
}

// Write implements io.Writer.
func (b *yieldingBuffer) Write(p []byte) (int, error) {
	if b.Len() > b.next {
		limits.Yield(b.ctx)
		b.next = b.Len() + yieldEvery
	}
	return b.Buffer.Write(p)
}

// Escape encodes a path for a URL, even with # or ? in a name.
func Escape(path string) string { return (&url.URL{Path: path}).String() }

// WithParameters appends encoded parameters to the query of a URL.
func WithParameters(address, parameters string) string {
	if parameters == "" {
		return address
	}
	place, _, _ := strings.Cut(address, "#")
	separator := "?"
	if strings.Contains(place, "?") {
		separator = "&"
	}
	return place + separator + parameters + address[len(place):]
}
