package hot

import (
	"net/http"
	"strings"

	"github.com/ipfs/go-cid"
)

// Key holds everything that the response for a file depends on.
type Key struct {
	Path               string
	Version            string // the current target of the path's name; empty under a CID
	Filename, Download string // from the query
	OwnHost, Subdomain bool   // the kind of host
	Rules              bool   // _redirects applies
	SPA                bool   // the name is a single-page app
}

// Response is the response for a whole file. It is immutable once cached.
type Response struct {
	Root   cid.Cid
	Body   []byte // in place of Root, for uncached responses
	Size   int64
	Header http.Header
	Index  bool // the file is served for its directory
	// Variants are the compressed forms that clients can choose.
	Variants []Variant
	// Sandboxed is the form of a page that has an origin of its own; nil: it needs none.
	Sandboxed     *Response
	MayKeepOrigin bool // the page needs no sandbox while its path begins with our pin or name
}

// Variant is the response for a compressed copy of a file.
type Variant struct {
	Compression
	Header http.Header // without Content-Length
}

func weighResponse(k Key, a *Response) uint32 {
	n := nodeOverhead + len(k.Path) + len(k.Version) + len(k.Filename) + len(k.Download)
	for name, values := range a.Header {
		n += len(name) + len(strings.Join(values, "")) + nodeOverhead/4
	}
	forms := 1 + len(a.Variants)
	if a.Sandboxed != nil {
		forms++
	}
	return uint32(n * forms) // their headers are about the same
}

// Response returns a cached response.
func (c *Cache) Response(k Key) (*Response, bool) {
	c.Generation()
	a, ok := c.responses.get(k)
	if !ok {
		c.responses.misses.Add(1)
	}
	return a, ok
}

// PutResponse caches a response, unless the generation has changed since its request began.
func (c *Cache) PutResponse(k Key, a *Response, generation uint64) {
	if c.disabled {
		return
	}
	// These are substrings of the request line, which would otherwise stay in memory uncounted.
	k.Path = strings.Clone(k.Path)
	k.Filename = strings.Clone(k.Filename)
	k.Download = strings.Clone(k.Download)
	c.responses.put(k, a, generation, c.o.Generation)
}
