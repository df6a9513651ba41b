package policy

import (
	"iter"
	"strings"

	"github.com/ipfs/boxo/ipns"
	"github.com/ipfs/boxo/path"
	"github.com/ipfs/go-cid"

	"github.com/underlay/underlay/internal/parse"
)

// canonicalPath is a content path in the canonical form of rules.
type canonicalPath struct {
	namespace string
	root      string   // a CID, or a domain in lower case
	subpath   []string // the rest of the path
	cid       cid.Cid  // CID of root, undefined if that is a domain
	hashed    []digest
}

// rootOf returns the CID and the canonical text of a root. The CID of a domain is undefined.
func rootOf(namespace, text string) (c cid.Cid, root string, ok bool) {
	switch namespace {
	case path.IPFSNamespace, path.IPLDNamespace:
		c, err := cid.Decode(text)
		return c, text, err == nil
	case path.IPNSNamespace:
		if name, err := ipns.NameFromString(text); err == nil {
			return name.Cid(), name.String(), true
		}
		if c, err := cid.Decode(text); err == nil {
			return c, text, true
		}
		return cid.Undef, strings.ToLower(strings.TrimSuffix(parse.Domain(text), ".")), true
	}
	return cid.Undef, "", false
}

// targetOf returns the key of a root. All forms of a root have the same key.
func targetOf(namespace string, c cid.Cid, root string) string {
	if c.Defined() {
		root = string(c.Hash())
	}
	if namespace == path.IPNSNamespace {
		return "/ipns/" + root
	}
	return root
}

// newCanonicalPath parses a path. ok is false for an invalid path, which a later handler reports.
func newCanonicalPath(p path.Path) (c *canonicalPath, ok bool) {
	segments := p.Segments()
	if len(segments) < 2 {
		return nil, false
	}
	c = &canonicalPath{namespace: segments[0], subpath: segments[2:]}
	c.cid, c.root, ok = rootOf(c.namespace, segments[1])
	if !ok {
		return nil, false
	}
	return c, true
}

// prefixes yields the paths that a rule may name: the path itself and its root, and if deep is set
// all paths between them.
func (c *canonicalPath) prefixes(deep bool) iter.Seq[path.Path] {
	return func(yield func(path.Path) bool) {
		for n := len(c.subpath); n >= 0; n-- {
			if !deep && n != len(c.subpath) && n != 0 {
				continue
			}
			p, err := path.NewPathFromSegments(append([]string{c.namespace, c.root}, c.subpath[:n]...)...)
			if err == nil && !yield(p) {
				return
			}
		}
	}
}

// digests returns the hashes of the path and of its root. The first call computes them.
func (c *canonicalPath) digests() []digest {
	if c.hashed != nil {
		return c.hashed
	}
	c.hashed = digestsOf(c.cid, c.root, "")
	if len(c.subpath) > 0 {
		c.hashed = append(c.hashed, digestsOf(c.cid, c.root, strings.Join(c.subpath, "/"))...)
	}
	return c.hashed
}
