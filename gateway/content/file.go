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
	"github.com/underlay/underlay/internal/httpserver"
)

// smallAnswer is the largest response that can be sent without waiting for the reader.
const smallAnswer = 12 << 10

// serveFile completes the header for a file or symbolic link, sends the response and caches it.
func (v *visit) serveFile(p place, h http.Header) error {
	if err := v.checkSize(p.Size); err != nil {
		return err
	}
	asked := v.filename()
	name := v.file
	saved := cmp.Or(asked, v.file)
	if all := append(v.root[2:len(v.root):len(v.root)], p.below...); len(all) > 0 {
		name = all[len(all)-1]
		saved = asked
	}
	if asked != "" && (!v.isOfWebsite(p) || isPassive(typeByName(asked))) {
		name = asked
	}
	kind, certain, err := v.typeOf(p, name)
	if err != nil {
		return unreadable(err)
	}
	h.Set("Content-Type", kind)
	h.Set("Content-Length", strconv.FormatInt(p.Size, 10))
	h.Set("Accept-Ranges", "bytes")
	if p.ModTime.Unix() > 0 {
		h.Set("Last-Modified", p.ModTime.UTC().Format(http.TimeFormat))
	}
	v.locate(h)
	if !v.path.Mutable() {
		h.Set("Cache-Control", forEver)
	}
	switch download := v.query.Get("download") == "true"; {
	case download && saved != "":
		h.Set("Content-Disposition", disposition("attachment", saved))
	case download:
		h.Set("Content-Disposition", "attachment")
	case saved != "":
		h.Set("Content-Disposition", disposition("inline", saved))
	}
	maps.Copy(h, v.headers)
	a := &hot.Answer{Root: p.cid(), Size: p.Size, Header: h, Index: v.sent.body == indexBody}
	if !certain {
		h.Set("Cache-Control", "no-cache")
	}
	v.offerCompression(a, p)
	v.tags.CopyTo(h)
	for _, variant := range a.Variants {
		v.tags.CopyTo(variant.Header)
	}
	if certain && !v.uncached && !v.query.Has("go-get") { // go-get serves an index without a redirect
		defer v.o.Cache.Keep(v.key(), a, v.generation)
	}
	return v.sendFile(a, false)
}

// sendFile is send for the response that serveFile has built.
func (v *visit) sendFile(a *hot.Answer, local bool) error {
	v.sent.body = fileBody
	if a.Index {
		v.sent.body = indexBody
	}
	return v.send(a, local)
}

// isOfWebsite reports whether a file is served as a part of a website. Anybody can link to it with
// ?filename, and must not get scripts into the website that way. Other origins are shared by all
// content, or consist of the one file.
func (v *visit) isOfWebsite(p place) bool {
	return v.isPublished() || v.origin.Own != "" && (v.path.Mutable() || len(p.below) > 0)
}

func (v *visit) checkSize(size int64) error {
	for _, most := range []int64{v.o.Config.MaxUnixFSDAGResponseSize,
		v.o.Config.MaxDeserializedResponseSize} {
		if most > 0 && size > most {
			return refuse(http.StatusGone, "this gateway serves no content larger than %d bytes; "+
				"fetch it with an IPFS node", most)
		}
	}
	return nil
}

// unreadable returns the error for a file that exists but lacks a block.
func unreadable(err error) error {
	if status := statusOf(err); status != http.StatusNotFound &&
		status != http.StatusInternalServerError {
		return err
	}
	return refuse(http.StatusBadGateway, "a part of this content could not be read: %w", err)
}

// send sends a file following RFC 9110 for conditional and range requests. ServeCached sets local:
// the first bytes must then be on this peer. If it returns an error, nothing has been written.
func (v *visit) send(a *hot.Answer, local bool) error {
	a, err := v.compressed(a, local)
	if err != nil {
		return err
	}
	if done, err := v.conditions(a.Header); done {
		return err
	}
	parts, ranged := v.ranges(a)
	switch most := v.o.Config.MaxRangeRequestFileSize; {
	case !ranged:
		return v.sendPart(a, part{0, a.Size}, http.StatusOK, local)
	case most > 0 && a.Size > most && a.Body == nil:
		return refuse(http.StatusNotImplemented, "range requests not supported for files larger than "+
			"%d bytes; request blocks with ?format=raw", most)
	case len(parts) == 1:
		return v.sendPart(a, parts[0], http.StatusPartialContent, local)
	case local:
		return http.ErrNotSupported // multiple ranges must pass the work limits
	case len(parts) == 0:
		v.w.Header().Set("Content-Range", "bytes */"+strconv.FormatInt(a.Size, 10))
		return refuse(http.StatusRequestedRangeNotSatisfiable, "invalid range: failed to overlap")
	}
	v.sendParts(a, parts)
	return nil
}

// setHeader sets the header of a successful response.
func (v *visit) setHeader(of http.Header) http.Header {
	h := v.w.Header()
	if v.caching != "" {
		h.Set("Cache-Control", v.caching)
	}
	maps.Copy(h, of)
	return h
}

// sendPart sends one part of a file. The header is held until the first bytes arrive. If a later
// read fails, the server aborts the connection, because the declared length is not reached.
func (v *visit) sendPart(a *hot.Answer, p part, status int, local bool) error {
	begun := false
	write := func(piece []byte) error {
		if !begun {
			begun = true
			h := v.setHeader(nil)
			switch whole := int64(len(piece)) == p.length; {
			case whole && local: // no timeout replaces such a response
				httpserver.GatherHeader(v.r, h, a.Header)
			case whole && p.length <= smallAnswer:
				httpserver.Gather(v.r)
				fallthrough
			default:
				maps.Copy(h, a.Header)
			}
			if status == http.StatusPartialContent || a.Body != nil {
				h["Content-Length"] = []string{strconv.FormatInt(p.length, 10)}
			}
			if status == http.StatusPartialContent {
				h["Content-Range"] = []string{p.contentRange(a.Size)}
			}
			v.writeHeader(status)
		}
		_, err := v.w.Write(piece)
		return err
	}
	if v.r.Method == http.MethodHead || p.length == 0 {
		_ = write(nil) // an error means that the client has gone
		return nil
	}
	err := v.read(a, p, local, write)
	if err != nil && !begun {
		return unreadable(err)
	}
	v.sent.broken = err != nil
	v.timedOut = errors.Is(err, context.DeadlineExceeded)
	return nil
}

func (v *visit) read(a *hot.Answer, p part, local bool, to func([]byte) error) error {
	if a.Body != nil {
		return to(a.Body[p.first:][:p.length])
	}
	return v.o.Cache.Read(v.ctx,
		hot.Part{Root: a.Root, Size: a.Size, From: p.first, Length: p.length, Local: local}, to)
}

// sendParts sends several ranges as multipart/byteranges.
func (v *visit) sendParts(a *hot.Answer, parts []part) {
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
	h := v.setHeader(a.Header)
	text := []byte(frames.String())
	h.Set("Content-Type", "multipart/byteranges; boundary="+body.Boundary())
	h.Set("Content-Length", strconv.FormatInt(length+int64(len(text)), 10))
	v.writeHeader(http.StatusPartialContent)
	write := func(piece []byte) error {
		_, err := v.w.Write(piece)
		return err
	}
	for i, p := range parts {
		if write(text[ends[i]:ends[i+1]]) != nil || v.read(a, p, false, write) != nil {
			v.sent.broken = true
			return // aborted, as in sendPart
		}
	}
	v.sent.broken = write(text[ends[len(parts)]:]) != nil
}
