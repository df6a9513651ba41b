package folder

import (
	"bytes"
	"context"
	"crypto/md5"
	"encoding/base64"
	"encoding/binary"
	"hash/crc32"
	"io"
	"net/http"
	"strings"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	v4 "github.com/aws/aws-sdk-go-v2/aws/signer/v4"
	"github.com/aws/aws-sdk-go-v2/service/s3"
	"github.com/aws/aws-sdk-go-v2/service/s3/types"
)

// abortLimit bounds the request that aborts a failed upload.
const abortLimit = 10 * time.Second

// checksum is the checksum of an upload, in Base64. One field is set.
type checksum struct{ crc32, md5 *string }

// checksumOf returns the cheapest checksum that the server supports.
func (b *Bucket) checksumOf(data []byte) checksum {
	if b.md5.Load() {
		sum := md5.Sum(data)
		return checksum{md5: aws.String(base64.StdEncoding.EncodeToString(sum[:]))}
	}
	sum := binary.BigEndian.AppendUint32(nil, crc32.ChecksumIEEE(data))
	return checksum{crc32: aws.String(base64.StdEncoding.EncodeToString(sum))}
}

// send is do for a request with a checksum. If the server has no CRC32, send repeats it with MD5.
func (b *Bucket) send(data []byte, request func(*s3.Client, checksum) error) error {
	sum := b.checksumOf(data)
	err := b.do(func(client *s3.Client) error { return request(client, sum) })
	if sum.crc32 == nil || !refusesCRC32(err) {
		return err
	}
	b.md5.Store(true)
	return b.send(data, request)
}

func refusesCRC32(err error) bool {
	return statusOf(err) == http.StatusNotImplemented ||
		codeOf(err) == "InvalidArgument" && strings.Contains(strings.ToLower(err.Error()), "checksum")
}

// unsignedPayload saves the SHA-256 of the body. The signature covers the checksum instead.
func unsignedPayload(o *s3.Options) {
	s3.WithAPIOptions(v4.SwapComputePayloadSHA256ForUnsignedPayloadMiddleware)(o)
}

// Put implements [Folder].
func (b *Bucket) Put(ctx context.Context, name string, data []byte) error {
	return b.send(data, func(client *s3.Client, sum checksum) error {
		_, err := client.PutObject(ctx, &s3.PutObjectInput{Bucket: b.name, Key: b.key(name),
			Body: bytes.NewReader(data), ChecksumCRC32: sum.crc32, ContentMD5: sum.md5}, unsignedPayload)
		return err
	})
}

// Create implements [Folder].
func (b *Bucket) Create(ctx context.Context, name string, write func(io.Writer) error) error {
	u := &upload{to: b, ctx: ctx, name: name}
	err := write(u)
	if err == nil {
		err = u.finish()
	}
	if err != nil && u.id != nil {
		ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), abortLimit)
		defer cancel()
		_, _ = b.s3.Load().AbortMultipartUpload(ctx, // the first error matters more
			&s3.AbortMultipartUploadInput{Bucket: b.name, Key: b.key(name), UploadId: u.id})
	}
	return err
}

// partBytes is the size of the first parts. It doubles every 1,000 parts, because S3 allows 10,000.
const partBytes = 8 << 20

// upload writes an object of unknown size. The SDK's uploader needs the size to choose its parts.
type upload struct {
	to    *Bucket
	ctx   context.Context
	name  string
	id    *string
	parts []types.CompletedPart
	rest  []byte
}

func (u *upload) partSize() int { return partBytes << (len(u.parts) / 1000) }

func (u *upload) Write(p []byte) (int, error) {
	for written := 0; written < len(p); {
		if len(u.rest) == u.partSize() {
			if err := u.sendPart(); err != nil {
				return written, err
			}
			u.rest = make([]byte, 0, u.partSize()) // the transport may still read the old buffer
		}
		n := min(len(p)-written, u.partSize()-len(u.rest))
		u.rest = append(u.rest, p[written:written+n]...)
		written += n
	}
	return len(p), nil
}

func (u *upload) begin() error {
	return u.to.send(nil, func(client *s3.Client, sum checksum) error {
		in := &s3.CreateMultipartUploadInput{Bucket: u.to.name, Key: u.to.key(u.name)}
		if sum.crc32 != nil {
			in.ChecksumAlgorithm = types.ChecksumAlgorithmCrc32
		}
		made, err := client.CreateMultipartUpload(u.ctx, in)
		if err == nil {
			u.id = made.UploadId
		}
		return err
	})
}

func (u *upload) sendPart() error {
	if u.id == nil {
		if err := u.begin(); err != nil {
			return err
		}
	}
	number := aws.Int32(int32(len(u.parts) + 1))
	return u.to.send(u.rest, func(client *s3.Client, sum checksum) error {
		sent, err := client.UploadPart(u.ctx, &s3.UploadPartInput{Bucket: u.to.name,
			Key: u.to.key(u.name), UploadId: u.id, PartNumber: number, Body: bytes.NewReader(u.rest),
			ChecksumCRC32: sum.crc32, ContentMD5: sum.md5}, unsignedPayload)
		if err == nil {
			u.parts = append(u.parts,
				types.CompletedPart{ETag: sent.ETag, PartNumber: number, ChecksumCRC32: sum.crc32})
		}
		return err
	})
}

func (u *upload) finish() error {
	if u.id == nil {
		return u.to.Put(u.ctx, u.name, u.rest)
	}
	if err := u.sendPart(); err != nil {
		return err
	}
	return u.to.do(func(client *s3.Client) error {
		_, err := client.CompleteMultipartUpload(u.ctx, &s3.CompleteMultipartUploadInput{
			Bucket: u.to.name, Key: u.to.key(u.name), UploadId: u.id,
			MultipartUpload: &types.CompletedMultipartUpload{Parts: u.parts}})
		return err
	})
}
