package cachetag

import (
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"github.com/ipfs/go-cid"
)

// The response headers with the tags. Cloudflare reads the first, and Fastly the second.
const (
	Header          = "Cache-Tag"
	SurrogateHeader = "Surrogate-Key"
)

// CheckHeader lets a client tell a fresh response from a cached one. The gateway returns the
// request's value, a space, and the response's original Cache-Control.
const CheckHeader = "Underlay-Check"

// maxTags bounds the tags of one response. Cloudflare and Fastly take 16 KB in each header, but
// nginx by default takes only 4 KB for all headers together.
const maxTags = 32

// maxSiteTagBytes bounds a website's own tags on one response, for the same reason.
const maxSiteTagBytes = 1 << 10

// Set collects the tags of one response. Only one goroutine at a time may use it.
type Set struct {
	header           http.Header
	tags             []string
	cache, surrogate []string // the values of the two headers from the operator or a website
}

// NewSet returns the set for a response header, whose earlier tags it keeps.
func NewSet(h http.Header) *Set {
	return &Set{header: h, tags: []string{All}, cache: h[Header], surrogate: h[SurrogateHeader]}
}

// Add adds a tag. Once the set is full, Overflow stands for all further ones.
func (s *Set) Add(tag string) {
	if s.isFull() {
		tag = Overflow
	}
	if !slices.Contains(s.tags, tag) {
		s.tags = append(s.tags, tag)
	}
}

func (s *Set) isFull() bool { return len(s.tags) >= maxTags-1 }

// AddName adds an IPNS key, a label or a host name.
func (s *Set) AddName(address string) {
	s.Add(Named)
	s.Add(OfName(address))
}

// AddCID adds a block on the path, and the paths below it that a hashed rule may name.
func (s *Set) AddCID(c cid.Cid, below ...string) {
	named := slices.Contains(s.tags, Named)
	for n := range len(below) + 1 {
		if s.isFull() {
			s.Add(Overflow)
			return
		}
		older, newer := DoubleHashes(c, "", strings.Join(below[:n], "/"))
		s.Add(tagOf(newer))
		if named { // every hashed rule purges the response anyway
			return
		}
		s.Add(tagOf(older))
	}
}

// AddPath adds the root of a content path, without a lookup. Other paths add nothing.
func (s *Set) AddPath(path string) {
	switch parts := strings.FieldsFunc(path, func(c rune) bool { return c == '/' }); {
	case len(parts) < 2:
	case parts[0] == "ipns":
		s.AddName(parts[1])
	case parts[0] == "ipfs":
		if c, err := cid.Decode(parts[1]); err == nil {
			s.AddCID(c, parts[2:]...)
		}
	}
}

// ParseSiteTags returns a website's value of Header without spaces. It refuses one that Cloudflare
// does not allow, because a CDN might then ignore the gateway's tags too.
func ParseSiteTags(value string) (string, error) {
	tags := strings.Split(value, ",")
	for i := range tags {
		tags[i] = strings.TrimSpace(tags[i])
	}
	value = strings.Join(tags, ",")
	if len(value) > maxSiteTagBytes ||
		strings.ContainsFunc(value, func(c rune) bool { return c <= ' ' || c > '~' }) {
		return "", fmt.Errorf("write cache tags in ASCII without spaces, separated by commas, in %d "+
			"bytes at most", maxSiteTagBytes)
	}
	return value, nil
}

// AddSiteTags adds a website's values of Header, as far as they fit. They must come from
// ParseSiteTags.
func (s *Set) AddSiteTags(values []string) {
	left := maxSiteTagBytes
	for _, value := range values {
		if left -= len(value); left >= 0 {
			s.cache = append(slices.Clip(s.cache), value)
		}
	}
}

// String returns the gateway's tags so far.
func (s *Set) String() string { return strings.Join(s.tags, ",") }

// Write puts the tags so far into the response header.
func (s *Set) Write() { s.CopyTo(s.header) }

// CopyTo puts the tags so far into another header.
func (s *Set) CopyTo(h http.Header) {
	h[Header] = []string{strings.Join(slices.Concat(s.tags, s.cache), ",")}
	h[SurrogateHeader] = []string{strings.Join(slices.Concat(s.tags, s.surrogate), " ")}
}

// Ensure tags a response that has no tags yet, by the host and the path of its request.
func Ensure(h http.Header, r *http.Request, status int) {
	if first, _, _ := strings.Cut(h.Get(Header), ","); first == All {
		return
	}
	s := NewSet(h)
	// Other errors do not depend on names or rules, and the refusal of a flood must stay cheap.
	if status < http.StatusBadRequest || status == http.StatusNotFound ||
		status == http.StatusGone || status == http.StatusUnavailableForLegalReasons {
		host := (&url.URL{Host: r.Host}).Hostname()
		s.Add(OfName(host))
		if labels := strings.SplitN(host, ".", 3); len(labels) == 3 { // CID.ipfs.example.org
			s.AddPath(labels[1] + "/" + labels[0])
		}
		s.AddPath(r.URL.Path)
	}
	s.Write()
}
