package policy

import (
	"bytes"
	"cmp"
	"crypto/sha256"
	"encoding/hex"
	"slices"
	"strings"

	"github.com/ipfs-shipyard/nopfs"
	"github.com/ipfs/boxo/path"
	"github.com/ipfs/go-cid"

	"github.com/underlay/underlay/internal/cachetag"
)

// list is a parsed denylist. It is immutable.
type list struct {
	name      string
	indexed   ruleIndex       // the rules for content, names and paths
	hashes    hashes          // the plain double hashes
	rules     *nopfs.Denylist // the other double hashes; nil: there are none
	status    int             // status of the list; 0: none
	recursive bool            // a denied path includes everything below it
	size      int             // number of rules
	faults    int             // number of invalid lines
	invalid   []invalidLine   // the first invalid lines

	otherLines []string // the text of the rules for nopfs
}

// content is the input of nopfs.
type content struct{ *bytes.Reader }

// Close implements io.Closer.
func (content) Close() error { return nil }

// exemptsHashes reports whether a list has exemptions among its double hashes. Their order then
// matters.
func exemptsHashes(body []byte) bool {
	for _, sign := range []string{"+//", "-//", "!//"} {
		if bytes.HasPrefix(body, []byte(sign)) || bytes.Contains(body, []byte("\n"+sign)) {
			return true
		}
	}
	return false
}

// plainHash parses a SHA-256 double hash without hints.
func plainHash(line []byte) (d digest, ok bool) {
	text, ok := bytes.CutPrefix(line, []byte("//"))
	if !ok {
		return d, false
	}
	if len(text) == 2*len(d) {
		_, err := hex.Decode(d[:], text)
		return d, err == nil
	}
	var sum [sumBytes]byte
	ok = len(text) == 46 && decodeBase58(&sum, text) && isSHA256(sum)
	return digest(sum[2:]), ok
}

// path returns the list's result for a path. ok is false if the list has no rule for it.
func (l *list) path(c *canonicalPath) (r Result, ok bool) {
	for p := range c.prefixes(l.recursive) {
		if v, ok := l.prefix(c, p); ok {
			return v, true
		}
	}
	return l.matchHashes(c)
}

// prefix returns the list's result for a path that a rule may name. Rules for any root come first,
// as in nopfs.
func (l *list) prefix(c *canonicalPath, p path.Path) (v Result, ok bool) {
	subpath := strings.Join(p.Segments()[2:], "/")
	if r, ok := l.indexed.find(anyRoot, subpath); ok && subpath != "" {
		return l.ruleResult(r), true
	}
	if r, ok := l.indexed.find(targetOf(c.namespace, c.cid, c.root), subpath); ok {
		return l.ruleResult(r), true
	}
	if l.rules != nil {
		return l.nopfsResult(l.rules.IsPathBlocked(p))
	}
	return v, false
}

// block returns the list's result for a block.
func (l *list) block(c *canonicalPath) (v Result, ok bool) {
	if r, ok := l.indexed.find(string(c.cid.Hash()), ""); ok {
		return l.ruleResult(r), true
	}
	if l.rules == nil && len(l.hashes) == 0 {
		return v, false
	}
	v, ok = l.hashedBlock(c)
	// The older form of a double hash covers the codec, but a store finds a block by its hash alone.
	for _, codec := range [...]uint64{cid.DagProtobuf, cid.Raw, cid.DagCBOR, cid.DagJSON} {
		if !ok && codec != c.cid.Type() {
			v, ok = l.hashedBlock(&canonicalPath{cid: cid.NewCidV1(codec, c.cid.Hash())})
		}
	}
	return v, ok
}

// hashedBlock returns the result of the list's double hashes for one CID of a block.
func (l *list) hashedBlock(c *canonicalPath) (v Result, ok bool) {
	if l.rules != nil {
		if v, ok := l.nopfsResult(l.rules.IsCidBlocked(c.cid)); ok {
			return v, true
		}
	}
	return l.matchHashes(c)
}

func (l *list) ruleResult(r rule) Result {
	if r.exempts {
		return Result{}
	}
	return Result{Denied: true, Status: cmp.Or(r.status, l.status), List: l.name, Rule: r.text}
}

func (l *list) nopfsResult(response nopfs.StatusResponse) (r Result, ok bool) {
	switch response.Status {
	case nopfs.StatusBlocked:
		text := response.Entry.RawValue
		return l.ruleResult(rule{text: text, status: hintedStatus(text)}), true
	case nopfs.StatusAllowed:
		return Result{}, true
	}
	return r, false
}

func (l *list) matchHashes(c *canonicalPath) (r Result, ok bool) {
	if len(l.hashes) == 0 {
		return r, false
	}
	for _, d := range c.digests() {
		if l.hashes.has(d) {
			return Result{Denied: true, Status: l.status, List: l.name,
				Rule: "//" + hex.EncodeToString(d[:])}, true
		}
	}
	return r, false
}

// digest is the SHA-256 of a rule's target.
type digest [sha256.Size]byte

// hashes are sorted digests.
type hashes []digest

func compare(a, b digest) int { return bytes.Compare(a[:], b[:]) }

func (h *hashes) sort() {
	slices.SortFunc(*h, compare)
	*h = slices.Clip(slices.Compact(*h))
}

func (h hashes) has(d digest) bool {
	_, found := slices.BinarySearchFunc(h, d, compare)
	return found
}

// digestsOf returns the two double hashes of a path below a CID, or below a domain if c is
// undefined.
func digestsOf(c cid.Cid, domain, subpath string) []digest {
	older, newer := cachetag.DoubleHashes(c, domain, subpath)
	return []digest{older, newer}
}
