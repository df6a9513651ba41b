package s3

import (
	"cmp"
	"context"
	"errors"
	"io"
	"net/http"
	"reflect"
	"strings"

	"github.com/aws/aws-sdk-go-v2/service/s3/types"
	"github.com/versity/versitygw/s3api/middlewares"
	"github.com/versity/versitygw/s3api/utils"

	"github.com/underlay/underlay/feature/s3/buckets"
)

// defaultChecksum is computed when a client chooses none.
const defaultChecksum = string(types.ChecksumAlgorithmCrc64nvme)

// A dozen S3 types have a field for each of ten algorithms. The next three functions take a pointer
// to any of these types.

func checksumField(of any, algorithm string) reflect.Value {
	return reflect.ValueOf(of).Elem().FieldByName("Checksum" + algorithm)
}

func checksumsIn(in any) (all []buckets.Checksum) {
	for _, algorithm := range types.ChecksumAlgorithm("").Values() {
		if f := checksumField(in, string(algorithm)); f.IsValid() && !f.IsNil() {
			all = append(all, buckets.Checksum{Algorithm: string(algorithm), Value: f.Elem().String()})
		}
	}
	return all
}

func withChecksum[T any](out *T, sum buckets.Checksum) *T {
	if f := checksumField(out, sum.Algorithm); f.IsValid() && sum.Value != "" {
		f.Set(reflect.ValueOf(&sum.Value))
	}
	return out
}

func typeOf(sum buckets.Checksum) types.ChecksumType {
	switch {
	case sum.Algorithm == "":
		return ""
	case sum.Composite:
		return types.ChecksumTypeComposite
	}
	return types.ChecksumTypeFullObject
}

func hashType(algorithm string) utils.HashType { return utils.HashType(strings.ToLower(algorithm)) }

// checksumReader is content with a checksum, which is verified and available at EOF.
type checksumReader struct {
	io.Reader
	algorithm string // empty: none
	sum       func() string
}

// checksummedBody returns the content of a request with the checksum in its trailer or headers, if
// there is one.
func checksummedBody(in any, content io.Reader) (checksumReader, error) {
	if trailer, ok := content.(middlewares.ChecksumReader); ok && trailer.Algorithm() != "" {
		return checksumReader{content, strings.ToUpper(trailer.Algorithm()), trailer.Checksum}, nil
	}
	sent := checksumsIn(in)
	if len(sent) == 0 {
		return checksumReader{Reader: content}, nil
	}
	want := sent[0]
	r, err := utils.NewHashReader(content, want.Value, hashType(want.Algorithm))
	if err != nil {
		return checksumReader{}, err
	}
	return checksumReader{r, want.Algorithm, r.Sum}, nil
}

// computeChecksum returns content with a checksum that the peer computes, and does not verify.
func computeChecksum(content io.Reader, algorithm string) (checksumReader, error) {
	r, err := utils.NewHashReader(content, "", hashType(algorithm))
	if err != nil {
		return checksumReader{}, err
	}
	return checksumReader{r, algorithm, r.Sum}, nil
}

// source returns the content as a Source, checksummed with algorithm. It must be size bytes long,
// unless size is negative.
func (r checksumReader) source(algorithm string, size int64) buckets.Source {
	algorithm = cmp.Or(algorithm, defaultChecksum)
	return func(ctx context.Context, to buckets.Target) (buckets.Content, error) {
		if algorithm != r.algorithm {
			computed, err := computeChecksum(r.Reader, algorithm)
			if err != nil {
				return buckets.Content{}, err
			}
			r = computed
		}
		c, err := buckets.FromReader(r)(ctx, to)
		if err != nil && !errors.Is(err, io.ErrUnexpectedEOF) {
			return buckets.Content{}, err
		}
		if err != nil || size >= 0 && c.Size != size {
			return buckets.Content{}, errIncomplete(io.ErrUnexpectedEOF)
		}
		c.Checksum = buckets.Checksum{Algorithm: algorithm, Value: r.sum()}
		return c, nil
	}
}

// allowContent raises the limit of the body to maxContent, and waits for memory. It returns the
// size of the content, or -1 if it is unknown.
func (c *call) allowContent(b *buckets.Bucket, declared int64) (size int64, err error) {
	c.body.left = maxContent + maxContent/64 // with the signatures of chunks
	if err := b.CheckSize(declared); err != nil {
		return 0, err
	}
	if err := c.reserveMemory(c.r.ContentLength); err != nil {
		return 0, err
	}
	if c.r.Method == http.MethodPost || c.r.ContentLength < 0 && declared == 0 {
		return -1, nil
	}
	return declared, nil
}
