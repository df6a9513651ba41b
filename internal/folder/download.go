package folder

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/s3"

	"github.com/underlay/underlay/internal/syncs"
)

// Open implements [Folder].
func (b *Bucket) Open(ctx context.Context, name string) (io.ReadCloser, error) {
	d := &download{from: b, ctx: ctx, name: name}
	if err := d.request(); err != nil {
		return nil, err
	}
	return d, nil
}

// ReadAt implements [Folder].
func (b *Bucket) ReadAt(ctx context.Context, name string, p []byte, offset int64) (int, error) {
	n, _, err := b.ReadWithExpiry(ctx, name, p, offset)
	return n, err
}

// ReadWithExpiry is ReadAt, and also reports whether the response announces the object's deletion.
// See [Expiry.Deletes].
func (b *Bucket) ReadWithExpiry(ctx context.Context, name string, p []byte,
	offset int64) (n int, expires bool, err error) {
	if offset < 0 {
		return 0, false, fmt.Errorf("read %s: the offset %d is negative", name, offset)
	}
	d := &download{from: b, ctx: ctx, name: name, offset: offset, end: offset + int64(max(len(p), 1))}
	err = d.request()
	if statusOf(err) == http.StatusRequestedRangeNotSatisfiable {
		if len(p) == 0 {
			return 0, false, nil
		}
		return 0, false, io.EOF
	}
	if err != nil {
		return 0, false, err
	}
	defer d.Close()
	for n < len(p) && err == nil { // io.ReadFull would confuse a short file with a broken response
		var more int
		more, err = d.Read(p[n:])
		n += more
	}
	if n == len(p) {
		err = nil
	}
	return n, d.expires, err
}

// download reads a range of an object. If the response breaks off, it requests the rest.
type download struct {
	from        *Bucket
	ctx         context.Context
	name        string
	offset, end int64 // end is 0 for the rest of the object
	bodyEnd     int64 // the offset at which the response must end
	etag        *string
	expires     bool
	body        io.ReadCloser
	failures    int // failed reads since the last received byte
}

// request sends a GET for the object's bytes from d.offset on.
func (d *download) request() error {
	in := &s3.GetObjectInput{Bucket: d.from.name, Key: d.from.key(d.name), IfMatch: d.etag}
	if d.end > 0 {
		in.Range = aws.String(fmt.Sprintf("bytes=%d-%d", d.offset, d.end-1))
	} else if d.offset > 0 {
		in.Range = aws.String(fmt.Sprintf("bytes=%d-", d.offset))
	}
	var object *s3.GetObjectOutput
	err := d.from.do(d.ctx, func(client *s3.Client) (err error) {
		object, err = client.GetObject(d.ctx, in)
		return err
	})
	if err != nil {
		return d.from.confirmMissing(d.ctx, d.name, err)
	}
	if d.bodyEnd, err = d.endOf(rawResponse(object.ResultMetadata)); err != nil {
		return errors.Join(err, object.Body.Close())
	}
	d.body, d.etag, d.expires = object.Body, object.ETag, announcesExpiry(object)
	return nil
}

// endOf returns the offset at which a response ends. It refuses one with other than the requested
// bytes.
func (d *download) endOf(r *http.Response) (int64, error) {
	if text := r.Header.Get("Content-Range"); text != "" {
		var first, last, size int64
		_, err := fmt.Sscanf(text, "bytes %d-%d/%d", &first, &last, &size)
		if err != nil || first != d.offset || last+1 < min(cmp.Or(d.end, size), size) {
			return 0, d.from.oddAnswer("it returns another range of " + d.name)
		}
		return last + 1, nil
	}
	switch {
	case d.offset > 0:
		return 0, d.from.oddAnswer("it ignores the requested range of " + d.name)
	case describesObject(r) && (d.end == 0 || d.end == r.ContentLength):
		return r.ContentLength, nil
	}
	return d.from.sizeOf(d.ctx, d.name, r)
}

func (d *download) Read(p []byte) (int, error) {
	for {
		n, err := d.body.Read(p)
		d.offset += int64(n)
		if n > 0 {
			d.failures = 0
		}
		if err == io.EOF && d.offset < d.bodyEnd { // a proxy has ended a broken response properly
			err = io.ErrUnexpectedEOF
		}
		if err == nil || err == io.EOF {
			return n, err
		}
		d.body = failedBody{d.body, err}
		if n > 0 {
			return n, nil
		}
		if d.failures++; d.failures >= maxAttempts || !syncs.Sleep(d.ctx, backoff(d.failures)) {
			return 0, fmt.Errorf("read %s at byte %d: %w", d.name, d.offset, readError(d.ctx, err))
		}
		_ = d.body.Close() // the body has already failed
		if err := d.request(); err != nil {
			return 0, fmt.Errorf("read %s again from byte %d: %w", d.name, d.offset, err)
		}
	}
}

// failedBody is a body that repeats its error. A plain body may return io.EOF after one.
type failedBody struct {
	io.Closer
	err error
}

func (f failedBody) Read([]byte) (int, error) { return 0, f.err }

// readError returns the reason for a failed read. It never is [io.ErrUnexpectedEOF], which callers
// would take for a truncated file.
func readError(ctx context.Context, err error) error {
	if ctx.Err() != nil {
		return ctx.Err()
	}
	if errors.Is(err, io.ErrUnexpectedEOF) {
		return errors.New("the server closed the connection")
	}
	return err
}

func (d *download) Close() error { return d.body.Close() }
