package s3

import (
	"bufio"
	"bytes"
	"crypto/tls"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/netip"
	"time"

	"github.com/versity/versitygw/s3err"
)

// convert builds the library's request. It parses the headers again, because the library reads
// metadata from their raw text.
func (c *call) convert() s3err.S3Error {
	r, head := c.r, bytes.NewBuffer(make([]byte, 0, 1024))
	c.fast.Init2(connOf(r), nil, true)
	c.fast.SetUserValue(callKey{}, c)
	c.fast.Response.Header.SetNoDefaultContentType(true)

	line, _ := fmt.Fprintf(head, "%s %s HTTP/1.1\r\nHost: %s\r\n", r.Method, r.RequestURI, r.Host)
	_ = r.Header.Write(head) // a buffer does not fail
	head.WriteString("\r\n")
	if head.Len()-line > maxHeaderBytes {
		return s3err.GetRequestHeaderSectionTooLargeErr(maxHeaderBytes)
	}
	fast := &c.fast.Request
	if err := fast.Header.Read(bufio.NewReaderSize(head, head.Len())); err != nil {
		return s3err.GetAPIError(s3err.ErrCannotParseHTTPRequest)
	}
	length, err := c.expandForm()
	if err != nil {
		return err
	}
	if length != 0 || r.Method == http.MethodPut {
		fast.SetBodyStream(&c.body, int(length))
	}
	if r.ContentLength < 0 && r.Method == http.MethodPut { // the library insists on a length
		fast.Header.Set("Content-Length", "0")
	}
	return c.unsupported()
}

func connOf(r *http.Request) net.Conn {
	from, _ := netip.ParseAddrPort(r.RemoteAddr)
	conn := client{from: net.TCPAddrFromAddrPort(from)}
	if r.TLS != nil {
		return secureClient{conn, r.TLS}
	}
	return conn
}

// client is the part of a connection that policy conditions need.
type client struct {
	net.Conn
	from net.Addr
}

func (c client) RemoteAddr() net.Addr          { return c.from }
func (client) SetReadDeadline(time.Time) error { return nil }

type secureClient struct {
	net.Conn
	state *tls.ConnectionState
}

func (secureClient) Handshake() error                       { return nil }
func (c secureClient) ConnectionState() tls.ConnectionState { return *c.state }

// body is the body of a request. It returns S3 errors, because the library would mistake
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
	} else if err != nil && err != io.EOF {
		b.err = errIncomplete(err)
	}
	if b.err != nil {
		return 0, b.err
	}
	return n, err
}
