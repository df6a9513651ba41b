package content

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"mime/multipart"
	"net/http"
	"net/textproto"
	"strconv"
	"strings"

	"github.com/underlay/underlay/gateway/hot"
	"github.com/underlay/underlay/gateway/pages"
	"github.com/underlay/underlay/internal/httpserver"
	"github.com/underlay/underlay/internal/ordered"
	"github.com/underlay/underlay/internal/traffic"
)

// smallResponse is the largest response that can be sent without waiting for the reader.
const smallResponse = 12 << 10

// serveFile completes the header for a file or symbolic link, sends the response and caches it.
func (cr *contentRequest) serveFile(p resolvedPath, h http.Header) error {
	if err := cr.checkSize(p.Size); err != nil {
		return err
	}
	requested := cr.filename()
	name := cr.file
	saved := cmp.Or(requested, cr.file)
	if all := append(cr.root[2:len(cr.root):len(cr.root)], p.subpath...); len(all) > 0 {
		name = all[len(all)-1]
		saved = requested
	}
	retyped := false
	if requested != "" && (!cr.isOfWebsite(p) || isPassive(typeByName(requested))) {
		name, retyped = requested, typeByName(requested) != typeByName(name)
	}
	kind, certain, err := cr.typeOf(p, name)
	if err != nil {
		return unreadable(err)
	}
	h.Set("Content-Type", kind)
	h.Set("Content-Length", strconv.FormatInt(p.Size, 10))
	h.Set("Accept-Ranges", "bytes")
	if p.ModTime.Unix() > 0 {
		h.Set("Last-Modified", p.ModTime.UTC().Format(http.TimeFormat))
	}
	cr.setPathHeaders(h)
	if !cr.path.Mutable() {
		h.Set("Cache-Control", cacheForever)
	}
	switch download := cr.query.Get("download") == "true"; {
	case download && saved != "":
		h.Set("Content-Disposition", disposition("attachment", saved))
	case download:
		h.Set("Content-Disposition", "attachment")
	case saved != "":
		h.Set("Content-Disposition", disposition("inline", saved))
	}
	maps.Copy(h, cr.headers)
	a := &hot.Response{Root: p.cid(), Size: p.Size, Header: h, Index: cr.sent.body == indexBody}
	if !certain {
		h.Set("Cache-Control", "no-cache")
	}
	cr.offerCompression(a, p)
	cr.tags.CopyTo(h)
	for _, variant := range a.Variants {
		cr.tags.CopyTo(variant.Header)
	}
	cr.offerSandbox(a, p, retyped)
	if certain && !cr.uncached && !cr.query.Has("go-get") { // go-get serves an index without a redirect
		defer cr.o.Cache.PutResponse(cr.key(), a, cr.generation)
	}
	return cr.sendFile(a, false)
}

// sendFile is send for the response that serveFile has built.
func (cr *contentRequest) sendFile(a *hot.Response, local bool) error {
	cr.sent.body = fileBody
	if a.Index {
		cr.sent.body = indexBody
	}
	return cr.send(cr.chooseForm(a, local), local)
}

// isOfWebsite reports whether a file is served as a part of a website. Anybody can link to it with
// ?filename, and must not get scripts into the website that way. Elsewhere such a link gets
// a sandbox, or the origin consists of the one file.
func (cr *contentRequest) isOfWebsite(p resolvedPath) bool {
	return cr.isPublished() || cr.origin.OwnHost != "" && (cr.path.Mutable() || len(p.subpath) > 0)
}

func (cr *contentRequest) checkSize(size int64) error {
	for _, limit := range []int64{cr.o.Config.MaxUnixFSDAGResponseSize,
		cr.o.Config.MaxDeserializedResponseSize} {
		if limit > 0 && size > limit {
			return refuse(http.StatusGone, "this gateway serves no content larger than %d bytes; "+
				"fetch it with an IPFS node", limit)
		}
	}
	return nil
}

// checkAllowance refuses a body that the peer's allowance of traffic would cut off.
func (cr *contentRequest) checkAllowance(size int64) error {
	if err := traffic.CheckDownload(cr.w, size); err != nil {
		return refuse(http.StatusTooManyRequests, "%w", err)
	}
	return nil
}

// unreadable returns the error for a file that exists but is damaged, or is missing a block.
func unreadable(err error) error {
	if errors.Is(err, ordered.ErrDamaged) {
		return pages.DamagedFile(err)
	}
	if status := statusOf(err); status != http.StatusNotFound &&
		status != http.StatusInternalServerError {
		return err
	}
	return refuse(http.StatusBadGateway, "a part of this content could not be read: %w", err)
}

// send sends a file following RFC 9110 for conditional and range requests. ServeCached sets local:
// the first bytes must then be on this peer. If it returns an error, nothing has been written.
func (cr *contentRequest) send(a *hot.Response, local bool) error {
	a, err := cr.compressed(a, local)
	if err != nil {
		return err
	}
	if done, err := cr.checkConditions(a.Header); done {
		return err
	}
	parts, ranged := cr.ranges(a)
	switch limit := cr.o.Config.MaxRangeRequestFileSize; {
	case !ranged:
		return cr.sendPart(a, byteRange{0, a.Size}, http.StatusOK, local)
	case limit > 0 && a.Size > limit && a.Body == nil:
		return refuse(http.StatusNotImplemented, "range requests not supported for files larger than "+
			"%d bytes; request blocks with ?format=raw", limit)
	case len(parts) == 1:
		return cr.sendPart(a, parts[0], http.StatusPartialContent, local)
	case local:
		return http.ErrNotSupported // multiple ranges must pass the work limits
	case len(parts) == 0:
		cr.w.Header().Set("Content-Range", "bytes */"+strconv.FormatInt(a.Size, 10))
		return refuse(http.StatusRequestedRangeNotSatisfiable, "invalid range: failed to overlap")
	}
	cr.sendParts(a, parts)
	return nil
}

// setHeader sets the header of a successful response.
func (cr *contentRequest) setHeader(of http.Header) http.Header {
	h := cr.w.Header()
	if cr.cacheControl != "" {
		h.Set("Cache-Control", cr.cacheControl)
	}
	maps.Copy(h, of)
	return h
}

// sendPart sends one part of a file. The header is held until the first bytes arrive. If a later
// read fails, the server aborts the connection, because the declared length is not reached.
func (cr *contentRequest) sendPart(a *hot.Response, r byteRange, status int, local bool) error {
	if err := cr.checkAllowance(r.length); err != nil {
		return err
	}
	begun := false
	write := func(piece []byte) error {
		if !begun {
			begun = true
			h := cr.setHeader(nil)
			switch whole := int64(len(piece)) == r.length; {
			case whole && local && cr.hook == nil: // no timeout replaces such a response
				httpserver.GatherHeader(cr.r, h, a.Header)
			case whole && r.length <= smallResponse:
				httpserver.Gather(cr.r)
				fallthrough
			default:
				maps.Copy(h, a.Header)
			}
			if status == http.StatusPartialContent || a.Body != nil {
				h["Content-Length"] = []string{strconv.FormatInt(r.length, 10)}
			}
			if status == http.StatusPartialContent {
				h["Content-Range"] = []string{r.contentRange(a.Size)}
			}
			cr.writeHeader(status)
		}
		_, err := cr.w.Write(piece)
		return err
	}
	if cr.r.Method == http.MethodHead || r.length == 0 {
		_ = write(nil) // an error means that the client has gone
		return nil
	}
	err := cr.read(a, r, local, write)
	if err != nil && !begun {
		return unreadable(err)
	}
	cr.sent.broken = err != nil
	cr.timedOut = errors.Is(err, context.DeadlineExceeded)
	return nil
}

func (cr *contentRequest) read(a *hot.Response, r byteRange, local bool,
	to func([]byte) error) error {
	if a.Body != nil {
		return to(a.Body[r.first:][:r.length])
	}
	return cr.o.Cache.Read(cr.ctx,
		hot.Part{Root: a.Root, Size: a.Size, From: r.first, Length: r.length, Local: local}, to)
}

// sendParts sends several ranges as multipart/byteranges.
func (cr *contentRequest) sendParts(a *hot.Response, parts []byteRange) {
	var frames strings.Builder // the body without the content; writes to it cannot fail
	body := multipart.NewWriter(&frames)
	ends := []int{0}
	length := int64(0)
	for _, p := range parts {
		_, _ = body.CreatePart(textproto.MIMEHeader{"Content-Range": {p.contentRange(a.Size)},
			"Content-Type": a.Header["Content-Type"]})
		ends = append(ends, frames.Len())
		length += p.length
	}
	_ = body.Close()
	h := cr.setHeader(a.Header)
	text := []byte(frames.String())
	h.Set("Content-Type", "multipart/byteranges; boundary="+body.Boundary())
	h.Set("Content-Length", strconv.FormatInt(length+int64(len(text)), 10))
	cr.writeHeader(http.StatusPartialContent)
	write := func(piece []byte) error {
		_, err := cr.w.Write(piece)
		return err
	}
	for i, p := range parts {
		if write(text[ends[i]:ends[i+1]]) != nil || cr.read(a, p, false, write) != nil {
			cr.sent.broken = true
			return // aborted, as in sendPart
		}
	}
	cr.sent.broken = write(text[ends[len(parts)]:]) != nil
}
