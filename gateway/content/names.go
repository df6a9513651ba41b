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
	// knownNames is the number of addresses whose resolution a handler remembers.
	knownNames = 10_000
	// rememberFor bounds the life of a resolution, because records expire without a new revision.
	rememberFor = 10 * time.Second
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
	Earlier   []Earlier         // versions that were replaced and are not denied, latest first
}

// Earlier is a version of a name that is no longer current.
type Earlier struct {
	Cid      string
	Replaced time.Time
}

// resolution is the part of a visit that all paths below one address share. It is immutable once
// remembered.
type resolution struct {
	root    []string // the target's segments
	name    Name     // zero unless the name is published
	aliases []string // the requested address first
	file    string
	caching string
	// version has everything above that a cached response depends on. The aliases are a part of it,
	// because a cached response has passed the denials of each. So are the tags of the names on the
	// way.
	version string

	revision uint64
	until    time.Time
}

func newResolutions() *otter.Cache[string, *resolution] {
	return otter.Must(&otter.Options[string, *resolution]{MaximumSize: knownNames,
		Executor: func(work func()) { work() }}) // without goroutines
}

// newResolution describes the name at an address, which has led to v.root.
func (v *visit) newResolution(address string, ttl time.Duration) (*resolution, error) {
	if ttl <= 0 {
		ttl = unknownTTL
	}
	n := &resolution{root: v.root, aliases: []string{address},
		caching: fmt.Sprintf("public, max-age=%d", int(ttl.Seconds()))}
	name, published, err := v.o.Names.At(v.ctx, address)
	if err != nil {
		return nil, err
	}
	if published {
		n.name, n.file, n.caching = name, name.Files[v.root[1]], UntilChanged
		n.aliases = append(n.aliases, name.Addresses...)
	}
	n.version = strings.Join(slices.Concat([]string{strings.Join(n.root, "/"), n.name.Title, n.file,
		v.tags.String()}, n.aliases[1:]), "\x00")
	return n, nil
}

// use makes the visit one of a resolved name.
func (v *visit) use(n *resolution) {
	v.root, v.name, v.aliases, v.version = n.root, n.name, n.aliases, n.version
	v.file, v.caching = n.file, n.caching
}

// markPreview keeps a preview out of search engines.
func (v *visit) markPreview() {
	if v.name.Preview {
		v.w.Header().Set("X-Robots-Tag", "noindex")
	}
}

// remember keeps a resolution for ServeCached, if only the cluster can change it. revision was read
// before the name.
func (v *visit) remember(n *resolution, revision uint64, ttl time.Duration) {
	address := n.aliases[0]
	if known, ok := v.resolutions.GetIfPresent(address); ok && known.holdsAt(revision) ||
		!v.o.Names.IsDirect(v.ctx, address) {
		return
	}
	if n.name.Title != "" { // its version outlives its record
		ttl = rememberFor
	}
	kept := *n
	kept.revision, kept.until = revision, time.Now().Add(min(ttl, rememberFor))
	// These are substrings of the request's path, which would otherwise stay in memory.
	address = strings.Clone(address)
	kept.aliases = slices.Concat([]string{address}, n.aliases[1:])
	kept.root = strings.Split(strings.Join(n.root, "/"), "/")
	v.resolutions.Set(address, &kept)
}

func (n *resolution) holdsAt(revision uint64) bool {
	return n.revision == revision && time.Until(n.until) > 0
}

// recall returns the remembered resolution of the name in a content path, or nil if there is no
// valid one.
func (h *Handler) recall(contentPath string) *resolution {
	address, _, _ := strings.Cut(strings.TrimPrefix(contentPath, "/ipns/"), "/")
	n, known := h.resolutions.GetIfPresent(address)
	if !known {
		return nil
	}
	if revision, usable := h.o.Names.Revision(); !usable || !n.holdsAt(revision) {
		return nil
	}
	return n
}
