package folder

import (
	"bytes"
	"context"
	"crypto/md5"
	"encoding/base64"
	"fmt"
	"hash"
	"hash/crc32"
	"io"
	"strings"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	v4 "github.com/aws/aws-sdk-go-v2/aws/signer/v4"
	"github.com/aws/aws-sdk-go-v2/service/s3"
	"github.com/aws/aws-sdk-go-v2/service/s3/types"

	cloud "github.com/underlay/underlay/internal/aws"
	"github.com/underlay/underlay/internal/human"
)

// abortTimeout bounds the request that aborts a failed upload.
const abortTimeout = 10 * time.Second

// checksum is the checksum of an upload, in Base64. One field is set.
type checksum struct{ crc32, md5 *string }

// checksumOf returns the cheap CRC32 for AWS. Other providers may refuse that, or ignore it and
// store a damaged upload, but all verify MD5.
func (b *Bucket) checksumOf(content io.Reader) (sum checksum, err error) {
	var h hash.Hash
	text := new(string)
	if b.atAWS {
		h, sum.crc32 = crc32.NewIEEE(), text
	} else {
		h, sum.md5 = md5.New(), text
	}
	_, err = io.Copy(h, content)
	*text = base64.StdEncoding.EncodeToString(h.Sum(nil))
	return sum, err
}

// unsignedPayload saves the SHA-256 of the body. The signature covers the checksum instead.
func unsignedPayload(o *s3.Options) {
	s3.WithAPIOptions(v4.SwapComputePayloadSHA256ForUnsignedPayloadMiddleware)(o)
}

// Put implements [Folder].
func (b *Bucket) Put(ctx context.Context, name string, data []byte) error {
	return b.put(ctx, name, int64(len(data)), func() io.Reader { return bytes.NewReader(data) })
}

// put sends an object in one request. Each call of content returns a new reader that can seek.
func (b *Bucket) put(ctx context.Context, name string, size int64, content func() io.Reader) error {
	sum, err := b.checksumOf(content())
	if err != nil {
		return err
	}
	var out *s3.PutObjectOutput
	err = b.do(ctx, func(client *s3.Client) (err error) {
		out, err = client.PutObject(ctx, &s3.PutObjectInput{Bucket: b.name, Key: b.key(name),
			Body: content(), ChecksumCRC32: sum.crc32, ContentMD5: sum.md5}, unsignedPayload)
		return err
	})
	if err != nil || acknowledgesUpload(rawResponse(out.ResultMetadata)) {
		return err
	}
	return b.confirm(ctx, name, size)
}

// Upload stores a local file of up to 5 GB as the object s3://BUCKET/KEY, for a command that has
// its own AWS settings. It needs only s3:PutObject. onThrottle is as in [Options].
func Upload(ctx context.Context, account *cloud.Cloud, file, object string,
	onThrottle func(why error)) error {
	bucket, key, _ := strings.Cut(strings.TrimPrefix(object, "s3://"), "/")
	if !IsBucket(object) || key == "" {
		return fmt.Errorf("%s is not of the form s3://BUCKET/KEY", object)
	}
	body, err := OpenRegular(file)
	if err != nil {
		return fmt.Errorf("store %s: %w", object, err)
	}
	defer body.Close()
	info, err := body.Stat()
	if err != nil {
		return fmt.Errorf("store %s: %w", object, err)
	}
	o, err := account.S3(ctx)
	if err == nil {
		err = newBucket("s3://"+bucket, o, Options{OnThrottle: onThrottle}).put(ctx, key, info.Size(),
			func() io.Reader { return io.NewSectionReader(body, 0, info.Size()) })
	}
	if err != nil {
		return fmt.Errorf("store %s as %s: %w", file, object, err)
	}
	return nil
}

// Create implements [Folder].
func (b *Bucket) Create(ctx context.Context, name string, write func(io.Writer) error) error {
	u := &upload{to: b, ctx: ctx, name: name, partSize: partBytes}
	err := write(u)
	if err == nil {
		err = u.finish()
	}
	if err != nil && u.id != nil {
		ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), abortTimeout)
		defer cancel()
		_ = b.do(ctx, func(client *s3.Client) error { // the first error matters more
			_, err := client.AbortMultipartUpload(ctx,
				&s3.AbortMultipartUploadInput{Bucket: b.name, Key: b.key(name), UploadId: u.id})
			return err
		})
	}
	return err
}

// All parts of an upload have one size, because R2 requires that. An upload keeps a part in memory.
const (
	maxParts     = 10_000    // the limit of S3
	partBytes    = 8 << 20   // enough for 78 GiB
	maxPartBytes = 512 << 20 // enough for 4.8 TiB; most providers allow 5 TiB
)

// SetSizeHint announces the most bytes that a file will have. w is the writer of [Folder.Create],
// before its first write. A bucket takes 78 GiB without this call, and up to 4.8 TiB with it;
// beyond that the error is [ErrTooLarge]. The upload then keeps a ten-thousandth of the size in
// memory.
func SetSizeHint(w io.Writer, bytes int64) error {
	u, ok := w.(*upload)
	if !ok || u.id != nil || len(u.buffer) > 0 {
		return nil
	}
	if bytes > maxParts*maxPartBytes {
		return tooLarge(maxPartBytes)
	}
	u.partSize = max(partBytes, int((bytes+maxParts-1)/maxParts))
	return nil
}

func tooLarge(partSize int) error {
	return fmt.Errorf("%w, which takes %s; write it to a directory", ErrTooLarge,
		human.Size(maxParts*uint64(partSize)))
}

// upload writes an object as a stream.
type upload struct {
	to       *Bucket
	ctx      context.Context
	name     string
	partSize int
	id       *string
	parts    []types.CompletedPart
	buffer   []byte
}

func (u *upload) Write(p []byte) (int, error) {
	for written := 0; written < len(p); {
		if len(u.buffer) == u.partSize {
			if len(u.parts) == maxParts-1 {
				return written, tooLarge(u.partSize)
			}
			if err := u.sendPart(); err != nil {
				return written, err
			}
			u.buffer = make([]byte, 0, u.partSize) // the transport may still read the old buffer
		}
		n := min(len(p)-written, u.partSize-len(u.buffer))
		u.buffer = append(u.buffer, p[written:written+n]...)
		written += n
	}
	return len(p), nil
}

func (u *upload) begin() error {
	in := &s3.CreateMultipartUploadInput{Bucket: u.to.name, Key: u.to.key(u.name)}
	if u.to.atAWS {
		in.ChecksumAlgorithm = types.ChecksumAlgorithmCrc32
	}
	return u.to.do(u.ctx, func(client *s3.Client) error {
		made, err := client.CreateMultipartUpload(u.ctx, in)
		if err != nil {
			return err
		}
		if u.id = made.UploadId; u.id == nil {
			return u.to.oddAnswer("it gives no ID to the upload of " + u.name)
		}
		return nil
	})
}

func (u *upload) sendPart() error {
	if u.id == nil {
		if err := u.begin(); err != nil {
			return err
		}
	}
	number := aws.Int32(int32(len(u.parts) + 1))
	sum, err := u.to.checksumOf(bytes.NewReader(u.buffer))
	if err != nil {
		return err
	}
	return u.to.do(u.ctx, func(client *s3.Client) error {
		sent, err := client.UploadPart(u.ctx, &s3.UploadPartInput{Bucket: u.to.name,
			Key: u.to.key(u.name), UploadId: u.id, PartNumber: number, Body: bytes.NewReader(u.buffer),
			ChecksumCRC32: sum.crc32, ContentMD5: sum.md5}, unsignedPayload)
		if err != nil {
			return err
		}
		if sent.ETag == nil { // the completion refuses a wrong one
			return u.to.oddAnswer("it does not acknowledge a part of " + u.name)
		}
		u.parts = append(u.parts,
			types.CompletedPart{ETag: sent.ETag, PartNumber: number, ChecksumCRC32: sum.crc32})
		return nil
	})
}

func (u *upload) finish() error {
	if u.id == nil {
		return u.to.Put(u.ctx, u.name, u.buffer)
	}
	if err := u.sendPart(); err != nil {
		return err
	}
	var out *s3.CompleteMultipartUploadOutput
	err := u.to.do(u.ctx, func(client *s3.Client) (err error) {
		out, err = client.CompleteMultipartUpload(u.ctx, &s3.CompleteMultipartUploadInput{
			Bucket: u.to.name, Key: u.to.key(u.name), UploadId: u.id,
			MultipartUpload: &types.CompletedMultipartUpload{Parts: u.parts}})
		return err
	})
	if err != nil || out.ETag != nil {
		return err
	}
	return u.to.confirm(u.ctx, u.name, int64(len(u.parts)-1)*int64(u.partSize)+int64(len(u.buffer)))
}
