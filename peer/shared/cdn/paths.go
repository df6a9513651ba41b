package cdn

import (
	"crypto/sha256"
	"slices"
	"strings"

	"github.com/ipfs/boxo/ipns"
	"github.com/ipfs/boxo/path"
	"github.com/ipfs/go-cid"
	"github.com/multiformats/go-multihash"
)

// pathsOf returns the content paths that a rule denies, in the forms in which clients request them.
// A hashed rule has none.
func pathsOf(rule string) []string {
	p, err := path.NewPath(rule)
	if err != nil || strings.HasPrefix(rule, "//") {
		return nil
	}
	segments := p.Segments()
	namespace, root, below := segments[0], segments[1], segments[2:]
	var paths []string
	for _, form := range append([]string{root}, formsOf(namespace, root)...) {
		full := "/" + strings.Join(append([]string{namespace, form}, below...), "/")
		if !slices.Contains(paths, full) {
			paths = append(paths, full)
		}
	}
	return paths
}

// formsOf returns the usual forms of a CID or an IPNS key. A domain has none.
func formsOf(namespace, root string) []string {
	if namespace != path.IPFSNamespace {
		name, err := ipns.NameFromString(root)
		if err != nil {
			return nil
		}
		return []string{name.Peer().String()}
	}
	c, err := cid.Decode(root)
	if err != nil {
		return nil
	}
	forms := []string{cid.NewCidV1(c.Type(), c.Hash()).String()}
	hash := c.Prefix()
	if c.Type() == cid.DagProtobuf && hash.MhType == multihash.SHA2_256 &&
		hash.MhLength == sha256.Size {
		forms = append(forms, cid.NewCidV0(c.Hash()).String())
	}
	return forms
}
