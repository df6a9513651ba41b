package cold

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"strings"

	"github.com/underlay/underlay/internal/folder"
)

// This file has the requests to a place. Names are relative to the place.

// part is the result of a read.
type part struct {
	data    []byte
	expires bool // the response announces the object's deletion
}

func (p *Place) readRequest(slots chan struct{}, name string, length int) request {
	return request{verb: "read", permission: "s3:GetObject", name: name, count: &p.counts.Get,
		bytes: length, timeout: timeoutFor(length), slots: slots}
}

// read reads a range of an object. An object that is too short counts as missing.
func (p *Place) read(ctx context.Context, slots chan struct{}, name string, offset int64,
	length int) (part, error) {
	r := p.readRequest(slots, name, length)
	return send(ctx, p, r, func(ctx context.Context, f folder.Direct) (got part, err error) {
		got.data = make([]byte, length)
		n := 0
		if bucket, ok := f.(*folder.Bucket); ok {
			n, got.expires, err = bucket.ReadWithExpiry(ctx, name, got.data, offset)
		} else {
			n, err = f.ReadAt(ctx, name, got.data, offset)
		}
		if n < length && err == io.EOF { // a closed connection wraps that error too
			err = fmt.Errorf("it is too short: %w", fs.ErrNotExist)
		}
		return got, err
	})
}

// readAll reads an object up to a limit.
func (p *Place) readAll(ctx context.Context, name string, limit int64) ([]byte, error) {
	r := request{verb: "read", permission: "s3:GetObject", name: name, count: &p.counts.Get,
		timeout: longTimeout, slots: p.others}
	data, err := send(ctx, p, r, func(ctx context.Context, f folder.Direct) ([]byte, error) {
		content, err := f.Open(ctx, name)
		if err != nil {
			return nil, err
		}
		defer content.Close()
		return io.ReadAll(io.LimitReader(content, limit))
	})
	p.mu.Lock()
	defer p.mu.Unlock()
	p.counts.Get.Bytes += int64(len(data))
	return data, err
}

// put writes an object. After a failure, data may still be in use.
func (p *Place) put(ctx context.Context, name string, data []byte) error {
	r := request{verb: "write", permission: "s3:PutObject", name: name, count: &p.counts.Put,
		bytes: len(data), timeout: longTimeout, slots: p.others}
	if len(data) < 64<<10 {
		r.timeout = shortTimeout
	}
	_, err := send(ctx, p, r, func(ctx context.Context, f folder.Direct) (struct{}, error) {
		return struct{}{}, f.Put(ctx, name, data)
	})
	return err
}

func (p *Place) stat(ctx context.Context, name string) (folder.File, error) {
	r := request{verb: "look up", permission: "s3:GetObject, and s3:ListBucket", name: name,
		count: &p.counts.Head, timeout: shortTimeout, slots: p.others}
	return send(ctx, p, r, func(ctx context.Context, f folder.Direct) (folder.File, error) {
		return f.Stat(ctx, name)
	})
}

// list lists the objects of stores below a prefix. few says that they fit on one page.
func (p *Place) list(ctx context.Context, dir string, few bool) (map[string]folder.File, error) {
	r := request{verb: "list", permission: "s3:ListBucket", name: dir, count: &p.counts.List,
		timeout: longTimeout, slots: p.others}
	if few {
		r.timeout = shortTimeout
	}
	files, err := send(ctx, p, r,
		func(ctx context.Context, f folder.Direct) (map[string]folder.File, error) {
			files, err := f.List(ctx, dir)
			if errors.Is(err, fs.ErrNotExist) && p.IsDirectory() {
				err = folder.MissingDirectory(p.opts.Place)
			}
			return files, err
		})
	const perPage = 1000
	p.mu.Lock()
	defer p.mu.Unlock()
	p.counts.List.Requests += int64(max(0, len(files)-1) / perPage)
	maps.DeleteFunc(files, func(name string, _ folder.File) bool {
		id, file, _ := strings.Cut(name, "/")
		return !isHex(id, idBytes) || !isOfStore(file)
	})
	return files, err
}

func (p *Place) remove(ctx context.Context, name string) error {
	r := request{verb: "delete", permission: "s3:DeleteObject", name: name, count: &p.counts.Delete,
		timeout: shortTimeout, slots: p.others}
	_, err := send(ctx, p, r, func(ctx context.Context, f folder.Direct) (struct{}, error) {
		return struct{}{}, f.Remove(ctx, name)
	})
	return err
}
