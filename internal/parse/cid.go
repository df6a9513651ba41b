package parse

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"net/url"
	"strings"
	"unicode"

	"github.com/ipfs/boxo/ipns"
	"github.com/ipfs/boxo/path"
	"github.com/ipfs/go-cid"
	"github.com/multiformats/go-multihash"

	"github.com/underlay/underlay/internal/textfile"
)

// ErrNoContent reports a text that names no content.
var ErrNoContent = errors.New("names no content: give a CID, a path such as /ipfs/CID/file, or " +
	"the address of a gateway")

// Path returns the content path in a text. If possible, it keeps the root as written.
func Path(text string) (path.Path, error) {
	trimmed := strings.TrimFunc(text, isWrapping)
	candidates := []string{trimmed}
	// A line of `ipfs pin ls`, or of `ipfs add`.
	if fields := strings.Fields(trimmed); len(fields) > 1 {
		candidates = append(candidates, trimItem(fields[0]), trimItem(fields[1]))
	} else {
		candidates = append(candidates, trimItem(trimmed))
	}
	for _, candidate := range candidates {
		if p, ok := parseForm(candidate); ok {
			return p, nil
		}
	}
	for word := range strings.FieldsFuncSeq(text, isSeparator) {
		if err := CheckIDLength(word); err != nil {
			return nil, err
		}
	}
	return nil, fmt.Errorf("%q %w", text, ErrNoContent)
}

func isSeparator(r rune) bool { return r == '/' || unicode.IsSpace(r) }

// isWrapping reports whether r is a space or a quote, which pasting may add around a text.
func isWrapping(r rune) bool {
	return unicode.IsSpace(r) || textfile.IsInvisible(r) ||
		strings.ContainsRune("\"'`<>"+textfile.TypographicQuotes, r)
}

// trimItem returns an item of a list without its quotes and separator.
func trimItem(item string) string { return strings.TrimFunc(strings.Trim(item, ",;"), isWrapping) }

// CID returns the CID in a text. It refuses IPNS names and paths below a CID, because only the
// network knows their CIDs.
func CID(text string) (cid.Cid, error) {
	p, err := Path(text)
	if err != nil {
		return cid.Undef, err
	}
	segments := p.Segments()
	if p.Namespace() != path.IPFSNamespace || len(segments) > 2 {
		return cid.Undef, fmt.Errorf("%q is a path, and a CID is needed here", text)
	}
	return cid.Decode(segments[1])
}

// OtherCIDVersion converts a CID from version 0 to 1 or back, where that is possible. People get
// both for the same content: add prints version 0, and subdomain gateways show version 1.
func OtherCIDVersion(c cid.Cid) (other cid.Cid, ok bool) {
	switch p := c.Prefix(); {
	case p.Version == 0:
		return cid.NewCidV1(cid.DagProtobuf, c.Hash()), true
	case p.Codec == cid.DagProtobuf && p.MhType == multihash.SHA2_256 && p.MhLength == sha256.Size:
		return cid.NewCidV0(c.Hash()), true
	}
	return cid.Undef, false
}

// parseForm parses a trimmed text as a CID, a content path, an ipfs:// or ipns:// URL, or a gateway
// URL.
func parseForm(text string) (path.Path, bool) {
	if root, ok := rootOf(path.IPFSNamespace, strings.TrimSuffix(text, "/")); ok {
		return newPath(path.IPFSNamespace, root, "")
	}
	u, err := url.Parse(asURL(text))
	if err != nil {
		return nil, false
	}
	if u.Scheme == path.IPFSNamespace || u.Scheme == path.IPNSNamespace {
		return newPath(u.Scheme, u.Host, u.Path)
	}
	if u.Scheme == "" { // a plain path may have characters with a meaning in URLs
		u.Path = text
	}
	if segments := strings.SplitN(strings.TrimPrefix(u.Path, "/"), "/", 3); len(segments) > 1 {
		if p, ok := newPath(segments[0], segments[1], strings.Join(segments[2:], "")); ok {
			return p, true
		}
	}
	if labels := strings.SplitN(u.Host, ".", 3); len(labels) == 3 { // CID.ipfs.example.org
		return newPath(labels[1], labels[0], u.Path)
	}
	return nil, false
}

// asURL returns the URL for an address without a scheme, or for one that a security report has
// defanged, as in hxxps://gw[.]example. Paths stay as they are.
func asURL(text string) string {
	address := strings.NewReplacer("[.]", ".", "(.)", ".", "{.}", ".", "[dot]", ".", "(dot)", ".",
		"[:]", ":", "[://]", "://", "[/]", "/").Replace(text)
	switch first, _, _ := strings.Cut(address, "/"); {
	case strings.HasSuffix(first, ":"):
		return address
	case strings.Contains(strings.Trim(first, "."), "."):
		return "https://" + address
	}
	return text
}

// newPath returns the path below a root, if the root is valid.
func newPath(namespace, root, below string) (path.Path, bool) {
	root, ok := rootOf(namespace, root)
	if !ok {
		return nil, false
	}
	text := "/" + namespace + "/" + root + "/" + strings.Trim(below, "/")
	p, err := path.NewPath(strings.TrimSuffix(text, "/"))
	return p, err == nil
}

// rootOf validates the root of a path, and returns it in a usable form. It tries a CID in lower
// case too, because keyboards may capitalize the first letter. It decodes IPNS labels with Domain.
func rootOf(namespace, root string) (string, bool) {
	if CheckIDLength(root) != nil {
		return "", false
	}
	switch namespace {
	case path.IPFSNamespace:
		for _, written := range []string{root, strings.ToLower(root)} {
			if _, err := cid.Decode(written); err == nil {
				return written, true
			}
		}
	case path.IPNSNamespace:
		if _, err := ipns.NameFromString(root); err == nil || strings.Contains(root, ".") {
			return root, true
		}
		if domain := Domain(root); strings.Contains(domain, ".") {
			return domain, true
		}
	}
	return "", false
}

// Domain returns the domain of an IPNS name. A gateway writes example.org as the label example-org
// if a certificate allows only one label.
func Domain(name string) string {
	if strings.Contains(name, ".") {
		return name
	}
	return strings.NewReplacer("--", "-", "-", ".").Replace(name)
}

// WebAddress returns the URL in a text, in the forms that [Path] accepts: also without a scheme,
// and defanged. ok is false unless the text has a host.
func WebAddress(text string) (u *url.URL, ok bool) {
	u, err := url.Parse(asURL(strings.TrimFunc(text, isWrapping)))
	return u, err == nil && u.Host != "" && !strings.HasPrefix(text, "//")
}
