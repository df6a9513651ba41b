// Package upload serves requests with long bodies. Uploads share a budget of memory, and a response
// waits for the end of the upload where a proxy could mistake it for the end of the request.
//
// Not promised: a timeout for stalled clients. The server has that, and a Budget extends it.
//
// Start reading at [Budget] and [CanStream].
package upload

import (
	"errors"
	"io"
	"net"
	"net/http"

	"github.com/underlay/underlay/proxy/access"
)

// drainLimit is the limit for Drain, in bytes.
const drainLimit = 64 << 10

// Drain discards the rest of a body, up to drainLimit. It reports whether it reached the end.
func Drain(body io.Reader) bool {
	n, err := io.CopyN(io.Discard, body, drainLimit)
	return n < drainLimit && errors.Is(err, io.EOF)
}

// Fill reads until p is full or r fails. Unlike io.ReadFull it returns the error unchanged, so the
// end of a file differs from a body that ends too early.
func Fill(r io.Reader, p []byte) (n int, err error) {
	for n < len(p) && err == nil {
		var more int
		more, err = r.Read(p[n:])
		n += more
	}
	return n, err
}

// CanStream reports whether the response may start during the upload. Some proxies, such as nginx,
// stop forwarding a request when its response starts. The upload would then stall, and hold the pin
// lock of the node. An early response therefore goes only to direct clients with a body of unknown
// length, like kubo's own. A proxy that adds no header buffers the body first and sends its length.
func CanStream(r *http.Request) bool {
	if r.ContentLength == 0 {
		return true
	}
	return r.ContentLength < 0 && isDirect(r)
}

// isDirect reports whether the client seems to be connected without a proxy.
func isDirect(r *http.Request) bool {
	if access.ThroughProxy(r) {
		return false
	}
	local, ok := r.Context().Value(http.LocalAddrContextKey).(*net.TCPAddr)
	if !ok || !r.ProtoAtLeast(1, 1) {
		return false
	}
	host, port, err := net.SplitHostPort(r.Host)
	if _, localPort, _ := net.SplitHostPort(local.String()); err != nil || port != localPort {
		return false
	}
	return local.IP.Equal(net.ParseIP(host)) || host == "localhost" && local.IP.IsLoopback()
}
