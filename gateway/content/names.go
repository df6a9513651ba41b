package content

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/maypok86/otter/v2"
)

const (
	// maxResolutions is the number of addresses whose resolution a handler caches.
	maxResolutions = 10_000
	// resolutionTTL bounds the life of a resolution, because records expire without a new revision.
	resolutionTTL = 10 * time.Second
	// sharedTTL is the s-maxage in CacheUntilChanged.
	sharedTTL = 10 * time.Second
)

// Names has the names of the cluster.
type Names interface {
	// At returns the published name with a label, a host name or a key, if there is one.
	At(ctx context.Context, address string) (Name, bool, error)
	// Revision returns a number that changes with every name. Unless usable is set, this peer may
	// have missed a change, and the name system must resolve each request.
	Revision() (revision uint64, usable bool)
	// IsDirect reports whether the cluster's own record leads from an address straight to a CID.
	IsDirect(ctx context.Context, address string) bool
}

// Name describes a published name.
type Name struct {
	Title     string            // not empty
	Addresses []string          // its label, key and hosts; denying one denies all
	Files     map[string]string // file names of single-file versions, by CID
	Preview   bool              // the address belongs to a preview
	SPA       bool              // 200.html or index.html serves the pages that have no file
	History   []PastVersion     // versions that were replaced and are not denied, latest first
}

// PastVersion is a version of a name that is no longer current.
type PastVersion struct {
	Cid      string
	Replaced time.Time
}

// resolution is the part of a request that all paths below one address share. It is immutable once
// cached.
type resolution struct {
	root         []string // the target's segments
	name         Name     // zero unless the name is published
	aliases      []string // the requested address first
	file         string
	cacheControl string
	ttl          time.Duration // in cacheControl, unless the name is published
	// version has everything above that a cached response depends on. The aliases are a part of it,
	// because a cached response has passed the denials of each. So are the tags of the names on the
	// way.
	version string

	revision uint64
	until    time.Time
}

func newResolutions() *otter.Cache[string, *resolution] {
	return otter.Must(&otter.Options[string, *resolution]{MaximumSize: maxResolutions,
		Executor: func(work func()) { work() }}) // without goroutines
}

// newResolution describes the name at an address, which has led to v.root.
func (cr *contentRequest) newResolution(address string, ttl time.Duration) (*resolution, error) {
	if ttl <= 0 {
		ttl = unknownTTL
	}
	untilChanged := CacheUntilChanged
	if most := cr.o.MaxNameTTL; most > 0 {
		ttl = min(ttl, most)
		if most < sharedTTL {
			untilChanged = fmt.Sprintf("public, max-age=0, s-maxage=%d, must-revalidate", most/time.Second)
		}
	}
	r := &resolution{root: cr.root, aliases: []string{address}, ttl: ttl,
		cacheControl: fmt.Sprintf("public, max-age=%d", int(ttl.Seconds()))}
	name, published, err := cr.o.Names.At(cr.ctx, address)
	if err != nil {
		return nil, err
	}
	if published {
		r.name, r.file, r.cacheControl = name, name.Files[cr.root[1]], untilChanged
		r.aliases = append(r.aliases, name.Addresses...)
	}
	r.version = strings.Join(slices.Concat([]string{strings.Join(r.root, "/"), r.name.Title, r.file,
		cr.tags.String()}, r.aliases[1:]), "\x00")
	return r, nil
}

// useResolution applies a name's resolution to the request.
func (cr *contentRequest) useResolution(r *resolution) {
	cr.root, cr.name, cr.aliases, cr.version = r.root, r.name, r.aliases, r.version
	cr.file, cr.cacheControl, cr.nameTTL = r.file, r.cacheControl, r.ttl
}

// markPreview keeps a preview out of search engines.
func (cr *contentRequest) markPreview() {
	if cr.name.Preview {
		cr.w.Header().Set("X-Robots-Tag", "noindex")
	}
}

// cacheResolution keeps a resolution for ServeCached, if only the cluster can change it. revision
// was read before the name.
func (cr *contentRequest) cacheResolution(r *resolution, revision uint64, ttl time.Duration) {
	address := r.aliases[0]
	if known, ok := cr.resolutions.GetIfPresent(address); ok && known.isValidAt(revision) ||
		!cr.o.Names.IsDirect(cr.ctx, address) {
		return
	}
	if r.name.Title != "" { // a published version outlives its IPNS record
		ttl = resolutionTTL
	}
	cached := *r
	cached.revision, cached.until = revision, time.Now().Add(min(ttl, resolutionTTL))
	// These are substrings of the request's path, which would otherwise stay in memory.
	address = strings.Clone(address)
	cached.aliases = slices.Concat([]string{address}, r.aliases[1:])
	cached.root = strings.Split(strings.Join(r.root, "/"), "/")
	cr.resolutions.Set(address, &cached)
}

func (r *resolution) isValidAt(revision uint64) bool {
	return r.revision == revision && time.Until(r.until) > 0
}

// cachedResolution returns the cached resolution of the name in a content path, or nil if there
// is no valid one.
func (h *Handler) cachedResolution(contentPath string) *resolution {
	address, _, _ := strings.Cut(strings.TrimPrefix(contentPath, "/ipns/"), "/")
	n, known := h.resolutions.GetIfPresent(address)
	if !known {
		return nil
	}
	if revision, usable := h.o.Names.Revision(); !usable || !n.isValidAt(revision) {
		return nil
	}
	return n
}
