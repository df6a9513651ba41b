package content

import (
	"slices"
	"strings"

	"github.com/ipfs/go-cid"

	"github.com/underlay/underlay/gateway/coding"
	"github.com/underlay/underlay/gateway/hot"
)

// minCompressedSize is the size of the smallest file that is sent compressed.
const minCompressedSize = 256

// offerCompression adds the compressed variants to the complete response for a file. Only published
// names have any: clients verify other content against its CID, and anybody could choose it.
func (cr *contentRequest) offerCompression(a *hot.Response, p resolvedPath) {
	h := a.Header
	if !cr.isPublished() || a.Size < minCompressedSize || a.Size > hot.LargestCompressed ||
		!coding.IsCompressible(h.Get("Content-Type")) || h["Content-Encoding"] != nil ||
		strings.Contains(strings.ToLower(strings.Join(h["Cache-Control"], ",")), "no-transform") {
		return
	}
	h.Set("Vary", strings.Join(append(slices.Clip(cr.w.Header()["Vary"]), "Accept-Encoding"), ", "))
	for _, c := range coding.All() {
		variant := hot.Variant{Header: h.Clone(),
			Compression: hot.Compression{Coding: c, File: a.Root, Precompressed: cr.sibling(p, c.Suffix())}}
		variant.Header.Set("Content-Encoding", string(c))
		// The tag is weak, because another release may compress the file to other bytes.
		variant.Header.Set("Etag", `W/"`+a.Root.String()+c.Suffix()+`"`)
		variant.Header.Del("Content-Length")
		variant.Header.Del("Accept-Ranges")
		a.Variants = append(a.Variants, variant)
	}
}

// sibling returns the file whose name is that of p with a suffix, if it can be served.
func (cr *contentRequest) sibling(p resolvedPath, suffix string) cid.Cid {
	if len(p.subpath) == 0 {
		return cid.Undef
	}
	subpath := slices.Clone(p.subpath)
	subpath[len(subpath)-1] += suffix
	found, err := cr.open(subpath...)
	if err != nil || found.Kind != hot.File {
		return cid.Undef
	}
	return found.cid()
}

// variant returns the variant that the client likes most, or nil for the file as it is. Among equal
// ones it prefers the website's own copy. Ranges always refer to the file as it is, and only that
// has a tag that If-Match can match.
func (cr *contentRequest) variant(a *hot.Response) (best *hot.Variant) {
	if len(a.Variants) == 0 || cr.r.Header["Range"] != nil || cr.r.Header["If-Match"] != nil {
		return nil
	}
	accepted := coding.ParseAccepted(cr.r.Header["Accept-Encoding"])
	bestWeight := 0.0
	for i := range a.Variants {
		next := &a.Variants[i]
		weight := accepted.Weight(next.Coding)
		isOwn := best != nil && next.Precompressed.Defined() && !best.Precompressed.Defined()
		if weight > bestWeight || weight == bestWeight && isOwn {
			best, bestWeight = next, weight
		}
	}
	return best
}

// compressed returns the response in the coding that the client wants, or unchanged if that copy is
// not ready in time. See send for local.
func (cr *contentRequest) compressed(a *hot.Response, local bool) (*hot.Response, error) {
	variant := cr.variant(a)
	if variant == nil {
		return a, nil
	}
	if cr.r.Header.Get("If-None-Match") == variant.Header.Get("Etag") {
		return &hot.Response{Header: variant.Header}, nil // 304 needs no copy
	}
	body, known := cr.o.Cache.Compressed(variant.Compression)
	if !known && local { // a request that fails after the wait would wait again
		if err := cr.read(a, byteRange{0, 1}, true, func([]byte) error { return nil }); err != nil {
			return nil, err
		}
	}
	if !known { // not v.ctx, whose session for blocks ends with the request
		body = cr.o.Cache.Compress(cr.o.ForBlocks(cr.r.Context()), variant.Compression)
	}
	if body == nil {
		return a, nil
	}
	return &hot.Response{Body: body, Size: int64(len(body)), Header: variant.Header}, nil
}
