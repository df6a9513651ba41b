package s3

import (
	"bufio"
	"bytes"
	"cmp"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/netip"
	"strings"
	"time"

	"github.com/gofiber/fiber/v3"
	"github.com/versity/versitygw/s3err"

	"github.com/underlay/underlay/gateway/forwarded"
	"github.com/underlay/underlay/proxy/upload"
)

// convert builds versitygw's request.
func (c *call) convert() s3err.S3Error {
	c.fast.Init2(c.o.Proxies.connOf(c.r), nil, true)
	c.fast.Response.Header.SetNoDefaultContentType(true)
	if err := c.upgradeSignature(); err != nil {
		return err
	}
	if err := c.convertHead(); err != nil {
		return err
	}
	_, credential, _ := strings.Cut(c.r.Header.Get("Authorization"), "Credential=")
	c.adoptRegion(cmp.Or(c.query("X-Amz-Credential"), credential))
	if err := c.unpackQuery(); err != nil {
		return err
	}
	length, err := c.readForm()
	if err != nil {
		return err
	}
	if length != 0 || c.r.Method == http.MethodPut {
		c.fast.Request.SetBodyStream(&c.body, int(length))
	}
	if c.r.ContentLength < 0 && c.r.Method == http.MethodPut { // versitygw insists on a length
		c.fast.Request.Header.Set("Content-Length", "0")
	}
	return c.checkSupported()
}

// convertHead replaces versitygw's request with the head of c.r. It parses the headers again,
// because versitygw reads metadata from their raw text.
func (c *call) convertHead() s3err.S3Error {
	r, head := c.r, bytes.NewBuffer(make([]byte, 0, 1024))
	c.fast.Request.Reset()
	c.fast.SetUserValue(callKey{}, c)
	line, _ := fmt.Fprintf(head, "%s %s HTTP/1.1\r\nHost: %s\r\n", r.Method, targetOf(r), r.Host)
	_ = r.Header.Write(head) // a buffer does not fail
	head.WriteString("\r\n")
	if head.Len()-line > maxHeaderBytes {
		return s3err.GetRequestHeaderSectionTooLargeErr(maxHeaderBytes)
	}
	if err := c.fast.Request.Header.Read(bufio.NewReaderSize(head, head.Len())); err != nil {
		return s3err.GetAPIError(s3err.ErrCannotParseHTTPRequest)
	}
	return nil
}

// targetOf returns the path and the query of a request in a form that has no host. If "://" appears
// anywhere, versitygw takes a leading //NAME for the host, and so for the bucket. The signature
// covers only the header Host.
func targetOf(r *http.Request) string {
	target := r.RequestURI
	if !strings.HasPrefix(target, "/") {
		target = r.URL.RequestURI()
	}
	return strings.ReplaceAll(target, "://", "%3A//")
}

// runUnrouted runs steps of versitygw on the request, outside of its router.
func (c *call) runUnrouted(steps ...fiber.Handler) s3err.S3Error {
	ctx := c.app.AcquireCtx(&c.fast)
	defer c.app.ReleaseCtx(ctx)
	for _, step := range steps {
		if err := step(ctx); err != nil {
			return asS3Error(err)
		}
	}
	return nil
}

// asS3Error converts an error of versitygw about a malformed request.
func asS3Error(err error) s3err.S3Error {
	if known, ok := errors.AsType[s3err.S3Error](err); ok {
		return known
	}
	return refusal(http.StatusBadRequest, "InvalidRequest", "The request is malformed: %s.", err)
}

// Proxies returns the current trusted proxies. With nil there are none.
type Proxies func() forwarded.Options

func (p Proxies) current() forwarded.Options {
	if p == nil {
		return forwarded.Options{}
	}
	return p()
}

// connOf returns the connection of a request's client, who may be behind trusted proxies.
func (p Proxies) connOf(r *http.Request) net.Conn {
	from, secure := p.current().Origin(r)
	conn := clientConn{from: net.TCPAddrFromAddrPort(netip.AddrPortFrom(from, 0))}
	if secure {
		return tlsClientConn{conn}
	}
	return conn
}

// clientConn is the part of a connection that policy conditions need.
type clientConn struct {
	net.Conn
	from net.Addr
}

func (c clientConn) RemoteAddr() net.Addr          { return c.from }
func (clientConn) SetReadDeadline(time.Time) error { return nil }

// Read returns nothing. versitygw drains the connection after a body has failed.
func (clientConn) Read([]byte) (int, error) { return 0, io.EOF }

type tlsClientConn struct{ net.Conn }

func (tlsClientConn) Handshake() error                     { return nil }
func (tlsClientConn) ConnectionState() tls.ConnectionState { return tls.ConnectionState{} }

// body is the body of a request. It returns S3 errors, because versitygw would mistake
// io.ErrUnexpectedEOF for the end.
type body struct {
	from io.Reader
	left int64 // bytes up to the limit
	err  s3err.S3Error
}

// Read implements io.Reader.
func (b *body) Read(p []byte) (int, error) {
	n, err := b.from.Read(p)
	b.left -= int64(n)
	if b.left < 0 {
		b.err = errTooLarge()
	} else if errors.Is(err, upload.ErrBusy) {
		b.err = errSlowDown(err)
	} else if err != nil && err != io.EOF {
		b.err = errIncomplete(err)
	}
	if b.err != nil {
		return 0, b.err
	}
	return n, err
}
