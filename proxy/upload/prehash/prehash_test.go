package prehash

import (
	"bytes"
	"errors"
	"io"
	"math/rand/v2"
	"os"
	"testing"
	"testing/iotest"
	"testing/synctest"

	chunker "github.com/ipfs/boxo/chunker"
	"github.com/ipfs/boxo/files"
	"github.com/ipfs/boxo/ipld/merkledag"
	dagtest "github.com/ipfs/boxo/ipld/merkledag/test"
	"github.com/ipfs/boxo/ipld/unixfs/importer/balanced"
	"github.com/ipfs/boxo/ipld/unixfs/importer/helpers"
	"github.com/ipfs/boxo/ipld/unixfs/importer/trickle"
	"github.com/ipfs/go-cid"
	"github.com/multiformats/go-multihash"

	"github.com/underlay/underlay/internal/blockhash"
)

const (
	small        = blockhash.MinBytes
	smallChunker = "size-16384"
)

func noise(length int) []byte {
	content := make([]byte, length)
	_, _ = rand.NewChaCha8([32]byte{}).Read(content)
	return content
}

// smallUpload returns an upload whose buffers are reused after a few small chunks.
func smallUpload(t *testing.T) *Upload {
	u := New(t.Context(), Options{Prefix: merkledag.V0CidPrefix(), Chunker: smallChunker})
	u.depth = 4
	return u
}

func (u *Upload) open(content io.Reader) files.File {
	return u.Wrap(files.NewReaderFile(content)).(files.File)
}

// hitCounter counts the blocks that were predicted.
type hitCounter struct {
	builder
	hits *int
}

func (c hitCounter) Sum(data []byte) (cid.Cid, error) {
	if latest := c.upload.latest; latest != nil && bytes.Equal(latest.leaf, data) {
		hash([]*chunk{latest}) // as a processor with lanes does
		*c.hits++
	}
	return c.builder.Sum(data)
}

func (c hitCounter) WithCodec(codec uint64) cid.Builder {
	return hitCounter{c.builder.WithCodec(codec).(builder), c.hits}
}

func importFile(t *testing.T, o Options, b cid.Builder, content io.Reader) cid.Cid {
	t.Helper()
	splitter, err := chunker.FromString(content, o.Chunker)
	if err != nil {
		t.Fatal(err)
	}
	params := helpers.DagBuilderParams{Dagserv: dagtest.Mock(), CidBuilder: b, Maxlinks: 5,
		RawLeaves: o.RawLeaves}
	leaves, err := params.New(splitter)
	if err != nil {
		t.Fatal(err)
	}
	layout := balanced.Layout
	if o.Trickle {
		layout = trickle.Layout
	}
	root, err := layout(leaves)
	if err != nil {
		t.Fatal(err)
	}
	return root.Cid()
}

// All whole leaves but the first of a file are predicted, and the CIDs are those of boxo alone.
func TestCIDs(t *testing.T) {
	v0, v1 := merkledag.V0CidPrefix(), merkledag.V1CidPrefix()
	sha512 := v1
	sha512.MhType = multihash.SHA2_512
	for _, c := range []struct {
		Options
		bytes, hits int
	}{
		{Options{Prefix: v0}, 3<<18 + 1, 2},
		{Options{Prefix: v0, Chunker: smallChunker}, 40*small + 1, 39},
		{Options{Prefix: v0, Chunker: smallChunker}, 17 * small, 16},
		{Options{Prefix: v0, Chunker: smallChunker}, small, 0},
		{Options{Prefix: v0, Chunker: smallChunker}, 0, 0},
		{Options{Prefix: v0, Chunker: smallChunker, RawLeaves: true}, 40 * small, 39},
		{Options{Prefix: v1, Chunker: smallChunker, RawLeaves: true}, 40*small - 1, 38},
		{Options{Prefix: v1, Chunker: smallChunker}, 40 * small, 39},
		{Options{Prefix: v0, Chunker: smallChunker, Trickle: true}, 40 * small, 39},
		{Options{Prefix: sha512, Chunker: smallChunker}, 40 * small, 0},
		{Options{Prefix: v0, Chunker: "size-1000"}, 20 * small, 0},
		{Options{Prefix: v0, Chunker: "buzhash"}, 40 * small, 0},
	} {
		content := noise(c.bytes)
		want := importFile(t, c.Options, c.Prefix, bytes.NewReader(content))
		u, hits := New(t.Context(), c.Options), 0
		u.depth = min(u.depth, blockhash.Lanes)
		for _, b := range []cid.Builder{hitCounter{builder{c.Prefix, u}, &hits}, u.Builder()} {
			file := u.open(iotest.HalfReader(bytes.NewReader(content)))
			if got := importFile(t, c.Options, b, file); got != want || hits != c.hits {
				t.Errorf("%+v: got %s with %d hits, want %s", c, got, hits, want)
			}
		}
		u.Close()
	}
}

// A file has its bytes, and then its own error. Only one of several chunks takes buffers.
func TestErrors(t *testing.T) {
	for _, length := range []int{1, small - 1, small, small + 1, 2 * small, 17 * small} {
		for _, cause := range []error{io.ErrUnexpectedEOF, errors.New("connection lost")} {
			u, content := smallUpload(t), noise(length)
			body := io.MultiReader(bytes.NewReader(content), iotest.ErrReader(cause))
			got, err := io.ReadAll(u.open(body))
			if !bytes.Equal(got, content) || err != cause {
				t.Errorf("got %d of %d bytes and %v, want %v", len(got), length, err, cause)
			}
			if len(u.spare) > u.depth || length < small && len(u.spare) > 0 {
				t.Errorf("%d bytes took %d buffers", length, len(u.spare))
			}
		}
	}
}

// The importer gets a chunk while the client pauses. The client can send a few chunks while the
// importer is busy. Close ends the goroutine, and the rest of the file does not look complete.
func TestPauses(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		u := smallUpload(t)
		body, client := io.Pipe()
		file := u.open(body)
		go func() { _, _ = client.Write(noise(2 * small)) }()
		if _, err := io.ReadFull(file, make([]byte, 2*small)); err != nil {
			t.Fatal(err)
		}
		sent := make(chan int)
		go func() {
			n, _ := client.Write(noise(20 * small))
			sent <- n
		}()
		synctest.Wait()
		if err := file.Close(); err != nil {
			t.Fatal(err)
		}
		if n := <-sent; n != (u.depth-1)*small {
			t.Errorf("%d chunks were read ahead, want %d", n/small, u.depth-1)
		}
		if _, err := file.Read(make([]byte, 1)); !errors.Is(err, os.ErrClosed) {
			t.Errorf("a read after Close: %v", err)
		}
	})
}

// Chunks of every size reach the importer while the client pauses, whatever their hash.
func TestNoChunkIsHeldBack(t *testing.T) {
	sha512 := merkledag.V1CidPrefix()
	sha512.MhType = multihash.SHA2_512
	for _, o := range []Options{
		{Prefix: merkledag.V0CidPrefix(), Chunker: "size-1024"},
		{Prefix: sha512, Chunker: smallChunker},
	} {
		synctest.Test(t, func(t *testing.T) {
			const length = 1<<18 + small
			u := New(t.Context(), o)
			defer u.Close()
			body, client := io.Pipe()
			defer client.Close()
			go func() { _, _ = client.Write(noise(length)) }()
			if _, err := io.ReadFull(u.open(body), make([]byte, length)); err != nil {
				t.Fatal(err)
			}
		})
	}
}
