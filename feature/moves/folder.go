package moves

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/credentials"
	"github.com/aws/aws-sdk-go-v2/service/s3"
	"github.com/aws/aws-sdk-go-v2/service/s3/types"
	"github.com/ipfs/go-cid"

	cloud "github.com/underlay/underlay/internal/aws"
	"github.com/underlay/underlay/internal/disk"
)

// folder is a directory, or a prefix in a bucket.
type folder interface {
	// list returns the files at any depth, with their sizes.
	list(ctx context.Context) (map[string]int64, error)
	open(ctx context.Context, name string) (io.ReadCloser, error)
	// create writes a file atomically.
	create(ctx context.Context, name string, write func(io.Writer) error) error
}

func (r *run) openFolder(ctx context.Context, place string) (folder, error) {
	if !isBucket(place) {
		return directory{place, filepath.Dir(r.o.Dir)}, nil
	}
	access := r.request.S3
	o := s3.Options{HTTPClient: r.web, Region: cmp.Or(access.Region, "us-east-1")}
	if access.Endpoint != "" {
		o.BaseEndpoint, o.UsePathStyle = &access.Endpoint, true
	}
	if access.Key != "" {
		o.Credentials = credentials.NewStaticCredentialsProvider(access.Key, access.Secret,
			access.Session)
	} else if access.Endpoint == "" { // the peer's own credentials go only to AWS
		own, err := cloud.Open(ctx)
		if err != nil {
			return nil, fmt.Errorf("no key was given for %s, and the peer has none: %w", place, err)
		}
		o.Credentials, o.Region = own.Account()
		o.Region = cmp.Or(access.Region, o.Region)
	}
	name, prefix, _ := strings.Cut(strings.TrimSuffix(place[len("s3://"):], "/")+"/", "/")
	return &bucket{s3.New(o), &name, prefix}, nil
}

// directory is a local folder. Writes to it never fill the peer's data disk.
type directory struct{ path, data string }

func (d directory) list(ctx context.Context) (map[string]int64, error) {
	sizes := make(map[string]int64)
	err := fs.WalkDir(os.DirFS(d.path), ".", func(name string, e fs.DirEntry, err error) error {
		if name == "lost+found" {
			return fs.SkipDir
		}
		if err == nil && !e.IsDir() {
			sizes[name] = 0
			if info, err := e.Info(); err == nil { // opening it reports the error
				sizes[name] = info.Size()
			}
		}
		return cmp.Or(err, ctx.Err())
	})
	return sizes, err
}

func (d directory) open(_ context.Context, name string) (io.ReadCloser, error) {
	return openRegular(filepath.Join(d.path, name))
}

// openRegular refuses pipes and devices, which may block forever.
func openRegular(name string) (io.ReadCloser, error) {
	if info, err := os.Stat(name); err == nil && !info.Mode().IsRegular() {
		return nil, fmt.Errorf("%s is not a regular file", name)
	}
	return os.Open(name)
}

func (d directory) create(_ context.Context, name string, write func(io.Writer) error) error {
	if err := os.MkdirAll(d.path, 0o700); err != nil {
		return err
	}
	name = filepath.Join(d.path, name)
	// After a crash, the next attempt uses the same file.
	file, err := os.OpenFile(name+".part", os.O_WRONLY|os.O_CREATE|os.O_TRUNC, 0o600)
	if err != nil {
		return err
	}
	buffered := bufio.NewWriterSize(file, 64<<10)
	var w io.Writer = buffered
	if disk.Same(d.path, d.data) {
		w = reserveWriter{w, d.data}
	}
	if err := cmp.Or(write(w), buffered.Flush(), file.Sync(), file.Close()); err != nil {
		return errors.Join(err, os.Remove(file.Name()))
	}
	return cmp.Or(os.Rename(file.Name(), name), disk.SyncDir(d.path))
}

// keepFree is the space that an export leaves on the peer's disk. A peer without space cannot even
// record the end of the move.
const keepFree = 96 << 20

// reserveWriter refuses writes that would leave less than keepFree on the disk of dir.
type reserveWriter struct {
	io.Writer
	dir string
}

func (s reserveWriter) Write(p []byte) (int, error) {
	if space, err := disk.Measure(s.dir); err == nil && space.Free-int64(len(p)) < keepFree {
		return 0, errors.New("it would fill the disk of the peer's data; export to another disk")
	}
	return s.Writer.Write(p)
}

type bucket struct {
	s3     *s3.Client
	name   *string
	prefix string // empty, or ends with a slash
}

func (b *bucket) key(name string) *string { return aws.String(b.prefix + name) }

func (b *bucket) list(ctx context.Context) (map[string]int64, error) {
	sizes := make(map[string]int64)
	pages := s3.NewListObjectsV2Paginator(b.s3,
		&s3.ListObjectsV2Input{Bucket: b.name, Prefix: &b.prefix})
	for pages.HasMorePages() {
		page, err := pages.NextPage(ctx)
		if err != nil {
			return nil, err
		}
		for _, object := range page.Contents {
			if key := aws.ToString(object.Key); !strings.HasSuffix(key, "/") {
				sizes[strings.TrimPrefix(key, b.prefix)] = aws.ToInt64(object.Size)
			}
		}
	}
	return sizes, nil
}

func (b *bucket) open(ctx context.Context, name string) (io.ReadCloser, error) {
	object, err := b.s3.GetObject(ctx, &s3.GetObjectInput{Bucket: b.name, Key: b.key(name)})
	if err != nil {
		return nil, err
	}
	return object.Body, nil
}

// describe returns the CID in the metadata of an object, and the other metadata.
func (b *bucket) describe(ctx context.Context, name string) (cid.Cid, map[string]string, error) {
	object, err := b.s3.HeadObject(ctx, &s3.HeadObjectInput{Bucket: b.name, Key: b.key(name)})
	if err != nil {
		return cid.Undef, nil, err
	}
	c, err := cid.Decode(object.Metadata["cid"])
	if err != nil {
		return c, nil, errors.New("the object has no CID in x-amz-meta-cid")
	}
	delete(object.Metadata, "cid")
	return c, object.Metadata, nil
}

func (b *bucket) create(ctx context.Context, name string, write func(io.Writer) error) error {
	u := &upload{bucket: b, ctx: ctx, object: b.key(name)}
	err := write(u)
	if err == nil {
		err = u.finish()
	}
	if err != nil && u.id != nil {
		ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), connectLimit)
		defer cancel()
		_, _ = b.s3.AbortMultipartUpload(ctx, // the first error matters more
			&s3.AbortMultipartUploadInput{Bucket: b.name, Key: u.object, UploadId: u.id})
	}
	return err
}

// partBytes is the size of the first parts. It doubles every 1,000 parts, because S3 allows 10,000.
const partBytes = 8 << 20

// upload writes an object of unknown size. The SDK's uploader needs the size to choose its parts.
type upload struct {
	*bucket
	ctx        context.Context
	object, id *string
	parts      []types.CompletedPart
	rest       []byte
}

func (u *upload) Write(p []byte) (int, error) {
	if len(u.rest) >= partBytes<<(len(u.parts)/1000) {
		if err := u.sendPart(); err != nil {
			return 0, err
		}
	}
	u.rest = append(u.rest, p...)
	return len(p), nil
}

func (u *upload) sendPart() error {
	if u.id == nil {
		made, err := u.s3.CreateMultipartUpload(u.ctx,
			&s3.CreateMultipartUploadInput{Bucket: u.name, Key: u.object})
		if err != nil {
			return err
		}
		u.id = made.UploadId
	}
	number := aws.Int32(int32(len(u.parts) + 1))
	sent, err := u.s3.UploadPart(u.ctx, &s3.UploadPartInput{Bucket: u.name, Key: u.object,
		UploadId: u.id, PartNumber: number, Body: bytes.NewReader(u.rest)})
	if err == nil {
		u.parts, u.rest = append(u.parts, types.CompletedPart{ETag: sent.ETag, PartNumber: number}), nil
	}
	return err
}

func (u *upload) finish() (err error) {
	if u.id == nil {
		_, err = u.s3.PutObject(u.ctx,
			&s3.PutObjectInput{Bucket: u.name, Key: u.object, Body: bytes.NewReader(u.rest)})
	} else if err = u.sendPart(); err == nil {
		_, err = u.s3.CompleteMultipartUpload(u.ctx, &s3.CompleteMultipartUploadInput{Bucket: u.name,
			Key: u.object, UploadId: u.id, MultipartUpload: &types.CompletedMultipartUpload{Parts: u.parts}})
	}
	return err
}
